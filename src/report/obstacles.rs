//! The types and annotations behind two conditions of the rules, as advice for the author.

use super::words;
use std::collections::BTreeSet;
use suki_ir::check::transparency::{Cause, Opaque};
use suki_ir::check::{Closedness, Memo, Transparency, Vocabulary, closedness};
use suki_ir::{Kind, OperatorId, Program};

/// The largest number of streams or types that one piece of advice names.
const NAMED_MAX: usize = 3;

/// Returns the annotations that would close the open operators of a program; none if all operators are closed.
pub fn annotations(program: &Program) -> Option<String> {
    let streams = suki_ir::infer(program).0;
    let closedness = closedness(program, &Vocabulary::of(program), &mut Memo::default());
    let is_open = |id: &OperatorId| closedness[id.index()] == Closedness::Open;
    // Annotating the first open operator of a chain closes the others.
    let first = program.operator_ids().filter(is_open).filter(|id| !program.operator(*id).inputs.iter().any(is_open));
    let lines = first.take(NAMED_MAX).map(|id| {
        let (operator, ty) = (program.operator(id), &streams[id.index()].element);
        match &operator.name {
            Some(name) => format!("`let {name}: {ty} = ..`"),
            None => {
                let statement = words::statement(program, id);
                format!("`let name: {ty} = ..` for the result of `{}` in `{statement}`", operator.op.name())
            }
        }
    });
    let lines = lines.collect::<Vec<_>>().join(", ");
    let is_partial = lines.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|word| word == "_");
    (!lines.is_empty()).then(|| if is_partial { format!("{lines}, with a type for each `_`") } else { lines })
}

/// Returns why streams of a program cannot be sent, and the declarations that would allow it; none if no known type is opaque.
pub fn opaque_types(program: &Program, is_rust: bool) -> Option<(String, String)> {
    let transparency = Transparency::of(program, &Vocabulary::of(program));
    let streams = program.operators.iter().zip(suki_ir::infer(program).0);
    let movable = streams.filter(|(operator, stream)| stream.group().is_none() && operator.op.kind() != Kind::Sink);
    let opaque = movable.filter_map(|(_, stream)| transparency.check_channel(&stream.element).err());
    let opaque: BTreeSet<Opaque> = opaque.filter(|opaque| opaque.cause != Cause::Unknown).collect();
    let advice = |Opaque { name, cause }: &Opaque| {
        let declaration = match cause {
            Cause::Unknown | Cause::Unsendable => return format!("owned, flat data in place of `{name}`"),
            Cause::IterationOrder => return format!("`{}` in place of `{name}`", name.replace("Hash", "BTree")),
            Cause::Foreign(path) if path.starts_with("std::") => {
                return format!("a program-defined type for `{name}`");
            }
            _ if is_rust => format!("`suki::transparent!({name});`"),
            Cause::Foreign(path) => format!("`#[transparent] use {path};`"),
            Cause::Attribute(_) | Cause::OwnCodec => format!("`#[transparent]` before the definition of `{name}`"),
        };
        format!("{declaration}, if every value survives encoding")
    };
    let (causes, advice): (Vec<_>, Vec<_>) =
        opaque.iter().take(NAMED_MAX).map(|it| (it.to_string(), advice(it))).unzip();
    (!causes.is_empty()).then(|| (causes.join(", "), advice.join("; ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(items: &str, statements: &str) -> Program {
        let text = format!("{items} process p; external c; let x = c.input::<u64>(\"in\").send(p); {statements}");
        suki_ir::parse(&text).0
    }

    #[test]
    fn advice_names_the_first_open_operator() {
        let advice = |statements| annotations(&program("", statements));
        let named = advice("let y = x.map(|(c, _)| (c, 3)); let z = y.filter(|_| true);");
        assert_eq!(named.as_deref(), Some("`let y: (ClientId, _) = ..`, with a type for each `_`"));
        let chained = advice("let y = x.map(|(c, _)| (c, 3)).union(x);");
        assert_eq!(chained.as_deref(), Some("`let name: (ClientId, u64) = ..` for the result of `map` in `let y`"));
        assert_eq!(advice("let y = x.map(|(c, _)| (c, 3u8));"), None);
    }

    #[test]
    fn advice_names_the_opaque_type_and_its_declaration() {
        let program = program("use money::Amount; struct Bill(Amount);", "let y: Bill = x.map(|x| bill(x));");
        let (cause, advice) = opaque_types(&program, false).expect("an opaque type");
        assert_eq!(cause, "the encoding of `Amount` is not known");
        assert_eq!(advice, "`#[transparent] use money::Amount;`, if every value survives encoding");
        assert!(opaque_types(&program, true).is_some_and(|(_, advice)| advice.contains("suki::transparent!(Amount)")));
    }
}
