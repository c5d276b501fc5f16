//! The arguments that make an executable inspect or migrate the state in a directory.

use crate::ProcessArgs;
use std::iter::Peekable;
use std::path::PathBuf;

/// The source of an inspection or a migration.
#[derive(Debug, Default)]
pub struct Origin {
    /// The folder with the states of the old processes.
    pub folder: PathBuf,
    /// Streams by their old names and their new ones.
    pub renamed: Vec<(String, String)>,
    /// Streams that start empty, although there is a saved state for them.
    pub dropped: Vec<String>,
    /// The processes of one fault domain, while the others keep running; empty for all processes.
    pub domain: Vec<String>,
    /// The plan file of the new program, if it is written in Rust.
    pub text: Option<String>,
}

/// The first argument of an inspection. The directory follows.
pub const INSPECT: &str = "--inspect";
/// The first argument of a migration. The directory and the flags of the process follow.
pub const TAKE_OVER: &str = "--take-over";
/// The flag with `OLD=NEW` for a renamed stream.
const RENAMED: &str = "--renamed";
/// The flag with the name of a stream that starts empty.
const DROPPED: &str = "--dropped";
/// The flag with the name of a process in the selected fault domain.
const DOMAIN: &str = "--family";

/// Reads what follows [`INSPECT`] and [`TAKE_OVER`]. `text` is the plan file of a program in Rust.
pub fn origin(arguments: &mut Peekable<impl Iterator<Item = String>>, text: Option<&str>) -> Origin {
    let folder = arguments.next().unwrap_or_default().into();
    let mut origin = Origin { folder, text: text.map(Into::into), ..Origin::default() };
    while let Some(flag) = arguments.next_if(|flag| [RENAMED, DROPPED, DOMAIN].contains(&flag.as_str())) {
        let value = arguments.next().unwrap_or_default();
        match flag.as_str() {
            DROPPED => origin.dropped.push(value),
            DOMAIN => origin.domain.push(value),
            _ => origin.renamed.extend(value.split_once('=').map(|(old, new)| (old.into(), new.into()))),
        }
    }
    origin
}

impl Origin {
    /// Returns the arguments that make an executable print an [`Inspection`](crate::control::Inspection).
    pub fn inspect_args(&self) -> Vec<String> {
        self.to_args(INSPECT)
    }

    /// Returns the arguments that make an executable migrate the state of the process `args`, and print a
    /// [`ProcessMigration`](crate::control::ProcessMigration).
    pub fn migrate_args(&self, args: &ProcessArgs) -> Vec<String> {
        [self.to_args(TAKE_OVER), args.to_args()].concat()
    }

    fn to_args(&self, mode: &str) -> Vec<String> {
        let mut args = vec![mode.into(), self.folder.display().to_string()];
        args.extend(self.domain.iter().flat_map(|name| [DOMAIN.into(), name.clone()]));
        args.extend(self.renamed.iter().flat_map(|(old, new)| [RENAMED.into(), format!("{old}={new}")]));
        args.extend(self.dropped.iter().flat_map(|name| [DROPPED.into(), name.clone()]));
        args
    }
}
