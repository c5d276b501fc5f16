//! Lowering of expressions.

use super::{Lowering, member, name};
use crate::syntax::{Arm, Expr};
use crate::types::{Container, Type};
use crate::unknown::{self, Unknown};
use syn::{BinOp, Expr as E};

impl Lowering<'_> {
    pub(super) fn expr(&self, expr: &E) -> Expr {
        let lowered = self.nested(|| self.attributed(expr)).and_then(|lowered| lowered);
        let (attributes, lowered) = lowered.unwrap_or_else(|construct| (&[], self.opaque(construct)));
        self.plain(attributes);
        lowered
    }

    fn boxed(&self, expr: &E) -> Box<Expr> {
        Box::new(self.expr(expr))
    }

    fn optional(&self, expr: &Option<Box<E>>) -> Option<Box<Expr>> {
        expr.as_deref().map(|expr| self.boxed(expr))
    }

    pub(super) fn all<'e>(&self, exprs: impl IntoIterator<Item = &'e E>) -> Vec<Expr> {
        exprs.into_iter().map(|expr| self.expr(expr)).collect()
    }

    /// Lowers an expression, and returns its attributes for the caller to check.
    fn attributed<'e>(&self, expr: &'e E) -> Result<(&'e [syn::Attribute], Expr), Unknown> {
        let body = |block| Box::new(self.block(block));
        Ok(match expr {
            E::Array(syn::ExprArray { attrs, bracket_token: _, elems }) => {
                (attrs, Expr::List { is_array: true, items: self.all(elems), length: None })
            }
            E::Assign(syn::ExprAssign { attrs, left, eq_token: _, right }) => {
                (attrs, Expr::Assign(None, self.boxed(left), self.boxed(right)))
            }
            E::Binary(syn::ExprBinary { attrs, left, op, right }) => match operator(op)? {
                (sign, true) => (attrs, Expr::Assign(Some(sign), self.boxed(left), self.boxed(right))),
                (sign, false) => (attrs, Expr::Binary(sign, self.boxed(left), self.boxed(right))),
            },
            E::Block(syn::ExprBlock { attrs, label: None, block }) => (attrs, self.block(block)),
            E::Block(syn::ExprBlock { attrs, label: Some(_), block }) => (attrs, Expr::Labelled(body(block))),
            // Labels need no meaning: the value of every loop and labelled block is unknown.
            E::Break(syn::ExprBreak { attrs, break_token: _, label, expr }) => {
                (attrs, Expr::Jump { value: self.optional(expr), has_label: label.is_some() })
            }
            E::Continue(syn::ExprContinue { attrs, continue_token: _, label }) => {
                (attrs, if label.is_some() { Expr::Jump { value: None, has_label: true } } else { Expr::Continue })
            }
            E::Call(syn::ExprCall { attrs, func, paren_token: _, args }) => {
                let call = Expr::Call(self.boxed(func), self.all(args));
                match self.created_collection(func) {
                    Some(ty) => (attrs, Expr::Cast(Box::new(call), ty)),
                    None => (attrs, call),
                }
            }
            E::Cast(syn::ExprCast { attrs, expr, as_token: _, ty }) => {
                (attrs, Expr::Cast(self.boxed(expr), self.ty(ty)))
            }
            E::Closure(closure) => (&closure.attrs, Expr::Closure(self.closure(closure).into())),
            E::Field(syn::ExprField { attrs, base, dot_token: _, member: field }) => {
                (attrs, Expr::Field(self.boxed(base), member(field)))
            }
            E::ForLoop(syn::ExprForLoop { attrs, label: _, for_token: _, pat, in_token: _, expr, body: block }) => {
                (attrs, Expr::For(self.pattern(pat), self.boxed(expr), body(block)))
            }
            E::If(syn::ExprIf { attrs, if_token: _, cond, then_branch, else_branch }) => {
                let otherwise = else_branch.as_ref().map(|(_, branch)| self.boxed(branch));
                (attrs, Expr::If(self.boxed(cond), body(then_branch), otherwise))
            }
            E::Index(syn::ExprIndex { attrs, expr, bracket_token: _, index }) => {
                (attrs, Expr::Index(self.boxed(expr), self.boxed(index)))
            }
            // `_` on the left of an assignment.
            E::Infer(syn::ExprInfer { attrs, underscore_token: _ }) => (attrs, Expr::Tuple(Vec::new())),
            E::Let(syn::ExprLet { attrs, let_token: _, pat, eq_token: _, expr }) => {
                (attrs, Expr::Test(self.pattern(pat), self.boxed(expr)))
            }
            E::Lit(syn::ExprLit { attrs, lit }) => (attrs, literal(lit)?),
            E::Loop(syn::ExprLoop { attrs, label: _, loop_token: _, body: block }) => {
                (attrs, Expr::Loop(None, body(block)))
            }
            E::Macro(syn::ExprMacro { attrs, mac }) => (attrs, self.invocation(mac)),
            E::Match(syn::ExprMatch { attrs, match_token: _, expr, brace_token: _, arms }) => {
                (attrs, Expr::Match(self.boxed(expr), arms.iter().map(|arm| self.arm(arm)).collect()))
            }
            E::MethodCall(syn::ExprMethodCall {
                attrs,
                receiver,
                dot_token: _,
                method,
                turbofish,
                paren_token: _,
                args,
            }) => {
                let turbofish =
                    turbofish.as_ref().map(|list| self.arguments(list).into_iter().next().unwrap_or(Type::Other));
                (
                    attrs,
                    Expr::Method {
                        receiver: self.boxed(receiver),
                        name: name(method),
                        turbofish,
                        arguments: self.all(args),
                    },
                )
            }
            E::Paren(syn::ExprParen { attrs, paren_token: _, expr }) => (attrs, self.expr(expr)),
            E::Path(syn::ExprPath { attrs, qself, path }) => (attrs, Expr::Path(self.path(qself, path))),
            E::Range(syn::ExprRange { attrs, start, limits, end }) => {
                let is_closed = matches!(limits, syn::RangeLimits::Closed(_));
                (attrs, Expr::Range(self.optional(start), self.optional(end), is_closed))
            }
            E::Reference(syn::ExprReference { attrs, and_token: _, mutability, expr }) => {
                (attrs, Expr::Borrow { is_mutable: mutability.is_some(), place: self.boxed(expr) })
            }
            E::Repeat(syn::ExprRepeat { attrs, bracket_token: _, expr, semi_token: _, len }) => {
                (attrs, Expr::List { is_array: true, items: vec![self.expr(expr)], length: Some(self.boxed(len)) })
            }
            E::Return(syn::ExprReturn { attrs, return_token: _, expr }) => (attrs, Expr::Return(self.optional(expr))),
            E::Struct(syn::ExprStruct { attrs, qself, path, brace_token: _, fields, dot2_token: _, rest }) => {
                let field = |syn::FieldValue { attrs, member: field, colon_token: _, expr }: &syn::FieldValue| {
                    self.plain(attrs);
                    (member(field), self.expr(expr))
                };
                let fields = fields.iter().map(field).collect();
                (attrs, Expr::Struct { path: self.path(qself, path), fields, base: self.optional(rest) })
            }
            E::Try(syn::ExprTry { attrs, expr, question_token: _ }) => (attrs, Expr::Try(self.boxed(expr))),
            E::Tuple(syn::ExprTuple { attrs, paren_token: _, elems }) => (attrs, Expr::Tuple(self.all(elems))),
            E::Unary(syn::ExprUnary { attrs, op: syn::UnOp::Deref(_), expr }) => (attrs, Expr::Deref(self.boxed(expr))),
            E::Unary(syn::ExprUnary { attrs, op: syn::UnOp::Not(_), expr }) => {
                (attrs, Expr::Unary("!", self.boxed(expr)))
            }
            E::Unary(syn::ExprUnary { attrs, op: syn::UnOp::Neg(_), expr }) => {
                (attrs, Expr::Unary("-", self.boxed(expr)))
            }
            E::While(syn::ExprWhile { attrs, label: _, while_token: _, cond, body: block }) => {
                (attrs, Expr::Loop(Some(self.boxed(cond)), body(block)))
            }
            // This is a semicolon without a statement.
            E::Verbatim(tokens) if tokens.is_empty() => {
                self.refuse(unknown::SYNTAX.at("unstable syntax"));
                (&[], Expr::Tuple(Vec::new()))
            }
            E::Async(_) | E::Await(_) => return Err(unknown::SYNTAX.at("async")),
            E::Const(_) => return Err(unknown::SYNTAX.at("const { .. }")),
            E::RawAddr(_) => return Err(unknown::SYNTAX.at("&raw")),
            E::Unsafe(_) => return Err(unknown::SYNTAX.at("unsafe { .. }")),
            _ => return Err(unknown::SYNTAX.at("unstable syntax")),
        })
    }

    /// Returns the type of the collection that `callee` creates, if it states the type of keys or items, as `BTreeMap::<u64, _>::new` does.
    fn created_collection(&self, callee: &E) -> Option<Type> {
        let E::Path(syn::ExprPath { attrs: _, qself: None, path }) = callee else { return None };
        let mut path = path.clone();
        let function = name(&path.segments.pop()?.ident);
        path.segments.pop_punct().filter(|_| crate::items::is_listed("default new with_capacity", &function))?;
        let ty = self.ty(&syn::Type::Path(syn::TypePath { attrs: Vec::new(), qself: None, path }));
        let is_table = matches!(ty, Type::Std(container, _) if container.is_map() || container.is_set());
        let is_list = matches!(ty, Type::Std(Container::Vec | Container::VecDeque, _)) && self.items.is_frozen(&ty);
        (is_list || is_table && self.items.is_key(&ty.argument(0))).then_some(ty)
    }

    fn arm(&self, arm: &syn::Arm) -> Arm {
        let syn::Arm { attrs, pat: _, fat_arrow_token: _, body, comma: _ } = arm;
        self.plain(attrs);
        let (pat, guard) = suki_ir::syntax::pattern_and_guard(arm);
        let guard = guard.map(|guard| self.expr(guard));
        Arm { pattern: self.pattern(pat), guard, body: self.expr(body) }
    }
}

pub(super) fn literal(literal: &syn::Lit) -> Result<Expr, Unknown> {
    let number = |suffix: &str, open: Type| if suffix.is_empty() { open } else { Type::standard(suffix, Vec::new()) };
    let byte = Type::Int(Some("u8"));
    Ok(match literal {
        syn::Lit::Int(int) => Expr::Literal(int.base10_digits().into(), number(int.suffix(), Type::Int(None))),
        syn::Lit::Float(float) => {
            Expr::Literal(float.base10_digits().into(), number(float.suffix(), Type::Float(None)))
        }
        syn::Lit::Bool(syn::LitBool { value, span: _ }) => Expr::Literal(value.to_string(), Type::Bool),
        syn::Lit::Char(letter) => Expr::Literal(format!("{:?}", letter.value()), Type::Char),
        syn::Lit::Byte(value) => Expr::Literal(value.value().to_string(), byte),
        syn::Lit::Str(text) => Expr::Literal(format!("{:?}", text.value()), Type::Text.reference()),
        syn::Lit::ByteStr(bytes) => {
            Expr::Literal(format!("{:?}", bytes.value()), Type::of(Container::Array, byte).reference())
        }
        _ => return Err(unknown::SYNTAX.at("c\"..\"")),
    })
}

/// Returns the sign of an operator, and whether it assigns.
fn operator(op: &BinOp) -> Result<(&'static str, bool), Unknown> {
    Ok(match op {
        BinOp::Add(_) => ("+", false),
        BinOp::Sub(_) => ("-", false),
        BinOp::Mul(_) => ("*", false),
        BinOp::Div(_) => ("/", false),
        BinOp::Rem(_) => ("%", false),
        BinOp::And(_) => ("&&", false),
        BinOp::Or(_) => ("||", false),
        BinOp::BitXor(_) => ("^", false),
        BinOp::BitAnd(_) => ("&", false),
        BinOp::BitOr(_) => ("|", false),
        BinOp::Shl(_) => ("<<", false),
        BinOp::Shr(_) => (">>", false),
        BinOp::Eq(_) => ("==", false),
        BinOp::Lt(_) => ("<", false),
        BinOp::Le(_) => ("<=", false),
        BinOp::Ne(_) => ("!=", false),
        BinOp::Ge(_) => (">=", false),
        BinOp::Gt(_) => (">", false),
        BinOp::AddAssign(_) => ("+", true),
        BinOp::SubAssign(_) => ("-", true),
        BinOp::MulAssign(_) => ("*", true),
        BinOp::DivAssign(_) => ("/", true),
        BinOp::RemAssign(_) => ("%", true),
        BinOp::BitXorAssign(_) => ("^", true),
        BinOp::BitAndAssign(_) => ("&", true),
        BinOp::BitOrAssign(_) => ("|", true),
        BinOp::ShlAssign(_) => ("<<", true),
        BinOp::ShrAssign(_) => (">>", true),
        _ => return Err(unknown::SYNTAX.at("unstable syntax")),
    })
}
