//! Macros that hold the signatures of serde's traits, so that a data format states only its behavior.
//!
//! Each macro takes arms like those of a `match`: the names of methods or traits with patterns for their arguments, then the
//! body. The caller passes `self` in, because a body cannot refer to a name that a macro declares.
//!
//! The macros are exported for the other crates of this project, and are not part of the public API.

/// Implements methods of [`serde::Serializer`], as in `self; serialize_none() | serialize_unit() => self.put(NIL);`.
#[macro_export]
macro_rules! ser_methods {
    ($this:ident; $($($method:ident $arguments:tt)|+ => $body:expr;)*) => {
        $($($crate::ser_methods!($method [$method $this $arguments $body]);)+)*
    };
    (serialize_bool $arm:tt) => { $crate::ser_methods!($arm (bool) -> Ok); };
    (serialize_i8 $arm:tt) => { $crate::ser_methods!($arm (i8) -> Ok); };
    (serialize_i16 $arm:tt) => { $crate::ser_methods!($arm (i16) -> Ok); };
    (serialize_i32 $arm:tt) => { $crate::ser_methods!($arm (i32) -> Ok); };
    (serialize_i64 $arm:tt) => { $crate::ser_methods!($arm (i64) -> Ok); };
    (serialize_i128 $arm:tt) => { $crate::ser_methods!($arm (i128) -> Ok); };
    (serialize_u8 $arm:tt) => { $crate::ser_methods!($arm (u8) -> Ok); };
    (serialize_u16 $arm:tt) => { $crate::ser_methods!($arm (u16) -> Ok); };
    (serialize_u32 $arm:tt) => { $crate::ser_methods!($arm (u32) -> Ok); };
    (serialize_u64 $arm:tt) => { $crate::ser_methods!($arm (u64) -> Ok); };
    (serialize_u128 $arm:tt) => { $crate::ser_methods!($arm (u128) -> Ok); };
    (serialize_f32 $arm:tt) => { $crate::ser_methods!($arm (f32) -> Ok); };
    (serialize_f64 $arm:tt) => { $crate::ser_methods!($arm (f64) -> Ok); };
    (serialize_char $arm:tt) => { $crate::ser_methods!($arm (char) -> Ok); };
    (serialize_str $arm:tt) => { $crate::ser_methods!($arm (&str) -> Ok); };
    (serialize_bytes $arm:tt) => { $crate::ser_methods!($arm (&[u8]) -> Ok); };
    (serialize_none $arm:tt) => { $crate::ser_methods!($arm () -> Ok); };
    (serialize_some $arm:tt) => { $crate::ser_methods!($arm <T>(&T) -> Ok); };
    (serialize_unit $arm:tt) => { $crate::ser_methods!($arm () -> Ok); };
    (serialize_unit_struct $arm:tt) => { $crate::ser_methods!($arm (&'static str) -> Ok); };
    (serialize_unit_variant $arm:tt) => { $crate::ser_methods!($arm (&'static str, u32, &'static str) -> Ok); };
    (serialize_newtype_struct $arm:tt) => { $crate::ser_methods!($arm <T>(&'static str, &T) -> Ok); };
    (serialize_seq $arm:tt) => { $crate::ser_methods!($arm (Option<usize>) -> SerializeSeq); };
    (serialize_map $arm:tt) => { $crate::ser_methods!($arm (Option<usize>) -> SerializeMap); };
    (serialize_tuple $arm:tt) => { $crate::ser_methods!($arm (usize) -> SerializeTuple); };
    (serialize_tuple_struct $arm:tt) => { $crate::ser_methods!($arm (&'static str, usize) -> SerializeTupleStruct); };
    (serialize_struct $arm:tt) => { $crate::ser_methods!($arm (&'static str, usize) -> SerializeStruct); };
    (serialize_newtype_variant $arm:tt) => {
        $crate::ser_methods!($arm <T>(&'static str, u32, &'static str, &T) -> Ok);
    };
    (serialize_tuple_variant $arm:tt) => {
        $crate::ser_methods!($arm (&'static str, u32, &'static str, usize) -> SerializeTupleVariant);
    };
    (serialize_struct_variant $arm:tt) => {
        $crate::ser_methods!($arm (&'static str, u32, &'static str, usize) -> SerializeStructVariant);
    };
    (
        [$method:ident $this:ident ($($argument:pat),*) $body:expr]
        $(<$generic:ident>)? ($($type:ty),*) -> $output:ident
    ) => {
        #[allow(unused_mut, reason = "only some bodies need it")]
        fn $method $(<$generic: ::serde::Serialize + ?Sized>)? (mut $this $(, $argument: $type)*)
        -> Result<Self::$output, Self::Error> {
            $body
        }
    };
}

/// Implements the traits for the parts of compound values, such as [`serde::ser::SerializeSeq`], for one type.
///
/// The first line names the type and the result of `end`, and the second gives the body of `end`. Each arm then serializes one
/// part: `SerializeStruct(name, value) => ..;`. The arm of `SerializeMap` applies to both keys and values.
#[macro_export]
macro_rules! ser_compounds {
    (
        impl $(<$generic:ident: $bound:ident>)? for $type:ty => Result<$ok:ty, $error:ty>;
        end($this:ident) => $end:expr;
        $($arms:tt)*
    ) => {
        $crate::ser_compounds!(@arms [$($generic $bound)?; $type; $ok; $error; $this; $end] $($arms)*);
    };
    (@arms $header:tt $($($trait:ident $arguments:tt)|+ => $body:expr;)*) => {
        $($($crate::ser_compounds!(@trait $trait [$trait $arguments $body; $header]);)+)*
    };
    (@trait SerializeSeq $arm:tt) => { $crate::ser_compounds!(@impl $arm serialize_element); };
    (@trait SerializeTuple $arm:tt) => { $crate::ser_compounds!(@impl $arm serialize_element); };
    (@trait SerializeMap $arm:tt) => { $crate::ser_compounds!(@impl $arm serialize_key serialize_value); };
    (@trait $other:ident $arm:tt) => { $crate::ser_compounds!(@impl $arm serialize_field); };
    (@impl [
        $trait:ident $arguments:tt $body:expr;
        [$($generic:ident $bound:ident)?; $type:ty; $ok:ty; $error:ty; $this:ident; $end:expr]
    ] $($method:ident)+) => {
        impl $(<$generic: $bound>)? ::serde::ser::$trait for $type {
            type Ok = $ok;
            type Error = $error;

            $($crate::ser_compounds!(@method $method $this $arguments $body);)+

            fn end($this) -> Result<$ok, $error> {
                $end
            }
        }
    };
    (@method $method:ident $this:ident ($value:pat) $body:expr) => {
        fn $method<T: ::serde::Serialize + ?Sized>(&mut $this, $value: &T) -> Result<(), Self::Error> {
            $body
        }
    };
    (@method $method:ident $this:ident ($name:pat, $value:pat) $body:expr) => {
        fn $method<T: ::serde::Serialize + ?Sized>(&mut $this, $name: &'static str, $value: &T)
        -> Result<(), Self::Error> {
            $body
        }
    };
}

/// Implements methods of [`serde::Deserializer`], as in `self, visitor; deserialize_tuple(count) => self.list(count, visitor);`.
///
/// The patterns omit the visitor, which every method takes last. The lifetime of the implementation must be named `'de`.
#[macro_export]
macro_rules! de_methods {
    ($this:ident, $visitor:ident; $($($method:ident $arguments:tt)|+ => $body:expr;)*) => {
        $($($crate::de_methods!($method [$method $this $visitor $arguments $body]);)+)*
    };
    (deserialize_unit_struct $arm:tt) => { $crate::de_methods!($arm (&'static str)); };
    (deserialize_newtype_struct $arm:tt) => { $crate::de_methods!($arm (&'static str)); };
    (deserialize_tuple $arm:tt) => { $crate::de_methods!($arm (usize)); };
    (deserialize_tuple_struct $arm:tt) => { $crate::de_methods!($arm (&'static str, usize)); };
    (deserialize_struct $arm:tt) => { $crate::de_methods!($arm (&'static str, &'static [&'static str])); };
    (deserialize_enum $arm:tt) => { $crate::de_methods!($arm (&'static str, &'static [&'static str])); };
    ($other:ident $arm:tt) => { $crate::de_methods!($arm ()); };
    ([$method:ident $this:ident $visitor:ident ($($argument:pat),*) $body:expr] ($($type:ty),*)) => {
        fn $method<V: ::serde::de::Visitor<'de>>($this, $($argument: $type,)* $visitor: V)
        -> Result<V::Value, Self::Error> {
            $body
        }
    };
}
