//! `suki-opt state`: prints the stored state of a backup or a data directory as JSON lines.

use crate::build::scratch::Scratch;
use crate::problem::Problem;
use crate::service::advice;
use crate::ui::Ui;
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::PathBuf;
use suki_runtime_base::control::offline::Snapshot;
use suki_supervisor::backup::{Backup, DataDirectory, current_snapshots};
use suki_supervisor::reason;
use suki_supervisor::{Error, StopSignal};

const STREAM_HELP: &str = "a stream is named after its `let`, also within a flow. `std::replicated` and `std::store` keep your data in \
                           `effects`, or `effects_scan` in a Rust program; see \"Backups and stored state\" in the manual";

/// Print the state in a backup or a data directory, as one line of JSON for each entry
///
/// The service of a data directory may be running. The output then shows all processes at one instant, including the writes that are
/// only in their logs. The directory is not modified.
#[derive(Debug, clap::Args)]
#[group(id = "state")]
pub struct Args {
    /// A backup, or a data directory as passed to `run --data`
    #[arg(value_name = "DIR")]
    dir: PathBuf,

    /// Print only the state of this stream, and of the operators within its statement
    #[arg(long, value_name = "NAME")]
    stream: Option<String>,

    /// Print only the state of these processes: `acceptors`, `acceptors/1` or `acceptors/1/0`
    #[arg(long, value_name = "NAME")]
    process: Option<String>,
}

/// Prints the selected entries.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    advice::record_paths(Some(&args.dir), None);
    let stop = StopSignal::listen()?;
    let mut snapshots = if Backup::is_at(&args.dir) {
        Backup::open(&args.dir)?.snapshots()?
    } else {
        if args.process.is_none() {
            suki_supervisor::check_folders(&args.dir)?;
        }
        // Open snapshots remain readable after their directory is removed.
        current_snapshots(&DataDirectory(&args.dir), args.process.as_deref(), Scratch::new("state")?.path(), &stop)?
    };
    // Nothing remains to be cleaned up, and a pager may block the output for long.
    stop.make_fatal();
    stop.check()?;
    let nothing = |what: &str, name: &str| {
        Problem::could_not_run(format!("{} has no state of the {what} `{name}`", args.dir.display()))
    };
    snapshots.retain(|snapshot| is_within(snapshot.process(), args.process.as_deref(), '/'));
    if let Some(name) = args.process.as_ref().filter(|_| snapshots.is_empty()) {
        return Err(nothing("process", name).help("without --process, each line names its process"));
    }
    let headers = snapshots.iter().flat_map(Snapshot::streams);
    let streams: BTreeMap<String, String> =
        headers.map(|(_, it)| (it.name, format!("the state of a `{}` at `{}`", it.op, it.location))).collect();
    if let Some(name) = &args.stream
        && !streams.keys().any(|stream| is_within(stream, Some(name), '.'))
    {
        let help = match suki_ir::closest(name, streams.keys().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`?"),
            None => STREAM_HELP.into(),
        };
        let notes = streams.iter().map(|(stream, what)| format!("`{stream}` is {what}")).collect();
        return Err(nothing("stream", name).notes(notes).help(help));
    }
    match print(&mut snapshots, args.stream.as_deref(), BufWriter::new(ui.stream()))? {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(Problem::could_not_run(format!("could not write to standard output: {}", reason(&error))))
        }
        _ => Ok(()),
    }
}

/// Returns whether `name` is `prefix`, or continues it after a `separator`.
fn is_within(name: &str, prefix: Option<&str>, separator: char) -> bool {
    prefix.is_none_or(|it| name.strip_prefix(it).is_some_and(|rest| rest.is_empty() || rest.starts_with(separator)))
}

/// Writes the lines. The outer result is that of reading, the inner one that of writing.
fn print(snapshots: &mut [Snapshot], stream: Option<&str>, mut out: impl Write) -> Result<io::Result<()>, Error> {
    for snapshot in snapshots {
        for (position, header) in snapshot.streams().iter().filter(|(_, it)| is_within(&it.name, stream, '.')) {
            let fields = [snapshot.process(), &header.location, &header.name, &header.op, &header.part];
            let [process, location, name, operator, part] = fields.map(|text| json!(text));
            let start = format!(
                r#"{{"process":{process},"location":{location},"stream":{name},"operator":{operator},"section":{part},"entry":"#
            );
            let mut written = Ok(());
            snapshot.entries_as_json(*position, &mut |entry| {
                if written.is_ok() {
                    written = [start.as_bytes(), entry, b"}\n"].iter().try_for_each(|piece| out.write_all(piece));
                }
            })?;
            if written.is_err() {
                return Ok(written);
            }
        }
    }
    Ok(out.flush())
}
