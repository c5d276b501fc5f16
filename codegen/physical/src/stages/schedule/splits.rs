//! The parts of the schedule for files with `#[split]`.

use super::Builder;
use serde_json::{Value, json};
use suki_ir::scope::split;
use suki_ir::{LocationId, Op, OperatorId, Stream, TickKind};

impl Builder<'_> {
    fn file_index(&self, read: OperatorId) -> Option<usize> {
        self.files.iter().position(|file| *file == read)
    }

    /// Returns the location and the origins of a split `window` as the clock sees it, which has its watermark.
    pub(super) fn entry_at_clock(&self, id: OperatorId) -> Option<(LocationId, Value)> {
        let read = split::source(&self.stages.written, id).filter(|_| self.plan.is_split_window(id))?;
        let cutter = self.stages.splits[&read];
        Some((self.plan.at(cutter), json!({ "files": [self.file_index(cutter)] })))
    }

    /// Describes each split `read_from`, and adds the channels for its blocks and for the reports on them.
    pub(super) fn split_inputs(&mut self) -> Vec<Value> {
        let (plan, stages) = (self.plan, self.stages);
        let describe = |(read, cutter): (&OperatorId, &OperatorId)| {
            let (helper, root, name) = ([plan.at(*read)], [plan.at(*cutter)], plan.label(*read));
            let blocks = self.control(&format!("{name}_blocks"), &root, &helper)[0];
            let reports = self.control(&format!("{name}_reports"), &helper, &root)[0];
            let is_fed = |id: &OperatorId| plan.enters_epoch(*id) && split::source(&stages.written, *id) == Some(*read);
            let windows: Vec<Value> = plan.order().filter(is_fed).filter_map(|id| self.split_window(id)).collect();
            json!({
                "cutter": self.file_index(*cutter), "parser": self.file_index(*read), "blocks": blocks, "reports": reports,
                "feeds_whole": plan.order().filter(is_fed).count() > windows.len(), "windows": windows,
            })
        };
        stages.splits.iter().filter(|(id, _)| plan.inputs(**id).is_empty()).map(describe).collect()
    }

    fn split_window(&self, id: OperatorId) -> Option<Value> {
        let (plan, scope) = (self.plan, self.plan.scope(id)?);
        let TickKind::Windows { size_ms, late_after_ms, .. } = plan.program.tick_kind(scope) else { return None };
        let late = plan.edges(id).iter().filter(|edge| *plan.op(edge.reader) == Op::Late);
        let gathers =
            late.flat_map(|late| plan.edges(late.reader)).map(|edge| plan.topology.channel(edge.reader).number);
        Some(json!({
            "operator": id.0, "scope": self.index(scope), "size_ms": size_ms, "late_after_ms": late_after_ms,
            "late": gathers.collect::<Vec<_>>(),
        }))
    }

    /// Describes each split `write_to`. `streams` are those of the written program.
    pub(super) fn split_outputs(&self, streams: &[Stream]) -> Vec<Value> {
        let (plan, number) = (self.plan, |id: OperatorId| self.plan.topology.channel(id).number);
        let describe = |(write, formatter): (&OperatorId, &OperatorId)| {
            Some(json!({
                "writer": write.0, "formatter": formatter.0,
                "rows": number(*plan.inputs(*write).first()?),
                "dealt": split::ordering_exchange(&self.stages.written, streams, *write).map(number),
            }))
        };
        self.stages.splits.iter().filter_map(describe).collect()
    }
}
