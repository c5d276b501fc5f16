//! Estimates how many distinct keys a table can get.

use crate::Ty;
use crate::check::Vocabulary;
use syn::{BinOp, Expr, Stmt};

/// Nesting of types down to which fields are followed.
const DEPTH_MAX: usize = 6;
/// Types with few values.
const SMALL: [&str; 6] = ["bool", "u8", "i8", "u16", "i16", "MemberId"];

/// Returns the types of the fields and arguments of `ty`.
fn parts<'a>(vocabulary: &'a Vocabulary, ty: &'a Ty) -> Vec<&'a Ty> {
    match ty {
        Ty::Path(name, arguments) => {
            let variants = vocabulary.enums.get(name).into_iter().flatten().map(|(_, fields)| fields);
            let fields = vocabulary.structs.get(name).into_iter().chain(variants).flatten();
            fields.map(|(_, ty)| ty).chain(arguments).collect()
        }
        Ty::Tuple(items) => items.iter().collect(),
        Ty::Array(item, _) | Ty::Ref(item) => vec![item],
        Ty::Unknown => Vec::new(),
    }
}

/// Returns whether `ty` or a type within it satisfies `test`. The search does not enter the types in [`SMALL`].
fn contains(vocabulary: &Vocabulary, ty: &Ty, test: impl Fn(&Ty) -> bool) -> bool {
    let mut seen = std::collections::HashSet::new();
    let mut level = vec![ty];
    for _ in 0..DEPTH_MAX {
        level.retain(|ty| seen.insert(*ty) && !matches!(ty, Ty::Path(name, _) if SMALL.contains(&name.as_str())));
        if level.iter().any(|ty| test(ty)) {
            return true;
        }
        level = level.into_iter().flat_map(|ty| parts(vocabulary, ty)).collect();
    }
    false
}

/// Returns whether values of `ty` contain a `ClientId`, which is new for each session.
pub(in crate::check) fn names_client(vocabulary: &Vocabulary, ty: &Ty) -> bool {
    contains(vocabulary, ty, |ty| matches!(ty, Ty::Path(name, _) if name == "ClientId"))
}

/// Returns whether `value`, of type `ty`, is known to range over many values.
pub(super) fn is_large(vocabulary: &Vocabulary, value: Option<&Expr>, ty: &Ty) -> bool {
    let has_large_result = |block: &syn::Block| match block.stmts.last() {
        Some(Stmt::Expr(result, None)) => is_large(vocabulary, Some(result), ty),
        _ => false,
    };
    match (value, ty.peeled()) {
        (Some(Expr::Paren(inner)), _) => is_large(vocabulary, Some(&inner.expr), ty),
        (Some(Expr::Cast(cast)), _) => is_large(vocabulary, Some(&cast.expr), ty),
        (Some(Expr::Block(block)), _) => has_large_result(&block.block),
        (Some(Expr::If(choice)), _) => {
            let otherwise = choice.else_branch.as_ref();
            has_large_result(&choice.then_branch)
                || otherwise.is_some_and(|(_, other)| is_large(vocabulary, Some(other), ty))
        }
        (Some(Expr::Tuple(tuple)), Ty::Tuple(types)) => {
            tuple.elems.iter().zip(types).any(|(item, ty)| is_large(vocabulary, Some(item), ty))
        }
        (Some(Expr::Binary(binary)), _) if matches!(binary.op, BinOp::Rem(_) | BinOp::BitAnd(_)) => false,
        (Some(Expr::MethodCall(call)), _) if ["min", "clamp", "rem_euclid"].iter().any(|name| call.method == name) => {
            false
        }
        (Some(Expr::Lit(_)), _) => false,
        _ => contains(vocabulary, ty, |ty| match ty {
            Ty::Path(name, _) => name != "Option" && !vocabulary.declares(name),
            Ty::Array(..) => true,
            Ty::Tuple(_) | Ty::Ref(_) | Ty::Unknown => false,
        }),
    }
}
