//! Shopping carts on lattices: every replica accepts edits at any time, and all replicas converge on the same carts.

use suki::prelude::*;
const REPLICAS: usize = 3;

#[suki::data]
struct Line { cart: u64, item: u64, edit: u64 }      // `edit` distinguishes equal lines
#[suki::data]
enum Edit { Add(Line), Remove(Line) }
#[suki::data]
struct Request { seq: u64, edit: Edit }
#[suki::data]
struct Reply { seq: u64, lines: u64 }                // lines ever added, in the replica's earlier state

/// The added lines and the removed lines.
type Carts = Pair<SetUnion<Line>, SetUnion<Line>>;

#[suki::cluster(REPLICAS)]
pub struct Replicas;
#[suki::external]
pub struct Clients;
#[suki::tick(Replicas)]
pub struct Round;

/// Shopping carts on lattices: every replica accepts edits at any time, and all replicas converge on the same carts.
///
/// A line of a cart is added once and may be removed once; a removed line stays removed (a two-phase set). Each
/// replica periodically broadcasts its state. Duplicates are harmless, and the next broadcast repairs a loss.
#[suki::flow]
pub fn cart(replicas: Replicas, clients: Clients, round: Round) {
    let requests = clients.input::<(MemberId<Replicas>, Request)>("edits").demux(replicas);
    let edits = requests.map(|(_, request)| match request.edit {
        Edit::Add(line) => Pair::new(SetUnion::from_one(line), SetUnion::default()),
        Edit::Remove(line) => Pair::new(SetUnion::default(), SetUnion::from_one(line)),
    });
    let (rumours, define_rumours) = later::<Stream<(MemberId<Replicas>, Carts), Replicas>>();
    #[selectivity(1.0)]
    let carts = edits.union(rumours.map(#[monotone] |(_, carts)| carts)).merge();
    let known = carts.snapshot(round);
    #[rate(0.0)]
    let rumours = define_rumours.is(replicas.interval(Duration::from_millis(100))
        .batch(round)
        .cross_singleton(known)
        .map(|((), carts)| carts.clone())
        .all_ticks()
        .broadcast(replicas));

    let asked = requests.batch(round);
    let lines = known.map(|carts| carts.0.len() as u64).unwrap_or(asked.count().map(|_| 0));
    let replies = asked.cross_singleton(lines)
        .map(|((client, request), lines)| (client, Reply { seq: request.seq, lines: *lines }))
        .all_ticks();
    clients.output("replies", replies);

    clients.drive::<(MemberId<Replicas>, Request)>("edits", |i, rng| {
        let line = Line { cart: rng.below(20), item: rng.below(10), edit: i % 8 };
        let edit = if rng.below(4) == 0 { Edit::Remove(line) } else { Edit::Add(line) };
        (MemberId::new(rng.below(REPLICAS as u64) as u32), Request { seq: i, edit })
    });
    clients.answer("edits", "replies", |(_, request): &(MemberId<Replicas>, Request), reply: &Reply| request.seq == reply.seq);
    clients.observe("replies", View::Bag);
}
