//! A plan that supports incremental changes. Each change takes time proportional to its size, and can be undone.

use super::undoable_tally::UndoableTally;
use crate::problem::{IdVec, Implementation, Plan, Problem, SiteId, StreamId, WayId};
use crate::relaxation::Relaxation;

/// A mutable plan with its costs. Sites are reference counted: one is filled when it gets its first reader, and emptied when it loses
/// its last.
pub struct IncrementalPlan<'a> {
    relaxation: &'a Relaxation<'a>,
    /// The chosen way for each site.
    pub ways: IdVec<SiteId, WayId>,
    /// The total cost of the chosen ways.
    pub totals: UndoableTally,
    /// For each site, the way to use if it has none whose needs are already filled.
    pub fallback: IdVec<SiteId, WayId>,
    /// The number of readers of each site.
    readers: IdVec<SiteId, u32>,
    /// For each stream whose operator may run in one place only, the number of places where it runs.
    runs: IdVec<StreamId, u32>,
    /// The number of those streams that run in more than one place.
    multiple: u32,
    log: Vec<Undo>,
    /// True if a chosen way needs a site that cannot be filled.
    has_unfillable_site: bool,
}

/// An entry of the undo log, with the value before a change.
enum Undo {
    Way(SiteId, WayId),
    Readers(SiteId, u32),
    Runs(StreamId, u32),
}

impl<'a> IncrementalPlan<'a> {
    /// Starts from a plan.
    pub fn of(relaxation: &'a Relaxation<'a>, plan: &Plan, fallback: IdVec<SiteId, WayId>) -> Self {
        let problem = relaxation.problem;
        let mut draft = Self {
            relaxation,
            ways: IdVec::filled(WayId::NONE, plan.0.len()),
            totals: UndoableTally::new(problem),
            fallback,
            readers: IdVec::filled(0, plan.0.len()),
            runs: IdVec::filled(0, problem.is_single.len()),
            multiple: 0,
            log: Vec::new(),
            has_unfillable_site: false,
        };
        problem.roots.iter().for_each(|root| draft.readers[*root] += 1);
        for (site, way) in plan.used() {
            draft.put(site, way);
            problem.needs(way).iter().for_each(|need| draft.readers[*need] += 1);
        }
        draft.settle();
        draft
    }

    fn problem(&self) -> &'a Problem {
        self.relaxation.problem
    }

    /// Commits all changes, so that they can no longer be undone.
    pub fn settle(&mut self) {
        self.log.clear();
        self.totals.settle();
    }

    /// Undoes all changes since the last commit.
    pub fn undo(&mut self) {
        while let Some(before) = self.log.pop() {
            match before {
                Undo::Way(site, way) => self.ways[site] = way,
                Undo::Readers(site, readers) => self.readers[site] = readers,
                Undo::Runs(stream, runs) => self.set_runs(stream, runs),
            }
        }
        self.has_unfillable_site = false;
        self.totals.undo(self.relaxation.problem);
    }

    /// Fills a used site in another way, and updates its inputs. Returns whether the result is a valid plan.
    pub fn switch(&mut self, site: SiteId, way: WayId) -> bool {
        self.replace(site, way);
        self.is_valid()
    }

    /// Runs the operator of a stream at `to` instead of `from`. Returns whether the result is a valid plan.
    pub fn relocate(&mut self, from: SiteId, (to, way): (SiteId, WayId)) -> bool {
        let problem = self.problem();
        let stream = problem.sites[from].stream;
        let source = |draft: &Self, site: SiteId| -> Option<WayId> {
            let mut ways = problem.ways(site).filter(|way| problem.means(*way) == Implementation::Move);
            ways.find(|way| problem.needs(*way) == [to]).filter(|way| draft.ways[site] != *way)
        };
        // Hold a temporary reference, so that the site stays filled while its readers are redirected.
        self.acquire(to, Some(way));
        if self.ways[to] != way {
            self.replace(to, way);
        }
        for site in &self.relaxation.sites[stream] {
            let now = self.ways[*site];
            if *site != to && now != WayId::NONE && *site != from && problem.needs(now) == [from] {
                let Some(way) = source(self, *site) else { continue };
                self.replace(*site, way);
            }
        }
        if self.ways[from] != WayId::NONE && problem.means(self.ways[from]).runs() {
            let Some(way) = source(self, from) else { return false };
            self.replace(from, way);
        }
        self.release(to);
        self.is_valid()
    }

    /// Returns whether the uncommitted changes leave no needed site unfilled, duplicate no operator that must be single, and add no
    /// cycle.
    fn is_valid(&self) -> bool {
        !self.has_unfillable_site
            && (self.multiple == 0 || self.multiply_placed().next().is_none())
            && self.log.iter().all(|before| !matches!(before, Undo::Way(site, _) if self.is_on_cycle(*site)))
    }

    /// Returns the streams whose operators must run in one place, but run in several after the uncommitted changes.
    pub fn multiply_placed(&self) -> impl Iterator<Item = StreamId> + '_ {
        self.log.iter().filter_map(|before| match before {
            Undo::Runs(stream, _) if self.runs[*stream] > 1 => Some(*stream),
            _ => None,
        })
    }

    /// Returns whether `start` depends on itself. A cycle lies within one strongly connected component, so only that is searched.
    fn is_on_cycle(&self, start: SiteId) -> bool {
        let (problem, group) = (self.problem(), self.relaxation.group(start));
        if self.ways[start] == WayId::NONE || !self.relaxation.is_circular[self.ways[start]] {
            return false;
        }
        let mut seen = vec![];
        let mut stack = vec![start];
        while let Some(site) = stack.pop() {
            for need in problem.strong_needs(self.ways[site]) {
                if *need == start {
                    return true;
                }
                if self.relaxation.group(*need) == group && !seen.contains(need) {
                    seen.push(*need);
                    stack.push(*need);
                }
            }
        }
        false
    }

    fn replace(&mut self, site: SiteId, way: WayId) {
        let (problem, before) = (self.problem(), self.ways[site]);
        self.clear(site);
        self.put(site, way);
        problem.needs(way).iter().for_each(|need| self.acquire(*need, None));
        problem.needs(before).iter().for_each(|need| self.release(*need));
    }

    /// Adds a reader to a site. An empty site is filled, with `way` if one is given, and so are its inputs.
    fn acquire(&mut self, site: SiteId, way: Option<WayId>) {
        // Most are filled already, and need no list.
        let mut stack = Vec::new();
        let mut next = Some((site, way));
        while let Some((site, way)) = next.take().or_else(|| stack.pop()) {
            self.log.push(Undo::Readers(site, self.readers[site]));
            self.readers[site] += 1;
            if self.ways[site] == WayId::NONE {
                let way = way.unwrap_or_else(|| self.best(site));
                if way == WayId::NONE {
                    self.has_unfillable_site = true;
                    continue;
                }
                self.put(site, way);
                stack.extend(self.problem().needs(way).iter().map(|need| (*need, None)));
            }
        }
    }

    /// Removes a reader from a site. A site without readers is emptied, and releases its inputs.
    fn release(&mut self, site: SiteId) {
        let mut stack = Vec::new();
        let mut next = Some(site);
        while let Some(site) = next.take().or_else(|| stack.pop()) {
            self.log.push(Undo::Readers(site, self.readers[site]));
            self.readers[site] -= 1;
            if self.readers[site] == 0 && self.ways[site] != WayId::NONE {
                stack.extend(self.problem().needs(self.ways[site]));
                self.clear(site);
            }
        }
    }

    /// Returns the way for an empty site: the cheapest whose needs are already filled, or else the fallback.
    fn best(&self, site: SiteId) -> WayId {
        let problem = self.problem();
        let stream = problem.sites[site].stream;
        let runs_elsewhere = problem.is_single[stream] && self.runs[stream] > 0;
        let allowed = problem.ways(site).filter(|way| !(runs_elsewhere && problem.means(*way).runs()));
        let there = |way: &WayId| problem.needs(*way).iter().all(|need| self.ways[*need] != WayId::NONE);
        let work = |way: &WayId| problem.amounts(*way).iter().map(|amount| amount.total_ns).sum::<f64>();
        let ready = allowed.filter(there).map(|way| (work(&way), way));
        let cheapest = ready.min_by(|one, other| one.0.total_cmp(&other.0));
        cheapest.map_or(self.fallback[site], |(_, way)| way)
    }

    fn put(&mut self, site: SiteId, way: WayId) {
        self.log.push(Undo::Way(site, self.ways[site]));
        self.ways[site] = way;
        self.totals.change(self.relaxation.problem, (site, way), true);
        self.count_run(site, way, 1);
    }

    fn clear(&mut self, site: SiteId) {
        let way = std::mem::replace(&mut self.ways[site], WayId::NONE);
        self.log.push(Undo::Way(site, way));
        self.totals.change(self.relaxation.problem, (site, way), false);
        self.count_run(site, way, -1);
    }

    fn count_run(&mut self, site: SiteId, way: WayId, sign: i32) {
        let problem = self.problem();
        let stream = problem.sites[site].stream;
        if problem.is_single[stream] && problem.means(way).runs() {
            self.log.push(Undo::Runs(stream, self.runs[stream]));
            self.set_runs(stream, self.runs[stream].wrapping_add_signed(sign));
        }
    }

    fn set_runs(&mut self, stream: StreamId, runs: u32) {
        let before = std::mem::replace(&mut self.runs[stream], runs);
        self.multiple = self.multiple + u32::from(runs > 1) - u32::from(before > 1);
    }
}
