//! The layout of partitioned state, as a certificate states it.

use crate::Key;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_ir::OperatorId;

/// The layout of each unkeyed `scan` that a plan partitions.
pub type Layouts = BTreeMap<OperatorId, Layout>;

/// The way in which the partitions of a `scan` together hold its state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layout {
    /// The fields of the state by their paths, which are joined by dots. The state itself has the empty path.
    pub fields: BTreeMap<String, FieldLayout>,
    /// The part of the value at each table's position whose hash selects the partition. It is usually the whole value.
    ///
    /// It is `None` if the plan's channels do not show it. No entry can then be migrated to this plan.
    pub hashed: Option<Key>,
}

/// The way in which partitions hold one field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FieldLayout {
    /// A table. Each entry is at one partition, which the value at this position in its key determines.
    Partitioned(Vec<String>),
    /// All partitions have the same value.
    Copied,
    /// A number whose value is the merge of the values of all partitions.
    Accumulated {
        /// The name of the merge, such as `sum`.
        merge: String,
        /// The type of the number.
        ty: String,
    },
    /// A `UniqueIds`, from which each partition issues its own IDs.
    Ids,
}

impl Layout {
    /// Lists the path of each partitioned table, with the position in its keys.
    pub fn tables(&self) -> Vec<(Vec<String>, Vec<String>)> {
        let table = |(name, layout): (&String, &FieldLayout)| {
            let FieldLayout::Partitioned(position) = layout else { return None };
            Some((name.split('.').filter(|field| !field.is_empty()).map(String::from).collect(), position.clone()))
        };
        self.fields.iter().filter_map(table).collect()
    }

    /// Lists the path, the merge and the type of each accumulator.
    pub fn accumulators(&self) -> Vec<[&str; 3]> {
        let all = self.fields.iter().filter_map(|(name, layout)| {
            let FieldLayout::Accumulated { merge, ty } = layout else { return None };
            Some([name, merge, ty].map(String::as_str))
        });
        all.collect()
    }
}
