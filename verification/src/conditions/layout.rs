//! The stated layout of each partitioned `scan`: every field must be held in exactly the way that its steps rely on.

use super::Placing;
use std::collections::BTreeMap;
use suki_certificate::{Distribution, FieldLayout, Key, Layout};
use suki_ir::{Closure, Op, OperatorId, Shape};
use suki_subset::{Accesses, FieldKind, Sharing, Value};

impl Placing<'_> {
    /// Returns the layout that is stated for a `scan`, or `None` if the certificate is checked without layouts.
    fn stated(&self, scan: OperatorId) -> Result<Option<&Layout>, String> {
        self.layouts.map(|all| all.get(&scan).ok_or_else(|| "the layout of its state is not known".into())).transpose()
    }

    /// Checks the layout of an operator without a barrier, if it is a partitioned `scan` without keys.
    pub(super) fn layout(&self, id: OperatorId) -> Result<(), String> {
        let Op::Scan { init, step } = self.op(id) else { return Ok(()) };
        if self.stream(id).shape == Shape::Keyed || *self.distribution(id) == Distribution::One {
            return Ok(());
        }
        let (Some(layout), input) = (self.stated(id)?, self.inputs(id)[0]) else { return Ok(()) };
        self.keys.over(&self.stream(input).element);
        self.has_fields(layout, [init, step], None)?;
        if self.rule(id) != crate::locks::RULE {
            let accesses = self.keys.reader().accesses(init.text(), step.text()).map_err(|it| it.to_string())?;
            return self.has_positions(layout, &accesses, input);
        }
        let locking = self.keys.reader().locking(init.text(), step.text()).map_err(|it| it.to_string())?;
        let is_locked = layout.tables() == locking.tables && layout.hashed == Some(Key::whole());
        if is_locked { Ok(()) } else { Err("its layout does not partition its tables by their locks".into()) }
    }

    /// Checks that the layout of a `scan` behind a barrier is this `sharing`. All its frequent events are routed like `frequent`.
    pub(super) fn shared_layout(
        &self,
        scan: OperatorId,
        closures: [&Closure; 2],
        sharing: &Sharing<'_>,
        frequent: OperatorId,
    ) -> Result<(), String> {
        let Some(layout) = self.stated(scan)? else { return Ok(()) };
        self.has_fields(layout, closures, Some(sharing))?;
        if sharing.copies_all_tables() { Ok(()) } else { self.has_positions(layout, &sharing.accesses, frequent) }
    }

    /// Checks the kind of layout of each field.
    fn has_fields(
        &self,
        layout: &Layout,
        [init, step]: [&Closure; 2],
        sharing: Option<&Sharing<'_>>,
    ) -> Result<(), String> {
        let fields = self.keys.subset.state_fields(init.text(), step.text()).ok_or("its state cannot be read")?;
        let fields = BTreeMap::from_iter(fields);
        if !fields.keys().eq(layout.fields.keys()) {
            return Err("its layout does not have the fields of its state".into());
        }
        for ((name, kind), stated) in fields.iter().zip(layout.fields.values()) {
            let accumulator = sharing.and_then(|it| it.accumulators().iter().find(|number| number.field == *name));
            // Without a barrier, a table that no step accesses may be held in either way.
            let is_partitioned = sharing.map(|it| it.accesses.iter().any(|(table, ..)| table == name));
            let fits = match stated {
                FieldLayout::Partitioned(_) => *kind == FieldKind::Table && is_partitioned != Some(false),
                FieldLayout::Copied => *kind != FieldKind::Ids && accumulator.is_none() && is_partitioned != Some(true),
                FieldLayout::Accumulated { merge, ty } => {
                    accumulator.is_some_and(|it| it.merge() == merge && it.ty.to_string() == *ty)
                }
                FieldLayout::Ids => *kind == FieldKind::Ids,
            };
            if !fits {
                return Err(format!("its partitions do not hold `{name}` as its layout states"));
            }
        }
        Ok(())
    }

    /// Checks that each of the `accesses` finds its entry, given the key that routes the `events`.
    fn has_positions(&self, layout: &Layout, accesses: &Accesses<'_>, events: OperatorId) -> Result<(), String> {
        let (key, mut tables) = (self.keys.of(self.hash(events)?, &Value::Element)?, layout.tables());
        match &layout.hashed {
            Some(Key::Path(path)) => {
                let fields = path.iter().map(|field| field.trim_start_matches("r#").to_string());
                tables.iter_mut().for_each(|(_, position)| position.extend(fields.clone()));
            }
            Some(_) => return Err("its layout partitions a table at several positions".into()),
            // Nothing uses the stated positions then, but a migration to another plan still merges the stated tables.
            None => {
                let found = accesses.partitioning(&key).into_iter().flatten();
                tables = found.filter(|(path, _)| tables.iter().any(|(stated, _)| stated == path)).collect();
            }
        }
        let found = accesses.are_partitioned_at(&key, &tables);
        found
            .map_err(|unknown| format!("its layout may put the entry of `{}` at another partition", unknown.expression))
    }
}
