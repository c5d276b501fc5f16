//! Hides directories with keys or state from other users, and from git.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The file in which git looks for the names that it ignores.
pub const IGNORE_FILE: &str = ".gitignore";
const EVERYTHING: &str = "*";

/// Returns whether the `entry` of a directory leaves it empty for all purposes.
pub fn is_incidental(entry: &Path) -> bool {
    entry.ends_with(IGNORE_FILE) || entry.ends_with("lost+found")
}

/// Makes the entries of `dir` for which `is_own` holds private to their user, and lets git ignore them and the `future` names.
///
/// A directory without other entries is protected as a whole, which also covers later entries. In any other, each entry is protected by
/// itself, and gets a line in the `.gitignore`. Files of another user, such as the root of a volume, keep their modes.
///
/// # Errors
/// Fails if `dir` cannot be read, or its `.gitignore` cannot be written.
pub fn protect(dir: &Path, is_own: impl Fn(&Path) -> bool, future: &[&str]) -> io::Result<()> {
    if crate::disk::is_simulated() {
        return Ok(());
    }
    let mut entries = crate::disk::list(dir)?;
    entries.retain(|entry| !is_incidental(entry));
    entries.sort();
    let (own, others): (Vec<PathBuf>, Vec<PathBuf>) = entries.into_iter().partition(|entry| is_own(entry));
    own.iter().for_each(|entry| restrict(entry));
    let path = dir.join(IGNORE_FILE);
    let ignored = match fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        bytes => String::from_utf8_lossy(&bytes?).into_owned(),
    };
    let is_listed = |line: &str| ignored.lines().any(|known| known == line);
    let is_exclusive = others.is_empty() && (ignored.is_empty() || is_listed(EVERYTHING));
    let mut lines = Vec::new();
    if is_exclusive {
        restrict(dir);
        lines.push(EVERYTHING.to_string());
    } else if !is_listed(EVERYTHING) {
        let present = own.iter().filter_map(|entry| entry.file_name()?.to_str()).filter(|name| !future.contains(name));
        lines.extend(future.iter().copied().chain(present).map(|name| format!("/{name}")));
    }
    lines.retain(|line| !is_listed(line));
    if lines.is_empty() {
        return Ok(());
    }
    let separator = if ignored.is_empty() || ignored.ends_with('\n') { "" } else { "\n" };
    // Processes that start together may each append the same lines, which is harmless.
    let text = format!("{separator}{}\n", lines.join("\n"));
    File::options().create(true).append(true).open(path)?.write_all(text.as_bytes())
}

/// Removes the permissions of the group and of others, if this user may.
fn restrict(path: &Path) {
    if let Ok(mode) = fs::metadata(path).map(|found| found.permissions().mode())
        && mode & 0o077 != 0
    {
        let _ = fs::set_permissions(path, Permissions::from_mode(mode & !0o077));
    }
}
