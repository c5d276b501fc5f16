// Generated from `ir/std/pool.ir` by `SUKI_BLESS=1 cargo test --test tidy protocols`. Do not edit.

const WINDOW: usize = 32;                            // unanswered jobs of one worker, at most

/// The workers that accept jobs after `number` changes. Each has the number of the change by which it last joined.
#[suki::data]
struct Staff<W> { number: u64, workers: BTreeMap<MemberId<W>, u64> }

/// The changes of the cluster so far.
#[suki::data]
struct Roll<W> { present: Staff<W>, wanted: Vec<MemberId<W>> }

impl<W: AnyMembers> Roll<W> {
    /// Starts with the founders, because a cluster without `#[rejoin]` reports no changes.
    fn new() -> Self {
        let wanted: Vec<MemberId<W>> = (0..W::founders() as u32).map(MemberId::new).collect();
        Roll { present: Staff { number: 0, workers: wanted.iter().map(|slot| (*slot, 0)).collect() }, wanted }
    }

    fn after(&mut self, change: Change<W>) -> Staff<W> {
        self.present.number += 1;
        match change {
            Change::Joined(slot, _) => self.present.workers.extend([(slot, self.present.number)]),
            Change::Lost(slot) => self.present.workers.retain(|other, _| *other != slot),
            Change::Wanted { slots, .. } => self.wanted = slots,
        }
        let mut staff = self.present.clone();
        staff.workers.retain(|slot, _| self.wanted.contains(slot));
        staff
    }
}

#[suki::data]
enum Event<W, Job, Output> { Submitted(Job), Done(MemberId<W>, u64, Output), Staffed(Staff<W>) }

#[suki::data]
enum Action<W, Job, Output> { Assign(MemberId<W>, u64, Job), Finish(Output) }

#[suki::data]
struct Worker { since: u64, jobs: BTreeSet<u64> }

#[suki::data]
struct Pool<W, Job> {
    next: u64,                                       // the ID of the next job
    open: BTreeMap<u64, Job>,                        // the jobs without a result
    waiting: BTreeSet<u64>,                          // the open jobs that are not assigned to a worker
    changes: u64,                                    // the number of the latest `Staff`
    workers: BTreeMap<MemberId<W>, Worker>,
}

impl<W: AnyMembers, Job: Data> Pool<W, Job> {
    fn new() -> Self {
        let (open, waiting) = (BTreeMap::new(), BTreeSet::new());
        let mut pool = Pool { next: 0, open, waiting, changes: 0, workers: BTreeMap::new() };
        pool.restaff(Roll::new().present);
        pool
    }

    fn step<Output: 'static>(&mut self, event: Event<W, Job, Output>, out: &mut Vec<Action<W, Job, Output>>) {
        match event {
            Event::Submitted(job) => {
                self.open.insert(self.next, job);
                self.waiting.insert(self.next);
                self.next += 1;
            }
            Event::Done(slot, id, output) => {
                if let Some(worker) = self.workers.get_mut(&slot) {
                    worker.jobs.remove(&id);
                }
                self.waiting.remove(&id);
                out.extend(self.open.remove(&id).map(|_| Action::Finish(output)));
            }
            // A union may reorder its elements.
            Event::Staffed(staff) if staff.number < self.changes => {}
            Event::Staffed(staff) => self.restaff(staff),
        }
        self.assign(out);
    }

    /// Takes the jobs back from each worker that has left or joined again, because they or their results may be lost.
    fn restaff(&mut self, staff: Staff<W>) {
        self.changes = staff.number;
        for (slot, worker) in std::mem::take(&mut self.workers) {
            if staff.workers.get(&slot) == Some(&worker.since) {
                self.workers.insert(slot, worker);
            } else {
                self.waiting.extend(worker.jobs.into_iter().filter(|id| self.open.contains_key(id)));
            }
        }
        for (slot, since) in staff.workers {
            self.workers.entry(slot).or_insert(Worker { since, jobs: BTreeSet::new() });
        }
    }

    /// Hands out the oldest waiting jobs while some worker has room.
    fn assign<Output: 'static>(&mut self, out: &mut Vec<Action<W, Job, Output>>) {
        while let Some(id) = self.waiting.first().copied() {
            let least_busy = self.workers.iter_mut().min_by_key(|(_, worker)| worker.jobs.len());
            let Some((slot, worker)) = least_busy.filter(|(_, worker)| worker.jobs.len() < WINDOW) else { return };
            self.waiting.remove(&id);
            worker.jobs.insert(id);
            out.extend(self.open.get(&id).map(|job| Action::Assign(*slot, id, job.clone())));
        }
    }
}

/// The argument `work` of `pool`.
struct PoolWork<Job, Output>(Box<dyn Fn(Job) -> Output + Send + Sync>);

fn perform<Job: Data, Output: 'static>(job: Job) -> Output {
    let compute: fn(Job) -> Output = |x0| given(|f: &PoolWork<Job, Output>| f.0(x0));
    compute(job)
}
