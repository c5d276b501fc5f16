//! Programs and files as arguments of operators, which are written for others as in the language.

use super::closure::Texts;
use crate::problem::Problem;
use suki_ir::text::connectors;
use suki_ir::{Closure, Op};

impl Texts<'_> {
    /// The only argument; none if its text is not known, which is an error.
    fn connector(&mut self) -> Option<Closure> {
        if let Some(at) = self.unwritten(0) {
            let message = "the source of this connector is not available";
            let help = "write it inline, as in `suki::program(\"..\")`, not in a variable or function";
            self.problems.push(Problem::new(at, message, help));
            return None;
        }
        let (connector, identity) = self.read(0, 0);
        Some(self.distinguish(connector, "", identity))
    }

    /// `x.through::<T>(program(..))`, with `#[pure]` or without.
    pub fn through<T>(&mut self) -> Op {
        self.connector().map_or(Op::Union, |connector| connectors::through(&self.ty::<T>(), &connector))
    }

    /// The second half of `p.read_from::<T>(csv(..))`, behind an `interval`.
    pub fn read_from<T>(&mut self) -> Op {
        self.connector().map_or(Op::Union, |connector| connectors::read_from(&self.ty::<T>(), &connector))
    }

    /// `x.write_to(csv(..))`
    pub fn write_to(&mut self) -> Op {
        self.connector().map_or(Op::Union, |connector| connectors::write_to(&connector))
    }
}
