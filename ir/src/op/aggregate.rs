//! Built-in aggregates, which take no closure. Each has one row at the end of `op.rs`, and all passes read that row.

use super::{BUILTIN_AGGREGATES, Op, Properties};
use crate::Shape;

/// An aggregate without a closure, such as `max`. Its result must not depend on the order of its input.
#[derive(Debug)]
pub struct BuiltinAggregate {
    /// The operator.
    pub op: Op,
    /// Its general properties. The name is also that of its function in `suki_runtime::op::aggregate`.
    pub properties: Properties,
    /// `Singleton` if it has a result for an empty input, otherwise `Optional`.
    pub shape: Shape,
    /// How it uses elements.
    pub reads: Reads,
    /// The type of its result, or `None` for the type of its elements.
    pub result: Option<&'static str>,
}

/// How an aggregate uses its elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// It ignores their values, so generated code passes `()`.
    Nothing,
    /// It computes with their values.
    Values,
    /// It compares them, so their type needs a total order.
    Order,
}

impl Op {
    /// Returns the row of a built-in aggregate, or `None` for any other operator.
    pub fn builtin_aggregate(&self) -> Option<&'static BuiltinAggregate> {
        BUILTIN_AGGREGATES.iter().find(|row| row.op == *self)
    }
}

/// Defines `BUILTIN_AGGREGATES` and the pattern `builtin_aggregate!()` from the same rows.
macro_rules! aggregates {
    ($($op:ident => $name:literal $shape:ident $reads:ident $counts:ident $on_loss:ident $result:expr;)*) => {
        /// All aggregates that take no closure.
        pub static BUILTIN_AGGREGATES: &[BuiltinAggregate] = &[$(BuiltinAggregate {
            op: Op::$op,
            properties: table::row!($name Aggregate Any None Never Once $counts $on_loss Outside OfState),
            shape: $crate::Shape::$shape,
            reads: Reads::$reads,
            result: $result,
        }),*];

        /// Expands to a pattern that matches every built-in aggregate.
        #[macro_export]
        macro_rules! __builtin_aggregate {
            () => { $($crate::Op::$op)|* };
        }
        /// A pattern that matches every built-in aggregate.
        pub use __builtin_aggregate as builtin_aggregate;
    };
}
pub(super) use aggregates;

impl crate::Op {
    /// Returns whether this is a `fold` whose step is empty, so that an unkeyed one always yields its initial value.
    pub fn is_constant_fold(&self) -> bool {
        let Self::Fold { step, .. } = self else { return false };
        step.parsed().is_some_and(|step| match &*step.body {
            syn::Expr::Block(body) => body.block.stmts.is_empty(),
            syn::Expr::Tuple(unit) => unit.elems.is_empty(),
            _ => false,
        })
    }
}
