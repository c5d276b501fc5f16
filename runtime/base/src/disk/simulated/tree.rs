//! The directories of a simulated disk, and the changes of names that are not synced yet.

use super::Loss;
use super::contents::Contents;
use crate::disk::Metadata;
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

/// The index of a file or directory. It is never reused, so a removed file stays open.
pub type Inode = usize;
/// A directory, and a name in it.
type Name = (Inode, OsString);
type Names = Arc<BTreeMap<Name, Inode>>;

const ROOT: Inode = 0;

/// A creation, a removal or a rename. It survives a power failure as a whole or not at all.
#[derive(Debug)]
struct Change {
    inode: Inode,
    from: Option<Name>,
    to: Option<Name>,
    /// The file or directory that loses its name.
    unlinked: Option<Inode>,
}

impl Change {
    fn names(&self) -> impl Iterator<Item = &Name> {
        self.from.iter().chain(&self.to)
    }

    /// Returns whether no consistent file system has this change without the `earlier` one: they share a name, or that one empties
    /// the directory that this one removes, or creates the directory that this one moves an entry to.
    fn depends_on(&self, earlier: &Change) -> bool {
        earlier.names().any(|name| Some(name.0) == self.unlinked || self.names().any(|own| own == name))
            || matches!((&self.from, &self.to, &earlier.from), (Some(from), Some(to), None) if from.0 != to.0 && to.0 == earlier.inode)
    }

    fn apply(&self, names: &mut Names) {
        let names = Arc::make_mut(names);
        if let Some(from) = &self.from {
            names.remove(from);
        }
        names.extend(self.to.clone().map(|to| (to, self.inode)));
    }
}

/// A file system. Its copies share the parts that have not changed.
#[derive(Clone, Debug)]
pub struct Tree {
    /// The contents of each inode; `None` for a directory.
    inodes: Vec<Option<Arc<Contents>>>,
    cached: Names,
    stored: Names,
    /// The changes that lead from `stored` to `cached`.
    unsynced: Vec<Arc<Change>>,
}

impl Default for Tree {
    fn default() -> Tree {
        Tree { inodes: vec![None], cached: Names::default(), stored: Names::default(), unsynced: Vec::new() }
    }
}

impl Tree {
    pub fn find(&self, path: &Path) -> io::Result<Inode> {
        path.components().try_fold(ROOT, |dir, component| match component {
            _ if !self.is_dir(dir) => Err(Errno::NOTDIR.into()),
            Component::Normal(name) => Ok(*self.cached.get(&(dir, name.into())).ok_or(Errno::NOENT)?),
            Component::ParentDir => Ok(self.cached.iter().find(|(_, it)| **it == dir).map_or(ROOT, |(name, _)| name.0)),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => Ok(dir),
        })
    }

    fn find_directory(&self, path: &Path) -> io::Result<Inode> {
        Ok(Some(self.find(path)?).filter(|inode| self.is_dir(*inode)).ok_or(Errno::NOTDIR)?)
    }

    fn name(&self, path: &Path) -> io::Result<Name> {
        let (dir, name) = path.parent().zip(path.file_name()).ok_or(Errno::INVAL)?;
        Ok((self.find_directory(dir)?, name.into()))
    }

    fn entries(&self, dir: Inode) -> impl Iterator<Item = (&Name, &Inode)> {
        self.cached.range((dir, OsString::new())..(dir + 1, OsString::new()))
    }

    pub fn list(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        Ok(self.entries(self.find_directory(dir)?).map(|(name, _)| dir.join(&name.1)).collect())
    }

    pub fn is_dir(&self, inode: Inode) -> bool {
        self.inodes[inode].is_none()
    }

    pub fn metadata(&self, inode: Inode) -> Metadata {
        let (is_dir, length) = (self.is_dir(inode), self.bytes(inode).map_or(0, |bytes| bytes.len() as u64));
        Metadata { is_dir, is_file: !is_dir, length, modified: None }
    }

    pub fn bytes(&self, inode: Inode) -> io::Result<&[u8]> {
        Ok(self.inodes[inode].as_ref().ok_or(Errno::ISDIR)?.bytes())
    }

    pub fn contents_mut(&mut self, inode: Inode) -> io::Result<&mut Contents> {
        Ok(Arc::make_mut(self.inodes[inode].as_mut().ok_or(Errno::ISDIR)?))
    }

    pub fn create(&mut self, path: &Path, is_dir: bool) -> io::Result<Inode> {
        let (name, inode) = (self.name(path)?, self.inodes.len());
        if self.cached.contains_key(&name) {
            return Err(Errno::EXIST.into());
        }
        self.inodes.push((!is_dir).then(Arc::default));
        self.apply(Change { inode, from: None, to: Some(name), unlinked: None }, is_dir).map(|()| inode)
    }

    pub fn remove(&mut self, path: &Path, is_dir: bool) -> io::Result<()> {
        let inode = self.find(path)?;
        self.apply(Change { inode, from: Some(self.name(path)?), to: None, unlinked: Some(inode) }, is_dir)
    }

    pub fn rename(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let (inode, to) = (self.find(from)?, self.name(to)?);
        let unlinked = self.cached.get(&to).copied().filter(|old| *old != inode);
        self.apply(Change { inode, from: Some(self.name(from)?), to: Some(to), unlinked }, self.is_dir(inode))
    }

    /// Applies `change`, which may unlink only an empty directory if `is_dir`, and otherwise only a file.
    fn apply(&mut self, change: Change, is_dir: bool) -> io::Result<()> {
        match change.unlinked {
            Some(old) if self.is_dir(old) != is_dir => Err(if is_dir { Errno::NOTDIR } else { Errno::ISDIR }.into()),
            Some(old) if self.entries(old).next().is_some() => Err(Errno::NOTEMPTY.into()),
            _ => {
                change.apply(&mut self.cached);
                self.unsynced.push(Arc::new(change));
                Ok(())
            }
        }
    }

    /// Syncs a file or a directory, or else everything.
    pub fn sync(&mut self, inode: Option<Inode>) {
        let inodes = inode.map_or(0..self.inodes.len(), |inode| inode..inode + 1);
        self.store(&mut |change| change.names().any(|name| inodes.contains(&name.0)));
        self.inodes[inodes].iter_mut().flatten().for_each(|contents| Arc::make_mut(contents).sync());
    }

    /// Stores the selected changes, and those that they depend on. Asks about the latest change first.
    fn store(&mut self, is_selected: &mut dyn FnMut(&Change) -> bool) {
        let mut selected: Vec<Arc<Change>> = Vec::new();
        for index in (0..self.unsynced.len()).rev() {
            let change = &self.unsynced[index];
            if is_selected(change) || selected.iter().any(|later| later.depends_on(change)) {
                selected.push(self.unsynced.remove(index));
            }
        }
        selected.iter().rev().for_each(|change| change.apply(&mut self.stored));
    }

    /// Returns whether a power failure would lose nothing.
    pub fn is_synced(&self) -> bool {
        self.unsynced.is_empty() && self.inodes.iter().flatten().all(|contents| contents.is_synced())
    }

    /// Returns the file system after a crash.
    pub fn after(&self, loss: Loss) -> Tree {
        let mut tree = self.clone();
        match loss {
            Loss::Nothing => return tree,
            Loss::Everything => {}
            Loss::Data => tree.stored = tree.cached.clone(),
            Loss::AllButLastName => {
                let mut is_last = true;
                tree.store(&mut |_| std::mem::take(&mut is_last));
            }
            Loss::FirstSector => {
                tree.stored = tree.cached.clone();
                tree.unsynced_files().for_each(Contents::store_all_but_first_sector);
            }
            Loss::Random(mut state) => {
                let mut draw = |below: usize| {
                    state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                    (state >> 33) as usize % below
                };
                tree.store(&mut |_| draw(2) == 0);
                tree.unsynced_files().for_each(|contents| contents.tear(&mut draw));
            }
        }
        tree.unsynced_files().for_each(Contents::lose_power);
        Tree { cached: tree.stored.clone(), unsynced: Vec::new(), ..tree }
    }

    fn unsynced_files(&mut self) -> impl Iterator<Item = &mut Contents> {
        self.inodes.iter_mut().flatten().filter(|contents| !contents.is_synced()).map(Arc::make_mut)
    }

    /// Returns an encoding of all names and contents, by which equal file systems are recognized.
    pub fn encode(&self) -> Vec<u8> {
        let mut all = Vec::new();
        for ((dir, name), inode) in self.cached.iter() {
            let (tag, bytes) = self.inodes[*inode].as_ref().map_or((*inode, &[][..]), |file| (ROOT, file.bytes()));
            let numbers = [dir.to_le_bytes(), tag.to_le_bytes(), name.len().to_le_bytes(), bytes.len().to_le_bytes()];
            all.extend_from_slice(numbers.as_flattened());
            all.extend_from_slice(name.as_encoded_bytes());
            all.extend_from_slice(bytes);
        }
        all
    }
}
