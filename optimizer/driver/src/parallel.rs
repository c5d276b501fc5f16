//! A parallel map, with at most one thread for each core.

use std::num::NonZero;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{Builder, available_parallelism, scope};

/// Applies `work` to each item in parallel, and returns the results in the order of the items.
pub fn each<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let made = Mutex::new(Vec::with_capacity(items.len()));
    let take = || {
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(at) else { break };
            let result = work(item);
            made.lock().expect("nobody panics with it in hand").push((at, result));
        }
    };
    let others = available_parallelism().map_or(1, NonZero::get).min(items.len()).saturating_sub(1);
    scope(|scope| {
        for _ in 0..others {
            // If no thread can be spawned, the current one does all the work.
            let _ = Builder::new().stack_size(crate::STACK_BYTES).spawn_scoped(scope, take);
        }
        take();
    });
    let mut made = made.into_inner().expect("nobody panics with it in hand");
    made.sort_by_key(|(at, _)| *at);
    made.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    use super::each;

    #[test]
    fn results_are_in_order() {
        let items: Vec<u64> = (0..1_000).collect();
        assert_eq!(each(&items, |item| item * item), items.iter().map(|item| item * item).collect::<Vec<_>>());
        assert!(each(&[] as &[u64], |item| *item).is_empty());
    }
}
