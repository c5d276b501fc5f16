//! Mutants of the rules that change the order of two operators.

use crate::table::{Mutant, NONE};

pub const FILTER_BEFORE_MAP: Mutant = Mutant {
    rule: "filter-before-map",
    wrong: "the filter reads a field that the map changes",
    common: "let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1); clients.output(\"out\", z.map(|x| (0, x)));",
    source: "let z = x.map(|x| x + 1).filter(|x| *x > 2);",
    right: "let z = x.filter(|x| *x > 1).map(|x| x + 1);",
    mutant: "let z = x.filter(|x| *x > 2).map(|x| x + 1);",
    sent: &[&[2]],
    ..NONE
};

pub const REORDER_JOINS: Mutant = Mutant {
    rule: "reorder-joins",
    wrong: "the values are not regrouped",
    common: "let x = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1); let y = x.filter(|x| x.1 > 2);
            clients.output(\"out\", z.map(|x| (0, x)));",
    source: "let z = y.join(x).join(y).map(|x| x.1.1);",
    right: "let z = y.join(y).join(x).map(|x| x.1.0.1);",
    mutant: "let z = y.join(y).join(x).map(|x| x.1.1);",
    sent: &[&[12, 13]],
    ..NONE
};
