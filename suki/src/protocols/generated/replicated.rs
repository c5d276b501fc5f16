// Generated from `ir/std/replicated.ir` by `SUKI_BLESS=1 cargo test --test tidy protocols`. Do not edit.

/// The argument `key` of `keyed_paxos`.
struct KeyedPaxosKey<Request, Key>(Box<dyn Fn(&Request) -> Key + Send + Sync>);

fn key_of<Request: 'static, Key: crate::Key + Ord>(request: &Request) -> Key {
    let of: fn(&Request) -> Key = |x0| given(|f: &KeyedPaxosKey<Request, Key>| f.0(x0));
    of(request)
}

fn is_default<State: crate::State + Default + PartialEq>(state: &State) -> bool {
    // `==` alone would take -0.0 for 0.0.
    let encoded = |state: &State| suki_runtime::wire::pieces(state, usize::MAX);
    *state == State::default() && encoded(state) == encoded(&State::default())
}

/// The argument `apply` of `keyed_paxos`.
struct KeyedPaxosApply<Request, State, Value>(Box<dyn Fn(&mut State, Request) -> Value + Send + Sync>);

/// Applies a request to the state of its key. A key whose state is the default has no entry.
fn serve<Request: 'static, Key: crate::Key + Ord, State: crate::State + Default + PartialEq, Value: 'static>(states: &mut BTreeMap<Key, State>, request: Request) -> Value {
    let machine: fn(&mut State, Request) -> Value = |x0, x1| given(|f: &KeyedPaxosApply<Request, State, Value>| f.0(x0, x1));
    let key = key_of::<Request, Key>(&request);
    let Some(state) = states.get_mut(&key) else {
        let mut state = State::default();
        let value = machine(&mut state, request);
        if !is_default::<State>(&state) {
            states.insert(key, state);
        }
        return value;
    };
    let value = machine(state, request);
    if is_default::<State>(state) {
        states.remove(&key);
    }
    value
}

/// The argument `read` of `keyed_paxos`.
struct KeyedPaxosRead<Request, State, Value>(Box<dyn Fn(&State, Request) -> Value + Send + Sync>);

fn look_up<Request: 'static, Key: crate::Key + Ord, State: crate::State + Default + PartialEq, Value: 'static>(states: &BTreeMap<Key, State>, request: Request) -> Value {
    let reader: fn(&State, Request) -> Value = |x0, x1| given(|f: &KeyedPaxosRead<Request, State, Value>| f.0(x0, x1));
    match states.get(&key_of::<Request, Key>(&request)) {
        Some(state) => reader(state, request),
        None => reader(&State::default(), request),
    }
}

const SHARDS: u64 = 32;
const VOTERS_MAX: usize = 32;                        // in one set of a roster

fn copies<A: AnyMembers>() -> usize { A::founders() / 2 + 1 }      // replicas that must have applied a slot, unless a fence specifies it

const CHECKPOINT_SLOTS: u64 = 2_000;                 // slots between two progress reports of a replica
const HELD_MAX: u64 = 65_536;                        // requests that a proposer holds until it knows the leader
const PIECE_BYTES: usize = 16_384;                   // of a store in transfer to another replica
const WINDOW: usize = 16;                            // pieces in flight for one order
const PATIENCE: u32 = 5;                             // the unit of the election timeout, in heartbeat intervals
const PING: u64 = 4;                                 // heartbeat intervals between two pings of the acceptors
const CONTACT: u64 = 50;                             // heartbeat intervals for which an acceptor counts as reachable after a reply
const TERM: u64 = 250;                               // heartbeat intervals before client complaints can depose a leader
const COMPLAINT_ATTEMPTS: u64 = 4;                   // a request with this many failed attempts counts as a complaint
const STALL: u32 = 3;                                // timer intervals without progress before a replica asks its peers for state
const MARK_BEATS: u32 = 10;                          // timer intervals after which a replica reports any progress
const IMAGE_BEATS: u32 = 50;                         // timer intervals for which a replica retains an unused image of its store
const ANSWER_MINUTES: u64 = 5;                       // how long an idle session retains its replies
const SESSION_MINUTES: u64 = 60;                     // how long it rejects late duplicates of its requests
const KEY_MINUTES: u64 = 25 * 60;                    // a day, and a margin because an election can shorten a minute

/// The argument `orders_in` of `multi_paxos`.
struct MultiPaxosOrdersIn(Box<dyn Fn(u64) -> u64 + Send + Sync>);

fn orders() -> u64 {
    let of: fn(u64) -> u64 = |x0| given(|f: &MultiPaxosOrdersIn| f.0(x0));
    of(SHARDS)
}

/// Checks whether an order spans several shards. Its sequencer then leaves offers and votes to their proxies.
fn has_proxies() -> bool {
    orders() < SHARDS
}

/// The argument `key` of `multi_paxos`.
struct MultiPaxosKey<Request>(Box<dyn Fn(&Request) -> u64 + Send + Sync>);

fn shard_of<Request: Data + Repeated>(request: &Request) -> u32 {
    // If `key` panics here, it panics at the replicas too, and they fail the request.
    let hash: fn(&Request) -> u64 = |x0| given(|f: &MultiPaxosKey<Request>| f.0(x0));
    (hash(request) % SHARDS) as u32
}

fn attempts_at<Request: Data + Repeated>(request: &Request) -> u64 {
    suki_runtime::idempotency::attempts(request.attempt())
}

fn acked_by<Request: Data + Repeated>(request: &Request) -> u64 {
    suki_runtime::idempotency::acknowledged(request.acked(), request.attempt())
}

/// The argument `is_read` of `multi_paxos`.
struct MultiPaxosIsRead<Request>(Box<dyn Fn(&Request) -> bool + Send + Sync>);

fn only_reads<Request: Data + Repeated>(request: &Request) -> bool {
    let test: fn(&Request) -> bool = |x0| given(|f: &MultiPaxosIsRead<Request>| f.0(x0));
    suki_runtime::poison::catch(|| test(request)).unwrap_or(false)
}

/// The argument `read` of `multi_paxos`.
struct MultiPaxosRead<Request, State, Value>(Box<dyn Fn(&State, Request) -> Value + Send + Sync>);

/// Returns `None` if `read` panics.
fn read_from<Request: Data + Repeated, State: crate::State + Default, Value: Data>(state: &State, request: Request) -> Option<Value> {
    let reader: fn(&State, Request) -> Value = |x0, x1| given(|f: &MultiPaxosRead<Request, State, Value>| f.0(x0, x1));
    suki_runtime::poison::catch(|| reader(state, request))
}

fn proposers_are_replicas<P: AnyMembers, R: AnyMembers>() -> bool {
    std::any::TypeId::of::<MemberId<P>>() == std::any::TypeId::of::<MemberId<R>>()
}

fn acceptors_are_replicas<A: AnyMembers, R: AnyMembers>() -> bool {
    std::any::TypeId::of::<MemberId<A>>() == std::any::TypeId::of::<MemberId<R>>()
}

/// An entry of the log. One with neither a request nor a fence records that a minute has passed, so that all replicas expire a
/// session at the same slot. `era` is the rank of the ballot that first proposed it.
#[suki::data]
struct Command<Request> { client: ClientId, request: Option<Request>, #[default(0)] era: u64, #[default(Note::Empty)] note: Note }

/// An addition to a command. A request without an `Answerer` is answered by the founder that its slot selects.
#[suki::data]
#[derive(Copy)]
enum Note { Empty, Answerer(Answerer), Fence(Fence) }

/// The replica that answers the first attempt at a request. It may apply a command again after a restart, but has another
/// generation then.
#[suki::data]
#[derive(Copy)]
struct Answerer { index: u32, generation: u64 }

/// The reply to a request.
#[suki::data]
pub struct Reply<Value> {
    /// The request ID.
    pub seq: u64,
    /// The result of the request.
    pub value: Value,
}

/// A reply that directs the client to the leader.
#[suki::data]
pub struct Redirect<P> {
    /// The request ID.
    pub seq: u64,
    /// The proposer that the sender believes to be the leader.
    pub leader: MemberId<P>,
}

/// A ballot. An acceptor promises it only once, so at most one incarnation of its owner leads it.
#[suki::data]
#[derive(Copy)]
struct Ballot<P> { num: u64, owner: MemberId<P> }

impl<P: AnyMembers> Ballot<P> {
    fn none() -> Self {
        Ballot { num: 0, owner: MemberId::new(0) }
    }

    /// Returns a number that is ordered like the ballot, whatever the size of the cluster.
    fn rank(self) -> u64 {
        (self.num << 16) + u64::from(self.owner.index())
    }
}

/// A ballot with the incarnation that campaigns for it, which must not count the promises to its predecessor.
#[suki::data]
#[derive(Copy)]
struct Campaign<P> { ballot: Ballot<P>, by: MemberIncarnation }

/// Asks acceptors whether they are alive. If the sender `vouches` for its ballot, they relay that as a heartbeat.
#[suki::data]
struct Ping<P> { from: MemberId<P>, ballot: Ballot<P>, vouches: bool }

#[suki::data]
struct Accept<P, Request> { ballot: Ballot<P>, shard: u32, slot: u64, command: Option<Command<Request>> }    // without command: a no-op

/// A vote for a slot, or the confirmation of a probe. `num` is that of the receiver's ballot, `id` that of the acceptor's storage.
#[suki::data]
struct Vote { num: u64, shard: u32, slot: u64, id: u64 }

/// Asks acceptors to confirm that they have promised no higher ballot.
#[suki::data]
struct Probe<P> { ballot: Ballot<P>, shard: u32, number: u64 }

/// An answer of an acceptor that need not wait for its disk.
#[suki::data]
enum Receipt { Confirmed(Vote), Checkpoint(u64) }

/// The promise of a shard, whose log has `length` entries above its checkpoint. They travel one by one, so that no log outgrows a
/// frame, and may overtake the promise.
#[suki::data]
struct Promise<P> { campaign: Campaign<P>, shard: u32, roster: Roster, checkpoint: u64, length: usize }

#[suki::data]
struct Entry<P, Request> { campaign: Campaign<P>, accepted: Accept<P, Request> }

/// One incarnation of an acceptor or replica. As a voter it is identified by `index` and `incarnation.id`.
#[suki::data]
#[derive(Copy)]
struct Member { index: u32, incarnation: MemberIncarnation }

impl Member {
    fn own(index: u32) -> Self {
        Member { index, incarnation: self_incarnation() }
    }

    fn has_storage_of(&self, other: &Member) -> bool {
        self.index == other.index && self.incarnation.id == other.incarnation.id
    }
}

/// The voters: one set, or two during a change. A quorum is a majority of each set. A later roster compares as greater.
#[suki::data]
struct Roster {
    era: u64,                                        // the rank of the ballot that installed it
    is_successor: bool,                              // or that chose it for the next ballot
    version: u64,                                    // the highest version of `Wanted` that a leader has known
    sets: Vec<Vec<Member>>,
}

impl Roster {
    fn none() -> Self {
        Roster { era: 0, is_successor: false, version: 0, sets: Vec::new() }
    }

    fn founders(count: usize) -> Self {
        assert!(count <= VOTERS_MAX, "std::replicated supports at most 32 acceptors");
        let founders = (0..count as u32).map(|index| Member { index, incarnation: MemberIncarnation::FOUNDER });
        Roster { sets: vec![founders.collect()], ..Roster::none() }
    }

    fn adopt(&mut self, other: &Roster) {
        if *other > *self {
            *self = other.clone();
        }
    }

    /// Returns one bit for each set in which this acceptor is a voter.
    fn bits(&self, index: u32, id: u64) -> u64 {
        let mut bits = 0;
        for (set, voters) in self.sets.iter().enumerate() {
            if let Some(at) = voters.iter().position(|voter| voter.index == index && voter.incarnation.id == id) {
                bits |= 1 << (set * VOTERS_MAX + at);
            }
        }
        bits
    }

    fn is_quorum(&self, bits: u64) -> bool {
        let votes = |set: usize| ((bits >> (set * VOTERS_MAX)) as u32).count_ones() as usize;
        self.sets.iter().enumerate().all(|(set, voters)| 2 * votes(set) > voters.len())
    }

    fn has_quorum_among(&self, members: &[Member]) -> bool {
        self.is_quorum(members.iter().fold(0, |bits, member| bits | self.bits(member.index, member.incarnation.id)))
    }
}

/// One check of the members by the leader of the ballot with the rank `era`.
#[suki::data]
#[derive(Copy)]
struct Round { era: u64, serial: u64 }

/// Stores a roster at a shard of an acceptor. The leader has recovered the slots from `floor` to `end`. The shard answers once it
/// holds all of them in this ballot or below its checkpoint, and can then replace the earlier voters.
#[suki::data]
struct Install<P> { ballot: Ballot<P>, round: Round, roster: Roster, floor: u64, end: u64 }

/// A command that the leader proposes in every order at the start of a round. It shows a replica which slots it has missed. A replica
/// that has it on disk is beyond all marks from before the round, also those of lost or retired replicas.
#[suki::data]
#[derive(Copy)]
struct Fence { version: u64, round: Round, wanted: u64 }                         // one bit for each wanted replica

/// The members that the operator wants in a cluster.
#[suki::data]
struct Wish { version: u64, indexes: Vec<u32> }

/// The members that have answered a round, each with the shards or orders for which it has answered.
#[suki::data]
struct Answers(BTreeMap<Member, BTreeSet<u32>>);

impl Answers {
    fn complete(&self, needed: u64) -> Vec<Member> {
        self.0.iter().filter(|(_, parts)| parts.len() as u64 == needed).map(|(member, _)| *member).collect()
    }
}

/// A proposer's view of the acceptors and replicas. The leader starts a round after each change and each loss of messages. Without
/// `#[rejoin]` there are no rounds.
#[suki::data]
struct Steward {
    wanted_acceptors: Option<Wish>,
    wanted_replicas: Option<Wish>,
    joined: BTreeMap<u32, MemberIncarnation>,              // the replicas that have a session
    lagging: BTreeSet<u32>,                          // those that have passed no fence since they joined
    answerers: Vec<Answerer>,
    recovered: Vec<(u64, u64)>,                      // `floor` and `end` of each order
    round: Round,
    began: u64,
    is_due: bool,                                    // another round is needed
    follows_loss: bool,                              // messages of this ballot may have been lost
    installed: Answers,
    fenced: Answers,
}

impl Steward {
    fn new() -> Self {
        Steward {
            wanted_acceptors: None,
            wanted_replicas: None,
            joined: BTreeMap::new(),
            lagging: BTreeSet::new(),
            answerers: Vec::new(),
            recovered: Vec::new(),
            round: Round { era: 0, serial: 0 },
            began: 0,
            is_due: false,
            follows_loss: false,
            installed: Answers(BTreeMap::new()),
            fenced: Answers(BTreeMap::new()),
        }
    }

    fn begin_round<P: AnyMembers, A: AnyMembers, R: AnyMembers, Request: Data + Repeated>(&mut self, ballot: Ballot<P>, roster: &mut Roster, now: u64, out: &mut Vec<Shift<P, A, R, Request>>) {
        let slots: usize = R::slots();
        assert!(slots <= 64, "std::replicated supports at most 64 slots of replicas");
        let round = Round { era: ballot.rank(), serial: self.round.serial + 1 };
        // Answers from before a change prove nothing: their senders may have been deleted since.
        (self.installed, self.fenced) = (Answers(BTreeMap::new()), Answers(BTreeMap::new()));
        (self.round, self.began, self.is_due) = (round, now, false);
        if let Some(wish) = &self.wanted_acceptors {
            (roster.era, roster.is_successor, roster.version) = (round.era, false, wish.version.max(roster.version));
            for shard in 0..SHARDS {
                let (floor, end) = self.recovered[(shard % orders()) as usize];
                let install = Install { ballot, round, roster: roster.clone(), floor, end };
                out.push(Shift::Call(shard as u32, Call::Install(install)));
            }
        }
        let founders = Wish { version: 0, indexes: (0..R::founders() as u32).collect() };
        let Wish { version, indexes } = self.wanted_replicas.clone().unwrap_or(founders);
        let wanted = indexes.iter().fold(0, |wanted, index| wanted | 1 << index);
        Shift::for_each_order(Task::Fence(ballot, Fence { version, round, wanted }), out);
    }

    fn note_fenced(&mut self, from: Member, order: u32) {
        let passed = self.fenced.0.entry(from).or_default();
        passed.insert(order);
        if passed.len() as u64 == orders() && self.joined.get(&from.index) == Some(&from.incarnation) {
            self.lagging.remove(&from.index);
        }
    }

    /// Returns the voters that should follow `current`: for each wanted index, the latest storage that has answered this round.
    fn target(&self, current: &[Member], wish: &Wish) -> Vec<Member> {
        let installed = self.installed.complete(SHARDS);
        let choose = |index: &u32| {
            let voter = current.iter().find(|voter| voter.index == *index);
            let latest = installed.iter().filter(|member| member.index == *index).max();
            let replaces = |new: &&Member| voter.is_none_or(|old| *new > old && !new.has_storage_of(old));
            latest.filter(replaces).or(voter).copied()
        };
        wish.indexes.iter().filter_map(choose).collect()
    }

    /// Returns the sets of the next roster if a step from `[old]` to `[old, new]`, or on to `[new]`, is due. Returns the present
    /// sets if the change is complete, and `None` if the leader has to wait.
    fn next_sets(&self, roster: &Roster, now: u64) -> Option<Vec<Vec<Member>>> {
        let wish = self.wanted_acceptors.as_ref().filter(|wish| wish.version == roster.version)?;
        let installed = self.installed.complete(SHARDS);
        if !roster.has_quorum_among(&installed) {
            return None;
        }
        let current = roster.sets[roster.sets.len() - 1].clone();
        let target = self.target(&current, wish);
        if roster.sets.len() == 2 || target == current {
            return Some(vec![current]);
        }
        // A missing member delays the change only briefly, but the new voters must be able to form a quorum.
        let has_waited = now >= self.began + CONTACT && target.len() >= current.len();
        let answers = |voter: &&Member| installed.iter().any(|member| member.has_storage_of(voter));
        let is_viable = 2 * target.iter().filter(answers).count() > target.len() && target.len() <= VOTERS_MAX;
        (is_viable && (target.len() == wish.indexes.len() || has_waited)).then(|| vec![current, target])
    }

    /// Notifies the members that have completed the wanted version. `voters` is empty unless the roster has completed it too.
    fn announce<P: AnyMembers, A: AnyMembers, R: AnyMembers, Request: Data + Repeated>(&self, voters: &[Member], out: &mut Vec<Shift<P, A, R, Request>>) {
        let (installed, fenced) = (self.installed.complete(SHARDS), self.fenced.complete(orders()));
        let is_among = |member: &Member, all: &[Member]| all.iter().any(|other| other.has_storage_of(member));
        if let Some(wish) = &self.wanted_acceptors {
            for voter in voters.iter().filter(|voter| is_among(voter, &installed)) {
                let as_replica = self.wanted_replicas.as_ref().filter(|_| is_among(voter, &fenced));
                if !acceptors_are_replicas::<A, R>() || as_replica.is_some_and(|other| other.version == wish.version) {
                    out.push(Shift::AcceptorReady(MemberId::new(voter.index), voter.incarnation.id, wish.version));
                }
            }
        }
        if let Some(wish) = self.wanted_replicas.as_ref().filter(|_| !acceptors_are_replicas::<A, R>()) {
            for replica in fenced.iter().filter(|replica| wish.indexes.contains(&replica.index)) {
                out.push(Shift::ReplicaReady(MemberId::new(replica.index), replica.incarnation.id, wish.version));
            }
        }
    }

    /// Checks whether lost messages may keep the round from completing. A campaign resends everything above the checkpoint.
    fn is_stuck(&self, reachable: &[Member], now: u64) -> bool {
        let installed = self.installed.complete(SHARDS);
        let lacks_slots = |acceptor: &Member| !installed.iter().any(|member| member.has_storage_of(acceptor));
        let has_gaps = self.wanted_acceptors.is_some() && reachable.iter().any(lacks_slots);
        self.follows_loss && now >= self.began + CONTACT && (has_gaps || self.fenced.complete(orders()).is_empty())
    }

    /// Prefers replicas that are up to date, and among them the proposer's own, which saves a message on the way to the client.
    fn choose_answerers<P: AnyMembers, A: AnyMembers, R: AnyMembers, Request: Data + Repeated>(&mut self, me: u32, now: u64, out: &mut Vec<Shift<P, A, R, Request>>) {
        let mut chosen: Vec<Answerer> = Vec::new();
        chosen.extend(self.joined.iter().map(|(index, it)| Answerer { index: *index, generation: it.generation }));
        let mut prefer = |is_better: &dyn Fn(u32) -> bool| {
            if chosen.iter().any(|answerer| is_better(answerer.index)) {
                chosen.retain(|answerer| is_better(answerer.index));
            }
        };
        prefer(&|index| !self.lagging.contains(&index));
        prefer(&|index| self.wanted_replicas.as_ref().is_some_and(|wish| wish.indexes.contains(&index)));
        prefer(&|index| index == me && proposers_are_replicas::<P, R>());
        if chosen != self.answerers {
            Shift::for_each_order(Task::Answerers(now, chosen.clone()), out);
            self.answerers = chosen;
        }
    }
}

#[suki::data]
enum Control<P, Request> {
    Saw(Ballot<P>),                                     // in a heartbeat or a rejection
    Refused(Ballot<P>),                                 // a campaign, since this ballot has been promised
    Promised(Member, Promise<P>),
    Recalled(Member, Entry<P, Request>),
    Pong(Member, Ballot<P>, Roster),
    Installed(Member, Round, u32),
    Fenced(Member, Round, u32),
    Complaint(MemberId<P>),                  // a client keeps retrying at this follower
}

#[suki::data]
enum Event<P, A, R, Request> {
    Heard(Control<P, Request>),
    Beat,
    Minute,
    Proposers(MemberChange<P>),
    Acceptors(MemberChange<A>),
    Replicas(MemberChange<R>),
}

#[suki::data]
enum Shift<P, A, R, Request> {
    Task(u32, Task<P, A, Request>),
    Call(u32, Call<P, R, Request>),
    Ping(Ping<P>),
    Beat(Ballot<P>),
    AcceptorReady(MemberId<A>, u64, u64),    // with the id of its storage, and the version
    ReplicaReady(MemberId<R>, u64, u64),
}

impl<P: AnyMembers, A: AnyMembers, R: AnyMembers, Request: Data + Repeated> Shift<P, A, R, Request> {
    fn for_each_order(task: Task<P, A, Request>, out: &mut Vec<Shift<P, A, R, Request>>) {
        out.extend((0..orders() as u32).map(|order| Shift::Task(order, task.clone())));
    }
}

/// The answers of one acceptor to a campaign.
#[suki::data]
struct Report<P, Request> { promises: BTreeMap<u32, Promise<P>>, entries: BTreeMap<u64, Accept<P, Request>> }

impl<P: AnyMembers, Request: Data + Repeated> Report<P, Request> {
    fn new() -> Self {
        Report { promises: BTreeMap::new(), entries: BTreeMap::new() }
    }

    /// Checks whether all shards have promised, and all of their entries are here.
    fn is_complete(&self) -> bool {
        let length: usize = self.promises.values().map(|promise| promise.length).sum();
        self.promises.len() as u64 == SHARDS && self.entries.len() == length
    }
}

#[suki::data]
#[derive(Copy)]
enum Standing { Follower, Candidate, Leader }

/// Leader election. The owner of the highest ballot sends heartbeats, directly and through the acceptors, but only while
/// it can reach a quorum of them. Another proposer campaigns when the heartbeats stop or clients complain, and only if
/// it can reach a quorum itself. So a proposer that is cut off neither remains the leader nor disturbs the leader.
#[suki::data]
struct Reign<P, Request> {
    me: MemberId<P>,
    ballot: Ballot<P>,                                  // the highest seen
    silent: u32,                                     // heartbeat intervals since its owner's last heartbeat
    #[default(Standing::Follower)] standing: Standing,
    #[default(Roster::none())] roster: Roster,       // the latest known; its sets do not change while we lead
    #[default(BTreeMap::new())] promised: BTreeMap<Member, Report<P, Request>>,
    #[default(false)] is_disturbed: bool,            // our campaign has been refused, or may have lost messages
    #[default(0)] now: u64,                          // heartbeat intervals so far; the unit of the times below
    #[default(0)] entered: u64,                      // when its owner was elected
    #[default(0)] campaigned: u64,                   // when our last campaign began
    #[default(0)] next_ping: u64,
    #[default(BTreeMap::new())] contacts: BTreeMap<Member, u64>,                // the acceptors that have replied recently
    #[default(0)] doubted_until: u64,                // a client has complained about the leader
    #[default(0)] depositions: u32,                  // recent campaigns because of complaints
    #[default(0)] takeovers: u32,                    // recent changes of the leader that no lost proposer explains
    wanted: Option<Vec<u32>>,                        // the proposers, if they rejoin
    #[default(Steward::new())] steward: Steward,
}

impl<P: AnyMembers, Request: Data + Repeated> Reign<P, Request> {
    /// Creates a follower of no ballot. The election timeout of proposer 0 expires at its first timer event.
    fn new(me: MemberId<P>) -> Self {
        Reign {
            me,
            ballot: Ballot::none(),
            silent: PATIENCE,
            standing: Standing::Follower,
            roster: Roster::none(),
            promised: BTreeMap::new(),
            is_disturbed: false,
            now: 0,
            entered: 0,
            campaigned: 0,
            next_ping: 0,
            contacts: BTreeMap::new(),
            doubted_until: 0,
            depositions: 0,
            takeovers: 0,
            wanted: None,
            steward: Steward::new(),
        }
    }

    fn step<A: AnyMembers, R: AnyMembers>(&mut self, event: Event<P, A, R, Request>, out: &mut Vec<Shift<P, A, R, Request>>) {
        if self.roster.sets.is_empty() {
            self.roster = Roster::founders(A::founders());
        }
        match event {
            Event::Heard(control) => self.hear(control, out),
            Event::Beat => self.beat(out),
            Event::Minute => Shift::for_each_order(Task::Minute, out),
            Event::Proposers(MemberChange::Wanted { slots, .. }) => {
                self.wanted = Some(slots.iter().map(|slot| slot.index()).collect());
            }
            Event::Proposers(_) => self.takeovers = 0,
            Event::Acceptors(change) => {
                if let MemberChange::Wanted { version, slots } = change {
                    let indexes = slots.iter().map(|slot| slot.index()).collect();
                    self.steward.wanted_acceptors = Some(Wish { version, indexes });
                }
                (self.steward.is_due, self.is_disturbed) = (true, true);
            }
            Event::Replicas(change) => {
                match change {
                    MemberChange::Wanted { version, slots } => {
                        let indexes = slots.iter().map(|slot| slot.index()).collect();
                        self.steward.wanted_replicas = Some(Wish { version, indexes });
                    }
                    MemberChange::Joined(slot, incarnation) => {
                        self.steward.joined.insert(slot.index(), incarnation);
                        self.steward.lagging.insert(slot.index());
                    }
                    MemberChange::Lost(slot) => self.steward.joined.retain(|index, _| *index != slot.index()),
                }
                self.steward.is_due = true;
            }
        }
    }

    fn hear<A: AnyMembers, R: AnyMembers>(&mut self, control: Control<P, Request>, out: &mut Vec<Shift<P, A, R, Request>>) {
        match control {
            Control::Saw(ballot) if ballot == self.ballot => self.silent = 0,
            Control::Saw(ballot) => self.observe(ballot, out),
            Control::Refused(ballot) => {
                self.observe(ballot, out);
                self.is_disturbed |= ballot == self.ballot;
            }
            Control::Promised(from, promise) if self.awaits(promise.campaign) => {
                self.roster.adopt(&promise.roster);
                self.report(from).promises.insert(promise.shard, promise);
                self.lead(out);
            }
            Control::Recalled(from, entry) if self.awaits(entry.campaign) => {
                self.report(from).entries.insert(entry.accepted.slot, entry.accepted);
                self.lead(out);
            }
            Control::Pong(from, ballot, roster) => {
                self.observe(ballot, out);
                self.roster.adopt(&roster);
                self.contacts.insert(from, self.now);
                if self.suspects() && self.hears_quorum() {
                    self.depositions = (self.depositions + u32::from(self.now < self.doubted_until)).min(5);
                    self.campaign(out);
                }
            }
            Control::Installed(from, round, shard) if round == self.steward.round => {
                self.steward.installed.0.entry(from).or_default().insert(shard);
            }
            Control::Fenced(from, round, order) if round == self.steward.round => self.steward.note_fenced(from, order),
            // Overload causes complaints too, and an election adds to it. So the term doubles with each one.
            Control::Complaint(at) if at == self.me && self.now >= self.entered + (TERM << self.depositions) => {
                self.doubted_until = self.now + CONTACT;
            }
            _ => {}                                  // it concerns an older ballot or round, or another proposer
        }
    }

    fn beat<A: AnyMembers, R: AnyMembers>(&mut self, out: &mut Vec<Shift<P, A, R, Request>>) {
        self.now += 1;
        self.silent = self.silent.saturating_add(1);
        let now = self.now;
        self.contacts.retain(|_, heard| now < *heard + CONTACT);
        if now > self.entered + (TERM << 2) {
            self.takeovers = 0;
        }
        if now > self.entered + (TERM << 6) {
            self.depositions = 0;
        }
        // Only `#[rejoin]` clusters report lost messages. If the others are not, assume a loss from time to time.
        let observes_all = self.steward.wanted_acceptors.is_some() && self.steward.wanted_replicas.is_some();
        if self.wanted.is_some() && !observes_all && now % TERM == 0 {
            (self.steward.is_due, self.is_disturbed) = (true, true);
        }
        // A proposer that rejoins cannot distinguish the start of the service from its own restart.
        let is_first = self.ballot.num == 0 && self.wanted.is_none() && self.suspects();
        let is_late = self.standing == Standing::Candidate && self.is_disturbed && now > self.campaigned + PING;
        if is_first || is_late && self.hears_quorum() {
            self.campaign(out);
        }
        // The acceptors may start later than the proposers.
        let is_starting = self.ballot.num == 1 && self.standing == Standing::Candidate && now < self.entered + TERM;
        // A leader that is to be removed keeps serving, but its silence makes another one campaign.
        let vouches = self.is_owner() && self.is_wanted() && (self.hears_quorum() || is_starting);
        if vouches {
            out.push(Shift::Beat(self.ballot));
        }
        if (self.is_owner() || self.suspects()) && now >= self.next_ping {
            self.next_ping = now + PING;
            out.push(Shift::Ping(Ping { from: self.me, ballot: self.ballot, vouches }));
        }
        if self.standing == Standing::Leader && self.has_rounds() {
            self.manage(out);
        }
        self.steward.choose_answerers(self.me.index(), now, out);
        suki_runtime::status::leads::<Self>(self.standing == Standing::Leader && self.hears_quorum());
    }

    /// Repairs losses, changes the roster, and announces completed changes.
    fn manage<A: AnyMembers, R: AnyMembers>(&mut self, out: &mut Vec<Shift<P, A, R, Request>>) {
        if self.steward.is_due {
            self.steward.follows_loss = true;
            Shift::for_each_order(Task::Resend, out);
            return self.steward.begin_round(self.ballot, &mut self.roster, self.now, out);
        }
        let next = self.steward.next_sets(&self.roster, self.now).filter(|_| self.is_wanted());
        if let Some(sets) = next.clone().filter(|sets| *sets != self.roster.sets) {
            (self.roster.is_successor, self.roster.sets) = (true, sets);
            return self.campaign(out);
        }
        if self.steward.is_stuck(&self.reachable(), self.now) && self.hears_quorum() {
            return self.campaign(out);
        }
        if self.now % PING == 0 && self.is_wanted() && self.hears_quorum() {
            self.steward.announce(&next.map_or(Vec::new(), |sets| sets.concat()), out);
        }
    }

    /// Starts a campaign. Its messages are never resent: after a loss, it is replaced by one for a higher ballot.
    fn campaign<A: AnyMembers, R: AnyMembers>(&mut self, out: &mut Vec<Shift<P, A, R, Request>>) {
        self.enter(Ballot { num: self.ballot.num + 1, owner: self.me }, out);
        (self.standing, self.campaigned) = (Standing::Candidate, self.now);
        let campaign = Campaign { ballot: self.ballot, by: self_incarnation() };
        out.extend((0..SHARDS as u32).map(|shard| Shift::Call(shard, Call::Prepare(campaign))));
    }

    fn is_owner(&self) -> bool {
        self.standing != Standing::Follower
    }

    fn is_wanted(&self) -> bool {
        self.wanted.as_ref().is_none_or(|wanted| wanted.contains(&self.me.index()))
    }

    fn has_rounds(&self) -> bool {
        self.wanted.is_some() || self.steward.wanted_acceptors.is_some() || self.steward.wanted_replicas.is_some()
    }

    fn suspects(&self) -> bool {
        let is_orphaned = self.ballot.owner == self.me && self.ballot.num > 0;      // it was our predecessor's
        !self.is_owner() && (is_orphaned || self.silent > self.patience() || self.now < self.doubted_until)
    }

    fn reachable(&self) -> Vec<Member> {
        self.contacts.keys().copied().collect()
    }

    fn hears_quorum(&self) -> bool {
        self.roster.has_quorum_among(&self.reachable())
    }

    /// Returns the election timeout, in heartbeat intervals. It doubles after an election whose loser may have been only slow.
    fn patience(&self) -> u32 {
        let (me, owner) = (self.me.index(), self.ballot.owner.index());
        match &self.wanted {
            Some(wanted) if self.ballot.num > 0 => {
                let before = wanted.iter().filter(|other| **other != owner && (**other < me || !self.is_wanted()));
                (PATIENCE * (3 + before.count() as u32)) << self.takeovers
            }
            _ => (PATIENCE * (1 + me)) << self.ballot.num.min(3),
        }
    }

    fn observe<A: AnyMembers, R: AnyMembers>(&mut self, ballot: Ballot<P>, out: &mut Vec<Shift<P, A, R, Request>>) {
        if ballot > self.ballot {
            self.enter(ballot, out);
        }
    }

    fn enter<A: AnyMembers, R: AnyMembers>(&mut self, ballot: Ballot<P>, out: &mut Vec<Shift<P, A, R, Request>>) {
        // A leader that campaigns again must not prolong its protection from complaints.
        if ballot.owner != self.ballot.owner || self.ballot.num == 0 {
            (self.entered, self.takeovers) = (self.now, (self.takeovers + u32::from(self.ballot.num > 0)).min(3));
        }
        (self.ballot, self.standing, self.is_disturbed) = (ballot, Standing::Follower, false);
        (self.silent, self.doubted_until) = (0, 0);
        self.promised.clear();
        Shift::for_each_order(Task::Follow(ballot), out);
    }

    fn awaits(&self, campaign: Campaign<P>) -> bool {
        self.standing == Standing::Candidate && campaign == Campaign { ballot: self.ballot, by: self_incarnation() }
    }

    fn report(&mut self, from: Member) -> &mut Report<P, Request> {
        self.contacts.insert(from, self.now);
        self.promised.entry(from).or_insert_with(Report::new)
    }

    /// Becomes the leader once the reports of a quorum are complete. Every command that an earlier ballot may have chosen is
    /// in one of them, or below its checkpoint. If a slot has several commands, that of the highest ballot wins. A slot that
    /// none of them has becomes a no-op. All slots below the largest checkpoint are chosen, so nothing is proposed for them.
    fn lead<A: AnyMembers, R: AnyMembers>(&mut self, out: &mut Vec<Shift<P, A, R, Request>>) {
        let complete = self.promised.iter().filter(|(_, report)| report.is_complete());
        let complete: Vec<Member> = complete.map(|(member, _)| *member).collect();
        if !self.roster.has_quorum_among(&complete) {
            return;
        }
        self.standing = Standing::Leader;
        let (ballot, mut floors) = (self.ballot, (0..orders()).collect::<Vec<u64>>());
        let mut log = BTreeMap::<u64, Accept<P, Request>>::new();
        for report in std::mem::take(&mut self.promised).into_values().filter(|report| report.is_complete()) {
            for Promise { shard, checkpoint, .. } in report.promises.into_values() {
                let floor = &mut floors[(u64::from(shard) % orders()) as usize];
                *floor = checkpoint.max(*floor);
            }
            for (slot, accepted) in report.entries {
                if log.get(&slot).is_none_or(|other| other.ballot < accepted.ballot) {
                    log.insert(slot, accepted);
                }
            }
        }
        let (mut ends, mut refill) = (floors.clone(), Vec::new());
        for (slot, accepted) in log {
            let order = (slot % orders()) as u32;
            let end = &mut ends[order as usize];
            while *end < slot {
                refill.push(Shift::Task(order, Task::Refill(ballot, *end, None)));
                *end += orders();
            }
            if *end == slot {
                refill.push(Shift::Task(order, Task::Refill(ballot, slot, accepted.command)));
                *end += orders();
            }
        }
        for (order, end) in ends.iter().enumerate() {
            let term = Term { roster: self.roster.clone(), next: *end, horizon: *end };
            out.push(Shift::Task(order as u32, Task::Lead(ballot, Box::new(term))));
        }
        out.append(&mut refill);
        if self.has_rounds() {
            self.steward.recovered = floors.into_iter().zip(ends).collect();
            self.steward.follows_loss = false;
            self.steward.begin_round(ballot, &mut self.roster, self.now, out);
        }
    }
}

#[suki::data]
enum Task<P, A, Request> {
    Request(ClientId, Request),
    Vote(MemberId<A>, Vote),
    Receipt(MemberId<A>, Receipt),
    Follow(Ballot<P>),                                  // this ballot has begun
    Lead(Ballot<P>, Box<Term>),
    Refill(Ballot<P>, u64, Option<Command<Request>>),
    Fence(Ballot<P>, Fence),
    Answerers(u64, Vec<Answerer>),                   // with the time of the choice
    Resend,
    Minute,
}

#[suki::data]
enum Step<P, A, R, Request> {
    Offer(Accept<P, Request>),
    Chosen(u32, u64, Option<Command<Request>>),
    Probe(Probe<P>),
    Query(MemberId<R>, u32, Query<Request>),
    Redirect(ClientId, Redirect<P>),
    Complaint,
    Delegate(u32, Task<P, A, Request>),                             // to the proxy of this shard
}

/// The leadership of one order. Every slot that this ballot or an earlier one has chosen is below `horizon`.
#[suki::data]
struct Term { roster: Roster, next: u64, horizon: u64 }

/// A read, which the replica of this `generation` answers once it has applied the slots below `horizon`.
#[suki::data]
struct Query<Request> { horizon: u64, generation: u64, client: ClientId, request: Request }

#[suki::data]
struct Sequencer<P, Request> {
    me: MemberId<P>,
    ballot: Ballot<P>,                                  // the highest seen
    term: Option<Term>,                              // if we lead it
    proposed: SequenceMap<(u64, Option<Command<Request>>)>,   // by slot, with the votes so far
    probes: u64,
    queries: SequenceMap<(u64, Query<Request>)>,              // by the number of their probe, with its confirmations so far
    held: Vec<(ClientId, Request)>,                  // until the campaign is decided
    fence: Option<Fence>,                            // it has overtaken its `Lead`
    answerers: (u64, Vec<Answerer>),
    #[default(false)] is_proxy: bool,
    #[default(false)] has_shared_term: bool,         // with the proxies; a migrated term has not been shared
}

impl<P: AnyMembers, Request: Data + Repeated> Sequencer<P, Request> {
    fn new(me: MemberId<P>) -> Self {
        Sequencer {
            me,
            ballot: Ballot::none(),
            term: None,
            proposed: SequenceMap::new(),
            probes: 0,
            queries: SequenceMap::new(),
            held: Vec::new(),
            fence: None,
            answerers: (0, Vec::new()),
            is_proxy: false,
            has_shared_term: false,
        }
    }

    fn proxy(me: MemberId<P>) -> Self {
        Sequencer { is_proxy: true, ..Sequencer::new(me) }
    }

    fn delegates(&self) -> bool {
        !self.is_proxy && has_proxies()
    }

    /// Passes a task to the proxies of all shards of this order.
    fn tell_proxies<A: AnyMembers, R: AnyMembers>(shard: u32, task: Task<P, A, Request>, out: &mut Vec<Step<P, A, R, Request>>) {
        let shards = (u64::from(shard) % orders()..SHARDS).step_by(orders() as usize);
        out.extend(shards.map(|shard| Step::Delegate(shard as u32, task.clone())));
    }

    fn step<A: AnyMembers, R: AnyMembers>(&mut self, shard: u32, task: Task<P, A, Request>, out: &mut Vec<Step<P, A, R, Request>>) {
        if !self.has_shared_term {
            self.resend(shard, out);
        }
        match task {
            Task::Request(client, request) => self.admit(shard, client, request, out),
            Task::Vote(from, vote) if vote.num == self.ballot.num => self.count_vote(from.index(), vote, out),
            Task::Receipt(from, Receipt::Confirmed(vote)) if vote.num == self.ballot.num => {
                self.count_confirmation(from.index(), vote, out);
            }
            // These slots get no votes any more, and enough replicas have applied them.
            Task::Receipt(_, Receipt::Checkpoint(_)) if self.delegates() => out.push(Step::Delegate(shard, task)),
            Task::Receipt(_, Receipt::Checkpoint(stable)) => self.proposed.remove_below(stable),
            Task::Follow(ballot) => {
                self.enter(ballot, shard, out);
            }
            Task::Lead(ballot, term) => {
                if self.enter(ballot, shard, out) {
                    self.term = Some(*term);
                    self.resend(shard, out);
                    self.propose_fence(out);
                    self.readmit(shard, out);
                }
            }
            Task::Refill(ballot, slot, command) => {
                if self.enter(ballot, shard, out) {
                    self.offer(slot, command, out);
                }
            }
            Task::Fence(ballot, fence) => {
                if self.enter(ballot, shard, out) {
                    self.fence = self.fence.max(Some(fence));
                    self.propose_fence(out);
                }
            }
            Task::Answerers(time, answerers) if time > self.answerers.0 => self.answerers = (time, answerers),
            Task::Resend => self.resend(shard, out),
            Task::Minute => {
                // Their clients retry them. A held request must not remain after its session has expired.
                self.held.clear();
                self.queries.remove_below(self.probes.saturating_sub(HELD_MAX));
                self.propose(Default::default(), None, None, out);
            }
            _ => {}                                  // it concerns another ballot
        }
    }

    /// Leaves the present ballot if `ballot` is higher. Returns whether `ballot` is the present one then.
    fn enter<A: AnyMembers, R: AnyMembers>(&mut self, ballot: Ballot<P>, shard: u32, out: &mut Vec<Step<P, A, R, Request>>) -> bool {
        if ballot > self.ballot {
            (self.ballot, self.term, self.fence) = (ballot, None, None);
            self.proposed = SequenceMap::new();
            if self.delegates() {
                Self::tell_proxies(shard, Task::Follow(ballot), out);
            }
            let unconfirmed = std::mem::take(&mut self.queries).into_values();
            self.held.extend(unconfirmed.map(|(_, query)| (query.client, query.request)));
            self.readmit(shard, out);
        }
        ballot == self.ballot
    }

    fn readmit<A: AnyMembers, R: AnyMembers>(&mut self, shard: u32, out: &mut Vec<Step<P, A, R, Request>>) {
        for (client, request) in std::mem::take(&mut self.held) {
            self.admit(shard, client, request, out);
        }
    }

    fn admit<A: AnyMembers, R: AnyMembers>(&mut self, shard: u32, client: ClientId, request: Request, out: &mut Vec<Step<P, A, R, Request>>) {
        let Some(term) = &self.term else { return self.defer(client, request, out) };
        if !only_reads::<Request>(&request) {
            self.propose(client, Some(request), None, out);
        } else if request.seq() >= acked_by::<Request>(&request) {    // a release of a read has nothing to free
            // Only a probe that is sent after the read has arrived shows that no later ballot had chosen anything by then.
            self.probes += 1;
            self.queries.insert(self.probes, (0, Query { horizon: term.horizon, generation: 0, client, request }));
            out.push(Step::Probe(Probe { ballot: self.ballot, shard, number: self.probes }));
        }
    }

    /// Redirects a request to the leader, or holds it while there is none.
    fn defer<A: AnyMembers, R: AnyMembers>(&mut self, client: ClientId, request: Request, out: &mut Vec<Step<P, A, R, Request>>) {
        if self.ballot.num > 0 && self.ballot.owner != self.me {
            out.push(Step::Redirect(client, Redirect { seq: request.seq(), leader: self.ballot.owner }));
            // The leader may reach the acceptors, and yet be cut off from this client or from the replicas.
            if attempts_at::<Request>(&request) >= COMPLAINT_ATTEMPTS {
                out.push(Step::Complaint);
            }
        } else if (self.held.len() as u64) < HELD_MAX / orders() {
            self.held.push((client, request));
        }
    }

    fn propose_fence<A: AnyMembers, R: AnyMembers>(&mut self, out: &mut Vec<Step<P, A, R, Request>>) {
        if let Some(fence) = self.fence.take_if(|_| self.term.is_some()) {
            self.propose(Default::default(), None, Some(fence), out);
        }
    }

    /// Proposes a command for the next slot, if we lead.
    fn propose<A: AnyMembers, R: AnyMembers>(&mut self, client: ClientId, request: Option<Request>, fence: Option<Fence>, out: &mut Vec<Step<P, A, R, Request>>) {
        let Some(term) = &mut self.term else { return };
        let (slot, stride) = (term.next, orders());
        term.next += stride;
        if stride < SHARDS {
            term.horizon = term.next;                // only the proxies learn which slots are chosen
        }
        let answerer = self.answerer(slot, proposers_are_replicas::<P, R>());
        let note = fence.map(Note::Fence).or(answerer.map(Note::Answerer)).unwrap_or(Note::Empty);
        self.offer(slot, Some(Command { client, request, era: self.ballot.rank(), note }), out);
    }

    fn offer<A: AnyMembers, R: AnyMembers>(&mut self, slot: u64, command: Option<Command<Request>>, out: &mut Vec<Step<P, A, R, Request>>) {
        let shard = (slot % SHARDS) as u32;
        if self.delegates() {
            return out.push(Step::Delegate(shard, Task::Refill(self.ballot, slot, command)));
        }
        if self.term.is_some() {
            out.push(Step::Offer(Accept { ballot: self.ballot, shard, slot, command: command.clone() }));
        }
        self.proposed.insert(slot, (0, command));
    }

    /// Repeats all offers and probes, if we lead. A proxy repeats its offers whenever it gets the term.
    fn resend<A: AnyMembers, R: AnyMembers>(&mut self, shard: u32, out: &mut Vec<Step<P, A, R, Request>>) {
        let (ballot, Some(term)) = (self.ballot, self.term.clone()) else { return };
        self.has_shared_term = true;
        if self.delegates() {
            Self::tell_proxies(shard, Task::Lead(ballot, Box::new(term)), out);
            // Only a migrated sequencer has proposals of its own.
            let proposed = std::mem::take(&mut self.proposed);
            for (slot, (_, command)) in proposed.keys().zip(proposed.values()) {
                self.offer(*slot, command.clone(), out);
            }
        }
        for (slot, (_, command)) in self.proposed.keys().zip(self.proposed.values()) {
            let shard = (slot % SHARDS) as u32;
            out.push(Step::Offer(Accept { ballot, shard, slot: *slot, command: command.clone() }));
        }
        out.extend(self.queries.keys().map(|number| Step::Probe(Probe { ballot, shard, number: *number })));
    }

    fn answerer(&self, turn: u64, is_replica: bool) -> Option<Answerer> {
        match self.answerers.1.as_slice() {
            [] => is_replica.then(|| Answerer { index: self.me.index(), generation: self_incarnation().generation }),
            [only] => Some(*only),
            all => Some(all[(turn % all.len() as u64) as usize]),
        }
    }

    fn count_vote<A: AnyMembers, R: AnyMembers>(&mut self, from: u32, vote: Vote, out: &mut Vec<Step<P, A, R, Request>>) {
        let (Some(term), Some((votes, _))) = (&mut self.term, self.proposed.get_mut(&vote.slot)) else { return };
        *votes |= term.roster.bits(from, vote.id);
        if term.roster.is_quorum(*votes) {
            term.horizon = term.horizon.max(vote.slot + orders());
            let command = self.proposed.remove(&vote.slot).and_then(|(_, command)| command);
            out.push(Step::Chosen(vote.shard, vote.slot, command));
        }
    }

    fn count_confirmation<A: AnyMembers, R: AnyMembers>(&mut self, from: u32, vote: Vote, out: &mut Vec<Step<P, A, R, Request>>) {
        let (Some(term), Some((votes, _))) = (&self.term, self.queries.get_mut(&vote.slot)) else { return };
        *votes |= term.roster.bits(from, vote.id);
        if !term.roster.is_quorum(*votes) {
            return;
        }
        let Some((_, query)) = self.queries.remove(&vote.slot) else { return };
        if attempts_at::<Request>(&query.request) > 0 {
            // The replica that was selected for the first attempt may have failed.
            let all = (0..R::slots() as u32).map(MemberId::new);
            return out.extend(all.map(|replica| Step::Query(replica, vote.shard, query.clone())));
        }
        let founder = Answerer { index: (vote.slot % R::founders() as u64) as u32, generation: 0 };
        let Answerer { index, generation } = self.answerer(vote.slot, proposers_are_replicas::<P, R>()).unwrap_or(founder);
        out.push(Step::Query(MemberId::new(index), vote.shard, Query { generation, ..query }));
    }
}

#[suki::data]
enum Call<P, R, Request> { Prepare(Campaign<P>), Offer(Accept<P, Request>), Install(Install<P>), Mark(MemberId<R>, Mark), Ping(Ping<P>), Probe(Probe<P>) }

/// An output of an acceptor. The rare and large ones are boxed, so that votes are cheap to move.
#[suki::data]
enum Answer<P, Request> {
    Vote(MemberId<P>, Vote),
    Receipt(MemberId<P>, u32, Receipt),
    Report(MemberId<P>, Box<Control<P, Request>>),       // it must be on disk before it is sent
    Tell(MemberId<P>, Box<Control<P, Request>>),
}

/// A replica has the effect of all slots of a shard below `next` on disk. `copies` is the number of replicas that must have it.
#[suki::data]
struct Mark { next: u64, copies: Option<usize> }

/// The progress of the replicas. Enough of them have applied the slots below `stable`, the checkpoint, that no acceptor needs them.
#[suki::data]
struct Marks<R> { applied: BTreeMap<MemberId<R>, u64>, stable: u64 }

impl<R: AnyMembers> Marks<R> {
    /// Records a mark. Returns a slot that `copies` replicas have reached, including this one.
    fn note(&mut self, replica: MemberId<R>, next: u64, copies: usize) -> u64 {
        let mark = self.applied.entry(replica).or_insert(0);
        *mark = next.max(*mark);
        let has_copies = |slot: &u64| self.applied.values().filter(|mark| *mark >= slot).count() >= copies;
        self.applied.values().map(|mark| next.min(*mark)).filter(has_copies).max().unwrap_or(0)
    }
}

#[suki::data]
struct Log<P, A, R, Request> {
    me: MemberId<A>,
    promised: Ballot<P>,
    marks: Marks<R>,
    entries: SequenceMap<Accept<P, Request>>,
    #[default(Roster::none())] roster: Roster,
    unanswered: Option<Box<Install<P>>>,                // its `floor` is the first slot that is still missing
}

impl<P: AnyMembers, A: AnyMembers, R: AnyMembers, Request: Data + Repeated> Log<P, A, R, Request> {
    fn new(me: MemberId<A>) -> Self {
        let marks = Marks { applied: BTreeMap::new(), stable: 0 };
        Log { me, promised: Ballot::none(), marks, entries: SequenceMap::new(), roster: Roster::none(), unanswered: None }
    }

    fn step(&mut self, shard: u32, call: Call<P, R, Request>, out: &mut Vec<Answer<P, Request>>) {
        match call {
            Call::Prepare(Campaign { ballot, .. }) if ballot <= self.promised => {
                out.push(Answer::Tell(ballot.owner, Box::new(Control::Refused(self.promised))));
            }
            Call::Offer(Accept { ballot, .. }) if ballot < self.promised => self.reject(ballot, out),
            Call::Install(Install { ballot, .. }) if ballot < self.promised => self.reject(ballot, out),
            Call::Probe(Probe { ballot, .. }) if ballot < self.promised => self.reject(ballot, out),
            Call::Prepare(campaign) => self.promise(shard, campaign, out),
            Call::Offer(accept) => {
                let Accept { ballot, slot, .. } = accept;
                self.promised = ballot;              // an offer raises the promise as a campaign does
                if slot >= self.marks.stable {
                    self.entries.insert(slot, accept);
                    out.push(Answer::Vote(ballot.owner, Vote { num: ballot.num, shard, slot, id: self_incarnation().id }));
                } else {
                    out.push(Answer::Receipt(ballot.owner, shard, Receipt::Checkpoint(self.marks.stable)));
                }
            }
            Call::Install(install) => {
                self.promised = install.ballot;
                self.roster.adopt(&install.roster);
                // A new voter never sees the slots below, so its promises must keep later leaders away from them.
                self.trim(install.floor);
                self.unanswered = self.unanswered.take().max(Some(Box::new(install)));
            }
            Call::Mark(replica, Mark { next, copies: needed }) => {
                let stable = self.marks.note(replica, next, needed.unwrap_or(copies::<A>()));
                self.trim(stable);
            }
            Call::Probe(Probe { ballot, number, .. }) => {
                let vote = Vote { num: ballot.num, shard, slot: number, id: self_incarnation().id };
                out.push(Answer::Receipt(ballot.owner, shard, Receipt::Confirmed(vote)));
            }
            Call::Ping(Ping { from, ballot, vouches }) => {
                if vouches && ballot >= self.promised {
                    let others = (0..P::slots() as u32).map(MemberId::new).filter(|other| *other != from);
                    out.extend(others.map(|other| Answer::Tell(other, Box::new(Control::Saw(ballot)))));
                }
                let pong = Control::Pong(Member::own(self.me.index()), self.promised, self.roster.clone());
                out.push(Answer::Tell(from, Box::new(pong)));
            }
        }
        if self.unanswered.is_some() {
            self.answer_install(shard, out);
        }
    }

    fn reject(&self, ballot: Ballot<P>, out: &mut Vec<Answer<P, Request>>) {
        out.push(Answer::Tell(ballot.owner, Box::new(Control::Saw(self.promised))));
    }

    fn promise(&mut self, shard: u32, campaign: Campaign<P>, out: &mut Vec<Answer<P, Request>>) {
        self.promised = campaign.ballot;
        let (me, owner) = (Member::own(self.me.index()), campaign.ballot.owner);
        let (checkpoint, length) = (self.marks.stable, self.entries.len());
        let promise = Promise { campaign, shard, roster: self.roster.clone(), checkpoint, length };
        out.push(Answer::Report(owner, Box::new(Control::Promised(me, promise))));
        for accepted in self.entries.values().cloned() {
            out.push(Answer::Report(owner, Box::new(Control::Recalled(me, Entry { campaign, accepted }))));
        }
    }

    /// Raises the checkpoint.
    fn trim(&mut self, stable: u64) {
        if stable > self.marks.stable {
            self.marks.stable = stable;
            self.entries.remove_below(stable);
        }
    }

    fn answer_install(&mut self, shard: u32, out: &mut Vec<Answer<P, Request>>) {
        let Some(mut install) = self.unanswered.take().filter(|install| install.ballot == self.promised) else { return };
        let mut slot = install.floor.max(self.marks.stable);
        slot += (u64::from(shard) + SHARDS - slot % SHARDS) % SHARDS;
        while slot < install.end && self.entries.get(&slot).is_some_and(|entry| entry.ballot == install.ballot) {
            slot += SHARDS;
        }
        if slot >= install.end {
            let installed = Control::Installed(Member::own(self.me.index()), install.round, shard);
            out.push(Answer::Report(install.ballot.owner, Box::new(installed)));
        } else {
            install.floor = slot;
            self.unanswered = Some(install);
        }
    }
}

/// The results that a client has not acknowledged. A retried request finds its result here and takes effect once.
#[suki::data]
struct Session<Value> {
    acked: u64,
    done: SequenceMap<Value>,
    #[default(BTreeSet::new())] failed: BTreeSet<u64>,
    #[default(0)] used: u64,                         // the minute of the last request
}

impl<Value: Data> Session<Value> {
    fn new() -> Self {
        Session { acked: 0, done: SequenceMap::new(), failed: BTreeSet::new(), used: 0 }
    }

    /// Frees the results below `acked`. Requests below it are ignored from now on.
    fn release(&mut self, acked: u64) {
        if acked > self.acked {
            self.acked = acked;
            self.done.remove_below(acked);
            while self.failed.first().is_some_and(|seq| *seq < acked) {
                self.failed.pop_first();
            }
        }
    }

    /// Frees all results, and the memory of their tables.
    fn release_all(&mut self) {
        let last = self.done.keys().next_back().max(self.failed.last());
        let acked = last.map_or(self.acked, |last| last.saturating_add(1));
        *self = Session { acked, used: self.used, ..Session::new() };
    }
}

/// The effect of all slots of an order below `next`. It is equal at all replicas that have reached that slot.
#[suki::data]
struct Store<State, Value> {
    next: u64,
    state: suki_runtime::poison::Guarded<State>,
    sessions: BTreeMap<ClientId, Session<Value>>,
    #[default(0)] minute: u64,
    #[default(0)] era: u64,                          // the highest of any command
    fence: Option<Fence>,                            // the highest
    #[default(Default::default())] keyed: suki_runtime::idempotency::IdempotencyTable<(u64, u16), Value>,
}

/// The argument `apply` of `multi_paxos`.
struct MultiPaxosApply<Request, State, Value>(Box<dyn Fn(&mut State, Request) -> Value + Send + Sync>);

impl<State: crate::State + Default, Value: Data> Store<State, Value> {
    fn new() -> Self {
        let (state, keyed) = Default::default();
        Store { next: 0, state, sessions: BTreeMap::new(), minute: 0, era: 0, fence: None, keyed }
    }

    /// Applies a command. This replica replies if it `has_turn`, and to every retry, because the selected replica may have failed.
    fn execute<R: AnyMembers, Request: Data + Repeated>(&mut self, command: Command<Request>, has_turn: bool, out: &mut Vec<Effect<R, Value>>) {
        let Command { client, request, era, note } = command;
        // An election has recovered this command, which was not chosen in its own ballot. Its session may have expired since.
        if era < self.era {
            return;
        }
        self.era = era;
        if let Note::Fence(fence) = note {
            self.fence = self.fence.max(Some(fence));
            return;
        }
        let Some(request) = request else { return self.age() };
        if request.seq() < acked_by::<Request>(&request) {
            return self.release(client, request.acked());
        }
        let (answers, seq, sessions) = (has_turn || attempts_at::<Request>(&request) > 0, request.seq(), self.sessions.len());
        let result = self.answer(client, request, answers);
        if answers && self.sessions.len() > sessions {
            out.push(Effect::Opened(client, seq));
        }
        out.extend(result);
    }

    /// Applies a request unless it has been applied before. Returns the result if this replica `answers`.
    fn answer<R: AnyMembers, Request: Data + Repeated>(&mut self, client: ClientId, request: Request, answers: bool) -> Option<Effect<R, Value>> {
        let session = self.sessions.entry(client).or_insert_with(Session::new);
        session.used = self.minute;
        session.release(acked_by::<Request>(&request));
        if request.seq() < session.acked {
            return None;                             // a late duplicate: the client has its reply
        }
        let seq = request.seq();
        let reply = |value: &Value| answers.then(|| Effect::Reply(client, Reply { seq, value: value.clone() }));
        if let Some(value) = session.done.get(&seq) {
            return reply(value);
        }
        let tag = suki_runtime::idempotency::Tag::of(request.acked(), request.attempt());
        let has_failed = session.failed.contains(&seq);
        match tag.filter(|_| !has_failed).and_then(|tag| self.keyed.find(&tag.key, tag.fingerprint, self.minute)) {
            Some(Ok(value)) => return reply(value),
            Some(Err(_)) => return answers.then_some(Effect::Failed(client, suki_runtime::idempotency::reused(seq))),
            None => {}
        }
        let machine: fn(&mut State, Request) -> Value = |x0, x1| given(|f: &MultiPaxosApply<Request, State, Value>| f.0(x0, x1));
        let value = if has_failed { None } else { self.state.apply(request, machine) };
        let Some(value) = value else {
            session.failed.insert(seq);
            return answers.then_some(Effect::Failed(client, seq));
        };
        let result = reply(&value);
        match tag {
            Some(tag) => self.keyed.insert(tag.key, tag.fingerprint, value, self.minute + KEY_MINUTES),
            None => drop(session.done.insert(seq, value)),
        }
        result
    }

    /// Handles a release: a copy of a request with which its client acknowledges the last answers, or closes.
    fn release(&mut self, client: ClientId, acked: u64) {
        if acked == suki_runtime::release::CLOSED {
            self.sessions.remove(&client);
        } else if let Some(session) = self.sessions.get_mut(&client) {
            session.release(acked);
            if session.done.is_empty() {
                session.done = SequenceMap::new();   // an emptied table keeps its memory
            }
        }
    }

    /// Advances the clock by a minute, and expires replies, sessions and idempotency keys.
    fn age(&mut self) {
        self.minute += 1;
        let now = self.minute;
        self.sessions.retain(|_, session| now <= session.used + SESSION_MINUTES);
        let idle = self.sessions.values_mut().filter(|session| now > session.used + ANSWER_MINUTES);
        idle.for_each(Session::release_all);
        self.keyed.expire(now, usize::MAX);
    }

    fn image(&self) -> Image {
        let pieces = suki_runtime::wire::pieces(self, PIECE_BYTES);
        let hashes = pieces.iter().map(|piece| u64::from(suki_runtime::route::part_of_encoded(piece, u32::MAX)));
        let digest = hashes.fold(1, |digest: u64, hash| (digest ^ hash).wrapping_mul(0x9e37_79b9_7f4a_7c15));
        Image { next: self.next, digest, pieces, idle: 0 }
    }
}

/// An encoded store, for replicas that lag behind. Two encodings of one store may differ, so `digest` identifies it.
#[suki::data]
struct Image { next: u64, digest: u64, pieces: Vec<Vec<u8>>, idle: u32 }

/// A piece of an image; small, whatever the size of the store.
#[suki::data]
struct Piece { next: u64, digest: u64, length: usize, at: usize, bytes: Vec<u8> }

/// An image that is arriving. The pieces below `requested` have been asked for.
#[suki::data]
struct Transfer { next: u64, digest: u64, length: usize, requested: usize, pieces: BTreeMap<usize, Vec<u8>> }

/// A message between replicas. Each has the sender's next slot. The receiver pulls a store piece by piece, so no queue overflows.
#[suki::data]
enum Hint { Behind(u64), Ahead(u64), Fetch { next: u64, digest: u64, at: usize } }

#[suki::data]
enum News<R, Request> {
    Chosen(u64, Option<Command<Request>>),
    Query(Query<Request>),
    Hint(MemberId<R>, Hint),
    Piece(MemberId<R>, Piece),
    Beat,
}

impl<R: AnyMembers, Request: Data + Repeated> News<R, Request> {
    /// Returns a timer event for each order.
    fn beats() -> Vec<(u32, News<R, Request>)> {
        (0..orders() as u32).map(|order| (order, News::Beat)).collect()
    }
}

#[suki::data]
enum Effect<R, Value> {
    Reply(ClientId, Reply<Value>),
    Opened(ClientId, u64),                           // this request has opened a session
    Reread(ClientId, u64),                           // this read is a retry, so its answers may differ
    Failed(ClientId, u64),
    Mark(u32, Mark),
    Fenced(Member, Round, u32),
    Hint(MemberId<R>, u32, Hint),
    Piece(MemberId<R>, u32, Piece),
}

impl<R: AnyMembers, Value: Data> Effect<R, Value> {
    fn is_internal(&self) -> bool {
        matches!(self, Effect::Mark(..) | Effect::Fenced(..) | Effect::Hint(..) | Effect::Piece(..))
    }

    /// Passes the effects that need no output port to the runtime, which notifies the client.
    fn notify(&self) {
        match self {
            Effect::Opened(client, seq) => suki_runtime::release::expect(*client, *seq),
            Effect::Reread(client, seq) => suki_runtime::release::not_retained(*client, *seq),
            Effect::Failed(client, seq) => suki_runtime::poison::fail(*client, *seq),
            _ => {}
        }
    }
}

#[suki::data]
struct Replica<R, Request, State, Value> {
    me: MemberId<R>,
    store: Store<State, Value>,
    waiting: HashMap<u64, Option<Command<Request>>>,          // chosen, but a slot below is still missing
    stalled: u32,                                    // timer intervals without progress while behind
    #[default(0)] marked: u64,                       // our last mark
    #[default(0)] unmarked: u32,                     // timer intervals for which we have been beyond it
    #[default(Vec::new())] queries: Vec<Query<Request>>,      // they wait for their horizon
    #[default(BTreeMap::new())] transfers: BTreeMap<MemberId<R>, Transfer>,
    source: Option<MemberId<R>>,              // the peer that we fetch from
    #[default(false)] has_fetched: bool,             // a piece has arrived since the last stall
    image: Option<Image>,
}

impl<R: AnyMembers, Request: Data + Repeated, State: crate::State + Default, Value: Data> Replica<R, Request, State, Value> {
    fn new(me: MemberId<R>) -> Self {
        Replica {
            me,
            store: Store::new(),
            waiting: HashMap::new(),
            stalled: 0,
            marked: 0,
            unmarked: 0,
            queries: Vec::new(),
            transfers: BTreeMap::new(),
            source: None,
            has_fetched: false,
            image: None,
        }
    }

    fn step(&mut self, shard: u32, news: News<R, Request>, out: &mut Vec<Effect<R, Value>>) {
        if self.store.next == 0 {
            self.store.next = u64::from(shard) % orders();      // an order begins with its number
        }
        let before = self.store.next;
        match news {
            News::Chosen(slot, command) if slot == before => self.advance(command, out),
            News::Chosen(slot, command) if slot > before => drop(self.waiting.insert(slot, command)),
            News::Query(query) => self.answer_query(query, out),
            News::Hint(from, hint) => self.take_hint(shard, from, hint, out),
            News::Piece(from, piece) if piece.next > before => self.receive(shard, from, piece, out),
            News::Beat => self.beat(shard, out),
            _ => {}                                  // it has been applied here
        }
        while !self.waiting.is_empty() {
            let Some(command) = self.waiting.remove(&self.store.next) else { break };
            self.advance(command, out);
        }
        if self.store.next > before && !self.queries.is_empty() {
            std::mem::take(&mut self.queries).into_iter().for_each(|query| self.answer_query(query, out));
        }
    }

    /// Applies the command of the next slot.
    fn advance(&mut self, command: Option<Command<Request>>, out: &mut Vec<Effect<R, Value>>) {
        let slot = self.store.next;
        self.store.next += orders();
        suki_runtime::status::applied::<Self>(self.store.next, orders());
        self.stalled = 0;
        if let Some(command) = command {
            let founder = Answerer { index: (slot % R::founders() as u64) as u32, generation: 0 };
            let me = Answerer { index: self.me.index(), generation: self_incarnation().generation };
            let note = command.note;
            self.store.execute(command, note == Note::Answerer(me) || note == Note::Empty && me == founder, out);
            if let Note::Fence(_) = note {
                self.report_fence(out);
            }
        }
        if self.store.next % CHECKPOINT_SLOTS < orders() {
            self.mark(out);
        }
    }

    fn answer_query(&mut self, query: Query<Request>, out: &mut Vec<Effect<R, Value>>) {
        if query.horizon > self.store.next {
            return self.queries.push(query);
        }
        let Query { generation, client, request, .. } = query;
        let seq = request.seq();
        if attempts_at::<Request>(&request) > 0 {
            out.push(Effect::Reread(client, seq));
        } else if generation != self_incarnation().generation {
            return;
        }
        let value = read_from::<Request, State, Value>(&*self.store.state, request);
        out.push(value.map_or(Effect::Failed(client, seq), |value| Effect::Reply(client, Reply { seq, value })));
    }

    /// Lets the acceptors discard the slots that are applied here, unless this replica is to be removed.
    fn mark(&mut self, out: &mut Vec<Effect<R, Value>>) {
        let (next, fence) = (self.store.next, self.store.fence);
        (self.marked, self.unmarked) = (next, 0);
        if fence.is_none_or(|fence| fence.wanted >> self.me.index() & 1 == 1) {
            let copies = fence.map(|fence| fence.wanted.count_ones() as usize / 2 + 1);
            let all = (next % orders()..SHARDS).step_by(orders() as usize);
            out.extend(all.map(|shard| Effect::Mark(shard as u32, Mark { next, copies })));
        }
    }

    fn report_fence(&mut self, out: &mut Vec<Effect<R, Value>>) {
        self.mark(out);
        let (me, order) = (Member::own(self.me.index()), (self.store.next % orders()) as u32);
        out.extend(self.store.fence.map(|fence| Effect::Fenced(me, fence.round, order)));
    }

    fn take_hint(&mut self, shard: u32, from: MemberId<R>, hint: Hint, out: &mut Vec<Effect<R, Value>>) {
        let own = self.store.next;
        match hint {
            Hint::Behind(next) if next < own => out.push(Effect::Hint(from, shard, Hint::Ahead(own))),
            Hint::Ahead(next) if next > own && self.source.is_none() => {
                self.source = Some(from);
                self.fetch(shard, true, out);
            }
            Hint::Fetch { next, digest, at } if next < own => {
                let usable = self.image.take().filter(|image| image.next > next);
                let image = self.image.insert(usable.unwrap_or_else(|| self.store.image()));
                image.idle = 0;
                let at = if digest == image.digest { at } else { 0 };
                let (next, digest, length) = (image.next, image.digest, image.pieces.len());
                let piece = image.pieces.get(at).map(|bytes| Piece { next, digest, length, at, bytes: bytes.clone() });
                out.extend(piece.map(|piece| Effect::Piece(from, shard, piece)));
            }
            _ => {}
        }
    }

    /// Asks the source for further pieces, or `again` for all that are missing, up to the window.
    fn fetch(&mut self, shard: u32, again: bool, out: &mut Vec<Effect<R, Value>>) {
        let (Some(source), next) = (self.source, self.store.next) else { return };
        let Some(transfer) = self.transfers.get_mut(&source) else {
            return out.push(Effect::Hint(source, shard, Hint::Fetch { next, digest: 0, at: 0 }));
        };
        let (first, digest) = (if again { 0 } else { transfer.requested }, transfer.digest);
        transfer.requested = transfer.length.min(transfer.pieces.len() + WINDOW);
        let missing = (first..transfer.requested).filter(|at| !transfer.pieces.contains_key(at));
        out.extend(missing.map(|at| Effect::Hint(source, shard, Hint::Fetch { next, digest, at })));
    }

    fn receive(&mut self, shard: u32, from: MemberId<R>, piece: Piece, out: &mut Vec<Effect<R, Value>>) {
        let Piece { next, digest, length, at, bytes } = piece;
        let new = || Transfer { next, digest, length, requested: 0, pieces: BTreeMap::new() };
        let transfer = self.transfers.entry(from).or_insert_with(new);
        if (transfer.next, transfer.digest) != (next, digest) {
            *transfer = new();
        }
        transfer.pieces.insert(at, bytes);
        if transfer.pieces.len() < length {
            if *self.source.get_or_insert(from) == from {
                (self.stalled, self.has_fetched) = (0, true);
                self.fetch(shard, false, out);
            }
            return;
        }
        let store = suki_runtime::wire::whole(std::mem::take(&mut transfer.pieces).into_values());
        self.transfers.retain(|_, transfer| transfer.next > next);
        (self.source, self.stalled) = (None, 0);
        if let Some(store) = store {
            self.store = store;
            self.waiting.retain(|slot, _| *slot >= next);
            self.report_fence(out);
        }
    }

    /// Requests a peer's store if later slots are known but the next one does not arrive. It may never
    /// arrive, because no proposer recovers a slot that enough replicas have applied.
    fn beat(&mut self, shard: u32, out: &mut Vec<Effect<R, Value>>) {
        let next = self.store.next;
        self.transfers.retain(|_, transfer| transfer.next > next);
        suki_runtime::status::applied::<Self>(next, orders());
        self.image = self.image.take().filter(|image| image.idle < IMAGE_BEATS);
        self.image.iter_mut().for_each(|image| image.idle += 1);
        self.unmarked += u32::from(next >= self.marked + orders());
        if self.unmarked >= MARK_BEATS {
            self.mark(out);
        }
        let is_behind = !self.waiting.is_empty() || !self.queries.is_empty();
        self.stalled = if is_behind { self.stalled + 1 } else { 0 };
        if self.stalled <= STALL {
            return;
        }
        self.stalled = 0;
        self.queries.clear();                        // their clients retry them
        if std::mem::take(&mut self.has_fetched) && self.source.is_some() {
            return self.fetch(shard, true, out);
        }
        self.source = None;
        let peers = (0..R::slots() as u32).map(MemberId::new).filter(|peer| *peer != self.me);
        out.extend(peers.map(|peer| Effect::Hint(peer, shard, Hint::Behind(next))));
    }
}
