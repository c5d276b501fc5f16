//! The temporary directory of one run: executables, sockets, addresses and logs.
//!
//! Its path is short, because the path of a Unix socket is limited to about 100 bytes. If the supervisor is killed, its
//! processes remove the directory. If there were none yet, the next run does.

use crate::migration::commit;
use crate::{Error, IoContext, Manifest, Result};
use rustix::io::Errno;
use rustix::process::{Pid, getpid, test_kill_process};
use std::cell::{Cell, OnceCell};
use std::fs::DirBuilder;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::net::SocketAddr;
use std::path::{Path, PathBuf};
use suki_runtime_base::data_directory::{BEFORE, MEMBERS, NEXT, SERVICE};
pub(crate) use suki_runtime_base::data_directory::{MANIFEST, PLAN};
use suki_runtime_base::disk::{self, File};
use suki_runtime_base::file_lock::{FileLock, is_locked};
use suki_runtime_base::{Address, ProcessArgs, data_directory, folder, start_record};

const PREFIX: &str = "suki-run-";
/// The directory in a run directory with a newer build of the stored plan.
const PREVIOUS: &str = "previous";
/// The file beside the executables that [`RunDirectory::force_drops`] creates.
const DROPS: &str = ".drops";
/// The name of the load driver's executable.
pub const CLIENT: &str = "client";

/// The directory of a run, which is removed on drop. A supervisor process can have only one at a time.
pub struct RunDirectory {
    path: PathBuf,
    /// Keeps systemd-tmpfiles and the runs in other containers from removing the directory.
    _lock: Option<FileLock>,
    /// The data directory of durable processes, which outlives the run.
    data: Option<PathBuf>,
    /// The lock on the data directory, once that exists.
    data_lock: OnceCell<FileLock>,
    /// The address directory that applications use.
    addresses: Option<PathBuf>,
    /// The number of times that the executables were replaced.
    generation: Cell<u32>,
}

impl RunDirectory {
    /// Creates the directory for processes that are not durable, and removes those that killed runs have left.
    pub fn new() -> Result<Self> {
        Self::with(None, None)
    }

    /// Creates the directory like [`RunDirectory::new`]. With `data`, processes are durable and store their state there. With
    /// `addresses`, they publish their addresses there.
    pub fn with(data: Option<&Path>, addresses: Option<&Path>) -> Result<Self> {
        let absolute = |path: &Path| std::path::absolute(path).context("resolve", path);
        let (data, addresses) = (data.map(absolute).transpose()?, addresses.map(absolute).transpose()?);
        if let Some(both) = data.as_ref().filter(|_| data == addresses) {
            return Err(Error::SameDirectory(both.clone()));
        }
        data.as_deref().map_or(Ok(()), crate::backup::check_startable)?;
        data.as_deref().map_or(Ok(()), check_reserved_names)?;
        let parent = Self::parent();
        remove_abandoned(&parent);
        let path = create_private(&parent).context("create a directory in", &parent)?;
        let _lock = FileLock::where_supported(File::open(&path).context("open", &path)?);
        let dir = Self { path, _lock, data, data_lock: OnceCell::new(), addresses, generation: Cell::new(0) };
        if dir.data.as_deref().is_some_and(|data| data.is_dir() || dir.addresses.iter().any(|it| it.starts_with(data)))
        {
            dir.lock_data()?;
        }
        for path in ["bin", "at", "log", "data"].map(|name| dir.path.join(name)).iter().chain(&dir.addresses) {
            std::fs::create_dir_all(path).context("create", path)?;
        }
        Ok(dir)
    }

    /// Returns the directory in which runs create theirs: `TMPDIR`, or `/tmp` if that is too long for sockets.
    pub fn parent() -> PathBuf {
        socket_directory(std::env::temp_dir(), &format!("{PREFIX}{}-00000000", std::process::id()))
    }

    /// Creates the data directory, and reserves it for this run. Fails if another run has done so.
    pub(crate) fn lock_data(&self) -> Result<()> {
        if let Some(data) = self.data.as_ref().filter(|_| self.data_lock.get().is_none()) {
            data_directory::create(data).context("create", data)?;
            let lock = lock_directory(data)?;
            self.data_lock.get_or_init(|| lock);
        }
        Ok(())
    }

    /// Fails if another run has a process with one of this plan's names in the address directory.
    pub fn check_addresses(&self, manifest: &Manifest) -> Result<()> {
        // Each process holds a lock on its address file until it exits.
        let dir = self.addresses();
        let running = manifest.names().into_iter().find(|name| is_locked(&entry(&dir, name)));
        running.map_or(Ok(()), |process| Err(Error::DirectoryInUse { process, dir }))
    }

    /// Returns its path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the directory to which processes write their addresses.
    pub fn addresses(&self) -> PathBuf {
        self.addresses.clone().unwrap_or_else(|| self.path.join("at"))
    }

    /// Returns the directory for logs and snapshots.
    pub fn data(&self) -> PathBuf {
        self.data.clone().unwrap_or_else(|| self.path.join("data"))
    }

    /// Returns whether the data directory outlives the run.
    pub fn is_durable(&self) -> bool {
        self.data.is_some()
    }

    /// Returns the file for the standard error of the process `name`.
    pub fn log(&self, name: &str) -> PathBuf {
        entry(&self.path.join("log"), name)
    }

    /// Returns the path of an executable.
    pub fn executable(&self, name: &str) -> PathBuf {
        self.bin().join(name)
    }

    /// Returns the directory with the current executables.
    pub fn bin(&self) -> PathBuf {
        let generation = self.generation.get();
        self.path.join(if generation == 0 { "bin".into() } else { format!("bin{generation}") })
    }

    /// Installs the named executables from the directory `from`.
    pub fn install(&self, from: &Path, names: &[String]) -> Result<()> {
        install(from, names, &self.bin())
    }

    /// Installs a newer build of the plan that has written the data directory. A migration then uses it to replay the logs.
    pub fn install_previous(&self, from: &Path, names: &[String]) -> Result<()> {
        let to = self.path.join(PREVIOUS);
        std::fs::create_dir_all(&to).context("create", &to)?;
        install(from, names, &to)
    }

    /// Returns the directory of [`RunDirectory::install_previous`], if that was called and no switch has happened since.
    pub(crate) fn previous(&self) -> Option<PathBuf> {
        Some(self.path.join(PREVIOUS)).filter(|path| self.generation.get() == 0 && path.exists())
    }

    /// Makes the migrations to the current executables drop these `names`, even if their processes see no reason for that.
    pub fn force_drops(&self, names: &[String]) -> Result<()> {
        let path = self.bin().join(DROPS);
        std::fs::write(&path, names.join("\n")).context("write", &path)
    }

    /// Returns the names that [`RunDirectory::force_drops`] has recorded.
    pub(crate) fn forced_drops(&self) -> Vec<String> {
        drops_in(&self.bin())
    }

    /// Installs executables in a new [`RunDirectory::bin`]. The previous ones remain, for processes that still run them.
    pub(crate) fn install_next(&self, from: &Path, names: &[String]) -> Result<()> {
        self.generation.set(self.generation.get() + 1);
        std::fs::create_dir_all(self.bin()).context("create", self.bin())?;
        self.force_drops(&drops_in(from))?;
        self.install(from, names)
    }

    /// Installs a Rust program under its own `name` and under all `aliases`, each with the `plan` file beside it.
    pub fn install_rust_program(&self, from: &Path, name: &str, aliases: &[String], plan: &str) -> Result<()> {
        let own = self.executable(name);
        // The original may be rebuilt at any time.
        std::fs::copy(from, &own).context("copy", from)?;
        for path in aliases.iter().map(|alias| self.executable(alias)).chain([own.clone()]) {
            if !disk::exists(&path) {
                link_or_copy(&own, &path)?;
            }
            std::fs::write(plan_file(&path), plan).context("write", plan_file(&path))?;
        }
        Ok(())
    }

    /// Returns the plan file of a Rust program, and the path at which applications look for it.
    pub(crate) fn published_plan(&self, manifest: &Manifest) -> Option<(PathBuf, PathBuf)> {
        let own = plan_file(&self.executable(CLIENT));
        own.exists().then(|| (own, plan_file(&self.addresses().join(&manifest.program))))
    }

    /// Returns the flags of a process whose two sockets are named after `id`, and the path of its admin socket.
    pub(crate) fn process_args(&self, id: &str, member: u32, part: u32) -> (ProcessArgs, PathBuf) {
        let admin = self.path.join(format!("a{id}"));
        let args = ProcessArgs {
            member,
            part,
            membership: self.addresses(),
            listen: Some(Address::Unix(self.path.join(format!("s{id}")))),
            admin: Some(Address::Unix(admin.clone())),
            data: Some(self.data()),
            scratch: Some(self.path.clone()),
            ..ProcessArgs::default()
        };
        (args, admin)
    }
}

impl Drop for RunDirectory {
    fn drop(&mut self) {
        // The next run removes whatever remains.
        let _ = std::fs::remove_dir_all(&self.path);
    }
}

/// Returns `preferred` if the sockets of processes fit into its subdirectory `name`, and otherwise `/tmp`.
pub fn socket_directory(preferred: PathBuf, name: &str) -> PathBuf {
    let longest = preferred.join(name).join("ao9999");
    if SocketAddr::from_pathname(longest).is_ok() { preferred } else { "/tmp".into() }
}

/// Fails if a run is using the data directory `data`.
pub fn check_unused(data: &Path) -> Result<()> {
    crate::backup::check_startable(data)?;
    check_reserved_names(data)?;
    if disk::is_dir(data) { lock_directory(data).map(drop) } else { Ok(()) }
}

/// Fails if `data` has an entry of the user that a start or a migration would overwrite or delete.
pub(crate) fn check_reserved_names(data: &Path) -> Result<()> {
    let found = if is_data_directory(data) {
        commit::foreign_entry(data)
    } else {
        let reserved = [PLAN, MANIFEST, SERVICE, MEMBERS, NEXT, BEFORE, commit::PROGRAMS];
        reserved.into_iter().find(|name| disk::exists(&data.join(name)))
    };
    let Some(name) = found else { return Ok(()) };
    let why = format!("it has an entry `{name}`, which would be replaced; move that away, or choose another directory");
    Err(io::Error::other(why)).context("keep the state in", data)
}

/// Returns whether a service has stored anything in `dir`. A name alone, such as `plan.ir`, does not show that.
pub(crate) fn is_data_directory(dir: &Path) -> bool {
    commit::has_state(dir)
        || process_directories(dir).is_ok_and(|all| !all.is_empty())
        || matches!(stored_manifest(dir), Ok(Some(_)))
        || matches!(crate::members::folders::read_record(dir), Ok(Some(_)))
}

/// Fails if a process has lost its folder in `data`. Another plan or version would otherwise start without that state.
///
/// # Errors
/// Fails with the lost folder, and the ways to recover it.
pub fn check_folders(data: &Path) -> Result<()> {
    let Some(folder) = start_record::find_lost(data) else { return Ok(()) };
    Err(io::Error::other(start_record::explain_loss(&folder))).context("open", folder)
}

fn lock_directory(data: &Path) -> Result<FileLock> {
    let lock = File::open(data).context("open", data)?;
    // Some file systems have no locks. Each process also locks its own directory.
    FileLock::where_supported(lock).ok_or_else(|| Error::DataInUse(data.into()))
}

/// Stores the manifest of the plan that the state in `data` belongs to, unless it is there already.
pub fn store_manifest(data: &Path, manifest: &Manifest) -> Result<()> {
    let (path, json) = (data.join(MANIFEST), manifest.json());
    if disk::read(&path).is_ok_and(|stored| stored == json.as_bytes()) {
        return Ok(());
    }
    data_directory::create(data).and_then(|()| write_atomically(&path, json)).context("write", &path)
}

/// Returns the manifest that [`store_manifest`] has stored in `data`, if any.
pub fn stored_manifest(data: &Path) -> Result<Option<Manifest>> {
    let path = data.join(MANIFEST);
    if !disk::exists(&path) {
        return Ok(None);
    }
    disk::read(&path).and_then(|json| Ok(Some(serde_json::from_slice(&json)?))).context("read", &path)
}

/// Stores the text of the plan that the state in `data` belongs to.
pub fn store_plan(data: &Path, text: &str) -> Result<()> {
    let path = data.join(PLAN);
    data_directory::create(data).and_then(|()| write_atomically(&path, text)).context("write", &path)
}

/// Returns the text that [`store_plan`] has stored in `data`, if any.
pub fn stored_plan(data: &Path) -> Result<Option<String>> {
    let path = data.join(PLAN);
    if !disk::exists(&path) {
        return Ok(None);
    }
    disk::read(&path).map(|bytes| Some(String::from_utf8_lossy(&bytes).into_owned())).context("read", &path)
}

/// Returns the names of a plan's executables: one for each kind of process, the load driver, and optionally the gateway.
pub fn executables(manifest: &Manifest, gateway: Option<String>) -> Vec<String> {
    manifest.processes.iter().map(|kind| kind.name.clone()).chain([CLIENT.into()]).chain(gateway).collect()
}

/// Links or copies the named executables, and any plan files beside them, from one directory to another.
pub fn install(from: &Path, names: &[String], to: &Path) -> Result<()> {
    let plans = names.iter().map(|name| plan_file(name.as_ref())).filter(|plan| from.join(plan).exists());
    names.iter().map(PathBuf::from).chain(plans).try_for_each(|name| link_or_copy(&from.join(&name), &to.join(&name)))
}

fn link_or_copy(from: &Path, to: &Path) -> Result<()> {
    // `to` may be a link to `from` left by an earlier run, and copying would then truncate both.
    let _ = std::fs::remove_file(to);
    std::fs::hard_link(from, to).or_else(|_| std::fs::copy(from, to).map(drop)).context("copy", from)
}

/// Returns the path of the plan file that accompanies the executable of a Rust program.
pub(crate) fn plan_file(executable: &Path) -> PathBuf {
    executable.with_extension("plan")
}

/// Returns the entry of the process `name` in a data, address or log directory.
pub(crate) fn entry(dir: &Path, name: &str) -> PathBuf {
    dir.join(name.replace('/', "-"))
}

/// Returns the paths of the entries of a directory.
pub(crate) fn entries(dir: &Path) -> Result<Vec<PathBuf>> {
    disk::list(dir).context("read", dir)
}

/// Returns the directories of the durable processes in a data directory.
pub(crate) fn process_directories(data: &Path) -> Result<Vec<PathBuf>> {
    Ok(entries(data)?.into_iter().filter(|dir| folder::is_used(dir)).collect())
}

/// Replaces a file atomically and durably.
pub(crate) fn write_atomically(path: &Path, contents: impl AsRef<[u8]>) -> io::Result<()> {
    disk::replace(path, &path.with_extension("part"), contents.as_ref())
}

/// Creates a new directory in `parent` that only its owner can enter. Another user could replace the executables in an existing one.
fn create_private(parent: &Path) -> io::Result<PathBuf> {
    let create = |path: PathBuf| DirBuilder::new().mode(0o700).create(&path).map(|()| path);
    let name = format!("{PREFIX}{}", std::process::id());
    std::fs::create_dir_all(parent)?;
    match create(parent.join(&name)) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            create(parent.join(format!("{name}-{:08x}", RandomState::new().hash_one(0) as u32)))
        }
        created => created,
    }
}

/// Removes the directories of runs whose supervisor no longer exists.
fn remove_abandoned(parent: &Path) {
    for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let pid =
            name.to_str().and_then(|name| Pid::from_raw(name.strip_prefix(PREFIX)?.split('-').next()?.parse().ok()?));
        // In a container, each run may have the same process ID.
        let is_over = pid.is_some_and(|pid| pid == getpid() || test_kill_process(pid) == Err(Errno::SRCH));
        if is_over && entry.file_type().is_ok_and(|it| it.is_dir()) && !is_locked(&entry.path()) {
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }
}

/// Reads the file [`DROPS`] in `bin`, if there is one.
fn drops_in(bin: &Path) -> Vec<String> {
    std::fs::read_to_string(bin.join(DROPS)).unwrap_or_default().lines().map(Into::into).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_new_data_directory_replaces_no_file_of_the_user() {
        for name in ["plan.ir", "plan.manifest", "service", "members", "next", "before", "programs"] {
            for create in [|path: PathBuf| std::fs::create_dir(path), |path: PathBuf| std::fs::write(path, "mine")] {
                let data = tempfile::tempdir().expect("a directory");
                std::fs::write(data.path().join("server.log"), "mine").expect("it is new");
                check_unused(data.path()).expect("other names are free");
                create(data.path().join(name)).expect("it is new");
                check_refusal(data.path(), name);
            }
        }
    }

    #[test]
    fn a_process_folder_or_a_member_record_marks_a_data_directory() {
        let record = |data: &Path| {
            let text = crate::members::folders::encode(&Default::default());
            std::fs::write(data.join(MEMBERS), text).expect("it is new");
        };
        for mark in [begin, record] {
            let data = tempfile::tempdir().expect("a directory");
            std::fs::write(data.path().join(PLAN), "process bank;").expect("it is new");
            check_refusal(data.path(), PLAN);
            mark(data.path());
            check_unused(data.path()).expect("a data directory has a plan");
        }
    }

    /// Returns a data directory that also has these `files` in the folder `name`.
    fn with_folder(name: &str, files: &[&str]) -> tempfile::TempDir {
        let data = tempfile::tempdir().expect("a directory");
        begin(data.path());
        for path in files.iter().map(|file| data.path().join(name).join(file)) {
            std::fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be created");
            std::fs::write(path, "mine").expect("it is new");
        }
        data
    }

    #[test]
    fn a_later_directory_of_the_user_is_not_taken_for_a_copy_of_the_state() {
        let own = [".gitignore", "bank-0-0/turns.1", "bank-0-0/state.1.part", "bank-0-0-votes.log"];
        let foreign =
            ["notes", "plan.ir", "plan.manifest", "members", "service/main.rs", "2026-10-11/notes", "unstarted"];
        for name in [NEXT, BEFORE] {
            own.iter().for_each(|file| check_unused(with_folder(name, &[file]).path()).expect(file));
            foreign.iter().for_each(|file| check_refusal(with_folder(name, &[file]).path(), name));
            check_refusal(with_folder(name, &foreign).path(), name);
        }
        check_refusal(with_folder(NEXT, &["bank-0-0/turns.1", "notes"]).path(), NEXT);
    }

    #[test]
    fn an_interrupted_commit_may_leave_any_entry() {
        let data = with_folder(NEXT, &[PLAN]);
        std::fs::write(data.path().join(data_directory::UPGRADING), "in").expect("it is new");
        check_unused(data.path()).expect("the commit is completed at the start");
    }

    #[test]
    fn a_file_of_the_user_is_not_taken_for_the_stage() {
        let data = tempfile::tempdir().expect("a directory");
        std::fs::write(data.path().join("stage"), "mine").expect("it is new");
        check_refusal(data.path(), "stage");
        std::fs::write(data.path().join("stage"), "linked").expect("it can be written");
        check_unused(data.path()).expect("it names a stage");
    }

    /// Makes `data` a data directory, by adding the folder of a process.
    fn begin(data: &Path) {
        std::fs::create_dir(data.join("bank-0-0")).expect("it is new");
        std::fs::write(data.join("bank-0-0/lock"), "").expect("it is new");
    }

    fn check_refusal(data: &Path, name: &str) {
        let refusal = check_unused(data).expect_err("the name is reserved").to_string();
        assert!(refusal.contains(&format!("`{name}`")), "{refusal}");
    }

    #[test]
    fn the_directories_of_a_run_are_new_private_and_locked() {
        let first = RunDirectory::new().expect("it can be created");
        let data = first.path().join("state");
        let second = RunDirectory::with(Some(&data), None).expect("it can be created");
        second.lock_data().expect("it is free");
        assert_ne!(first.path(), second.path());
        for path in [first.path(), second.path(), &data] {
            let mode = path.metadata().expect("it exists").permissions().mode();
            assert_eq!((mode & 0o777, is_locked(path)), (0o700, true), "{path:?}");
        }
    }

    #[test]
    fn a_directory_that_is_too_long_for_sockets_is_avoided() {
        assert_eq!(socket_directory("/var/tmp".into(), "run"), Path::new("/var/tmp"));
        assert_eq!(socket_directory("/long".repeat(20).into(), "run"), Path::new("/tmp"));
    }
}
