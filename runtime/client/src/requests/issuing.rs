//! Adds a request, which is awaited only if the workload expects an answer to it.

use super::Requests;
use crate::limits::OPTIONAL_MAX;
use crate::workload::Workload;

impl<W: Workload> Requests<W> {
    /// Creates request `i`, whose number is new to all clients and which is due at `due_ns`. It is outstanding if it
    /// expects an answer. None: too many are outstanding.
    #[inline]
    pub fn issue(&mut self, workload: &W, i: u64, invoked: u64, due_ns: u64, now_ns: u64) -> Option<&W::Request> {
        let request = self.first_request(workload, i, |call| workload.request(&call, &mut self.rng(i)));
        self.submit(workload, request, i, invoked, due_ns, now_ns)
    }

    /// Like [`Self::issue`], for a request that was created elsewhere.
    #[inline]
    pub(crate) fn submit(
        &mut self,
        workload: &W,
        request: W::Request,
        i: u64,
        invoked: u64,
        due_ns: u64,
        now_ns: u64,
    ) -> Option<&W::Request> {
        if !workload.expects_answer(&request) {
            return Some(self.one_way.insert(request));
        }
        let is_optional = workload.may_stay_open(&request);
        let slot = self.adopt(workload, request, i, invoked, due_ns, now_ns)?;
        if is_optional {
            self.make_optional(slot);
        }
        self.request(slot)
    }

    /// Marks the new request `i` as one that the workload cannot make again. Its retries are exact copies, so it follows no redirect.
    pub(crate) fn set_verbatim(&mut self, i: u64) {
        if let Some(Some(waiting)) = self.slots.get_mut(self.newest) {
            waiting.is_verbatim |= waiting.i == i;
        }
    }

    /// Waits no longer for the request in `slot`, the newest. If an answer comes, it is recognised.
    fn make_optional(&mut self, slot: usize) {
        if self.optional.len() == OPTIONAL_MAX
            && let Some(oldest) = self.optional.front().copied()
            && let Some(waiting) = self.release(oldest)
        {
            self.has_forgotten = true;
            self.forgotten.extend((!waiting.is_given_up).then_some((waiting.invoked, waiting.request)));
        }
        self.numbers.pop_back();
        self.optional.push_back(slot);
        if let Some(waiting) = &mut self.slots[slot] {
            waiting.is_optional = true;
        }
    }
}
