//! Expressions whose names clash, and constant expressions with casts.

use crate::random::Random;

/// The kind of value that a name has.
#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    Number,
    Constant,
    Function,
}

/// The names in scope. A later entry shadows an earlier one.
pub type Scope = Vec<(&'static str, Kind)>;

/// The names that local variables take. Parameters and items of every case have them too.
const VARIABLES: [&str; 4] = ["k", "w", "n", "double"];

/// Forms of an expression of type `u64`.
///
/// `$e` is an expression, `$n` the name of a number, `$c` of a constant and `$f` of a function. `$v` is a new variable, which is in
/// scope in `$b`.
const FORMS: [&str; 27] = [
    "($e + $e)",
    "$f($e)",
    "{ let $v = $e; $b }",
    "{ let $v = $f($n); $b }",
    "{ let $v = u64::max($n, 1); $v + $b }",
    "({ let $v = $e; $b } + $e)",
    "(|$v: u64| $b)($e)",
    "(match $e { $v => $b })",
    "(match $e % 8 { $c => 1, _ => 2 })",
    "(match $e % 8 { 0..=$c => 1, _ => 2 })",
    "(match Some($e) { Some($v) if $b % 2 == 0 => $b, _ => $e })",
    "(if let Some($v) = Some($e) && $b % 2 == 0 { $b } else { $e })",
    "{ let Some($v) = Some($e) else { panic!(\"{}\", $e) }; $b }",
    "{ let mut sum = 0; for $v in [$e, 1] { sum += $b; } sum + $e }",
    "{ let Both { k, .. } = Both { k: $e, w: 1 }; $k }",
    "{ let Both { w: $v, .. } = Both { k: 1, w: $e }; $b }",
    "((0..$n).count() as u64)",
    "vec![(0..$n).count() as u64][0]",
    "vec![$f($e); 2][1]",
    "vec![{ let $v = $e; $b }, $e].iter().sum::<u64>()",
    "(matches!($e % 8, $c | 7) as u64)",
    "(matches!($e, $v if $b % 2 == 0) as u64)",
    "digits(format!(\"{$n}\"))",
    "digits(format!(r\"{{{$c}}}{}\", $e % 10,))",
    "digits(format!(\"{k}\", k = $e))",
    "{ assert!($e < u64::MAX, \"{$n}\"); $e }",
    "{ const LIMIT: u64 = 6; $l }",
];

/// Items that the forms use.
pub const ITEMS: &str = "struct Both { k: u64, w: u64 }
fn digits(text: String) -> u64 { text.bytes().fold(0, |sum, byte| (sum * 7 + u64::from(byte)) % 1009) }";

/// Returns an expression of type `u64`. `leaves` are further expressions of that type.
pub fn expression(random: &mut Random, scope: &Scope, leaves: &[&str], depth: u32) -> String {
    if depth == 0 {
        return match random.below(4) {
            0 if !leaves.is_empty() => random.pick(leaves).to_string(),
            0 | 1 => name(random, scope, &[Kind::Constant]).unwrap_or("1").into(),
            _ => name(random, scope, &[Kind::Number]).unwrap_or("2").into(),
        };
    }
    let (form, variable) = (random.pick(&FORMS), *random.pick(&VARIABLES));
    let with = |name, kind| [scope.as_slice(), &[(name, kind)]].concat();
    let mut pieces = form.split('$');
    let mut text = pieces.next().unwrap_or_default().to_string();
    for piece in pieces {
        let inner = random.below(depth.into()) as u32;
        text += &match &piece[..1] {
            "e" => expression(random, scope, leaves, inner),
            "b" => expression(random, &with(variable, Kind::Number), leaves, inner),
            "k" => expression(random, &with("k", Kind::Number), leaves, inner),
            "l" => expression(random, &with("LIMIT", Kind::Constant), leaves, inner),
            "v" => variable.into(),
            "n" => name(random, scope, &[Kind::Number, Kind::Constant]).unwrap_or("K").into(),
            "c" => name(random, scope, &[Kind::Constant]).unwrap_or("K").into(),
            _ => name(random, scope, &[Kind::Function]).unwrap_or("u64::from").into(),
        };
        text += &piece[1..];
    }
    text
}

/// Returns a visible name of one of these kinds.
fn name(random: &mut Random, scope: &Scope, kinds: &[Kind]) -> Option<&'static str> {
    let is_visible = |at: &usize| scope[at + 1..].iter().all(|(later, _)| *later != scope[*at].0);
    let visible: Vec<usize> = (0..scope.len()).filter(is_visible).filter(|at| kinds.contains(&scope[*at].1)).collect();
    (!visible.is_empty()).then(|| scope[*random.pick(&visible)].0)
}

/// Items that constant expressions use.
pub const NUMBERS: &str = "type Byte = u8; const WHOLE: i64 = 7; const SINGLE: f32 = 0.1; const DOUBLE: f64 = 0.7;";

/// Returns a constant expression of type `ty`, which is `i64`, `f32` or `f64`. It does not overflow if `depth` is at most 3.
pub fn constant(random: &mut Random, ty: &str, depth: u32) -> String {
    let (number, suffix) = (random.below(199) + 1, if ty == "i64" { "" } else { ".3" });
    if depth == 0 {
        let named = [("i64", "WHOLE"), ("f32", "SINGLE"), ("f64", "DOUBLE")].iter().find(|(of, _)| *of == ty);
        return match named.filter(|_| random.below(2) == 0) {
            Some((_, name)) => name.to_string(),
            None => format!("{number}{suffix}{ty}"),
        };
    }
    let (other, first) = (*random.pick(&["i64", "f32", "f64"]), constant(random, ty, depth - 1));
    match random.below(5) {
        0 => format!("({first} {} {number}{suffix})", random.pick(&["/", "%", "*"])),
        1 => format!("({first} / {} as {ty})", number % 9 + 1),
        2 => format!("({} as {} as {ty})", constant(random, other, depth - 1), random.pick(&["u8", "i8", "Byte"])),
        3 => format!("({} as {ty})", constant(random, other, depth - 1)),
        _ => format!("({first} {} {})", random.pick(&["+", "-", "*"]), constant(random, ty, depth - 1)),
    }
}
