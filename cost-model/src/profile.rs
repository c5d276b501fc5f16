//! Profiles: measurements from a run of the program.

use crate::limits::CLOSURE_NS_MIN;
use crate::op_cost::own_ns;
use crate::toml_error::line_and_message;
use crate::{Flush, Target, Trace};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_ir::{OperatorId, Program};

/// The measured rates, sizes and CPU times of streams, by the name of their `let`. Measurements override declared values.
///
/// ```
/// let profile = suki_cost_model::Profile::parse("[streams]\nvotes = { rate = 3.0, bytes = 8 }").unwrap();
/// assert_eq!(profile.streams["votes"].rate, Some(3.0));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The average CPU time for storing one element in an operator's keyed state. It grows with the size of that state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash_ns: Option<f64>,
    /// The measurements of each stream, by name.
    #[serde(default)]
    pub streams: BTreeMap<String, Measured>,
    /// The paths of requests in a simulated run. They hold for one placement, so no file stores them.
    #[serde(skip)]
    pub trace: Option<Trace>,
}

/// The measurements of one stream.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measured {
    /// The number of elements per unit of workload, over all members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
    /// The number of elements per second that timers cause without any requests, over all members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_s: Option<f64>,
    /// The average encoded size of one element.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<f64>,
    /// The CPU time per input element of the operators in the stream's `let` that have expensive closures. The keys are the names from
    /// [`operators_of_lets`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cpu_ns: BTreeMap<String, f64>,
}

/// An error in a profile.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct ProfileError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The description of the error.
    pub message: String,
}

pub(crate) fn from_toml<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, ProfileError> {
    toml::from_str(text).map_err(|error| {
        let (line, message) = line_and_message(text, &error);
        ProfileError { line, message }
    })
}

impl Profile {
    /// Reads a profile without factors. [`TunedProfile`](crate::TunedProfile) reads those of `suki-opt tune` too.
    pub fn parse(text: &str) -> Result<Profile, ProfileError> {
        from_toml::<Profile>(text)?.validated(text)
    }

    /// Checks that all values are finite and not negative. `text` is the source, in which errors are located.
    pub(crate) fn validated(self, text: &str) -> Result<Profile, ProfileError> {
        let is_wrong = |value: &f64| !value.is_finite() || *value < 0.0;
        if self.hash_ns.as_ref().is_some_and(is_wrong) {
            let line = 1 + text.lines().position(|line| line.starts_with("hash_ns")).unwrap_or(0);
            return Err(ProfileError { line, message: "`hash_ns`: expected a number of at least 0".into() });
        }
        for (name, measured) in &self.streams {
            let mut figures =
                measured.rate.iter().chain(&measured.per_s).chain(&measured.bytes).chain(measured.cpu_ns.values());
            if figures.any(is_wrong) {
                let line = 1 + text.lines().position(|line| line.contains(name.as_str())).unwrap_or(0);
                return Err(ProfileError { line, message: format!("`{name}`: expected numbers of at least 0") });
            }
        }
        Ok(self)
    }

    /// Applies the measured CPU times to `target` and `program`.
    ///
    /// Raises the target's `hash_ns` if the measured value is higher. Each measured operator gets a `#[cost_ns(..)]` on its last
    /// closure for the time beyond the operator's own price, unless that is below [`CLOSURE_NS_MIN`]. Its earlier attributes of this
    /// kind are removed.
    ///
    /// ```
    /// use suki_cost_model::{Profile, Target};
    /// let text = "process p; external clients;
    ///     let requests = clients.input::<u64>(\"requests\").send(p).filter(|x| x % 2 == 0).map(|x| slow(x));
    ///     clients.output(\"replies\", requests);";
    /// let (mut program, _) = suki_ir::parse(text);
    /// let profile = Profile::parse("streams.requests.cpu_ns = { map = 70 }").unwrap();
    /// profile.price(&mut program, &mut Target::shipped("emulated-cluster").unwrap());
    /// assert!(program.to_string().contains("map(#[cost_ns(70)] |x| slow(x))"));
    /// ```
    pub fn price(&self, program: &mut Program, target: &mut Target) {
        // The profiled run had whole cores to itself and warm caches. It can show that large keys cost more than the target's price,
        // but not that any cost less.
        target.operators.hash_ns = self.hash_ns.unwrap_or(0.0).max(target.operators.hash_ns);
        if self.streams.is_empty() {
            return;
        }
        for (place, operator) in operators_of_lets(program).into_iter().zip(&mut program.operators) {
            let Some((stream, name)) = place else { continue };
            let measured_ns = self.streams.get(&stream).and_then(|measured| measured.cpu_ns.get(&name));
            let Some(measured_ns) = measured_ns else { continue };
            let mut cost_ns = Some((measured_ns - own_ns(target, Flush::Each, &operator.op)).round())
                .filter(|ns| *ns >= CLOSURE_NS_MIN)
                .map(|ns| ns as u64);
            // The cost goes to the last closure, because the first closure of a fold only creates the initial state.
            for closure in operator.op.closures_mut().into_iter().rev() {
                *closure = closure.with_cost_ns(cost_ns.take());
            }
        }
    }
}

/// Returns for each operator the name of its `let` and its name within it, or `None` if it leads to no `let`.
///
/// The second name is the kind of operator, numbered from the second occurrence on: `map`, `map_2`.
pub fn operators_of_lets(program: &Program) -> Vec<Option<(String, String)>> {
    let consumers = program.consumers();
    let reader = |id: &OperatorId| consumers[id.index()].first().copied();
    let mut seen: BTreeMap<(&String, &str), usize> = BTreeMap::new();
    let named = program.operator_ids().map(|id| {
        // An unnamed operator belongs to the `let` of its consumer.
        let mut path = std::iter::successors(Some(id), reader).take(program.operators.len());
        let stream = path.find_map(|id| program.operator(id).name.as_ref())?;
        let what = program.operator(id).op.name();
        let nth = seen.entry((stream, what)).or_default();
        *nth += 1;
        Some((stream.clone(), if *nth == 1 { what.to_string() } else { format!("{what}_{nth}") }))
    });
    named.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_is_default() {
        assert_eq!(Profile::parse("").unwrap(), Profile::default());
    }

    #[test]
    fn profile_never_lowers_the_hash_price() {
        let target = Target::shipped("emulated-cluster").unwrap();
        let check = |measured_ns, expect_ns| {
            let mut priced = target.clone();
            Profile { hash_ns: Some(measured_ns), ..Profile::default() }.price(&mut Program::default(), &mut priced);
            assert_eq!(priced.operators.hash_ns, expect_ns);
        };
        check(3.0, target.operators.hash_ns);
        check(500.0, 500.0);
    }

    #[test]
    fn errors_name_the_line() {
        let check = |text: &str, line: usize| assert_eq!(Profile::parse(text).unwrap_err().line, line, "{text}");
        check("[streams]\nvotes = { speed = 1 }", 2);
        check("[streams]\nyes = { rate = 1 }\nvotes = { rate = -1 }", 3);
        check("[stream]", 1);
        check("\nhash_ns = -1", 2);
        check("[streams.votes]\ncpu_ns = { map = -1 }", 1);
    }

    #[test]
    fn a_space_that_toml_forbids_is_named() {
        let check = |text: &str, expect: &str| {
            for message in [Profile::parse(text).unwrap_err().message, crate::Target::parse(text).unwrap_err().message]
            {
                assert!(message.contains(expect), "{message}");
            }
        };
        check("hash_ns =\u{a0}3", "no-break space (U+00A0)");
        check("\n\u{a0}hash_ns = 3", "no-break space (U+00A0)");
        check("hash_ns = 3\u{202f}000", "U+202F");
        check("hsah_ns = \"\u{a0}\" # \u{a0}", "unknown field");
    }
}
