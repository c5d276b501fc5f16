//! `suki-opt quarantine`: lists and skips the messages that crash durable processes.
//!
//! A process saves such a message in its folder, as `quarantine.ID.held` or `quarantine.ID.skipped`. It reads these names when it
//! starts, so skipping a message is renaming its file.

use super::read::reason;
use super::suggest::mend;
use crate::problem::Problem;
use crate::ui::{Paint, Render, Ui};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// The name of the file that makes a process look for such a message, and the prefix of those that it saves.
const MARKER: &str = "quarantine";
const HELD: &str = "held";
const SKIPPED: &str = "skipped";
/// The version of the records that this command reads.
const FORMAT: u32 = 1;
/// The exit code of a process that has saved a message.
pub const EXIT_CODE: i32 = 6;

/// List or skip messages that crashed durable processes
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// List the held and skipped messages, with the panic that each one caused
    List {
        /// The data directory, as passed to `run --data`
        #[arg(value_name = "DIR")]
        data: PathBuf,
    },
    /// Drop a held message when its process next starts, so that the program never receives it
    Skip {
        /// The data directory, as passed to `run --data`
        #[arg(value_name = "DIR")]
        data: PathBuf,
        /// The message ID, as printed by `list`
        #[arg(value_name = "ID")]
        id: String,
    },
}

/// A saved message.
#[derive(Debug, Deserialize, Serialize)]
struct Record {
    format: u32,
    id: String,
    process: String,
    from: String,
    channel: String,
    bytes: u64,
    why: String,
    at: String,
    #[serde(default)]
    status: String,
    #[serde(default)]
    file: PathBuf,
}

struct Listing(Vec<Record>);

/// Runs the action.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let (data, id) = match &args.action {
        Action::List { data } => return ui.show(&Listing(records(data)?)),
        Action::Skip { data, id } => (data, id),
    };
    let all = records(data)?;
    let ids: Vec<&str> = all.iter().map(|record| record.id.as_str()).collect();
    if !ids.contains(&id.as_str()) {
        let help = if ids.is_empty() { "nothing is in quarantine".into() } else { mend(id, "there are", &ids) };
        return Err(
            Problem::could_not_run(format!("{} has no message `{id}` in quarantine", data.display())).help(help)
        );
    }
    // A broadcast may have one ID at several processes.
    for Record { file, process, .. } in all.iter().filter(|record| record.id == *id) {
        let renamed = std::fs::rename(file, file.with_extension(SKIPPED));
        renamed.and_then(|()| File::open(file.parent().unwrap_or(data))?.sync_all()).map_err(|error| {
            Problem::could_not_run(format!("could not rename {}: {}", file.display(), reason(&error)))
        })?;
        ui.say(&format!("{process} skips {id} from its next start on\n"));
    }
    Ok(())
}

/// Makes a process that has crashed without a panic look for the message that causes it.
pub fn request_screening(data: &Path, process: &str) {
    // If the file cannot be written, the next crash tries again.
    let _ = File::options().create(true).append(true).open(data.join(process.replace('/', "-")).join(MARKER));
}

/// Reads the records of all processes, held ones first.
fn records(data: &Path) -> Result<Vec<Record>, Problem> {
    let unreadable =
        |path: &Path, why: String| Problem::could_not_run(format!("could not read {}: {why}", path.display()));
    let entries = |folder: &Path| {
        let paths = std::fs::read_dir(folder).and_then(|all| all.map(|entry| Ok(entry?.path())).collect());
        paths.map_err(|error: io::Error| unreadable(folder, reason(&error)))
    };
    let (folders, mut found): (Vec<PathBuf>, _) = (entries(data)?, Vec::new());
    for folder in folders.iter().filter(|folder| folder.join("lock").exists()) {
        for file in entries(folder)? {
            let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let [MARKER, _, status @ (HELD | SKIPPED)] = name.split('.').collect::<Vec<_>>()[..] else { continue };
            if status == HELD && file.with_extension(SKIPPED).exists() {
                continue;
            }
            let bytes = match std::fs::read(&file) {
                // Its process has just handled the message.
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                read => read.map_err(|error| unreadable(&file, reason(&error)))?,
            };
            let record: Record =
                serde_json::from_slice(&bytes).map_err(|error| unreadable(&file, error.to_string()))?;
            if record.format != FORMAT {
                return Err(unreadable(
                    &file,
                    format!("it has format {}, and this suki-opt reads {FORMAT}", record.format),
                ));
            }
            found.push(Record { status: status.into(), file, ..record });
        }
    }
    found.sort_by(|a, b| (&a.status, &a.file).cmp(&(&b.status, &b.file)));
    Ok(found)
}

impl Record {
    fn line(&self) -> String {
        let Record { id, status, process, from, channel, bytes, .. } = self;
        format!("{id} {status} at {process}: {bytes} bytes on `{channel}` from {from}")
    }
}

impl Render for Listing {
    fn page(&self, _: Paint) -> String {
        if self.0.is_empty() {
            return "nothing is in quarantine\n".into();
        }
        let entry = |record: &Record| {
            let place = if record.at.is_empty() { String::new() } else { format!(" ({})", record.at) };
            format!("{}\n    {}{place}\n", record.line(), record.why.escape_debug())
        };
        self.0.iter().map(entry).collect()
    }

    fn lines(&self) -> String {
        self.0.iter().map(|record| record.line() + "\n").collect()
    }

    fn json(&self) -> String {
        format!("{}\n", json!({ "reason": "quarantine", "messages": self.0 }))
    }
}
