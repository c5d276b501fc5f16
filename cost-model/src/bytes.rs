//! Estimates the encoded size of elements, in the fixed-width encoding of bincode 1.

use crate::Rate;
use crate::annotations::{Annotations, keeps_elements};
use crate::cases::{Case, Traffic};
use crate::limits::{CYCLE_SIZE_PASSES, RESTATED_STEPS, TYPE_DEPTH_MAX, UNKNOWN_BYTES};
use std::cell::RefCell;
use std::collections::HashMap;
use suki_ir::check::Vocabulary;
use suki_ir::{Op, OperatorId, Program, Stream, Ty};

pub(crate) const MEMBER_ID_BYTES: f64 = 4.0;
pub(crate) const CLIENT_ID_BYTES: f64 = 8.0;
const ENUM_TAG_BYTES: f64 = 4.0;
const OPTION_TAG_BYTES: f64 = 1.0;

/// The encoded size of one element.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Size {
    pub bytes: f64,
    /// True if the size follows from the program or the profile. Otherwise it includes the default [`UNKNOWN_BYTES`].
    pub known: bool,
    /// The number of strings, collections and other fields whose type has no fixed size.
    payloads: usize,
}

const UNKNOWN: Size = Size { bytes: UNKNOWN_BYTES, known: false, payloads: 1 };

fn known(bytes: f64) -> Size {
    Size { bytes, known: true, payloads: 0 }
}

fn sum(sizes: impl Iterator<Item = Size>) -> Size {
    sizes.fold(known(0.0), |a, b| Size {
        bytes: a.bytes + b.bytes,
        known: a.known && b.known,
        payloads: a.payloads.saturating_add(b.payloads),
    })
}

/// Returns the encoded size of a value of type `ty`. Each component of unknown size counts as [`UNKNOWN_BYTES`].
pub fn element_bytes(vocabulary: &Vocabulary, ty: &Ty) -> f64 {
    size(vocabulary, ty).bytes
}

/// Returns the size of a value of type `ty`. The size of an enum is its tag plus the average of its variants.
pub(crate) fn size(vocabulary: &Vocabulary, ty: &Ty) -> Size {
    nested(vocabulary, ty, &Case::Unknown, 0, &Memo::default())
}

/// Returns the average size of the cases of a stream by their rates, unless the cases say no more than the type.
fn by_cases(vocabulary: &Vocabulary, traffic: &Traffic<'_>, id: OperatorId, stream: &Stream) -> Option<Size> {
    let memo = Memo::default();
    let of_case = |case: &Case| match stream.group() {
        Some(_) => nested(vocabulary, &stream.element, &Case::tuple([Case::Unknown, case.clone()]), 0, &memo),
        None => nested(vocabulary, &stream.element, case, 0, &memo),
    };
    traffic.shares(id).find(|(case, _)| **case != Case::Unknown && of_case(case) != of_case(&Case::Unknown))?;
    let all = sum(traffic.shares(id).map(|(case, share)| {
        let size = of_case(case);
        Size { bytes: size.bytes * share, ..size }
    }));
    Some(Size { bytes: (all.bytes * RESTATED_STEPS).round() / RESTATED_STEPS, ..all })
}

/// The sizes of declared types with unknown variants, by type and depth. Without it, nested enums cost the product of their numbers of variants.
type Memo<'a> = RefCell<HashMap<(&'a Ty, usize), Size>>;

/// Returns the size of the values of type `ty` that have the variants of `case`.
fn nested<'a>(vocabulary: &'a Vocabulary, ty: &'a Ty, case: &Case, depth: usize, memo: &Memo<'a>) -> Size {
    if depth > TYPE_DEPTH_MAX {
        return UNKNOWN;
    }
    // Other types are cheaper to measure than to hash.
    let is_declared = |name| vocabulary.enums.contains_key(name) || vocabulary.structs.contains_key(name);
    if !matches!(case, Case::Unknown | Case::Request) || !matches!(ty, Ty::Path(name, _) if is_declared(name)) {
        return expanded(vocabulary, ty, case, depth, memo);
    }
    let known = memo.borrow().get(&(ty, depth)).copied();
    let size = known.unwrap_or_else(|| expanded(vocabulary, ty, case, depth, memo));
    memo.borrow_mut().insert((ty, depth), size);
    size
}

/// Computes the result of [`nested`] from the sizes of the type's components.
fn expanded<'a>(vocabulary: &'a Vocabulary, ty: &'a Ty, case: &Case, depth: usize, memo: &Memo<'a>) -> Size {
    let size = |ty: &'a Ty| nested(vocabulary, ty, case, depth + 1, memo);
    let field = |name: &str, ty: &'a Ty| nested(vocabulary, ty, &case.field(name), depth + 1, memo);
    match ty {
        Ty::Unknown => Size { payloads: 0, ..UNKNOWN },
        Ty::Array(_, None) => UNKNOWN,
        Ty::Ref(inner) => size(inner),
        Ty::Tuple(items) if *case == Case::Unknown => sum(items.iter().map(size)),
        Ty::Tuple(items) => sum(items.iter().enumerate().map(|(position, ty)| field(&position.to_string(), ty))),
        Ty::Array(item, Some(length)) => {
            let item = size(item);
            Size { bytes: item.bytes * *length as f64, ..item }
        }
        Ty::Path(name, arguments) => match (name.as_str(), arguments.as_slice()) {
            ("bool" | "u8" | "i8", []) => known(1.0),
            ("u16" | "i16", []) => known(2.0),
            ("u32" | "i32" | "f32" | "char", []) => known(4.0),
            ("u64" | "i64" | "f64" | "usize" | "isize", []) => known(8.0),
            ("u128" | "i128", []) => known(16.0),
            ("MemberId", _) => known(MEMBER_ID_BYTES),
            ("ClientId", []) => known(CLIENT_ID_BYTES),
            ("Box" | "Rc" | "Arc" | "Reverse", [inner]) => size(inner),
            ("Option", [inner]) => sum([known(OPTION_TAG_BYTES), field("0", inner)].into_iter()),
            (name, _) => {
                let fields = |fields: &'a [(String, Ty)]| sum(fields.iter().map(|(name, ty)| field(name, ty)));
                if let Some(named) = vocabulary.structs.get(name) {
                    fields(named)
                } else if let Some(variants) = vocabulary.enums.get(name) {
                    let own =
                        variants.iter().find(|(name, _)| matches!(case, Case::Variant(own, _) if **own == **name));
                    let variants = own.map_or(&variants[..], std::slice::from_ref);
                    let all = sum(variants.iter().map(|(_, named)| fields(named)));
                    Size { bytes: ENUM_TAG_BYTES + all.bytes / variants.len().max(1) as f64, ..all }
                } else {
                    UNKNOWN
                }
            }
        },
    }
}

/// Returns the element size of each operator's result. `order` must list producers before their consumers, except within cycles.
pub(crate) fn sizes(
    program: &Program,
    streams: &[Stream],
    vocabulary: &Vocabulary,
    stated: &Annotations,
    traffic: &Traffic<'_>,
    order: &[Vec<usize>],
) -> Vec<Size> {
    let mut sizes = vec![UNKNOWN; program.operators.len()];
    // The bytes by which the payloads of each result exceed their default size.
    let mut excess = vec![0.0; program.operators.len()];
    // In a cycle, a stated size also reaches the operators that come before it in the text.
    let passes = |component: &[usize]| match component.len() > 1 && component.iter().any(|i| stated.bytes[*i].is_some())
    {
        true => CYCLE_SIZE_PASSES,
        false => 1,
    };
    for i in order.iter().flat_map(|component| component.repeat(passes(component))) {
        let operator = &program.operators[i];
        let own = size(vocabulary, &streams[i].element);
        let weighted = by_cases(vocabulary, traffic, OperatorId::new(i), &streams[i]);
        let selected = selected_variant(vocabulary, &operator.op, &streams[i].element);
        sizes[i] = match (stated.bytes[i], operator.inputs.first()) {
            (Some(bytes), _) => known(bytes),
            (None, Some(input)) if selected.is_some() && stated.bytes[input.index()].is_none() => {
                weighted.or(selected).unwrap_or(own)
            }
            // A known size carries over to operators that filter or forward elements. A network operator may add the sender's id.
            (None, Some(input)) if keeps_elements(&operator.op) && sizes[input.index()].known => {
                let from_cluster = operator.op.kind() == suki_ir::Kind::Hop
                    && !matches!(operator.op, Op::Demux { .. })
                    && program.members(streams[input.index()].at) > 1;
                let added = match own.known {
                    true => own.bytes - size(vocabulary, &streams[input.index()].element).bytes,
                    false if from_cluster => MEMBER_ID_BYTES,
                    false => 0.0,
                };
                known((sizes[input.index()].bytes + added).max(0.0))
            }
            _ => weighted.or_else(|| only_variant(vocabulary, &operator.op, &streams[i].element)).unwrap_or(own),
        };
        if sizes[i].known {
            excess[i] = sizes[i].bytes - weighted.unwrap_or(own).bytes;
        } else if own.payloads > 0 && !matches!(operator.op, Op::FlatMap(_)) {
            // A result with as many payloads as its input usually passes them on.
            let inputs = operator.inputs.iter().map(|input| input.index()).filter(|input| excess[*input] > 0.0);
            let alike = inputs.filter(|input| size(vocabulary, &streams[*input].element).payloads == own.payloads);
            excess[i] = alike.map(|input| excess[input]).fold(0.0, f64::max);
            sizes[i].bytes += excess[i];
        }
    }
    sizes
}

/// Raises the size of each enum from which a `filter_map` takes values of a measured or declared size.
///
/// Only channels are measured. A plan may send the enum instead of its contents, and the average of its variants would understate that.
pub(crate) fn fit_enums(
    sizes: &mut [Size],
    (program, streams, vocabulary): (&Program, &[Stream], &Vocabulary),
    stated: &Annotations,
    rates: &[Rate],
) {
    let is_averaged = |at: &usize| {
        stated.bytes[*at].is_none()
            && matches!(&streams[*at].element, Ty::Path(name, _) if vocabulary.enums.contains_key(name))
    };
    let earlier = |at: &usize| {
        let operator = &program.operators[*at];
        operator.inputs.first().filter(|_| keeps_elements(&operator.op)).map(|input| input.index())
    };
    for (taken, operator) in program.operators.iter().enumerate() {
        let (Op::FilterMap(_), Some(bytes)) = (&operator.op, stated.bytes[taken]) else { continue };
        let chain = std::iter::successors(Some(operator.inputs[0].index()), earlier).take(sizes.len());
        for at in chain.take_while(is_averaged).filter(|at| rates[*at].total > 0.0) {
            let share = (rates[taken].total / rates[at].total).min(1.0);
            sizes[at].bytes = sizes[at].bytes.max(ENUM_TAG_BYTES + share * bytes);
        }
    }
}

/// Returns the size of an operator's result if its closure names exactly one variant of the result's enum, which may be inside a tuple.
fn only_variant(vocabulary: &Vocabulary, op: &Op, ty: &Ty) -> Option<Size> {
    let (Op::Map(closure) | Op::FilterMap(closure) | Op::FlatMap(closure)) = op else { return None };
    variant_named(vocabulary, closure.text(), ty)
}

/// Returns the size of the one variant that a `filter` selects with `matches!`.
fn selected_variant(vocabulary: &Vocabulary, op: &Op, ty: &Ty) -> Option<Size> {
    let Op::Filter(closure) = op else { return None };
    let is_match = matches!(&*closure.parsed()?.body, syn::Expr::Macro(call) if call.mac.path.is_ident("matches"));
    is_match.then(|| variant_named(vocabulary, closure.text(), ty))?
}

fn variant_named(vocabulary: &Vocabulary, text: &str, ty: &Ty) -> Option<Size> {
    let name = match ty {
        Ty::Path(name, _) => name,
        Ty::Tuple(items) => {
            let found: Vec<_> = items.iter().map(|item| variant_named(vocabulary, text, item)).collect();
            let sizes = items.iter().zip(&found).map(|(item, found)| found.unwrap_or_else(|| size(vocabulary, item)));
            return found.iter().any(Option::is_some).then(|| sum(sizes));
        }
        _ => return None,
    };
    let variants = vocabulary.enums.get(name)?;
    let named = |variant: &str| {
        let whole = format!("{name}::{variant}");
        text.match_indices(&whole).any(|(at, _)| {
            let rest = &text[at + whole.len()..];
            !rest.starts_with(|next: char| next.is_alphanumeric() || next == '_')
        })
    };
    let mut found = variants.iter().filter(|(variant, _)| named(variant));
    let (Some((_, fields)), None) = (found.next(), found.next()) else { return None };
    Some(sum([known(ENUM_TAG_BYTES)].into_iter().chain(fields.iter().map(|(_, ty)| size(vocabulary, ty)))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    fn ty(text: &str) -> Ty {
        Vocabulary::default().ty(&syn::parse_str(text).expect("it is a type"))
    }

    #[test]
    fn a_stated_size_follows_its_payload() {
        let bytes = |operators: &str| {
            let fixture = Fixture::of(&format!(
                "process server; external clients;
                #[bytes(1008)] let texts = clients.input::<String>(\"texts\").send(server);
                clients.output(\"out\", texts.{operators});"
            ));
            fixture.rates().bytes[fixture.program.operators.last().unwrap().inputs[0].index()]
        };
        assert_eq!(bytes("map(|(c, text)| (text, c)).map(|(text, c)| (c, (1u32, text)))"), 1012.0);
        assert_eq!(bytes("map(|(c, _)| (c, 1u32))"), 12.0);
        assert_eq!(bytes("flat_map(|(c, text)| -> Vec<(ClientId, String)> { vec![(c, text)] })"), 8.0 + UNKNOWN_BYTES);
    }

    #[test]
    fn a_size_in_a_cycle_does_not_depend_on_the_order_of_the_text() {
        let stated = "#[bytes(1000)] #[rate(1.0)] let texts: (u64, String) = input.union(back);";
        let swapped =
            "let swapped = texts.map(|(n, text)| (text, n)); let back = swapped.map(|(text, n)| (n, text)).send(p);";
        for [first, second] in [[stated, swapped], [swapped, stated]] {
            let fixture = Fixture::of(&format!(
                r#"process p; external clients; let input = clients.input::<(u64, String)>("in").send(p).map(|(_, it)| it);
                {first} {second} clients.output("out", back.map(|(n, _)| (ClientId::new(0), n)));"#
            ));
            assert_eq!(fixture.rates().bytes[fixture.id("swapped").index()], 1000.0, "{first}");
        }
    }

    #[test]
    fn types_have_fixed_width() {
        let items =
            "enum Op { Get, Put(u64) } struct Request { seq: u64, op: Op } struct List { next: Option<Box<List>> }";
        let vocabulary = Vocabulary::of(&Fixture::of(items).program);
        let check = |text: &str, bytes: f64| assert_eq!(size(&vocabulary, &ty(text)), known(bytes), "{text}");
        check("u64", 8.0);
        check("Option<u32>", 5.0);
        check("(MemberId<proposers>, bool)", 5.0);
        check("Op", 8.0);
        check("(ClientId, Request)", 24.0);
        let check_unknown = |text: &str| assert!(!size(&vocabulary, &ty(text)).known, "{text}");
        check_unknown("Vec<u64>");
        check_unknown("(u64, _)");
        check_unknown("List");
        assert_eq!(size(&vocabulary, &Ty::Array(Box::new(ty("u8")), Some(16))), known(16.0));
        assert_eq!(size(&vocabulary, &ty("(u64, _)")).bytes, 8.0 + UNKNOWN_BYTES);
        let made = |closure: &str, text: &str| {
            let map = Op::Map(suki_ir::Closure::from_canonical(closure, suki_ir::Span::NONE));
            only_variant(&vocabulary, &map, &ty(text)).map(|size| size.bytes)
        };
        assert_eq!(made("|x| Op::Put(x)", "Op"), Some(12.0));
        assert_eq!(made("|x| (x, Op::Put(x))", "(u64, Op)"), Some(20.0));
        assert_eq!(made("|x| (x, op(x))", "(u64, Op)"), None);
        let selected = |closure: &str| {
            let filter = Op::Filter(suki_ir::Closure::from_canonical(closure, suki_ir::Span::NONE));
            selected_variant(&vocabulary, &filter, &ty("Op")).map(|size| size.bytes)
        };
        assert_eq!(["|x| matches!(x, Op::Put(_))", "|x| !matches!(x, Op::Put(_))"].map(selected), [Some(12.0), None]);
    }

    /// Expanding every use would visit 200 to the power of 12 fields.
    #[test]
    fn nested_enums_are_sized_once() {
        let mut vocabulary = Vocabulary::default();
        for level in 0..12 {
            let inner = if level == 11 { ty("u64") } else { ty(&format!("E{}", level + 1)) };
            let variants = (0..200).map(|at| (format!("V{at}"), vec![("0".to_string(), inner.clone())]));
            vocabulary.enums.insert(format!("E{level}"), variants.collect());
        }
        assert_eq!(size(&vocabulary, &ty("E0")), known(12.0 * ENUM_TAG_BYTES + 8.0));
    }

    #[test]
    fn a_measured_size_applies_to_the_enum_that_a_plan_could_send_instead() {
        let fixture = Fixture::of(include_str!("../../examples/multipaxos.ir"));
        let profile = crate::Profile::parse("[streams]\naccepts = { bytes = 65 }").unwrap();
        let bytes = crate::rates(&fixture.program, &fixture.streams, &Vocabulary::of(&fixture.program), &profile).bytes;
        assert_eq!(["to_accept", "proposer_out"].map(|name| bytes[fixture.id(name).index()].round()), [65.0, 69.0]);
    }
}
