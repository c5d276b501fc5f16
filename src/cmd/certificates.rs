//! `suki-opt certificates`: whom the processes of a program let in.

pub mod authority;

use super::generate::program_name;
use super::read::{self, reason};
use crate::problem::Problem;
use crate::ui::{Paint, Render, Ui, json};
use authority::Authority;
use serde::Serialize;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use suki_codegen::{Identity, Manifest, identities};

/// Create or renew the TLS certificates with which a program's processes and clients authenticate each other
///
/// DIR gets one subdirectory for each process and one for clients, each with `ca.crt`, `tls.crt` and `tls.key`. `DIR/ca`
/// holds the private key of the certificate authority. Do not copy it to other machines.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The program or plan that will run, or a workspace written by `--emit rust`
    #[arg(value_name = "FILE|FOLDER")]
    program: PathBuf,

    /// Output directory
    #[arg(long, short, value_name = "DIR", default_value = "tls")]
    out: PathBuf,

    /// Validity period in days, starting now
    #[arg(long, value_name = "N", default_value = "365", value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: u32,
}

/// Does it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let identities = whose(&args.program, ui)?;
    let is_renewed = args.out.join("ca").exists();
    let authority = kept(&args.out)?;
    let made = |error: rcgen::Error| Problem::could_not_run(format!("could not make a certificate: {error}"));
    for identity in &identities {
        let folder = args.out.join(folder(identity));
        let issued = authority.issue(std::slice::from_ref(&identity.uri), &hosts(identity), args.days).map_err(made)?;
        make_folder(&folder)?;
        write(&folder.join("ca.crt"), &authority.certificate)?;
        write(&folder.join("tls.key"), &issued.key)?;
        write(&folder.join("tls.crt"), &issued.certificate)?;
    }
    let out = args.out.display().to_string();
    ui.show(&Made {
        folder: out,
        is_renewed,
        days: args.days,
        certificates: identities.iter().map(Entry::of).collect(),
    })
}

/// Whoever needs a certificate.
fn whose(path: &Path, ui: &Ui) -> Result<Vec<Identity>, Problem> {
    if !path.is_dir() {
        let source = read::source(path)?;
        let program = read::usable(&source, "make certificates for", ui)?;
        return Ok(identities(&program, program_name(&source)));
    }
    let path = path.join("manifest.json");
    let problem = |why: String| {
        Problem::could_not_run(format!("could not read {}: {why}", path.display()))
            .help("name a program, or a folder that `suki-opt FILE --emit rust=FOLDER` has written")
    };
    let text = std::fs::read_to_string(&path).map_err(|error| problem(reason(&error)))?;
    let manifest: Manifest = serde_json::from_str(&text).map_err(|error| problem(error.to_string()))?;
    Ok(manifest.identities())
}

/// The folder of somebody's certificate: named like the process's file in a membership.
fn folder(identity: &Identity) -> String {
    identity.name.replace('/', "-")
}

/// What the machine of a process may be called, for those who look at its metrics over HTTPS.
fn hosts(identity: &Identity) -> Vec<String> {
    vec![folder(identity).replace('_', "-").to_ascii_lowercase(), "localhost".into()]
}

/// The authority of `out`, which is made if there is none.
fn kept(out: &Path) -> Result<Authority, Problem> {
    let folder = out.join("ca");
    let (certificate, key) = (folder.join("ca.crt"), folder.join("ca.key"));
    let unreadable = |path: &Path, why: String| {
        Problem::could_not_run(format!("could not read {}: {why}", path.display())).help(format!(
            "remove {} to begin with another authority: then all processes and clients need the new certificates",
            folder.display()
        ))
    };
    match std::fs::read_to_string(&key) {
        Ok(text) => {
            let own =
                std::fs::read_to_string(&certificate).map_err(|error| unreadable(&certificate, reason(&error)))?;
            Authority::read(own, &text).map_err(|error| unreadable(&key, error.to_string()))
        }
        Err(error) if error.kind() == ErrorKind::NotFound && !certificate.exists() => {
            let authority = Authority::new()
                .map_err(|error| Problem::could_not_run(format!("could not make an authority: {error}")))?;
            make_folder(&folder)?;
            write(&key, &authority.key())?;
            write(&certificate, &authority.certificate)?;
            Ok(authority)
        }
        Err(error) => Err(unreadable(&key, reason(&error))),
    }
}

fn make_folder(path: &Path) -> Result<(), Problem> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(|error| unwritable(path, &error))
}

/// Writes a file that only its owner can read. Whoever reads it meanwhile finds the old one or the new one.
fn write(path: &Path, text: &str) -> Result<(), Problem> {
    let half = path.with_extension("half");
    let written = || {
        // One that was left has whatever mode it has.
        match std::fs::remove_file(&half) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let mut file: File = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&half)?;
        file.write_all(text.as_bytes())?;
        std::fs::rename(&half, path)
    };
    written().map_err(|error| unwritable(path, &error))
}

fn unwritable(path: &Path, error: &std::io::Error) -> Problem {
    Problem::could_not_run(format!("could not write {}: {}", path.display(), reason(error)))
        .help("`--out DIR` names another folder")
}

/// What was made. Keys are never shown.
#[derive(Serialize)]
struct Made {
    folder: String,
    is_renewed: bool,
    days: u32,
    certificates: Vec<Entry>,
}

#[derive(Serialize)]
struct Entry {
    folder: String,
    name: String,
}

impl Entry {
    fn of(identity: &Identity) -> Self {
        Self { folder: folder(identity), name: identity.uri.clone() }
    }
}

impl Render for Made {
    fn page(&self, _: Paint) -> String {
        let width = self.certificates.iter().map(|it| it.folder.len()).max().unwrap_or(0);
        let lines = self.certificates.iter().map(|it| format!("  {}/{:width$}  {}\n", self.folder, it.folder, it.name));
        let what = if self.is_renewed { "Renewed" } else { "Made" };
        format!(
            "{what} {} for {} days:\n{}\nGive each process its own folder (`--tls {}/{}`), and `{}/client` to clients.\n\
             Keep {}/ca here: whoever has it can connect under any name.\n",
            read::counted(self.certificates.len(), "certificate"),
            self.days,
            lines.collect::<String>(),
            self.folder,
            self.certificates.first().map_or("", |first| &first.folder),
            self.folder,
            self.folder,
        )
    }

    fn lines(&self) -> String {
        self.certificates.iter().map(|it| format!("{}/{} {}\n", self.folder, it.folder, it.name)).collect()
    }

    fn json(&self) -> String {
        json::object(self)
    }
}
