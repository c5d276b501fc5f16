//! The shared libraries of an executable, and their places in an image.
//!
//! Distributions differ in where they store libraries, and in which directories their loaders search. An image therefore has all
//! libraries in one directory, which its environment names. Only the loader has the path that the executable specifies.

use super::LIB;
use crate::{Error, Result};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use suki_supervisor::Tie;

/// The libraries that glibc before 2.34 loads at run time to resolve host names, which `ldd` does not list.
const LOADED_BY_NAME: [&str; 3] = ["libnss_dns.so.2", "libnss_files.so.2", "libresolv.so.2"];

/// Returns the file on this host for each path in the image that `executable` needs.
pub fn of(executable: &Path) -> Result<BTreeMap<PathBuf, PathBuf>> {
    let failed = |output| Error::Libraries {
        executable: executable.file_name().unwrap_or_default().to_string_lossy().into(),
        output,
    };
    // `ldd` fails for a static executable, so its exit status is ignored.
    let output = Command::new("ldd").arg(executable).env("LC_ALL", "C").env_remove("LD_PRELOAD").output_tied();
    let output = output.map_err(|error| failed(vec![format!("ldd: {}", suki_supervisor::reason(&error))]))?;
    let mut found = parse(&String::from_utf8_lossy(&output.stdout)).map_err(failed)?;
    if let Some(c_library) = found.get(&Path::new(LIB).join("libc.so.6")).cloned() {
        let more = LOADED_BY_NAME.map(|name| (Path::new(LIB).join(name), c_library.with_file_name(name)));
        found.extend(more.into_iter().filter(|(_, path)| path.exists()));
    }
    Ok(found)
}

/// Parses the output of `ldd`, or returns the lines about missing libraries.
fn parse(output: &str) -> Result<BTreeMap<PathBuf, PathBuf>, Vec<String>> {
    let lines = || output.lines().map(str::trim);
    let missing: Vec<String> = lines().filter(|line| line.ends_with("not found")).map(Into::into).collect();
    let entry = |line: &str| {
        let (line, _address) = line.rsplit_once(" (0x")?;
        let (name, path) = line.split_once(" => ").unwrap_or((line, line));
        // Joining leaves an absolute name, such as the loader's, unchanged. The kernel's virtual library has no path.
        path.starts_with('/').then(|| (Path::new(LIB).join(name), path.into()))
    };
    if missing.is_empty() { Ok(lines().filter_map(entry).collect()) } else { Err(missing) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(output: &str, expected: [(&str, &str); 2]) {
        assert_eq!(parse(output), Ok(expected.map(|(name, path)| (name.into(), path.into())).into()));
    }

    #[test]
    fn the_image_has_one_layout_on_every_distribution() {
        let (loader, libc) = ("/lib64/ld-linux-x86-64.so.2", "/usr/local/lib/libc.so.6");
        check(
            "\tlinux-vdso.so.1 (0x7f)\n\tlibc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x7e)\n\t/lib64/ld-linux-x86-64.so.2 (0x7d)",
            [(loader, loader), (libc, "/lib/x86_64-linux-gnu/libc.so.6")],
        );
        check(
            "\tlibc.so.6 => /my libs/libc.so.6 (0x7e)\n\t/lib64/ld-linux-x86-64.so.2 => /usr/lib64/ld-linux-x86-64.so.2 (0x7d)",
            [(loader, "/usr/lib64/ld-linux-x86-64.so.2"), (libc, "/my libs/libc.so.6")],
        );
        let musl = "/lib/ld-musl-x86_64.so.1";
        check(
            "\t/lib/ld-musl-x86_64.so.1 (0x7f)\n\tlibc.musl-x86_64.so.1 => /lib/ld-musl-x86_64.so.1 (0x7f)",
            [(musl, musl), ("/usr/local/lib/libc.musl-x86_64.so.1", musl)],
        );
    }

    #[test]
    fn a_missing_library_is_an_error() {
        assert_eq!(parse("\tlibz.so.1 => not found\n"), Err(vec!["libz.so.1 => not found".into()]));
        assert_eq!(parse("\tstatically linked\n"), Ok(BTreeMap::new()));
    }
}
