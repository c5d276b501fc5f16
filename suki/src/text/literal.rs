//! The values that can be written into the text of a closure.

/// A type that a closure may capture from the enclosing function. The captured value is inlined into the closure's text.
#[diagnostic::on_unimplemented(
    message = "a closure in a flow cannot capture a `{Self}`",
    label = "captured from the enclosing function",
    note = "only numbers, `bool`, `char` and `&'static str` can be captured",
    note = "use `join` to read another stream, or `cross_singleton` to read a value in a tick"
)]
pub trait Literal {
    /// As Rust.
    fn text(&self) -> String;
    /// Its type.
    fn ty() -> String;
}

macro_rules! literals {
    ($($ty:ty)*) => { $(impl Literal for $ty {
        fn text(&self) -> String { format!("{self:?}") }
        fn ty() -> String { stringify!($ty).to_string() }
    })* };
}
literals!(u8 u16 u32 u64 u128 usize i8 i16 i32 i64 i128 isize bool char &'static str);

macro_rules! float_literals {
    ($($ty:ident)*) => { $(impl Literal for $ty {
        fn text(&self) -> String {
            match *self {
                value if value.is_finite() => format!("{value:?}"),
                $ty::INFINITY => format!("{}::INFINITY", Self::ty()),
                $ty::NEG_INFINITY => format!("-{}::INFINITY", Self::ty()),
                _ => format!("{}::NAN", Self::ty()),
            }
        }
        fn ty() -> String { stringify!($ty).to_string() }
    })* };
}
float_literals!(f32 f64);

impl<T: Literal, const N: usize> Literal for [T; N] {
    fn text(&self) -> String {
        format!("[{}]", self.iter().map(Literal::text).collect::<Vec<_>>().join(", "))
    }
    fn ty() -> String {
        format!("[{}; {N}]", T::ty())
    }
}

impl<A: Literal, B: Literal> Literal for (A, B) {
    fn text(&self) -> String {
        format!("({}, {})", self.0.text(), self.1.text())
    }
    fn ty() -> String {
        format!("({}, {})", A::ty(), B::ty())
    }
}
