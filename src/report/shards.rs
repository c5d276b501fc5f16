//! The edit that runs one instance of a protocol for each shard of a key.

use super::edits::{Edit, declaration, read_edited, throughput_with};
use suki_driver::{CheckedPlan, explain};
use suki_ir::reach::reached;
use suki_ir::shards::{ATTRIBUTE, is_sharded};
use suki_ir::slots::is_in_order;
use suki_ir::{Clause, Closure, Fact, Op, Program, Sources, Ty, View};
use suki_rewrites::analyses::lineage::Memo;

/// The suggested number of shards. It divides evenly among 1 to 6, 10 and 12 partitions.
const COUNT: u32 = 60;

pub const HOW: &str = "`#[shards]`";
pub const WORDS: &str = "each shard of the keys runs its own instance; there is then no single log, and a client's requests for \
                         different keys may be reordered";

/// Returns the edit and the throughput of its plan, if the plan has an obstacle and the workload shows that keys are independent.
pub fn edit(plan: &CheckedPlan, sources: &Sources) -> Option<(Edit, f64)> {
    independent_key(plan.source()).filter(|_| !is_sharded(plan.source()))?;
    let program = read_edited(sources, &[])?;
    let is_input = |id: &_| matches!(program.operator(*id).op, Op::Input { .. });
    let [input] = Vec::from_iter(program.operator_ids().filter(is_input))[..] else { return None };
    // A shard would wait forever for the numbers that a client has sent to other shards.
    let (consumers, is_scan) = (program.consumers(), |id| matches!(program.operator(id).op, Op::Scan { .. }));
    let readers = reached([input], |id| if is_scan(id) { Vec::new() } else { consumers[id.index()].clone() });
    readers.iter().all(|id| !is_in_order(&program.operator(*id).op)).then_some(())?;
    // A `#[unique]` or `#[fd]` that relies on state would hold only within each shard. An agreement of members is meant that way.
    let scans = program.operator_ids().filter(|id| is_scan(*id));
    let behind_state = reached(scans, |id| consumers[id.index()].clone());
    let spans_keys = |fact: &Fact| matches!(fact, Fact::Unique(_) | Fact::Fd { .. });
    // The facts of a library flow are about its own messages, which stay within their shard.
    let record = program.written.record()?;
    let mut own = behind_state.iter().filter(|id| !record.statement(**id).is_library);
    own.all(|id| !program.operator(*id).facts.iter().any(spans_keys)).then_some(())?;
    let is_addressed = program.operators.iter().any(|it| matches!(it.op, Op::Demux { .. }) && it.inputs == [input]);
    let is_constant = |key: &Closure| Memo::of(&program).subset().over(&Ty::Unknown).is_constant(key.text());
    let key = independent_key(&program).filter(|key| !is_constant(key))?;
    let key = if is_addressed { without_member(key)? } else { key.to_string() };
    let (file, span) = sources.locate(program.operator(input).span)?;
    let (start, _) = declaration(file.text.get(..span.end as usize)?, &program, input)?;
    let newline = if file.text.contains("\r\n") { "\r\n" } else { "\n" };
    let edit =
        Edit { file: file.name.clone(), bytes: start..start, text: format!("#[{ATTRIBUTE}({COUNT}, {key})]{newline}") };
    let edits = std::slice::from_ref(&edit);
    // Reading the edited program takes less time than finding the obstacles.
    read_edited(sources, edits).filter(|_| !explain::obstacles(plan).is_empty())?;
    let throughput_per_s = throughput_with(plan, sources, edits)?;
    Some((edit, throughput_per_s))
}

/// Returns the key by which `linearizable` splits the history, unless another check may concern several keys.
fn independent_key(program: &Program) -> Option<&Closure> {
    let mut found = None;
    for clause in &program.workload.as_ref()?.clauses {
        match clause {
            Clause::Linearizable { key: Some(key), place: None, .. } => found = Some(key),
            Clause::Linearizable { .. } | Clause::Invariant { .. } | Clause::Atomic { .. } | Clause::Deliver { .. } => {
                return None;
            }
            Clause::Observe { view: View::Sequence | View::PerKey, .. } => return None,
            Clause::Drive { .. } | Clause::Answer { .. } | Clause::Redirect { .. } | Clause::RetryAfter { .. } => {}
            Clause::Observe { .. } | Clause::Unanswered { .. } => {}
        }
    }
    found
}

/// Turns the key of a pair `(member, request)` into that of the request.
fn without_member(key: &Closure) -> Option<String> {
    let mut closure = key.closure();
    match closure.inputs.first()? {
        syn::Pat::Tuple(pair) if pair.elems.len() == 2 && matches!(pair.elems[0], syn::Pat::Wild(_)) => {
            closure.inputs[0] = pair.elems[1].clone();
        }
        other => {
            let body = &closure.body;
            closure = syn::parse_quote!(|request| { let #other = &((), request); #body });
        }
    }
    Some(suki_ir::text::tokens(quote::ToTokens::into_token_stream(closure)))
}
