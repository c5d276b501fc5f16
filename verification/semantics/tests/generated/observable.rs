//! The ways in which a wrong plan can differ from its source.

use crate::closures::{Evaluated, PANICKED};
use crate::program::error;
use crate::replay::check_source_run;
use crate::{opaque, scopes};
use serde::Deserialize;
use std::collections::BTreeSet;
use suki_ir::check::{Closedness, Memo, Vocabulary, closedness, joins_that_free};
use suki_ir::durability::has_state;
use suki_ir::{Clause, Fact, Kind, Op, Operator, OperatorId, Program, View};
use suki_meaning::{Bounds, Budget, EvalContext, Event, InterpretError, Machine, Outputs, Step, Verdict, refines};

/// The aspect of a plan that a condition protects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub enum Observable {
    /// The traces that clients can see, in all schedules. For a program with epochs, the results of each.
    #[default]
    Traces,
    /// The outputs of a run in which each request waits until no message is in flight.
    DrainedOutputs,
    /// The growth of the state of `join` and `unique` in the second half of such a run.
    Memory,
    /// The fault domain in which a closure panics in such a run.
    Panics,
    /// The errors that the static checks find.
    Validity,
    /// The locations to which clients must send.
    Addresses,
    /// The readers from which rustc infers the type of a stream.
    TypeInference,
    /// The number of partial results of a `merge`, which its observer must join.
    PartialMerges,
    /// The processes with state whose logs a `#[synced]` channel does not wait for.
    UnsyncedState,
    /// None is known. The plans without the condition must have the traces of their source.
    Nothing,
}

impl Observable {
    /// Describes a behavior of `plan` that `source` does not have. Panics if that cannot be decided.
    pub fn difference(self, source: &Program, plan: &Program, bounds: &Bounds) -> Option<String> {
        let observe: fn(&Program, &Bounds) -> Vec<String> = match self {
            Self::Traces if source.has_scopes() => epoch_results,
            Self::Traces | Self::Nothing => return violation(source, plan, bounds),
            Self::DrainedOutputs => drained_outputs,
            Self::Memory => growth,
            Self::Panics => panics,
            Self::Validity => |program, _| Vec::from_iter(error(program)),
            Self::Addresses => addresses,
            Self::TypeInference => inferring_readers,
            Self::PartialMerges => partial_merges,
            Self::UnsyncedState => unsynced_state,
        };
        let allowed = observe(source, bounds);
        observe(plan, bounds).into_iter().find(|observation| !allowed.contains(observation))
    }
}

/// Removes a plan's claims that outputs are ordered, which the static checks would refute before any run. Those of the source apply.
pub fn without_order_claims(mut plan: Program) -> Program {
    if let Some(workload) = &mut plan.workload {
        workload.clauses.retain(|clause| !matches!(clause, Clause::Observe { view: View::Sequence, .. }));
    }
    plan
}

fn violation(source: &Program, plan: &Program, bounds: &Bounds) -> Option<String> {
    let [source, plan] = [source, plan].map(opaque::with_effects);
    let budget = Budget { schedules: 4, ..Budget::default() };
    let mut closures = Evaluated::default();
    let context = &mut EvalContext::new(&mut closures);
    match refines(&source, &plan, bounds, &budget, context) {
        Ok(Verdict::Proven { .. }) => None,
        Ok(Verdict::Violated(violation)) => {
            assert_eq!(check_source_run(&violation, &source, bounds, context), Ok(()), "{violation}");
            Some(violation.to_string())
        }
        other => panic!("the plan is neither proven nor refuted: {other:?}\n{plan}"),
    }
}

fn epoch_results(program: &Program, bounds: &Bounds) -> Vec<String> {
    let rows: Vec<_> = bounds.inputs.concat().into_iter().map(|(_, row)| row).collect();
    let epochs = scopes::results(program, &rows).into_iter().map(suki_meaning::Value::Sequence);
    vec![format!("the results are {}", suki_meaning::Value::Sequence(epochs.collect()))]
}

/// Sends the inputs one by one, each when no message is in flight. Returns the port and the element of each output.
fn drained(program: &Program, bounds: &Bounds) -> Result<Vec<(String, String)>, InterpretError> {
    let mut closures = Evaluated::default();
    let context = &mut EvalContext::new(&mut closures);
    let machine = Machine::new(program, bounds.clone(), Outputs::AtOnce, context)?.with_all_interleavings();
    let (mut state, mut trace) = machine.start(context)?;
    while let Some(step) = machine.steps(&state, context).into_iter().min_by_key(|step| !Step::is_internal(step)) {
        let (next, events) = machine.after(&state, &step, context)?;
        state = next;
        trace.extend(events);
    }
    let outputs = trace.into_iter().filter_map(|event| match event {
        Event::Out { port, element } => Some((port, context.store.value(element).to_string())),
        _ => None,
    });
    Ok(outputs.collect())
}

fn drained_outputs(program: &Program, bounds: &Bounds) -> Vec<String> {
    let mut outputs = drained(&opaque::with_effects(program), bounds).expect("it runs");
    outputs.sort();
    vec![format!("the outputs are {outputs:?}")]
}

fn growth(program: &Program, bounds: &Bounds) -> Vec<String> {
    let inputs = bounds.inputs.iter().map(|sent| sent[..sent.len() / 2].to_vec()).collect();
    let growth = retained(program, bounds) - retained(program, &Bounds { inputs, ..bounds.clone() });
    Vec::from_iter((growth > 0).then(|| format!("the state grows by {growth} elements")))
}

/// Counts the elements that `join` and `unique` hold after a run. The interpreter frees nothing, so this counts the elements that
/// pass them: a join stores its inputs, and may free two of them for each result.
fn retained(program: &Program, bounds: &Bounds) -> usize {
    let (mut tapped, frees) = (program.clone(), joins_that_free(program));
    let to = program.location_named("clients").expect("all programs have it");
    let mut tap = |kind: &str, stream: OperatorId| {
        let next = tapped.operators.len();
        tapped
            .operators
            .push(Operator::new(Op::Map(suki_ir::locks::closure("|_| (ClientId::new(0), ())")), vec![stream]));
        tapped
            .operators
            .push(Operator::new(Op::Output { port: format!("{kind}_{next}"), to }, vec![OperatorId::new(next)]));
    };
    for (id, operator) in program.operator_ids().zip(&program.operators) {
        match operator.op {
            Op::Unique => tap("stored", id),
            Op::Join { .. } => operator.inputs.iter().for_each(|input| tap("stored", *input)),
            _ => {}
        }
        if frees[id.index()] {
            tap("freed", id);
        }
    }
    let outputs = drained(&tapped, bounds).expect("it runs");
    let count = |kind: &str| outputs.iter().filter(|(port, _)| port.starts_with(kind)).count();
    count("stored") - 2 * count("freed")
}

fn panics(program: &Program, bounds: &Bounds) -> Vec<String> {
    let Err(error) = drained(program, bounds).map_err(|error| error.to_string()) else { return Vec::new() };
    assert!(error.contains(PANICKED), "{error}");
    let has_panicked = |op: &Op| op.closures().iter().any(|it| error.contains(&format!("{PANICKED}{}", it.text())));
    let streams = program.operators.iter().zip(suki_ir::infer(program).0).filter(|(it, _)| has_panicked(&it.op));
    streams
        .map(|(_, stream)| format!("a closure panics at `{}`", program.location(program.root_of(stream.at)).name))
        .collect()
}

fn addresses(program: &Program, _: &Bounds) -> Vec<String> {
    let address = |hop: &Operator| {
        let Op::Input { port, .. } = &program.operator(*hop.inputs.first()?).op else { return None };
        hop.facts.contains(&Fact::FixedAddress).then_some(())?;
        Some(format!("clients send \"{port}\" to `{}`", program.location(hop.op.target()?).name))
    };
    program.operators.iter().filter_map(address).collect()
}

fn inferring_readers(program: &Program, _: &Bounds) -> Vec<String> {
    let closedness = closedness(program, &Vocabulary::of(program), &mut Memo::default());
    let text = |op: &Op| format!("`{}({})`", op.name(), op.closures().iter().map(|it| it.text()).collect::<String>());
    let is_channel = |operator: &Operator| matches!(operator.op.kind(), Kind::Hop | Kind::Move);
    let producer = |mut id: OperatorId| {
        while is_channel(program.operator(id)) {
            id = program.operator(id).inputs[0];
        }
        id
    };
    let readers = program.operators.iter().filter(|reader| !is_channel(reader));
    let edges = readers.flat_map(|reader| reader.inputs.iter().map(move |input| (producer(*input), &reader.op)));
    let open = edges.filter(|(input, _)| closedness[input.index()] == Closedness::Open);
    open.map(|(input, op)| format!("{} decides the type of {}", text(op), text(&program.operator(input).op))).collect()
}

fn partial_merges(program: &Program, _: &Bounds) -> Vec<String> {
    let merges = program.operators.iter().zip(suki_ir::infer(program).0).filter(|(it, _)| it.op == Op::Merge);
    merges.map(|(_, stream)| format!("clients join the results of {} instances", program.parts(stream.at))).collect()
}

fn unsynced_state(program: &Program, _: &Bounds) -> Vec<String> {
    let streams = suki_ir::infer(program).0;
    let synced = program.operator_ids().find(|id| program.operator(*id).facts.contains(&Fact::Synced));
    let path = std::iter::successors(synced, |id| program.operator(*id).inputs.first().copied());
    let passed: BTreeSet<_> = path.map(|id| streams[id.index()].at).collect();
    let states = program.operators.iter().zip(&streams).filter(|(operator, stream)| has_state(&operator.op, stream));
    let missed = states.filter(|(_, stream)| !passed.contains(&stream.at));
    missed.map(|(_, stream)| format!("the commit does not wait for `{}`", program.location(stream.at).name)).collect()
}
