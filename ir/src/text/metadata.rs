//! The text of a plan's [`Metadata`]: one `//!` line for each record, after the author's own.
//!
//! ```text
//! //! Shared or omitted state (format 1): unique twin at front in own
//! //! Shared or omitted state (format 1): unique once at front given 5f0c2a91d3b47e68
//! //! Cores of each machine (format 1): 4 for proposers
//! //! Hashes of a state (format 1): balances 3c1f0e5a7b9d2468 0b7e151628aed2a6 abf7158809cf4f3c 0000000000000000
//! ```
//!
//! Stored plans contain these lines, and plan hashes cover them, so **neither their text nor their order may change**.

use crate::Program;
use crate::metadata::{Metadata, OmittedState, SharedCores, StateHashes, Substitute};

const OMITTED: &str = "Shared or omitted state (format 1): ";
const CORES: &str = "Cores of each machine (format 1): ";
const HASHES: &str = "Hashes of a state (format 1): ";

impl Program {
    /// Returns all `//!` lines, without the marker.
    pub(crate) fn doc_lines(&self) -> Vec<String> {
        let Metadata { omitted, cores, hashes } = &self.metadata;
        let omitted = omitted.iter().map(|OmittedState { op, name, location, substitute }| match substitute {
            Substitute::Holder(holder) => format!("{OMITTED}{op} {name} at {location} in {holder}"),
            Substitute::Premise(hash) => format!("{OMITTED}{op} {name} at {location} given {hash:016x}"),
        });
        let cores = cores.iter().map(|SharedCores { domain, cores }| format!("{CORES}{cores} for {domain}"));
        let hashes = hashes.iter().map(|StateHashes { name, planned, own, inputs, readers }| {
            format!("{HASHES}{name} {planned:016x} {own:016x} {inputs:016x} {readers:016x}")
        });
        self.docs.iter().cloned().chain(omitted).chain(cores).chain(hashes).collect()
    }

    /// Adds a `//!` line to the metadata if it is a record, and otherwise to the documentation.
    pub(crate) fn add_doc_line(&mut self, line: String) {
        if let Some(state) = omitted_state(&line) {
            self.metadata.omitted.push(state);
        } else if let Some(cores) = shared_cores(&line) {
            self.metadata.cores.push(cores);
        } else if let Some(hashes) = state_hashes(&line) {
            self.metadata.hashes.push(hashes);
        } else {
            self.docs.push(line);
        }
    }
}

fn omitted_state(line: &str) -> Option<OmittedState> {
    let words = Vec::from_iter(line.strip_prefix(OMITTED)?.split(' '));
    let [op, name, "at", location, word, last] = words[..] else { return None };
    let substitute = match word {
        "in" => Substitute::Holder(last.into()),
        "given" => Substitute::Premise(hash(last)?),
        _ => return None,
    };
    Some(OmittedState { op: op.into(), name: name.into(), location: location.into(), substitute })
}

fn shared_cores(line: &str) -> Option<SharedCores> {
    let (cores, domain) = line.strip_prefix(CORES)?.split_once(" for ")?;
    Some(SharedCores { domain: domain.into(), cores: cores.parse().ok()? })
}

fn state_hashes(line: &str) -> Option<StateHashes> {
    let words = Vec::from_iter(line.strip_prefix(HASHES)?.split(' '));
    let [name, planned, own, inputs, readers] = words[..] else { return None };
    Some(StateHashes {
        name: name.into(),
        planned: hash(planned)?,
        own: hash(own)?,
        inputs: hash(inputs)?,
        readers: hash(readers)?,
    })
}

fn hash(word: &str) -> Option<u64> {
    u64::from_str_radix(word, 16).ok()
}

#[cfg(test)]
mod tests {
    #[test]
    fn records_are_read_apart_from_the_documentation_and_printed_unchanged() {
        let text = "//! A counter.
//! Cores of each machine (format 1): many for p
//! Shared or omitted state (format 1): unique twin at p in own
//! Shared or omitted state (format 1): unique once at p given 5f0c2a91d3b47e68
//! Cores of each machine (format 1): 4 for p
//! Hashes of a state (format 1): n 3c1f0e5a7b9d2468 0b7e151628aed2a6 abf7158809cf4f3c 0000000000000000

process p;
";
        let program = crate::parse(text).0;
        let found = &program.metadata;
        assert_eq!([program.docs.len(), found.omitted.len(), found.cores.len(), found.hashes.len()], [2, 2, 1, 1]);
        assert_eq!(program.to_string(), text);
        assert_eq!(crate::json::read(&crate::json::write(&program)).ok(), Some(program));
    }
}
