//! Generated processes that take turns on request, beside the reference meaning.

use super::closures::Compiled;
use super::server::Server;
use super::{Args, bounds};
use crate::ui::Ui;
use serde::Serialize;
use suki_ir::{AffinityKind, OperatorId};
use suki_meaning::{
    Arrivals, Comparison as Compared, EvalContext as World, InterpretError as Trouble, Message as Letter,
    ProcessId as Place, Transducers, Value, compare,
};

/// Starts all processes.
const START: u32 = u32::MAX - 2;
/// Lets one of them take a turn.
const TURN: u32 = u32::MAX - 3;
/// Turns of one schedule.
const TURNS_MAX: usize = 400;
/// The note on a difference that the interpreter itself may have caused.
const HASH_ORDER: &str = "note: the interpreter does not preserve the order of a `HashMap` or `HashSet`; \
    if a closure iterates over one, use a `BTreeMap` or `BTreeSet`\n";

/// Whether generated code does what the reference meaning does, turn by turn.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Generated {
    /// The program whose code is compared: `source` or `optimised`.
    pub plan: &'static str,
    /// `equal`, `different` or `skipped`.
    pub verdict: &'static str,
    /// Why nothing was compared, if it was skipped.
    pub skipped: Option<String>,
    /// Schedules that both ran under.
    pub schedules: u64,
    /// Turns of processes in all of them.
    pub turns: usize,
    /// Elements sent, logged and answered, all of them equal.
    pub letters: usize,
    /// The first difference, in words.
    pub difference: Option<String>,
}

impl Generated {
    /// Returns the result of a comparison that did not take place.
    pub fn skipped(plan: &'static str, why: String) -> Self {
        Generated { plan, verdict: "skipped", skipped: Some(why), ..Self::default() }
    }
}

/// Processes that a server runs.
struct Processes<'a>(&'a Server);

/// Compares the code of the program in `server`, which is called `plan`, under requests from the workload of `source`.
pub fn check(plan: &'static str, server: &Server, source: &Server, args: &Args, ui: &Ui) -> Result<Generated, Trouble> {
    let skipped = |why| Ok(Generated::skipped(plan, why));
    if args.compare == 0 {
        return skipped("--compare is 0".into());
    }
    let (program, mut closures) = (&server.program, Compiled::of(server));
    let mut world = World::new(&mut closures);
    let mut shown = Generated { plan, verdict: "equal", ..Generated::default() };
    let live = ui.live();
    for number in 0..args.compare {
        live.say(&format!(
            "comparing the {plan} code with the interpreter: schedule {} of {}",
            number + 1,
            args.compare
        ));
        let seed = args.seed.wrapping_add(number);
        let bounds = bounds::compared(program, source, seed)?;
        let compared = compare(program, &bounds, seed, TURNS_MAX, &mut Processes(server), &mut world);
        let Compared { turns, letters, difference } = match compared {
            Ok(compared) => compared,
            Err(trouble) if trouble.needs_compiled_code() => return skipped(trouble.to_string()),
            Err(trouble) => return Err(trouble),
        };
        shown.schedules += 1;
        shown.turns += turns;
        shown.letters += letters;
        if let Some(it) = difference {
            shown.verdict = "different";
            let text = format!(
                "schedule {seed}, {}the interpreter sends:\n{}the generated code sends:\n{}",
                it.turn, it.reference, it.generated
            );
            let has_hash_table = ["HashMap", "HashSet"].iter().any(|name| program.to_string().contains(name));
            shown.difference = Some(text + if has_hash_table { HASH_ORDER } else { "" });
            break;
        }
    }
    Ok(shown)
}

fn number(n: impl Into<u64>) -> Value {
    Value::number(n.into())
}

impl Processes<'_> {
    fn position(all: &[OperatorId], id: OperatorId) -> Value {
        let position = all.iter().position(|other| *other == id);
        position.map_or(Value::Unit, |position| Value::number(position as u64))
    }
}

impl Transducers for Processes<'_> {
    fn has(&self, operator: OperatorId) -> bool {
        self.0.channels.contains(&operator) || self.0.timers.contains(&operator)
    }

    fn start(&mut self, clients: u32) -> Result<(), Trouble> {
        self.0.ask(START, &[number(clients)]).map(|_| ())
    }

    fn turn(&mut self, place: Place, arrivals: &Arrivals) -> Result<Vec<Letter>, Trouble> {
        let beats = arrivals.beats.iter();
        let beats = beats.map(|(id, random)| Value::pair(Self::position(&self.0.timers, *id), number(*random)));
        let letters = arrivals.letters.iter().map(|letter| {
            let channel = Self::position(&self.0.channels, letter.operator);
            let (member, part) = letter.from;
            Value::Sequence(vec![channel, number(member), number(part), letter.element.clone()])
        });
        // The interpreter names a fused process after its first location, which may lack this member.
        let program = &self.0.program;
        let fused = program.groups(AffinityKind::Fuse).into_iter().find(|group| group.contains(&place.location));
        let location = fused.into_iter().flatten().max_by_key(|at| program.slots(*at)).unwrap_or(place.location);
        let arguments = [
            number(location.index() as u64),
            number(place.member),
            number(place.part),
            Value::Sequence(beats.collect()),
            Value::Sequence(letters.collect()),
        ];
        let said = self.0.ask(TURN, &arguments)?;
        let small = |value: &Value| value.as_number().and_then(|n| u32::try_from(n).ok()).unwrap_or(u32::MAX);
        let letter = |said: &Value| {
            let [channel, member, part, element] = said.items() else { return Err(Trouble::new("malformed message")) };
            let operator = self.0.channels.get(small(channel) as usize).copied();
            let operator = operator.ok_or_else(|| Trouble::new("unknown channel"))?;
            let (from, to) = ((place.member, place.part), (small(member), small(part)));
            Ok(Letter { operator, from, to, element: element.clone() })
        };
        said.items().iter().map(letter).collect()
    }
}
