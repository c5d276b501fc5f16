//! Compiles Datalog in Soufflé's dialect to the text of an `.ir` program.
//!
//! `lexer` and `parser` produce the tree in `syntax`. From it, `batch` makes a finite job over files. `monotone` restricts it to
//! positive Datalog, from which `streams` makes a service.
//!
//! **Scope**: parsing, components, type inference, stratification, join order, and the functions that translated programs call.
//! **Out of scope**: reading files; checking, planning and running the result.

mod batch;
mod lexer;
mod monotone;
mod parser;
mod streams;
mod syntax;

pub use syntax::Fault;

/// Translates stratified Datalog into a job that reads files, writes files and ends.
///
/// # Errors
/// Returns the first error or unsupported construct.
pub fn to_job(text: &str) -> Result<String, Fault> {
    batch::program(parser::parse(&normalized(text))?)
}

/// Translates positive Datalog into a service whose clients add facts and subscribe to relations.
///
/// # Errors
/// Returns the first error, or the first construct that needs [`to_job`].
pub fn to_service(text: &str) -> Result<String, Fault> {
    streams::program(monotone::restrict(&parser::parse(&normalized(text))?)?)
}

/// Removes a byte order mark, and ends all lines with LF. The line of a [`Fault`] refers to this text.
pub fn normalized(text: &str) -> String {
    text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n")
}

#[cfg(test)]
mod tests {
    use super::to_service;

    const EDGES: &str = ".decl edge(a: number, b: number)\n.input edge\n.decl to(a: number)\n.output to\n";

    #[test]
    fn rules_become_streams() {
        let check = |rule: &str, expect: &str| {
            let text = to_service(&format!("{EDGES}{rule}")).unwrap_or_else(|fault| panic!("{rule}: {fault:?}"));
            let line = text.lines().find(|line| line.starts_with("let to:")).expect("it is there");
            assert_eq!(line, format!("let to: i64 = {expect}.unique();"), "{rule}");
        };
        check("to(b) :- edge(_, b).", "edge.map(|(_, b)| b)");
        check("to(b) :- edge(3, b).", "edge.filter(|(column_1, _)| column_1 == &3).map(|(_, b)| b)");
        check("to(b) :- edge(b, b).", "edge.filter(|(column_1, column_2)| column_2 == column_1).map(|(b, _)| b)");
        check("to(b) :- edge(a, b), a < b.", "edge.filter(|(a, b)| a < b).map(|(_, b)| b)");
        check("to(1). to(-2).", "server.source_iter(|| vec![1, -2])");
        check("to(1). to(2) :- 1 = 2. to(3) :- 1 < 2, \"a\" != \"b\".", "server.source_iter(|| vec![1, 3])");
        check("to(2) :- 1 = 2.", "server.source_iter(|| vec![])");
        check("to(1).to(2).", "server.source_iter(|| vec![1, 2])");
        check("to(count) :- edge(count, _).", "edge.map(|(count, _)| count)");
        check("to(5u). to(0x1f).", "server.source_iter(|| vec![5, 31])");
        check("to(type) :- edge(type, _).", "edge.map(|(type_, _)| type_)");
        check(
            "to(a) :- edge(a, type), edge(type, type_).",
            "edge.map(|(a, type_)| (type_, a)).join(edge.map(|(type_, _)| (type_, ()))).map(|(_, (a, ()))| a)",
        );
        check(
            "to(a) :- edge(a, _), name(a, s), s < \"m\\v\". .decl name(a: number, s: Name) .type Name <: symbol .input name(IO=file, filename=\"n.csv\")",
            "edge.map(|(a, _)| (a, ())).join(name).filter(|(_, ((), s))| s.as_str() < \"m\\u{b}\").map(|(a, ((), _))| a)",
        );
        check(
            "to(c) :- edge(a, b), edge(b, c), c != -1.",
            "edge.map(|(_, b)| (b, ())).join(edge).filter(|(_, ((), c))| *c != -1).map(|(_, ((), c))| c)",
        );
        check(
            "to(1). to(b) :- to(a), edge(a, b).",
            "server.source_iter(|| vec![1]).union(to.map(|a| (a, ())).join(edge).map(|(_, ((), b))| b).send(server))",
        );
        check(
            "to(a) :- edge(a, _), edge(_, 5).",
            "edge.map(|(a, _)| a).cross_product(edge.filter(|(_, column_2)| column_2 == &5).map(|_| ())).map(|(a, ())| a)",
        );
    }

    #[test]
    fn byte_order_marks_and_line_ends_change_nothing() {
        let text = format!("// edges\n{EDGES}to(b) :- edge(_, b).\n");
        let expected = to_service(&text).expect("it is a program");
        for saved in [format!("\u{feff}{text}"), text.replace('\n', "\r\n"), text.replace('\n', "\r")] {
            assert_eq!(to_service(&saved).ok().as_ref(), Some(&expected), "{saved:?}");
        }
    }

    #[test]
    fn what_is_wrong_is_said_with_its_line() {
        let check = |rule: &str, line: usize, words: &str| {
            let fault = to_service(&format!("{EDGES}{rule}")).expect_err(rule);
            assert!(fault.line == line && fault.message.contains(words), "{rule}: {fault:?}");
        };
        check("to(b) :- edge(a, b), !to(a).", 5, "negation needs `--batch`");
        check("to(n) :- n = count : edge(_, _).", 5, "an aggregate needs `--batch`");
        check("to(c) :- edge(a, b).", 5, "`c` is unbound");
        check("to(b) :- edge(b).", 5, "has 2 columns, not 1");
        check("to(b) :- edge(\"x\", b).", 5, "does not fit its column");
        check("to(b) :- from(b).", 5, "`from` has no .decl");
        check("\nto(b) :- edge(a, b)", 6, "expected `.` after");
        check("to(b) :- edge(a, b), a.", 5, "expected a relation or a comparison");
        check(".decl x(a: float)", 5, "`float` needs `--batch`");
        check(".type R = [] .decl x(a: R)", 5, "a record needs `--batch`");
        check(".comp C { .decl x(a: number) } .init c = C", 5, "a component needs `--batch`");
        check(".decl x(a: real)", 5, "unknown type `real`");
        check("to(\"x", 5, "unterminated");
        check("to(b) :- edge(a, b), b < ~.", 5, "`~`");
        check("to(a) :- edge(a b).", 5, "expected `,` or `)`");
        check("to(a,) :- edge(a, _).", 5, "expected");
        check("to(5x).", 5, "`5x` is not a 64-bit integer");
        check("to(b) :- edge(a, b), b < \"m\".", 5, "is not a number");
        check(".decl x(a: A)\n.type A <: B\n.type B = A", 5, "in terms of itself");
        check(".output from", 5, "`from` has no .decl");
        check(".printsize to", 5, "`.printsize` needs `--batch`");
        check(".print to", 5, "unknown directive `.print`");
        check("", 3, "`to` has no rows");
    }
}
