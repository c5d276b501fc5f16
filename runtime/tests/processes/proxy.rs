//! A proxy that cuts connections.

use std::io::Read;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use suki_runtime::client::rng::Rng;

/// Forwards connections to `to`, and cuts each after a few thousand bytes in one of its directions, wherever that is.
/// Returns how often it has cut.
pub fn cutting(at: &Path, to: PathBuf, mut random: Rng) -> Arc<AtomicU64> {
    let listener = UnixListener::bind(at).expect("the folder can be written");
    let cuts = Arc::new(AtomicU64::new(0));
    let counted = cuts.clone();
    std::thread::spawn(move || {
        while let Ok((one, _)) = listener.accept() {
            let Ok(other) = UnixStream::connect(&to) else { continue };
            let pairs = [(&one, &other), (&other, &one)].map(|(from, to)| (from.try_clone(), to.try_clone()));
            for (from, to) in pairs {
                let (from, to) = (from.expect("a handle"), to.expect("a handle"));
                let (allowed, cuts) = (60 + random.below(20_000), counted.clone());
                std::thread::spawn(move || {
                    if forward(&from, &to, allowed) {
                        cuts.fetch_add(1, Ordering::Relaxed);
                    }
                });
            }
        }
    });
    cuts
}

/// Until so many bytes have gone through, or the connection ends. Whether it was cut.
fn forward(from: &UnixStream, mut to: &UnixStream, allowed: u64) -> bool {
    let cut = std::io::copy(&mut from.take(allowed), &mut to).is_ok_and(|count| count == allowed);
    let _ = from.shutdown(std::net::Shutdown::Both);
    let _ = to.shutdown(std::net::Shutdown::Both);
    cut
}
