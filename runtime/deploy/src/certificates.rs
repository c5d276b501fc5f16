//! TLS certificates in a directory: a subdirectory for each identity, and `ca` for the certificate authority.

mod authority;

use crate::{Error, Result};
pub(crate) use authority::Authority;
use std::io::{self, ErrorKind};
use std::path::Path;
use suki_codegen::{Files, Identity};
use suki_supervisor::disk::{self, Access, File};
use suki_supervisor::{IoContext, reason};

/// Issues a certificate for each identity into `out`, valid for `days`. Creates the authority unless `out` has one.
///
/// Returns the days for which they are valid, which are fewer if the authority expires earlier.
pub fn issue(out: &Path, identities: &[Identity], days: u32) -> Result<u32> {
    issue_with(out, identities, days, |name, files| write_private(&out.join(name), files))
}

/// Issues certificates like [`issue`], but returns their files with the days. Writes only a new authority to `out`.
pub fn files(out: &Path, identities: &[Identity], days: u32) -> Result<(Files, u32)> {
    let mut all = Files::new();
    let days = issue_with(out, identities, days, |name, files| {
        all.extend(files.iter().map(|(file, text)| (format!("{name}/{file}"), (*text).clone())));
        Ok(())
    })?;
    Ok((all, days))
}

/// Passes the subdirectory and the files of each identity to `store`.
fn issue_with(
    out: &Path,
    identities: &[Identity],
    days: u32,
    mut store: impl FnMut(&str, &[(&str, &String)]) -> Result<()>,
) -> Result<u32> {
    let authority = open_authority(&out.join("ca"))?;
    let days = days.min(days_left(&authority, &out.join("ca").display().to_string())?);
    for identity in identities {
        let name = Identity::directory(&identity.name);
        // The host names serve scrapers that read the metrics over HTTPS.
        let hosts = [name.replace('_', "-").to_ascii_lowercase(), "localhost".into()];
        let issued = authority.issue(std::slice::from_ref(&identity.uri), &hosts, days)?;
        let files = [("ca.crt", &authority.certificate), ("tls.key", &issued.key), ("tls.crt", &issued.certificate)];
        store(&name, &files)?;
    }
    Ok(days)
}

/// Returns the days until the authority in `location` expires. Fails if it has expired.
pub(crate) fn days_left(authority: &Authority, location: &str) -> Result<u32> {
    match authority.days_left() {
        0 => Err(Error::Authority { location: location.into(), cause: "it has expired".into() }),
        days => Ok(days),
    }
}

fn open_authority(dir: &Path) -> Result<Authority> {
    let unusable =
        |file: &str, cause| Error::Authority { location: dir.display().to_string(), cause: format!("{file}: {cause}") };
    let read = |file: &str| disk::read_to_string(&dir.join(file));
    match (read("ca.crt"), read("ca.key")) {
        (Ok(certificate), Ok(key)) => Authority::read(certificate, &key).map_err(|error| match error {
            rcgen::Error::CouldNotParseCertificate => unusable("ca.crt", "it has no certificate for ca.key".into()),
            error => unusable("ca.key", error.to_string()),
        }),
        (Err(one), Err(other)) if [one.kind(), other.kind()] == [ErrorKind::NotFound; 2] => {
            let authority = Authority::new()?;
            write_private(dir, &[("ca.key", &authority.key()), ("ca.crt", &authority.certificate)])?;
            Ok(authority)
        }
        (_, Err(error)) => Err(unusable("ca.key", reason(&error))),
        (Err(error), _) => Err(unusable("ca.crt", reason(&error))),
    }
}

/// Writes files that only their owner can read, each atomically and durably.
fn write_private(dir: &Path, files: &[(&str, &String)]) -> Result<()> {
    let write = |path: &Path, text: &str| -> io::Result<()> {
        let temporary = path.with_extension("half");
        // A leftover file may have any mode. If it cannot be removed, creating the new one fails.
        let _ = disk::remove_file(&temporary);
        disk::replace_with(path, &temporary, || File::with_contents(&temporary, Access::NewPrivate, text.as_bytes()))
    };
    disk::create_private_dir_all(dir).context("create", dir)?;
    files.iter().try_for_each(|(name, text)| write(&dir.join(name), text).context("write", dir.join(name)))?;
    Ok(disk::sync_ancestors(dir).context("sync", dir)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_runtime_base::disk::simulated::scenario::*;

    #[test]
    fn a_key_survives_power_cuts_whole() {
        let scenario = Scenario {
            prepare: || Ok(()),
            run: || Ok(write_private(Path::new("/tls/ca"), &[("ca.key", &"key".into())]).map(|()| acknowledge(1))?),
            recover: || match disk::read_to_string(Path::new("/tls/ca/ca.key")) {
                Ok(text) => ensure(text == "key", text),
                Err(error) => ensure(acknowledged() == 0, error),
            },
        };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[(file!(), include_str!("certificates.rs"))]);
    }
}
