//! The files of a recovered log: one for a member, or one for each of its parts.

use crate::disk;
use crate::file_names::{after_member, is_number};
use crate::wire::WireError;
use crate::{Log, Place, Plan, route};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use twox_hash::XxHash3_64;

type PartOf<'a> = dyn Fn(&[u8]) -> Result<u32, WireError> + 'a;

/// The key by which a log is split over the parts of a helper.
pub struct LogKey<'a> {
    pub(super) log: u16,
    hash: u32,
    pub(super) part_of: Box<PartOf<'a>>,
}

impl<'a> LogKey<'a> {
    /// The key of `log` whose closure is `text`. `part_of` gives the part of an encoded element.
    pub fn new(log: u16, text: &str, part_of: impl Fn(&[u8]) -> Result<u32, WireError> + 'a) -> Self {
        // Another partition hash gives other file names, so that the elements are redistributed as for another key.
        let hash = XxHash3_64::oneshot(text.as_bytes()) ^ route::fingerprint() ^ route::FIRST_FINGERPRINT;
        LogKey { log, hash: hash as u32, part_of: Box::new(part_of) }
    }

    pub(super) fn layout(&self, plan: &Plan) -> Layout {
        Layout::Split { key: self.hash, parts: plan.roles[plan.logs[self.log as usize].role as usize].parts }
    }
}

impl std::fmt::Debug for LogKey<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the key {:08x} of log {}", self.hash, self.log)
    }
}

/// How the elements of a log are divided over files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Layout {
    Whole,
    Split { key: u32, parts: u32 },
}

impl Layout {
    pub fn parts(self) -> u32 {
        match self {
            Layout::Whole => 1,
            Layout::Split { parts, .. } => parts,
        }
    }
}

/// One file of a log.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogFile {
    pub layout: Layout,
    pub part: u32,
    pub path: PathBuf,
}

/// Returns the path of the record that a partition has used its `file`.
pub(super) fn record_of_use(file: &Path) -> PathBuf {
    file.with_added_extension("used")
}

/// Returns whether `path` is a file of any log, or a record that belongs to one.
pub(crate) fn is_file(path: &Path) -> bool {
    let Some(rest) = after_member(path) else { return false };
    if [".log.used", ".log.type", ".log.ids"].iter().any(|suffix| rest.ends_with(suffix)) {
        return true;
    }
    let Some(rest) = rest.strip_suffix(".log") else { return false };
    if rest.rsplit_once('.').and_then(|(_, layout)| parse_split(layout)).is_some() {
        return true;
    }
    match rest.split_once('-') {
        Some(("0", _)) => true,
        // The name alone could also be that of a user's file with a date, such as `server-2026-10-11.log`.
        Some((part, _)) => is_number(part) && has_magic(path),
        None => false,
    }
}

/// Returns whether `path` is the directory in which a log is repartitioned.
pub(crate) fn is_work_directory(path: &Path) -> bool {
    after_member(path).is_some_and(|rest| rest.ends_with(".parts"))
}

/// Returns whether a file begins as a log does. One that cannot be read counts, so that no backup omits it silently.
fn has_magic(path: &Path) -> bool {
    let mut start = Vec::new();
    let read = disk::File::open(path).and_then(|file| (&file).take(super::MAGIC.len() as u64).read_to_end(&mut start));
    read.is_err() || start == super::MAGIC || start == super::old_data::MAGIC
}

/// Parses `KEY-PART-of-PARTS`, and returns the layout and the part.
fn parse_split(text: &str) -> Option<(Layout, u32)> {
    let (key, rest) = text.split_once('-')?;
    let (part, parts) = rest.split_once("-of-")?;
    Some((Layout::Split { key: u32::from_str_radix(key, 16).ok()?, parts: parts.parse().ok()? }, part.parse().ok()?))
}

/// The names of the files that one member's log has in any plan.
pub(super) struct Names {
    whole: String,
    pub stem: String,
}

impl Names {
    pub fn new(plan: &Plan, member: u32, log: &Log) -> Self {
        let root = &plan.roles[plan.roles[log.role as usize].domain as usize];
        let place = Place { process: root.process.unwrap_or_default(), member, part: 0 };
        Names { whole: super::file_name(plan, place, log), stem: format!("{}-{member}-{}", root.name, log.name) }
    }

    pub fn of(&self, layout: Layout, part: u32) -> String {
        match layout {
            Layout::Whole => self.whole.clone(),
            Layout::Split { key, parts } => format!("{}.{key:08x}-{part}-of-{parts}.log", self.stem),
        }
    }

    fn parse(&self, name: &str) -> Option<(Layout, u32)> {
        if name == self.whole {
            return Some((Layout::Whole, 0));
        }
        parse_split(name.strip_prefix(&self.stem)?.strip_prefix('.')?.strip_suffix(".log")?)
    }

    /// Lists the whole files of a log that its location has written while it was fused with other locations than in `plan`.
    ///
    /// Such a file is named after its process, whose name joins those of its locations with `_`.
    pub fn of_other_fusions(plan: &Plan, member: u32, log: &Log, folder: &Path) -> io::Result<Vec<PathBuf>> {
        let location = plan.roles[plan.roles[log.role as usize].domain as usize].name;
        let is_other = |path: &PathBuf| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            name.strip_suffix(&format!("-{member}-0-{}.log", log.name)).is_some_and(|process| {
                let has = |word: &str| format!("_{process}_").contains(&format!("_{word}_"));
                let is_helper = ["helper", "part"].iter().any(|kind| has(&format!("{location}_{kind}")));
                has(location) && !is_helper && plan.processes.iter().all(|current| current.name != process)
            })
        };
        Ok(disk::list(folder)?.into_iter().filter(is_other).collect())
    }

    /// The files in a folder, which need not exist.
    pub fn found(&self, folder: &Path) -> io::Result<Vec<LogFile>> {
        let entries = match disk::list(folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries?,
        };
        let files = entries.into_iter().filter_map(|path| {
            let (layout, part) = self.parse(path.file_name()?.to_str()?)?;
            Some(LogFile { layout, part, path })
        });
        Ok(files.collect())
    }
}
