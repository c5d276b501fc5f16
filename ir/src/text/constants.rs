//! The constants of a text, and the diagnostics for expressions that have no value.

use super::cursor::{Cursor, Name};
use super::fragment::{self, Expression};
use crate::constant::{Context, Fault, Number, REFERENCES_MAX, Table};
use crate::suggest::closest;
use crate::{Code, Constant, Diagnostic, Quoted, Span};
use std::borrow::Cow;
use std::collections::HashMap;

/// A name as an expression.
pub(super) fn path(name: &Name) -> Expression {
    let word = syn::parse_str(&name.text).unwrap_or_else(|_| syn::Ident::new("_name", proc_macro2::Span::call_site()));
    let path = syn::Path::from(word);
    let tree = syn::Expr::Path(syn::ExprPath { attrs: Vec::new(), qself: None, path });
    Expression { tree, quoted: Quoted::from_canonical(name.text.clone(), name.span), offset: None }
}

/// Why an expression has no value.
enum Trouble {
    At(Code, Span, String),
    /// Reported where the constant is declared.
    Reported,
}

/// All `const` items of a text.
#[derive(Default)]
pub(super) struct Constants {
    table: Table<'static>,
    /// Whether constants that are not declared are errors: not when a file is missing.
    pub(super) is_complete: bool,
    /// Parameters of a flow at one use, as integers and as floating-point numbers.
    bound: HashMap<String, [Option<Number>; 2]>,
}

impl Constants {
    /// Declares a constant.
    pub(super) fn declare(&mut self, item: &syn::ItemConst) {
        self.table.declare(item, Cow::Owned((*item.expr).clone()));
    }

    /// Declares a type alias, which casts and constants may use.
    pub(super) fn declare_alias(&mut self, item: &syn::ItemType) {
        self.table.declare_alias(item);
    }

    pub(super) fn declare_imports(&mut self, item: &syn::ItemUse) {
        self.table.declare_imports(item);
    }

    /// The constant of a name, as an expression.
    pub(super) fn get(&self, name: &Name) -> Option<Expression> {
        self.is_declared(&name.text).then(|| path(name))
    }

    /// Whether a constant has this name.
    pub(super) fn is_declared(&self, name: &str) -> bool {
        self.table.contains(name)
    }

    /// Lets names stand for the values of expressions, and others for those of constants, until [`Constants::unbind`].
    pub(super) fn bind(&mut self, names: &HashMap<String, Expression>, renamed: &HashMap<String, String>) {
        let value = |expression: &Expression, float| self.value(expression, float).ok();
        let both = |one: &Expression| [value(one, false), value(one, true)];
        let given = names.iter().map(|(name, one)| (name.clone(), both(one)));
        let renamed = renamed.iter().filter(|(_, name)| self.is_declared(name)).map(|(old, name)| {
            let name = Name { text: name.clone(), span: Span::NONE };
            (old.clone(), both(&path(&name)))
        });
        self.bound = given.chain(renamed).collect();
    }

    /// Ends [`Constants::bind`].
    pub(super) fn unbind(&mut self) {
        self.bound.clear();
    }

    /// Remembers that a constant's declaration is broken.
    pub(super) fn mark_broken(&mut self, name: String) {
        self.table.mark_broken(name);
    }

    /// Reads a count from the front of `cursor`: a constant integer expression between 1 and `max`.
    /// `None` when the error has been reported before.
    ///
    /// # Errors
    /// When it is no expression, has no value or is out of range.
    pub(super) fn count(&self, cursor: &mut Cursor, max: u64) -> Result<Option<(Constant, u32)>, Diagnostic> {
        let expression = fragment::expression(cursor)?;
        Ok(self.members(&expression, max)?.map(|members| (expression.quoted, members)))
    }

    /// The value of an integer expression between 1 and `max`; `None` when the error has been reported before.
    ///
    /// # Errors
    /// When it has no value or is out of range.
    pub(super) fn members(&self, expression: &Expression, max: u64) -> Result<Option<u32>, Diagnostic> {
        let quoted = &expression.quoted;
        let value = match self.value(expression, false) {
            Ok(Number::Integer(value)) => value,
            Ok(Number::Float(_)) => return Err(bad(quoted.span(), "expected an integer")),
            Err(Trouble::Reported) => return Ok(None),
            Err(Trouble::At(code, span, message)) => return Err(bad(span, message).code(code)),
        };
        let members = u32::try_from(value).ok().filter(|members| (1..=max).contains(&u64::from(*members)));
        match members {
            Some(members) => Ok(Some(members)),
            None => {
                let message = format!("`{}` is {value}; it must be between 1 and {max}", quoted.text());
                Err(out_of_range(quoted.span(), message))
            }
        }
    }

    /// The value of an integer expression that is not negative; `None` when the error has been reported before.
    ///
    /// # Errors
    /// When it has no value or is out of range.
    pub(super) fn integer(&self, expression: &Expression) -> Result<Option<u64>, Diagnostic> {
        let span = expression.quoted.span();
        match self.value(expression, false) {
            Ok(Number::Integer(value)) => match u64::try_from(value) {
                Ok(value) => Ok(Some(value)),
                Err(_) => Err(out_of_range(span, format!("this is {value}; it must be between 0 and {}", u64::MAX))),
            },
            Ok(Number::Float(_)) => Err(bad(span, "expected an integer")),
            Err(Trouble::Reported) => Ok(None),
            Err(Trouble::At(code, span, message)) => Err(bad(span, message).code(code)),
        }
    }

    /// The value of an expression as a number that is finite and not negative, computed without rounding to
    /// integers: `1 / 1_000` is 0.001. `None` when the error has been reported before.
    ///
    /// # Errors
    /// When it has no value or is out of range.
    pub(super) fn number(&self, expression: &Expression) -> Result<Option<f64>, Diagnostic> {
        let span = expression.quoted.span();
        match self.value(expression, true).map(Number::float) {
            // The sum turns -0.0 into 0.0, which prints without a sign.
            Ok(value) if value.is_finite() && value >= 0.0 => Ok(Some(value + 0.0)),
            Ok(value) => Err(out_of_range(span, format!("this is {value}; it must be finite and not negative"))),
            Err(Trouble::Reported) => Ok(None),
            Err(Trouble::At(code, span, message)) => Err(bad(span, message).code(code)),
        }
    }

    /// Returns the value of an expression, if it is an integer.
    pub(super) fn exact_integer(&self, expression: &Expression) -> Option<i128> {
        match self.value(expression, false) {
            Ok(Number::Integer(value)) => Some(value),
            _ => None,
        }
    }

    /// Recursion is bounded: by the limit on fragments within one constant, by `REFERENCES_MAX` between them.
    fn value(&self, expression: &Expression, float: bool) -> Result<Number, Trouble> {
        let parameters = |name: &str| self.bound.get(name).map(|values| values[usize::from(float)]);
        self.table.evaluate(&expression.tree, Context::new(float, &parameters)).map_err(|(fault, span)| {
            let at = |(code, message)| Trouble::At(code, expression.place(span), message);
            self.explain(fault).map_or(Trouble::Reported, at)
        })
    }

    /// Returns the code and message for a fault, or none if its cause has been reported.
    fn explain(&self, fault: Fault) -> Option<(Code, String)> {
        Some(match fault {
            Fault::Unsupported => {
                (Code::BadConstant, "not a constant: use numbers, constants, `+ - * / %` and parentheses".into())
            }
            Fault::Overflow => (Code::BadConstant, "this expression divides by zero or overflows".into()),
            Fault::Unknown(name) if self.is_complete => {
                let similar = closest(&name, self.table.names());
                let hint = similar.map(|similar| format!("; did you mean `{similar}`?")).unwrap_or_default();
                (Code::UnknownConstant, format!("unknown constant `{name}`{hint}"))
            }
            Fault::Circular(name) => {
                (Code::BadConstant, format!("`{name}` depends on itself, or on more than {REFERENCES_MAX} constants"))
            }
            Fault::OutOfRange { name, value, ty } => {
                (Code::OutOfRange, format!("`{name}` is {value}, which is out of range for `{ty}`"))
            }
            Fault::Within(name, fault) => {
                let (code, message) = self.explain(*fault)?;
                (code, format!("`{name}`: {message}"))
            }
            Fault::Unknown(_) | Fault::Broken => return None,
        })
    }
}

fn bad(span: Span, message: impl Into<String>) -> Diagnostic {
    Diagnostic::new(Code::BadConstant, span, message)
}

fn out_of_range(span: Span, message: String) -> Diagnostic {
    Diagnostic::new(Code::OutOfRange, span, message)
}
