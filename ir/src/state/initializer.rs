//! Decides whether the initializer of a `scan` may run more than once for a key.

use super::Items;
use crate::connectors::is_function;
use crate::membership::SELF_INCARNATION;
use crate::{Closure, Op, OperatorId, Program, text};
use quote::ToTokens;

/// Returns whether the operator is a `scan` whose initializer uses no external program or file, directly or through a function.
///
/// Closures have no other side effects, so such an initializer gives the same value in every call at one member.
pub fn has_pure_initializer(program: &Program, id: OperatorId) -> bool {
    let Op::Scan { init, .. } = &program.operator(id).op else { return false };
    // After a restart, a lazy member has its old state and a new incarnation.
    if program.locations.iter().any(|location| location.wishes.lazy) {
        let reached = Items::of(program).with_items(init.closure().into_token_stream());
        if reached.into_iter().any(|tokens| text::tokens(tokens).contains(SELF_INCARNATION)) {
            return false;
        }
    }
    is_pure(program, init)
}

/// Returns whether a closure uses no external program or file, directly or through a function.
pub fn is_pure(program: &Program, closure: &Closure) -> bool {
    if !program.items.iter().any(|item| calls_connector(program, &item.text)) {
        return !calls_connector(program, closure.text());
    }
    let reached = Items::of(program).with_items(closure.closure().into_token_stream());
    !reached.into_iter().any(|tokens| calls_connector(program, &text::tokens(tokens)))
}

fn calls_connector(program: &Program, text: &str) -> bool {
    let mut words = text.split_inclusive(|letter: char| !letter.is_alphanumeric() && letter != '_');
    words.any(|word| word.strip_suffix('(').is_some_and(|name| is_function(program, name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(items: &str, init: &str, expect: bool) {
        let program = crate::text::tests::sound(&format!(
            "{items} process p; let x = p.interval(1s).key_by(|_| 0).scan(|| {init}, |n, _, out| out.push(*n));"
        ));
        assert_eq!(program.operator_ids().any(|id| has_pure_initializer(&program, id)), expect);
    }

    #[test]
    fn an_initializer_that_calls_a_program_is_impure() {
        let ask = r#"fn ask() -> u64 { program("date").call::<u64>(&0) } fn first() -> u64 { ask() }"#;
        check("", "self_id().index()", true);
        check("", r#"program("date").call::<u64>(&0)"#, false);
        check(ask, "first()", false);
        check("struct S { programs: u8 }", "S { programs: 0 }", true);
        check(ask, "0u64", true);
        check("", r#""a".lines().count()"#, true);
    }
}
