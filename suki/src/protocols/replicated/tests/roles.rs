//! Drives each role through the steps that random simulation rarely reaches, such as those of a change of the roster.

use super::super::*;

#[suki::cluster(3, rejoin, slots = 5)]
struct Nodes;

#[suki::data]
struct Add {
    seq: u64,
    acked: u64,
    attempt: u64,
    bytes: usize,
}

type Texts = BTreeMap<u64, String>;

/// Runs one step of a service that appends to a text. A request that appends nothing is a read.
fn outputs<U>(step: impl FnOnce(&mut Vec<U>)) -> Vec<U> {
    let append = |text: &mut String, add: Add| {
        text.push_str(&"x".repeat(add.bytes));
        text.len()
    };
    let arguments = keyed(|_: &Add| 0_u64, append, |add| add.bytes == 0, |text, _| text.len());
    let mut out = Vec::new();
    crate::protocols::machine::with(&arguments, || step(&mut out));
    out
}

fn ballot(num: u64) -> Ballot<Nodes> {
    Ballot { num, owner: MemberId::new(0) }
}

fn member(index: u32, id: u64) -> Member {
    Member { index, incarnation: MemberIncarnation { generation: id, id } }
}

fn add(seq: u64, bytes: usize) -> Add {
    Add { seq, acked: seq, attempt: 0, bytes }
}

fn command(seq: u64, bytes: usize, note: Note) -> Option<Command<Add>> {
    Some(Command { client: ClientId::new(1), request: Some(add(seq, bytes)), era: 1, note })
}

const ROUND: Round = Round { era: 1, serial: 1 };

struct Acceptor(Log<Nodes, Nodes, Nodes, Add>);

impl Acceptor {
    fn call(&mut self, call: Call<Nodes, Nodes, Add>) -> Vec<String> {
        let describe = |answer| match answer {
            Answer::Report(_, control) => match *control {
                Control::Promised(_, promise) => format!("promised above {}", promise.checkpoint),
                Control::Installed(..) => "installed".into(),
                _ => "entry".into(),
            },
            Answer::Tell(..) => "refused".into(),
            Answer::Vote(..) => "vote".into(),
            Answer::Receipt(..) => "receipt".into(),
        };
        outputs(|out| self.0.step(0, call, out)).into_iter().map(describe).collect()
    }

    fn prepare(&mut self, num: u64, id: u64) -> Vec<String> {
        self.call(Call::Prepare(Campaign { ballot: ballot(num), by: member(0, id).incarnation }))
    }

    fn offer(&mut self, num: u64, slot: u64) -> Vec<String> {
        self.call(Call::Offer(Accept { ballot: ballot(num), shard: 0, slot, command: None }))
    }
}

#[test]
fn a_ballot_is_promised_to_one_incarnation() {
    let mut acceptor = Acceptor(Log::new(MemberId::new(0)));
    assert_eq!([acceptor.prepare(1, 1), acceptor.prepare(1, 2)], [["promised above 0"], ["refused"]]);
}

#[test]
fn an_install_is_answered_once_the_recovered_slots_are_held_in_its_ballot() {
    let mut acceptor = Acceptor(Log::new(MemberId::new(0)));
    assert_eq!(acceptor.offer(1, 96), ["vote"]);
    let install = Install { ballot: ballot(2), round: ROUND, roster: Roster::founders(3), floor: 64, end: 128 };
    assert!(acceptor.call(Call::Install(install)).is_empty());
    assert_eq!(acceptor.offer(2, 64), ["vote"]);
    assert_eq!(acceptor.offer(2, 96), ["vote", "installed"]);
    assert_eq!(acceptor.prepare(3, 0), ["promised above 64", "entry", "entry"]);
}

#[test]
fn probes_and_stale_offers_leave_an_acceptor_unchanged() {
    let mut acceptor = Acceptor(Log::new(MemberId::new(0)));
    acceptor.prepare(2, 0);
    let before = acceptor.0.clone();
    let answers = [3, 1].map(|num| acceptor.call(Call::Probe(Probe { ballot: ballot(num), shard: 0, number: 1 })));
    assert_eq!(answers, [["receipt"], ["refused"]]);
    assert_eq!(acceptor.offer(1, 0), ["refused"]);
    assert_eq!(acceptor.0, before);
}

#[test]
fn promises_of_an_earlier_campaign_elect_no_leader() {
    let mut reign = Reign::<Nodes, Add> { roster: Roster::founders(3), ..Reign::new(MemberId::new(0)) };
    outputs::<Shift<Nodes, Nodes, Nodes, Add>>(|out| (0..2).for_each(|_| reign.campaign(out)));
    let leads_after_promises_for = |num| {
        let campaign = Campaign { ballot: ballot(num), by: self_incarnation() };
        for (index, shard) in (0..2).flat_map(|index| (0..SHARDS as u32).map(move |shard| (index, shard))) {
            let promise = Promise { campaign, shard, roster: Roster::founders(3), checkpoint: 0, length: 0 };
            let control = Control::Promised(member(index, 0), promise);
            outputs::<Shift<Nodes, Nodes, Nodes, Add>>(|out| reign.hear(control, out));
        }
        reign.standing == Standing::Leader
    };
    assert_eq!([1, 2].map(leads_after_promises_for), [false, true]);
}

/// A leader's steward with its roster.
struct Leader(Steward, Roster);

impl Leader {
    fn new() -> Self {
        Leader(Steward { recovered: vec![(0, 0); SHARDS as usize], ..Steward::new() }, Roster::founders(3))
    }

    /// Begins a round for a wanted version, in which the `members` install the roster.
    fn round(&mut self, version: u64, indexes: &[u32], members: &[Member]) {
        let wish = Some(Wish { version, indexes: indexes.to_vec() });
        (self.0.wanted_acceptors, self.0.wanted_replicas) = (wish.clone(), wish);
        outputs::<Shift<Nodes, Nodes, Nodes, Add>>(|out| self.0.begin_round(ballot(1), &mut self.1, 0, out));
        self.0.installed.0.extend(members.iter().map(|member| (*member, (0..SHARDS as u32).collect())));
    }

    fn ready(&self) -> Vec<u32> {
        let shifts = outputs::<Shift<Nodes, Nodes, Nodes, Add>>(|out| self.0.announce(&self.1.sets[0], out));
        let index = |shift| if let Shift::AcceptorReady(to, ..) = shift { Some(MemberId::index(to)) } else { None };
        shifts.into_iter().filter_map(index).collect()
    }
}

#[test]
fn a_replacement_enters_through_a_joint_roster() {
    let (old, new) = ([0, 1, 2].map(|index| member(index, 0)), [member(0, 0), member(1, 7), member(2, 0)]);
    let mut leader = Leader::new();
    leader.round(1, &[0, 1, 2], &new[..2]);
    assert_eq!(leader.0.next_sets(&leader.1, 0), None, "the empty acceptor has no vote yet");
    leader.round(1, &[0, 1, 2], &new);
    assert_eq!(leader.0.next_sets(&leader.1, 0), Some(vec![old.to_vec(), new.to_vec()]));

    leader.1.sets = vec![old.to_vec(), new.to_vec()];
    leader.round(1, &[0, 1, 2], &new[..2]);
    assert_eq!(leader.0.next_sets(&leader.1, 0), None, "the old voters need a majority too");
    leader.round(1, &[0, 1, 2], &new);
    assert_eq!(leader.0.next_sets(&leader.1, 0), Some(vec![new.to_vec()]));

    leader.1.sets = vec![new.to_vec()];
    leader.round(1, &[0, 1, 2], &old);
    assert_eq!(leader.0.next_sets(&leader.1, 0), Some(vec![new.to_vec()]), "a predecessor never returns");
}

/// Without this rule, 5 -> 3 -> 5 makes two deleted acceptors voters.
#[test]
fn only_answers_of_the_present_round_admit_a_voter() {
    let five = [member(0, 0), member(1, 0), member(2, 0), member(3, 8), member(4, 9)];
    let mut leader = Leader::new();
    leader.round(2, &[0, 1, 2], &five);
    leader.round(3, &[0, 1, 2, 3, 4], &five[..3]);
    assert_eq!(leader.0.next_sets(&leader.1, 0), Some(vec![five[..3].to_vec()]));
}

#[test]
fn a_leader_with_an_outdated_wish_changes_nothing() {
    let mut leader = Leader::new();
    leader.1.version = 2;
    leader.round(1, &[0, 1], &[0, 1, 2].map(|index| member(index, 0)));
    assert_eq!((leader.0.next_sets(&leader.1, 0), leader.1.version), (None, 2));
}

#[test]
fn a_node_is_ready_only_after_it_has_passed_the_fence_of_every_order() {
    let mut leader = Leader::new();
    leader.round(0, &[0, 1, 2], &[0, 1, 2].map(|index| member(index, 0)));
    outputs::<()>(|_| {
        (0..SHARDS as u32).for_each(|order| leader.0.note_fenced(member(0, 0), order));
        (1..SHARDS as u32).for_each(|order| leader.0.note_fenced(member(1, 0), order));
    });
    assert_eq!(leader.ready(), [0]);
}

#[test]
fn a_read_takes_no_slot_and_waits_for_a_quorum() {
    let mut sequencer = Sequencer::<Nodes, Add>::new(MemberId::new(0));
    let mut run = |task: Task<Nodes, Nodes, Add>| -> Vec<String> {
        let describe = |step: Step<Nodes, Nodes, Nodes, Add>| match step {
            Step::Offer(accept) => format!("offer {}", accept.slot),
            Step::Probe(probe) => format!("probe {}", probe.number),
            Step::Query(_, _, query) => format!("read at {}", query.horizon),
            other => format!("{other:?}"),
        };
        outputs(|out| sequencer.step(0, task, out)).into_iter().map(describe).collect()
    };
    let request = |seq, bytes| Task::Request(ClientId::new(1), add(seq, bytes));
    let confirm =
        |from, id| Task::Receipt(MemberId::new(from), Receipt::Confirmed(Vote { num: 1, shard: 0, slot: 1, id }));
    assert!([run(Task::Follow(ballot(1))), run(request(0, 0))].concat().is_empty(), "it is held during the campaign");
    let term = Term { roster: Roster::founders(3), next: 64, horizon: 64 };
    assert_eq!(run(Task::Lead(ballot(1), Box::new(term))), ["probe 1"]);
    assert_eq!(run(request(1, 1)), ["offer 64"]);
    assert!([run(confirm(0, 0)), run(confirm(0, 0)), run(confirm(1, 7))].concat().is_empty());
    assert_eq!(run(Task::Resend), ["offer 64", "probe 1"]);
    assert_eq!(run(confirm(2, 0)), ["read at 64"]);
}

/// The sequencer of a single log, with its proxies.
struct SingleLog(Sequencer<Nodes, Add>, BTreeMap<u32, Sequencer<Nodes, Add>>);

impl SingleLog {
    /// Gives a task to the proxy of `shard`, or else to the sequencer, and then delivers the delegated tasks in reverse order.
    fn run(&mut self, shard: Option<u32>, task: Task<Nodes, Nodes, Add>) -> Vec<String> {
        let receiver = match shard {
            Some(shard) => self.1.entry(shard).or_insert_with(|| Sequencer::proxy(MemberId::new(0))),
            None => &mut self.0,
        };
        let mut steps = Vec::<Step<Nodes, Nodes, Nodes, Add>>::new();
        let arguments = unkeyed(|_: &mut u64, _: Add| 0_u64);
        crate::protocols::machine::with(&arguments, || receiver.step(shard.unwrap_or(0), task, &mut steps));
        let describe = |step| match step {
            Step::Delegate(shard, task) => self.run(Some(shard), task),
            Step::Offer(accept) => vec![format!("offer {}", accept.slot)],
            Step::Chosen(_, slot, _) => vec![format!("chosen {slot}")],
            other => vec![format!("{other:?}")],
        };
        steps.into_iter().rev().flat_map(describe).collect()
    }

    fn request(&mut self, seq: u64) -> Vec<String> {
        self.run(None, Task::Request(ClientId::new(1), add(seq, 1)))
    }

    fn vote(&mut self, from: u32, slot: u64) -> Vec<String> {
        let shard = (slot % SHARDS) as u32;
        self.run(Some(shard), Task::Vote(MemberId::new(from), Vote { num: 1, shard, slot, id: 0 }))
    }
}

#[test]
fn proxies_offer_and_count_the_slots_of_a_single_log() {
    let mut log = SingleLog(Sequencer::new(MemberId::new(0)), BTreeMap::new());
    assert!([log.run(None, Task::Follow(ballot(1))), log.request(0)].concat().is_empty());
    let term = Term { roster: Roster::founders(3), next: 33, horizon: 33 };
    assert_eq!(log.run(None, Task::Lead(ballot(1), Box::new(term))), ["offer 33"]);
    assert_eq!(log.request(1), ["offer 34"]);
    assert_eq!([log.vote(0, 34), log.vote(0, 34), log.vote(2, 34)].concat(), ["chosen 34"]);
    assert_eq!(log.run(None, Task::Resend), ["offer 33"]);
    log.run(None, Task::Follow(ballot(2)));
    assert!([log.vote(0, 33), log.vote(1, 33)].concat().is_empty() && log.1.values().all(|it| it.proposed.is_empty()));
}

/// Earlier releases had no proxies, so their state has a term and proposals that no proxy knows.
#[test]
fn a_migrated_sequencer_hands_its_term_and_proposals_to_the_proxies() {
    let term = Some(Term { roster: Roster::founders(3), next: 8, horizon: 7 });
    let mut migrated = Sequencer { ballot: ballot(1), term, ..Sequencer::new(MemberId::new(0)) };
    migrated.proposed.insert(7, (1, command(0, 1, Note::Empty)));
    let mut log = SingleLog(migrated, BTreeMap::new());
    assert_eq!(log.request(1), ["offer 8", "offer 7"]);
    assert_eq!([log.vote(0, 7), log.vote(1, 7)].concat(), ["chosen 7"]);
}

type TextReplica = Replica<Nodes, Add, Texts, usize>;

fn deliver(replica: &mut TextReplica, news: News<Nodes, Add>) -> Vec<Effect<Nodes, usize>> {
    outputs(|out| replica.step(0, news, out))
}

#[test]
fn a_replica_that_is_to_be_removed_stops_marking() {
    let marks = |wanted| {
        let fence = Note::Fence(Fence { version: 1, round: ROUND, wanted });
        let effects = deliver(&mut TextReplica::new(MemberId::new(3)), News::Chosen(0, command(0, 0, fence)));
        let copies = |effect| if let Effect::Mark(_, mark) = effect { mark.copies } else { None };
        effects.into_iter().filter_map(copies).collect::<Vec<_>>()
    };
    assert_eq!([marks(0b11111), marks(0b111)], [vec![3], vec![]]);
}

#[test]
fn a_large_store_is_transferred_within_the_window_although_pieces_are_lost() {
    let mut replicas = [0, 1].map(|index| TextReplica::new(MemberId::new(index)));
    deliver(&mut replicas[0], News::Chosen(0, command(0, 100 * PIECE_BYTES, Note::Empty)));
    deliver(&mut replicas[1], News::Chosen(SHARDS, command(1, 1, Note::Empty)));
    let (mut pieces, mut most_in_flight) = (0, 0);
    for _ in 0..100 {
        let mut in_flight = std::collections::VecDeque::from([(1, News::Beat)]);
        while let Some((at, news)) = in_flight.pop_front() {
            let from = MemberId::new(at as u32);
            for effect in deliver(&mut replicas[at], news) {
                match effect {
                    Effect::Hint(to, _, hint) if to.index() < 2 => {
                        in_flight.push_back((1 - at, News::Hint(from, hint)))
                    }
                    Effect::Piece(_, _, piece) => {
                        pieces += 1;
                        in_flight.extend((pieces % 10 != 0).then_some((1, News::Piece(from, piece))));
                    }
                    _ => {}
                }
            }
            most_in_flight = most_in_flight.max(in_flight.len());
        }
    }
    assert_eq!(replicas[1].store.state[&0].len(), 100 * PIECE_BYTES + 1);
    assert!(pieces < 120 && most_in_flight <= WINDOW, "{pieces} pieces, {most_in_flight} in flight");
}
