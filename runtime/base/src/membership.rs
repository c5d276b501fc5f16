//! The addresses of processes.

mod directory;
mod fixed;
pub mod toml_error;

use crate::{Address, AddressError, Place, Plan};
use std::io;
use std::path::{Path, PathBuf};

/// The addresses of the processes of a program.
#[derive(Debug)]
pub enum Membership {
    /// A list that does not change.
    Fixed(fixed::Fixed),
    /// A folder in which each process writes its address.
    Directory(directory::Directory),
}

/// Why a membership cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum MembershipError {
    /// A file or folder cannot be read or written.
    #[error("{}: {error}", path.display())]
    Io {
        /// Which one.
        path: PathBuf,
        /// What the system says.
        error: io::Error,
    },
    /// A file is not what it should be.
    #[error("{}: {text}", path.display())]
    Text {
        /// Which one.
        path: PathBuf,
        /// What is wrong.
        text: String,
    },
    /// A line that should be an address is none.
    #[error("{}: {error}", path.display())]
    Address {
        /// Which file.
        path: PathBuf,
        /// What is wrong.
        error: AddressError,
    },
    /// A process is not in the list.
    #[error("{0} is not in the membership")]
    Missing(String),
}

impl Membership {
    /// Reads a file or uses a folder.
    ///
    /// # Errors
    /// The path does not exist, or the file is no list of addresses.
    pub fn read(path: &Path) -> Result<Membership, MembershipError> {
        if crate::disk::is_dir(path) {
            return Ok(Membership::Directory(directory::Directory::new(path)));
        }
        fixed::Fixed::read(path).map(Membership::Fixed)
    }

    /// Reads a file or uses a folder, for a client of `plan`.
    ///
    /// # Errors
    /// As for [`read`](Self::read). Also fails if a list has a name that the plan does not, and lacks a root process. Only root
    /// processes count, because a client may have another plan than the list.
    pub fn read_for_client(path: &Path, plan: &Plan) -> Result<Membership, MembershipError> {
        let membership = Membership::read(path)?;
        let Membership::Fixed(fixed) = &membership else { return Ok(membership) };
        let names: Vec<String> = plan.places().map(|place| plan.name(place)).collect();
        let unknown = fixed.names().find(|name| !names.contains(name));
        let mut roots = plan.places().filter(|place| plan.root_of(*place) == *place).map(|place| plan.name(place));
        let (Some(unknown), Some(missing)) = (unknown, roots.find(|name| fixed.address(name).is_err())) else {
            return Ok(membership);
        };
        let text = format!("`{missing}` has no address, and `{unknown}` is not a known process: check the spelling");
        Err(MembershipError::Text { path: path.into(), text })
    }

    /// The address of `place`; none if it has not been announced yet.
    ///
    /// # Errors
    /// The list does not contain it, or its file has no valid address.
    pub fn address(&self, plan: &Plan, place: Place) -> Result<Option<Address>, MembershipError> {
        self.address_of(&plan.name(place))
    }

    /// Returns the [`address`](Self::address) of the process with this name.
    pub(crate) fn address_of(&self, name: &str) -> Result<Option<Address>, MembershipError> {
        match self {
            Membership::Fixed(fixed) => fixed.address(name).map(Some),
            Membership::Directory(directory) => directory.address(name),
        }
    }

    /// Returns the names of all processes that have an address, in order.
    pub fn names(&self) -> Vec<String> {
        match self {
            Membership::Fixed(fixed) => fixed.names().cloned().collect(),
            Membership::Directory(directory) => directory.names(),
        }
    }

    /// Whether a process has announced the address of `place` before. False where nobody knows.
    pub fn is_announced(&self, plan: &Plan, place: Place) -> bool {
        matches!(self, Membership::Directory(_)) && self.address(plan, place).is_ok_and(|address| address.is_some())
    }

    /// Returns whether it is certain that no process has run at `place` with this membership.
    pub fn is_first_start(&self, plan: &Plan, place: Place) -> bool {
        matches!(self, Membership::Directory(_)) && matches!(self.address(plan, place), Ok(None))
    }

    /// Whether the process that has announced the address of `place` has not ended. False where nobody knows.
    pub fn is_held(&self, plan: &Plan, place: Place) -> bool {
        match self {
            Membership::Fixed(_) => false,
            Membership::Directory(directory) => directory.is_held(&plan.name(place)),
        }
    }

    /// Announces the addresses of `place` and of its metrics.
    ///
    /// # Errors
    /// The folder cannot be written.
    pub fn announce(
        &self,
        plan: &Plan,
        place: Place,
        address: &Address,
        admin: Option<&Address>,
    ) -> Result<(), MembershipError> {
        match self {
            Membership::Fixed(_) => Ok(()),
            Membership::Directory(directory) => directory.announce(&plan.name(place), address, admin),
        }
    }

    /// Returns the path of a file that all processes share: in the membership directory, or beside the list.
    pub fn shared_file(&self, name: &str) -> PathBuf {
        match self {
            Membership::Fixed(fixed) => fixed.path.with_file_name(name),
            Membership::Directory(directory) => directory.path.join(name),
        }
    }
}
