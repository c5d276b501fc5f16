//! The `.ir` files in the folders that the editor has open.

use super::uri::path;
use serde_json::Value;
use std::collections::VecDeque;
use std::path::PathBuf;

/// The directory entries that one search visits, since an editor may have opened a home directory.
const ENTRIES_MAX: usize = 200_000;

/// Returns the folders in the parameters of `initialize`.
pub fn folders(parameters: &Value) -> Vec<PathBuf> {
    let listed = parameters["workspaceFolders"].as_array().into_iter().flatten().map(|folder| &folder["uri"]);
    let uris = listed.chain([&parameters["rootUri"]]).filter_map(|uri| uri.as_str()?.parse().ok());
    let mut folders: Vec<PathBuf> = uris.map(|uri| path(&uri).into()).collect();
    folders.dedup();
    folders
}

/// Returns the paths of the `.ir` files below `folders`, except in hidden directories and in caches such as Cargo's `target`.
pub fn programs(folders: &[PathBuf]) -> Vec<String> {
    let (mut found, mut open, mut left) = (Vec::new(), VecDeque::from(folders.to_vec()), ENTRIES_MAX);
    while let Some(folder) = open.pop_front().filter(|_| left > 0) {
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten().take(left) {
            left -= 1;
            let (path, is_hidden) = (entry.path(), entry.file_name().as_encoded_bytes().starts_with(b"."));
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                open.extend((!is_hidden && !path.join("CACHEDIR.TAG").exists()).then_some(path));
            } else if path.extension().is_some_and(|extension| extension == "ir") {
                found.extend(path.to_str().map(str::to_string));
            }
        }
    }
    found
}
