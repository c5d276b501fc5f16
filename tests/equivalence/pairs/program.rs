//! Writes the text of programs that consist of many cases.

use super::enumerate::Case;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The locations and ticks of every program, in the order of their IDs.
const LOCATIONS: [&str; 6] = ["p", "q", "c", "clients", "h", "g"];
const DECLARATIONS: &str = "process p; process q; cluster c[2]; external clients; helper h of p[1]; helper g of c[1];
tick at_p at p; tick at_q at q; tick at_c at c; tick at_h at h; tick at_g at g; tick after at p;\n";

/// The functions that closures call. `harness/pairs.rs` implements them a second time, for the interpreter.
pub const FUNCTIONS: &str = "struct Digest(u64);
impl std::hash::Hasher for Digest {
    fn finish(&self) -> u64 { self.0 }
    fn write(&mut self, bytes: &[u8]) {
        let next = bytes.iter().rev().fold(0, |next, byte| next * 256 + u64::from(*byte));
        self.0 = (self.0 * 31 + next + 1) % 1_000_003;
    }
}
fn digest(x: &impl std::hash::Hash) -> u64 { let mut sum = Digest(0); x.hash(&mut sum); sum.0 }
fn number(x: &impl std::hash::Hash) -> u64 { digest(x) % 4 }
fn pair(x: &impl std::hash::Hash) -> (u64, u64) { (digest(x) % 4, digest(x) % 3) }
fn vote(x: &impl std::hash::Hash) -> (MemberId<c>, u64) { (MemberId::new((digest(x) % 2) as u32), digest(x) % 3) }
fn point(x: &impl std::hash::Hash) -> Max<u64> { Max(digest(x) % 7) }
fn keeps(x: &impl std::hash::Hash) -> bool { digest(x) % 3 != 0 }
fn some(x: &impl std::hash::Hash) -> Option<u64> { keeps(x).then_some(number(x)) }
fn both(x: &impl std::hash::Hash) -> Vec<u64> { vec![digest(x) % 4, digest(x) % 3] }
fn describe(x: &impl std::hash::Hash) -> String { digest(x).to_string() }
fn reply(x: &impl std::hash::Hash) -> (ClientId, u64) { (ClientId::new(0), digest(x)) }
fn tally(seen: &mut u64, x: &impl std::hash::Hash, out: &mut Vec<u64>) { *seen += 1; out.extend([*seen, number(x)]); }
fn add(sum: &mut u64, x: &impl std::hash::Hash) { *sum += digest(x); }
fn choose<X: std::hash::Hash>(best: &mut X, x: X) { if digest(&x) > digest(best) { *best = x; } }
";

/// A step with the streams that it reads.
#[derive(Clone)]
pub struct Stream {
    pub step: Rc<str>,
    /// The streams for `$x`, `$y` and `$z`.
    pub inputs: Rc<[Stream]>,
    pub description: Rc<suki_ir::Stream>,
}

impl Stream {
    pub fn new(step: &str, inputs: Vec<Stream>, description: suki_ir::Stream) -> Self {
        let inputs = if step.contains("$x") { inputs } else { Vec::new() };
        Stream { step: step.into(), inputs: inputs.into(), description: Rc::new(description) }
    }

    fn is(&self, other: &Stream) -> bool {
        Rc::ptr_eq(&self.description, &other.description)
    }

    fn has_left_tick(&self) -> bool {
        self.step.contains("all_ticks") || self.step.contains("end_atomic")
    }

    /// Returns whether a tick reads this stream from a state, for which the back ends have other code.
    pub fn is_history(&self) -> bool {
        self.step.ends_with(".persist()") || self.step.ends_with(".entries()")
    }
}

impl std::fmt::Display for Stream {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let step = if self.step.starts_with("clients.") { "requests" } else { &self.step };
        let inputs = ["$x", "$y", "$z"].into_iter().zip(&*self.inputs);
        f.write_str(&inputs.fold(step.to_string(), |text, (name, input)| text.replace(name, &input.to_string())))
    }
}

/// The statements of a program. Stream `N` is called `sN`, and output `N` is called `oN`.
#[derive(Default)]
pub struct Text {
    pub statements: Vec<String>,
    /// The name of each shared stream, by its step and its inputs.
    names: BTreeMap<(Rc<str>, Vec<String>), String>,
    /// The case that each output shows.
    pub outputs: Vec<String>,
}

impl Text {
    /// Adds a statement that applies `step` to the `inputs` with these `names`, and returns the name of its stream.
    pub fn define(&mut self, step: &str, inputs: &[Stream], names: &[String]) -> String {
        let (number, at) = (self.statements.len(), inputs.first().map_or(0, |it| it.description.at.index()));
        // A tick that reads its own results might never come to an end.
        let follows_tick = step.contains("batch") && inputs.first().is_some_and(Stream::has_left_tick);
        let tick = if follows_tick { "after".into() } else { format!("at_{}", LOCATIONS[at]) };
        let step = step.replace("$t", &tick).replace("$n", &number.to_string());
        let step = ["$x", "$y", "$z"].into_iter().zip(names).fold(step, |step, (it, name)| step.replace(it, name));
        self.statements.push(format!("let s{number} = {step};"));
        format!("s{number}")
    }

    /// Returns the name of a stream that all of its readers share.
    pub fn shared(&mut self, stream: &Stream) -> String {
        let key = (stream.step.clone(), Vec::from_iter(stream.inputs.iter().map(|input| self.shared(input))));
        if !self.names.contains_key(&key) {
            let name = self.define(&stream.step, &stream.inputs, &key.1);
            self.names.insert(key.clone(), name);
        }
        self.names[&key].clone()
    }

    /// Adds a copy of `stream`, and of its first inputs back to the requests, so that each has a single reader. The copy
    /// ends earlier at the stream `shared`.
    fn copied(&mut self, stream: &Stream, shared: Option<&Stream>) -> String {
        if shared.is_some_and(|shared| shared.is(stream)) {
            return self.shared(stream);
        }
        let Some((first, others)) = stream.inputs.split_first() else {
            return if stream.step.starts_with("clients.") {
                self.shared(stream)
            } else {
                self.define(&stream.step, &[], &[])
            };
        };
        let mut names = vec![self.copied(first, shared)];
        for other in others {
            names.push(if other.is(first) { names[0].clone() } else { self.shared(other) });
        }
        self.define(&stream.step, &stream.inputs, &names)
    }

    /// Sends the replies with this `name` to the clients, as the results of `case`.
    pub fn output(&mut self, name: &str, case: String) {
        self.statements.push(format!("clients.output(\"o{}\", {name});", self.outputs.len()));
        self.outputs.push(case);
    }

    /// Adds cases in which the second operator is the only reader of the first. If the first reads a history, a second case shares
    /// that, because its other readers determine when the first operator runs.
    pub fn add_alone(&mut self, cases: &[Case]) {
        for (case, replies) in cases.iter().filter_map(|case| Some((case, case.replies[1].as_ref()?))) {
            let name = self.copied(replies, None);
            self.output(&name, case.second.to_string());
            if let Some(history) = case.first.inputs.first().filter(|it| it.is_history()) {
                let name = self.copied(replies, Some(history));
                self.output(&name, format!("{}, with a shared history", case.second));
            }
        }
    }

    /// Adds cases that share their first operators. Each of those gets a last reader, which shows that the others have left its elements intact.
    pub fn add_shared(&mut self, cases: &[Case]) {
        for reader in [1, 0] {
            for (case, replies) in cases.iter().filter_map(|case| Some((case, case.replies[reader].as_ref()?))) {
                let (count, name) = (self.statements.len(), self.shared(replies));
                if self.statements.len() > count {
                    self.output(&name, format!("{}, with a second reader", [&case.first, &case.second][reader]));
                }
            }
        }
    }

    /// Returns the program with only the signatures of the functions that it calls, which is much faster to check.
    pub fn outline(&self) -> String {
        let statements = self.statements.join("\n");
        let is_called = |line: &&str| {
            line.strip_prefix("fn ")
                .and_then(|rest| rest.split(['(', '<']).next())
                .is_some_and(|name| statements.contains(name))
        };
        let signatures = FUNCTIONS.lines().filter(is_called).filter_map(|line| Some(line.split_once('{')?.0));
        format!(
            "{}{DECLARATIONS}{statements}",
            String::from_iter(signatures.map(|it| format!("{it}{{ loop {{}} }}\n")))
        )
    }

    /// Returns the whole program.
    pub fn program(&self) -> String {
        format!("{FUNCTIONS}{DECLARATIONS}{}\n", self.statements.join("\n"))
    }
}
