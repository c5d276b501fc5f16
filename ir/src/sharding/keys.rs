//! The function that computes the shard of a request. Snapshots store a hash of its tokens, so **they must never change**.

use super::code::{Parts, item};
use super::{Declaration, Edition, wrong};
use crate::check::{Vocabulary, infer_whole};
use crate::shards::{ATTRIBUTE, COUNT, Function, MIX, REMAINDER, function_name};
use crate::{Closure, Diagnostic, Kind, Op, Operator, OperatorId, Program, Ty};
use quote::ToTokens;

const INTEGERS: [&str; 12] = ["u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize"];
/// The depth to which tuples and structs within a key are followed.
const KEY_DEPTH_MAX: u32 = 4;
/// The factor of the hash so far, before the next field or byte is added.
const FACTOR: u64 = 1_099_511_628_211;

/// The body of [`MIX`]: the output function of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
const MIX_BODY: &str = "let first = hash.wrapping_add(0x9e37_79b9_7f4a_7c15) ^ next;
    let second = (first ^ first.wrapping_shr(30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let third = (second ^ second.wrapping_shr(27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    third ^ third.wrapping_shr(31)";

/// Adds a function for each input, and returns the number of shards.
pub(super) fn add_functions(
    program: &mut Program,
    declarations: &[Declaration],
    edition: Edition,
) -> Result<u32, Diagnostic> {
    let (first, consumers, vocabulary) = (&declarations[0], program.consumers(), Vocabulary::of(program));
    let covers =
        |it: &Declaration, input: &Operator| (it.statement.start..it.statement.end).contains(&input.span.start);
    let is_input = |it: &&Operator| matches!(it.op, Op::Input { .. });
    for declaration in declarations {
        if !program.operators.iter().filter(is_input).any(|input| covers(declaration, input)) {
            return Err(wrong(declaration.span, format!("`#[{ATTRIBUTE}]` applies to an input"))
                .help("put it before the statement that has `.input(..)`, outside any flow"));
        }
        if declarations.iter().any(|other| other.statement == declaration.statement && other.span != declaration.span) {
            return Err(wrong(declaration.span, "this statement declares its shards twice"));
        }
        if declaration.count != first.count {
            return Err(wrong(declaration.span, "all inputs must have the same number of shards")
                .note(first.span, format!("this one has {}", first.count)));
        }
        if declaration.function != first.function {
            return Err(wrong(declaration.span, format!("either all inputs have `{REMAINDER}`, or none"))
                .note(first.span, "this one differs"));
        }
    }
    program.items.push(item(&format!("const {COUNT}: u64 = {};", first.count), first.span)?);
    let has_random = program.operators.iter().any(|it| matches!(it.op, Op::Random { .. }));
    if edition == Edition::Current && (first.function == Function::Mixed || has_random) {
        program.items.push(item(&format!("fn {MIX}(hash: u64, next: u64) -> u64 {{ {MIX_BODY} }}"), first.span)?);
    }
    let mut first_key: Option<Ty> = None;
    for id in program.operator_ids() {
        let input @ Operator { op: Op::Input { port, element, .. }, .. } = program.operator(id) else { continue };
        let Some(Declaration { key, .. }) = declarations.iter().find(|it| covers(it, input)) else {
            return Err(wrong(input.span, format!("the input {port:?} has no shards, but another one has"))
                .help(format!("add `#[{ATTRIBUTE}({}, |request| ..)]` before its statement", first.count)));
        };
        let hop = match consumers[id.index()][..] {
            [hop] if program.operator(hop).op.kind() == Kind::Hop => hop,
            _ => return Err(wrong(input.span, "an input with shards must be read by exactly one network operator")),
        };
        let request = match (&program.operator(hop).op, element.ty()) {
            (Op::Demux { .. }, syn::Type::Tuple(pair)) if pair.elems.len() == 2 => pair.elems[1].clone(),
            (Op::Demux { .. }, _) => {
                return Err(wrong(element.span(), "write this type as a pair of a member and a request"));
            }
            (_, request) => request,
        };
        let ty = key_type(program, hop, key)?;
        let hash = hashed(&vocabulary, first.function, &ty).ok_or_else(|| {
            wrong(key.span(), format!("a key of type `{ty}` cannot choose a shard"))
                .help("return an integer, a string, or a tuple or struct of these; state an unknown type as in `|request| -> u128 { request.id.as_u128() }`")
        })?;
        if *first_key.get_or_insert_with(|| ty.clone()) != ty {
            return Err(wrong(key.span(), format!("this key has the type `{ty}`, but that of another input differs"))
                .help("give the keys of all inputs one type, so that equal keys reach the same shard"));
        }
        let (name, request, value) =
            (function_name(port), request.to_token_stream(), Parts::of(key).applied("suki_request"));
        let function =
            format!("fn {name}(suki_request: &{request}) -> u64 {{ let suki_key = &{value}; ({hash}) % {COUNT} }}");
        let (function, hashes_text) = (item(&function, key.span())?, hash.contains("suki_hash_text"));
        program.items.push(function);
        if hashes_text && !program.items.iter().any(|it| it.text.starts_with("fn suki_hash_text(")) {
            let body = format!(
                "let mut hash = 0u64; for byte in text.bytes() {{ hash = {}; }} hash",
                combined("hash", "byte as u64")
            );
            program.items.push(item(&format!("fn suki_hash_text(text: &str) -> u64 {{ {body} }}"), first.span)?);
        }
    }
    Ok(first.count)
}

/// Checks `key` against the requests that arrive by `hop`, and returns the type of its result.
fn key_type(program: &Program, hop: OperatorId, key: &Closure) -> Result<Ty, Diagnostic> {
    let (mut probe, requests) = (program.clone(), OperatorId::new(program.operators.len()));
    let request = Op::Map(Closure::from_canonical("|(_, request)| request", key.span()));
    for (op, input) in [(request, hop), (Op::KeyBy(key.clone()), requests)] {
        probe.operators.push(Operator { span: key.span(), ..Operator::new(op, vec![input]) });
    }
    let (mut streams, diagnostics) = infer_whole(&probe);
    match (diagnostics.into_iter().find(Diagnostic::is_error), streams.pop().map(|stream| stream.element)) {
        (Some(error), _) => Err(error),
        (None, Some(Ty::Tuple(mut pair))) if pair.len() == 2 => Ok(pair.swap_remove(0)),
        (None, _) => Ok(Ty::Unknown),
    }
}

fn combined(hash: &str, next: &str) -> String {
    format!("({hash}).wrapping_mul({FACTOR}).wrapping_add({next})")
}

/// Returns an expression that hashes `suki_key`, if equal values of its type have equal hashes.
fn hashed(vocabulary: &Vocabulary, function: Function, ty: &Ty) -> Option<String> {
    let mut numbers = Key { vocabulary, function }.numbers("suki_key", ty, KEY_DEPTH_MAX)?;
    match function {
        Function::Remainder => numbers.pop(),
        Function::Mixed => Some(numbers.into_iter().fold("0".into(), |hash, next| format!("{MIX}({hash}, {next})"))),
    }
}

/// The conversion of a key to numbers.
struct Key<'a> {
    vocabulary: &'a Vocabulary,
    function: Function,
}

impl Key<'_> {
    /// Returns the `u64` expressions that stand for the value at `place`. [`Function::Remainder`] combines them into one.
    fn numbers(&self, place: &str, ty: &Ty, depth: u32) -> Option<Vec<String>> {
        let fields = match ty {
            Ty::Path(name, _) if self.vocabulary.own_equality.contains(name) => return None,
            Ty::Path(name, _) if self.vocabulary.structs.contains_key(name) => self.vocabulary.structs[name].clone(),
            Ty::Path(name, _) if INTEGERS.contains(&name.as_str()) => {
                let has_high_half = self.function == Function::Mixed && name.ends_with("128");
                let high_half = has_high_half.then(|| format!("{place}.wrapping_shr(64) as u64"));
                return Some([format!("{place}.clone() as u64")].into_iter().chain(high_half).collect());
            }
            Ty::Path(name, _) if name == "String" => return Some(vec![format!("suki_hash_text({place}.as_str())")]),
            Ty::Tuple(items) => (0..).map(|at: u32| at.to_string()).zip(items.clone()).collect(),
            _ => return None,
        };
        let mut numbers = Vec::new();
        for (name, ty) in &fields {
            numbers.extend(self.numbers(&format!("{place}.{name}"), ty, depth.checked_sub(1)?)?);
        }
        match self.function {
            _ if numbers.is_empty() => None,
            Function::Remainder => numbers.into_iter().reduce(|hash, next| combined(&hash, &next)).map(|it| vec![it]),
            Function::Mixed => Some(numbers),
        }
    }
}
