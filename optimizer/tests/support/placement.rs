//! A pure placement problem: operators with costs, a few locations, and messages between them. It allows comparisons with
//! integer programming solvers.

use std::collections::BTreeMap;
use std::fmt::Write;
use suki_optimizer::problem::{
    Amount, Host, HostId, Id, Implementation, Machines, Problem, SiteId, Slot, SlotId, StreamId, Waits,
};

/// Operators in the order of their inputs. A message costs 1 at either end, and goes to a location once.
pub struct Placement {
    costs: Vec<f64>,
    inputs: Vec<Vec<usize>>,
    consumers: Vec<Vec<usize>>,
    /// Where each may run, its root process first.
    candidates: Vec<Vec<usize>>,
    root_processes: usize,
    locations: usize,
}

/// Xorshift: the generator that the first figures were made with.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }

    fn below(&mut self, bound: usize) -> usize {
        (self.next() % bound as u64) as usize
    }

    fn unit(&mut self) -> f64 {
        (self.next() >> 11) as f64 / (1u64 << 53) as f64
    }
}

impl Placement {
    /// `operators` operators, in equal numbers at `root_processes` root processes; each may also run at `candidates - 1` locations that
    /// only those of its root process may use. One in `1 / second` reads two streams.
    pub fn random(operators: usize, root_processes: usize, candidates: usize, second: f64, seed: u64) -> Placement {
        let mut random = Random(seed.wrapping_mul(2_654_435_761).wrapping_add(88_172_645_463_325_252));
        let mut inputs = vec![Vec::new(); operators];
        let mut consumers: Vec<Vec<usize>> = vec![Vec::new(); operators];
        let each = operators.div_ceil(root_processes);
        for (operator, reads) in inputs.iter_mut().enumerate().skip(1) {
            let block = operator / each * each;
            let oldest = if random.unit() < 0.9 { block.min(operator - 1) } else { 0 };
            let oldest = oldest.max(operator.saturating_sub(6));
            let unread = (oldest..operator).rev().find(|input| consumers[*input].is_empty());
            let mut read = vec![unread.unwrap_or(operator - 1)];
            if random.unit() < second {
                let other = oldest + random.below(operator - oldest);
                if other != read[0] {
                    read.push(other);
                }
            }
            read.iter().for_each(|input| consumers[*input].push(operator));
            *reads = read;
        }
        let costs = (0..operators).map(|_| 1.0 + random.below(9) as f64).collect();
        let of_root = |root_process: usize| {
            let others = (1..candidates).map(move |other| root_processes + root_process * (candidates - 1) + other - 1);
            [root_process].into_iter().chain(others).collect()
        };
        let candidates_of = (0..operators).map(|operator| of_root(operator / each)).collect();
        Placement {
            costs,
            inputs,
            consumers,
            candidates: candidates_of,
            root_processes,
            locations: root_processes * candidates,
        }
    }

    fn root_process(&self, location: usize) -> usize {
        location
            .checked_sub(self.root_processes)
            .map_or(location, |helper| helper / (self.locations / self.root_processes - 1))
    }

    /// As extraction sees it: for each operator the sites where it may run, and those where its stream may be.
    pub fn problem(&self) -> Problem {
        let host = |location: usize| Host {
            process: HostId::new(location),
            domain: self.root_process(location) as u32,
            members: 1,
            is_split: false,
            is_root: location < self.root_processes,
        };
        let count = self.costs.len();
        let machines = Machines { instances_max: self.locations as u32, ..Machines::default() };
        let mut problem = Problem::new((0..self.locations).map(host).collect(), machines);
        (0..count).for_each(|_| {
            problem.stream(true, true, false);
        });
        // What arrives in the fault domain of another root process is a stream of its own.
        let mut arrivals = BTreeMap::new();
        let slot_of = |host| Slot { host, each_part_of: HostId::NONE, every_part: false, is_kept: false, shared: None };
        let slots: Vec<SlotId> =
            (0..self.locations).map(|location| problem.slot(slot_of(HostId::new(location)))).collect();
        let busy = |location: usize, ns: f64| Amount { slot: slots[location], hottest_ns: ns, total_ns: ns };
        // Where each stream is needed, and the numbers of its sites: first where it runs, then where it is.
        let mut next = 0;
        let mut layout = Vec::new();
        for operator in 0..count {
            let readers = self.consumers[operator].iter().flat_map(|reader| self.candidates[*reader].iter().copied());
            let mut there: Vec<usize> = readers.collect();
            there.sort_unstable();
            there.dedup();
            let runs = next;
            next += self.candidates[operator].len() + there.len().max(1);
            layout.push((runs, there));
        }
        let at = |operator: usize, location: usize| {
            let (runs, there) = &layout[operator];
            let position = there.binary_search(&location).expect("a reader may be there");
            SiteId::new(runs + self.candidates[operator].len() + position)
        };
        for (operator, (runs, there)) in layout.iter().enumerate() {
            let places = &self.candidates[operator];
            for location in places {
                problem.site(StreamId::new(operator), HostId::new(*location), 0, false);
                let needs = self.inputs[operator].iter().map(|input| at(*input, *location));
                problem.way(Implementation::Run, needs, &[busy(*location, self.costs[operator])], &[]);
                problem.takes(0.0, Waits::All(2));
            }
            for to in there {
                let is_hop = self.root_process(*to) != places[0];
                let mut arrival = || {
                    *arrivals
                        .entry((operator, self.root_process(*to)))
                        .or_insert_with(|| problem.stream(false, false, false))
                };
                let stream = if is_hop { arrival() } else { StreamId::new(operator) };
                problem.site(stream, HostId::new(*to), 0, false);
                for (from, location) in (*runs..).map(SiteId::new).zip(places) {
                    let (receive, send) = ([busy(*to, 1.0)], [busy(*location, 1.0)]);
                    let apart = if to == location { 0 } else { 1 };
                    problem.way(
                        if is_hop { Implementation::Hop } else { Implementation::Move },
                        [from],
                        &receive[..apart],
                        &send[..apart],
                    );
                }
            }
            if there.is_empty() {
                let root = problem.site(StreamId::new(operator), HostId::NONE, 0, false);
                (*runs..)
                    .map(SiteId::new)
                    .zip(places)
                    .for_each(|(from, _)| problem.way(Implementation::Move, [from], &[], &[]));
                problem.roots.push(root);
            }
        }
        problem
    }

    /// The load of the hottest location in the best of all placements: each is looked at.
    pub fn least_load(&self) -> f64 {
        let count = self.costs.len();
        let mut places = vec![0; count];
        let mut best = f64::INFINITY;
        loop {
            let at: Vec<usize> = places.iter().zip(&self.candidates).map(|(place, all)| all[*place]).collect();
            best = best.min(self.loads(&at).into_iter().fold(0.0, f64::max));
            let Some(next) = (0..count).find(|operator| places[*operator] + 1 < self.candidates[*operator].len())
            else {
                return best;
            };
            places[..next].fill(0);
            places[next] += 1;
        }
    }

    fn loads(&self, at: &[usize]) -> Vec<f64> {
        let mut loads = vec![0.0; self.locations];
        for (operator, place) in at.iter().enumerate() {
            loads[*place] += self.costs[operator];
            let mut told: Vec<usize> = self.consumers[operator].iter().map(|reader| at[*reader]).collect();
            told.sort_unstable();
            told.dedup();
            for to in told.into_iter().filter(|to| to != place) {
                loads[*place] += 1.0;
                loads[to] += 1.0;
            }
        }
        loads
    }

    /// As an integer program in the LP format of CPLEX.
    pub fn lp(&self) -> String {
        let mut text = String::from("Minimize\n obj: T\nSubject To\n");
        let (mut loads, mut binaries) = (vec![String::new(); self.locations], String::new());
        for (operator, places) in self.candidates.iter().enumerate() {
            let mut one = String::new();
            for place in places {
                let _ = write!(one, " + x{operator}_{place}");
                let _ = writeln!(binaries, " x{operator}_{place}");
                let _ = write!(loads[*place], " + {} x{operator}_{place}", self.costs[operator]);
            }
            let _ = writeln!(text, " a{operator}:{one} = 1");
        }
        for (operator, readers) in self.consumers.iter().enumerate() {
            let mut there: Vec<usize> = readers.iter().flat_map(|reader| self.candidates[*reader].clone()).collect();
            there.sort_unstable();
            there.dedup();
            for to in there {
                let mut arrives = String::new();
                for from in &self.candidates[operator] {
                    if *from == to {
                        let _ = write!(arrives, " + x{operator}_{to}");
                        continue;
                    }
                    let sent = format!("s{operator}_{from}_{to}");
                    let _ = write!(arrives, " + {sent}");
                    let _ = writeln!(text, " b{operator}_{from}_{to}: {sent} - x{operator}_{from} <= 0");
                    let _ = write!(loads[*from], " + {sent}");
                    let _ = write!(loads[to], " + {sent}");
                }
                for reader in readers.iter().filter(|reader| self.candidates[**reader].contains(&to)) {
                    let _ = writeln!(text, " c{operator}_{reader}_{to}:{arrives} - x{reader}_{to} >= 0");
                }
            }
        }
        for (location, load) in loads.iter().enumerate().filter(|(_, load)| !load.is_empty()) {
            let _ = writeln!(text, " load{location}:{load} - T <= 0");
        }
        text + "Bounds\n T >= 0\nBinaries\n" + &binaries + "End\n"
    }
}
