//! Output paths that a flag names explicitly. They are checked before long computations.

use crate::problem::Problem;
use crate::ui::Ui;
use rustix::fs::{Access, access};
use std::path::Path;
use suki_supervisor::reason;

/// Checks that the file of `flag` can be written, so that no long computation loses its result.
pub fn check_file(flag: &str, path: &Path) -> Result<(), Problem> {
    let refuse = |why: String| {
        Err(Problem::could_not_run(format!("{flag}: {why}")).help(format!("name another file with {flag}")))
    };
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if path == Path::new("-") {
        Ok(())
    } else if path.is_dir() {
        refuse(format!("{} is a directory", path.display()))
    } else if !directory.is_dir() {
        refuse(format!("directory {} does not exist", directory.display()))
    } else if let Err(error) = access(if path.exists() { path } else { directory }, Access::WRITE_OK) {
        refuse(format!("cannot write {}: {}", path.display(), reason(&error.into())))
    } else {
        Ok(())
    }
}

/// Checks that the directory of `flag` can be written, or else created. Creates nothing.
pub fn check_directory(flag: &str, path: &Path) -> Result<(), Problem> {
    let existing = path.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(Path::new("."));
    let why = match access(existing, Access::WRITE_OK | Access::EXEC_OK) {
        _ if !existing.is_dir() => format!("{} is not a directory", existing.display()),
        Err(error) => format!("cannot write to {}: {}", existing.display(), reason(&error.into())),
        Ok(()) => return Ok(()),
    };
    Err(Problem::could_not_run(format!("{flag}: {why}")).help(format!("name another directory with {flag}")))
}

/// Writes a text to a file, or to standard output where the path is `-`.
pub fn put(path: &Path, text: &str, ui: &Ui) -> Result<(), Problem> {
    if path == Path::new("-") {
        ui.product(text).map_err(|error| Problem::cannot_write(path, &error))
    } else {
        write(path, text)
    }
}

/// Writes a text file.
pub fn write(path: &Path, text: &str) -> Result<(), Problem> {
    std::fs::write(path, text).map_err(|error| Problem::cannot_write(path, &error))
}
