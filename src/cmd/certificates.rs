//! `suki-opt certificates`: issues the TLS certificates of a program.

use crate::build::generate::program_name;
use crate::build::workspace;
use crate::input::read;
use crate::output::Output;
use crate::problem::Problem;
use crate::service::compiled::Compiled;
use crate::text::counted;
use crate::ui::{Paint, Render, Ui, json};
use serde::Serialize;
use std::path::{Path, PathBuf};
use suki_codegen::{Identity, Manifest, identities, metrics_identity};
use suki_deploy::certificates::files;
use suki_runtime_base::data_directory::private;

/// Create or renew the TLS certificates with which a program's processes and clients authenticate each other
///
/// DIR gets one subdirectory for each process, one for clients and one for metrics scrapers, each with `ca.crt`, `tls.crt` and `tls.key`. `DIR/ca`
/// holds the private key of the certificate authority. Do not copy it to other machines.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The program or plan that will run, the executable of a Rust program, or a workspace written by `--emit rust`
    #[arg(value_name = "FILE|FOLDER")]
    program: PathBuf,

    /// Output directory
    #[arg(long, short, value_name = "DIR", default_value = "tls")]
    out: PathBuf,

    /// Validity period in days, starting now
    #[arg(long, value_name = "N", default_value = "365", value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: u32,
}

/// Issues the certificates, and lists them.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let identities = read_identities(&args.program, ui)?;
    let is_renewed = args.out.join("ca").exists();
    let (files, days) = files(&args.out, &identities, args.days)?;
    Output::CERTIFICATES.write(&args.out, &files.into_iter().collect(), ui)?;
    private::protect(&args.out, has_keys, &[]).map_err(|error| Problem::cannot_write(&args.out, &error))?;
    if days < args.days {
        ui.warning(
            &format!("the certificates are valid for only {days} days, because their authority expires then"),
            "create a new authority with another --out, and rotate to it as \"Renewal\" in the manual describes",
        );
    }
    let out = args.out.display().to_string();
    ui.show(&Made { folder: out, is_renewed, days, certificates: identities.iter().map(Entry::of).collect() })
}

/// Returns whether an entry of the output directory is the authority, the directory of an identity, or the record of these.
fn has_keys(entry: &Path) -> bool {
    ["ca.key", "tls.key"].iter().any(|key| entry.join(key).exists()) || entry.ends_with(".suki-certificates")
}

/// Returns the identities of a program or a generated workspace.
fn read_identities(path: &Path, ui: &Ui) -> Result<Vec<Identity>, Problem> {
    let of = |manifest: &Manifest| [manifest.identities(), vec![metrics_identity(&manifest.program)]].concat();
    if let Some(compiled) = Compiled::ask(path, false, ui)? {
        return Ok(of(&compiled.manifest));
    }
    if !path.is_dir() {
        let source = read::source(path)?;
        let program = read::usable(&source, "create certificates for", ui)?;
        let name = program_name(&source);
        return Ok([identities(&program, name), vec![metrics_identity(name)]].concat());
    }
    let help = "pass a program, or a workspace written by `suki-opt FILE --emit rust=FOLDER`";
    Ok(of(&workspace::manifest(path).map_err(|problem| problem.help(help))?))
}

/// The issued certificates. Keys are never shown.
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
        Self { folder: Identity::directory(&identity.name), name: identity.uri.clone() }
    }
}

impl Render for Made {
    fn page(&self, _: Paint) -> String {
        let width = self.certificates.iter().map(|it| it.folder.len()).max().unwrap_or(0);
        let lines = self.certificates.iter().map(|it| format!("  {}/{:width$}  {}\n", self.folder, it.folder, it.name));
        let what = if self.is_renewed { "Renewed" } else { "Created" };
        format!(
            "{what} {} for {} days:\n{}\nGive each process its own directory (`--tls {}/{}`), and `{}/client` to clients.\n\
             Keep {}/ca private: its key allows connecting under any name.\n",
            counted(self.certificates.len(), "certificate"),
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
