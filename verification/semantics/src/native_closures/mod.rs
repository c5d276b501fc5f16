//! Closures that are identified by their text. Programs contain the text, and a native function is called for it.

mod cast;
mod moved;
mod project;

pub use cast::Cast;

use crate::{Closures, FunctionId, InterpretError, Value};
use moved::{Part, gathered, moved};
use project::Projection;
use std::collections::BTreeMap;
use suki_ir::{Closure, OperatorId, Program};

/// A closure as a function on values; arguments that it changes are changed in place.
pub type Native = fn(&mut [Value]) -> Result<Value, InterpretError>;

/// A closure as Rust text, with the native function.
///
/// Each parameter has a mode: `own` for a value, `lend` for a reference, `change` for a mutable reference.
///
/// ```
/// let (text, _) = suki_meaning::known!(|sum: change u64, x: own u64| *sum += x);
/// assert_eq!(text, "|sum, x| *sum += x");
/// ```
#[macro_export]
macro_rules! known {
    (|| $body:expr) => {{
        fn native(_: &mut [$crate::Value]) -> Result<$crate::Value, $crate::InterpretError> {
            Ok($crate::Cast::to($body))
        }
        (format!("|| {}", stringify!($body)), native as $crate::Native)
    }};
    (|$($name:ident: $mode:ident $ty:ty),+| $body:expr) => {{
        #[allow(unused_assignments, unused_mut, unused_variables, clippy::let_unit_value, clippy::clone_on_copy)]
        fn native(arguments: &mut [$crate::Value]) -> Result<$crate::Value, $crate::InterpretError> {
            let mut position = 0;
            $(
                let mut $name: $ty = $crate::Cast::from(&arguments[position])?;
                position += 1;
            )+
            let result = {
                $($crate::known!(@bind $mode $name);)+
                $body
            };
            position = 0;
            $($crate::known!(@keep $mode $name, arguments, position);)+
            Ok($crate::Cast::to(result))
        }
        let names = [$(stringify!($name)),+].join(", ");
        let text = format!("|{names}| {}", stringify!($body));
        (text, native as $crate::Native)
    }};
    (@bind own $name:ident) => { let $name = $name; };
    (@bind lend $name:ident) => { let $name = &$name; };
    (@bind change $name:ident) => { let $name = &mut $name; };
    (@keep change $name:ident, $arguments:ident, $position:ident) => {
        $arguments[$position] = $crate::Cast::to($name);
        $position += 1;
    };
    (@keep $mode:ident $name:ident, $arguments:ident, $position:ident) => { $position += 1; };
}

/// Closures by their text, without spaces and attributes. Projections (`|x| (x.1.0, x.0)`) need no entry, nor do
/// closures that differ from an entry only in the paths of fields (`|x| x.1.0 + 1` for `|x| x.0 + 1`): rules rewrite
/// them so.
#[derive(Default)]
pub struct NativeClosures {
    natives: BTreeMap<String, Native>,
    found: Vec<Resolved>,
    ids: BTreeMap<String, FunctionId>,
}

enum Resolved {
    Native(Native),
    /// An entry whose fields have other paths.
    Moved(Vec<Part>, Native),
    Projection(Projection),
}

impl NativeClosures {
    /// Creates a table of these closures.
    pub fn of<T: AsRef<str>>(known: impl IntoIterator<Item = (T, Native)>) -> Self {
        let natives = known.into_iter().map(|(text, native)| (bare(text.as_ref()), native)).collect();
        NativeClosures { natives, ..NativeClosures::default() }
    }
}

/// The text of a closure without attributes and white space. A single parameter `x1`, as rules name it, is renamed to
/// `x`.
fn bare(text: &str) -> String {
    let start = text.find('|').unwrap_or(0);
    let text: String = text[start..].chars().filter(|letter| !letter.is_whitespace()).collect();
    if text.starts_with("||Vec::<") && text.ends_with(">::new()") {
        // Values have no types, so one entry serves all empty vectors.
        return "||Vec::new()".into();
    }
    let parameter = text[1.min(text.len())..].split('|').next().unwrap_or_default();
    let is_numbered = parameter
        .strip_prefix('x')
        .is_some_and(|number| !number.is_empty() && number.chars().all(|c| c.is_ascii_digit()));
    if !is_numbered {
        return text;
    }
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut renamed = String::new();
    for piece in text.split_inclusive(|letter| !is_word(letter)) {
        let end = piece.trim_end_matches(|letter| !is_word(letter));
        renamed.push_str(if end == parameter { "x" } else { end });
        renamed.push_str(&piece[end.len()..]);
    }
    renamed
}

impl NativeClosures {
    fn find(&self, text: &str) -> Option<Resolved> {
        if let Some(native) = self.natives.get(text) {
            return Some(Resolved::Native(*native));
        }
        if let Some(projection) = Projection::read(text) {
            return Some(Resolved::Projection(projection));
        }
        self.natives.iter().find_map(|(known, native)| Some(Resolved::Moved(moved(known, text)?, *native)))
    }
}

impl Closures for NativeClosures {
    fn function(
        &mut self,
        _: &Program,
        _: OperatorId,
        _: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError> {
        let text = bare(closure.text());
        if let Some(id) = self.ids.get(&text) {
            return Ok(*id);
        }
        let found =
            self.find(&text).ok_or_else(|| InterpretError::new(format!("unknown closure `{}`", closure.text())))?;
        let id = FunctionId(u32::try_from(self.found.len()).unwrap_or(u32::MAX));
        self.found.push(found);
        self.ids.insert(text, id);
        Ok(id)
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        match &self.found[function.0 as usize] {
            Resolved::Native(native) => native(arguments),
            Resolved::Moved(parts, native) => native(&mut [gathered(parts, &arguments[0])?]),
            Resolved::Projection(projection) => projection.of(&arguments[0]),
        }
    }
}
