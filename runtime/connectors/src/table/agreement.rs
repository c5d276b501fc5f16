//! Checks that the files of a directory are parts of one table, with the same columns and the same decimal signs.

use super::READ_A_STRUCT;
use super::layout::Layout;
use super::number::Decimal;
use crate::{listed, plain};
use std::collections::BTreeMap;

/// The properties of the files that have been opened so far.
#[derive(Clone, Debug, Default)]
pub struct Agreement {
    /// Each distinct set of columns, after the first file that has it.
    tables: Vec<(String, Columns)>,
    /// The decimal sign of each column, by its field or its position, with the separator of the file that has settled it.
    signs: BTreeMap<String, (Decimal, u8)>,
    /// The normalized first element that looked like a header, after its file.
    apparent_header: Option<(String, Vec<String>)>,
}

#[derive(Clone, Debug, PartialEq)]
struct Columns {
    /// The normalized names in the header. Empty without one.
    names: Vec<String>,
    /// The fields that have a column. Empty if columns are read by position.
    fields: Vec<String>,
    /// The number of cells in a row, if columns are read by position and rows cannot differ in length.
    width: Option<usize>,
}

/// Adds the file at `path` to the agreement of the `previous` one, and returns its layout with the result.
///
/// A column whose decimal sign differs is [disputed](Decimal::Disputed) and not refused here, because it may be read as text. One that
/// shows no sign gets the one that the numbers of an earlier file have shown, unless another separator suggests another locale.
///
/// # Errors
/// Fails if its columns conflict with those of an earlier file.
pub fn join(path: &str, mut layout: Layout, previous: Option<&Layout>) -> Result<Layout, String> {
    let mut agreement = previous.map(|previous| previous.agreement.clone()).unwrap_or_default();
    let mut names: Vec<String> = layout.header.iter().map(|name| plain(name)).collect();
    if !layout.has_header && !names.is_empty() {
        names.sort_unstable();
        match &agreement.apparent_header {
            Some((other_path, other)) if *other == names => {
                let cells = listed(layout.header.iter().map(String::as_str));
                return Err(format!(
                    "its first row {cells} looks like a header, and repeats that of {other_path}. {READ_A_STRUCT}"
                ));
            }
            Some(_) => names.clear(),
            None => agreement.apparent_header = Some((path.into(), std::mem::take(&mut names))),
        }
    }
    let own = Columns {
        names,
        fields: layout.columns.iter().map(|(field, _)| field.clone()).collect(),
        width: layout.width.filter(|_| layout.columns.is_empty() && !layout.is_list),
    };
    if agreement.tables.iter().all(|(_, other)| *other != own) {
        agreement.tables.iter().try_for_each(|(other_path, other)| own.check(other, other_path))?;
        agreement.tables.push((path.into(), own));
    }
    for (at, decimal) in layout.decimals.iter_mut().enumerate() {
        let column = match layout.columns.iter().find(|(_, own)| *own == at) {
            Some((field, _)) => field.clone(),
            None if layout.columns.is_empty() => at.to_string(),
            None => continue,
        };
        let (earlier, separator) =
            agreement.signs.get(&column).copied().unwrap_or((Decimal::Unknown, layout.separator));
        match (earlier.of("", true), decimal.of("", true)) {
            (Some(sign), own) if own.is_some_and(|own| own != sign) => *decimal = Decimal::Disputed(sign),
            (Some(sign), _) if earlier == Decimal::Known(sign) && separator == layout.separator => *decimal = earlier,
            (Some(sign), None) => *decimal = Decimal::Disputed(sign),
            _ => _ = agreement.signs.insert(column, (*decimal, layout.separator)),
        }
    }
    Ok(Layout { agreement, ..layout })
}

impl Columns {
    fn check(&self, other: &Columns, other_path: &str) -> Result<(), String> {
        const FIX: &str = "Give all files of the directory the same columns";
        let fix = match (self.width, other.width) {
            _ if self.has_renamed(other) || other.has_renamed(self) => FIX.to_string(),
            _ if !self.fields.is_empty() || !other.fields.is_empty() => return Ok(()),
            _ if !self.names.is_empty() && !other.names.is_empty() => match self.names == other.names {
                true => return Ok(()),
                false => format!("{FIX}, or read a struct, whose fields find their columns by name"),
            },
            (Some(own), Some(earlier)) if own != earlier => {
                return Err(format!("the number of columns is {own} here and {earlier} in {other_path}. {FIX}"));
            }
            _ => return Ok(()),
        };
        let [own, earlier] = [self, other].map(|columns| listed(columns.names.iter().map(String::as_str)));
        Err(format!("its columns are {own}, but those of {other_path} are {earlier}. {fix}"))
    }

    /// Returns whether a field of `other` has no column here, while another column has appeared. An optional field would lose its values.
    fn has_renamed(&self, other: &Columns) -> bool {
        other.fields.iter().any(|field| !self.fields.contains(field))
            && self.names.iter().any(|name| !name.is_empty() && !other.names.contains(name))
    }
}
