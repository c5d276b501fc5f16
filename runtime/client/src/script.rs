//! Reads inputs from a file: lines of JSON `{"port": "requests", "client": 0, "value": .., "wait": false}`.

use super::load::Load;
use super::program::Program;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::io::{BufRead, BufReader};
use std::path::Path;

/// Clients of a script.
const CLIENTS_MAX: u32 = 10_000;
/// Lines of a script.
const LINES_MAX: usize = 1_000_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    port: String,
    #[serde(default)]
    client: u32,
    /// The text of the value, because only its type determines the precision of a number.
    value: Box<RawValue>,
    #[serde(default)]
    wait: bool,
}

/// One request of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptLine<Q> {
    /// The client that sends it.
    pub client: u32,
    /// The request.
    pub request: Q,
    /// Whether the next line waits until all requests so far are answered.
    pub wait: bool,
}

impl<Q> From<(u32, Q)> for ScriptLine<Q> {
    fn from((client, request): (u32, Q)) -> Self {
        Self { client, request, wait: false }
    }
}

/// The requests of a script in order.
pub(super) type Script<Q> = Vec<ScriptLine<Q>>;

/// Reads a script, and sets the number of clients in `load`.
pub(super) fn read<P: Program>(program: &P, path: &Path, load: &mut Load) -> Result<Script<P::Request>, String> {
    let place = |number: usize| format!("{}:{number}", path.display());
    let file = std::fs::File::open(path).map_err(|error| format!("{}: {error}", path.display()))?;
    let mut script = Vec::new();
    for (number, line) in BufReader::new(file).lines().enumerate().map(|(number, line)| (number + 1, line)) {
        let line = line.map_err(|error| format!("{}: {error}", place(number)))?;
        let line = line.trim_start_matches('\u{feff}');
        if line.trim().is_empty() {
            continue;
        }
        if number > LINES_MAX {
            return Err(format!("{}: more than {LINES_MAX} lines", path.display()));
        }
        let line: Line = serde_json::from_str(line).map_err(|error| match line.trim().contains('\r') {
            true => format!("{}: lines end with CR alone; save the file with LF or CRLF line ends", place(number)),
            false => format!("{}: {error}", place(number)),
        })?;
        if line.client >= CLIENTS_MAX {
            return Err(format!("{}: client numbers must be below {CLIENTS_MAX}", place(number)));
        }
        let request = program.read_json(&line.port, line.value.get());
        let request = request.map_err(|error| format!("{}: {error}", place(number)))?;
        script.push(ScriptLine { client: line.client, request, wait: line.wait });
    }
    load.connections = 1 + script.iter().map(|line| line.client).max().unwrap_or(0);
    Ok(script)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_integers_keep_their_value() {
        let text = format!(r#"{{"port": "n", "value": [{}, {}] }}"#, u128::MAX, i128::MIN);
        let line: Line = serde_json::from_str(&text).expect("it is a line");
        assert_eq!(crate::json::read(line.value.get()), Ok((u128::MAX, i128::MIN)));
    }
}
