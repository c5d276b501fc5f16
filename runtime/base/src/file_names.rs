//! The prefix `PROCESS-MEMBER-` that the folders and logs in a data directory share.

use std::path::Path;

/// Returns what follows `PROCESS-MEMBER-` in the name of a file, if the name begins like that.
pub(crate) fn after_member(path: &Path) -> Option<&str> {
    let (_, rest) = path.file_name()?.to_str()?.split_once('-')?;
    let (member, rest) = rest.split_once('-')?;
    is_number(member).then_some(rest)
}

/// Returns whether `text` is a number as processes print it. A part of a date, such as `01`, is none.
pub(crate) fn is_number(text: &str) -> bool {
    text.parse::<u32>().is_ok_and(|number| number.to_string() == text)
}
