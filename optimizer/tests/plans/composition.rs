//! Rewrites across maps.

use crate::support::plan::{Ask, assert_refused};
use crate::support::read;
use suki_optimizer::Outcome;

const PHOTOS: &str = r#"
    struct Photo { size: u32, pixels: u64 }
    fn score(mut n: u64) -> u64 { while n > 9 { n /= 3; } 7 / n }
    process p; external clients;
    let scored = clients.input::<Photo>("in").send(p).map(#[cost_ns(2_000)] |(c, photo)| (c, (photo.size, score(photo.pixels))));
    #[selectivity(0.05)] let shown = scored.filter(|(_, x)| x.0 << 8 > 0);
    clients.output("out", shown);"#;

#[test]
fn a_map_that_may_panic_does_not_move_before_its_filter() {
    let Outcome { plan, certificate, .. } = Ask::machines(1).checked(PHOTOS);
    assert_refused(&plan, &read(PHOTOS).0, &certificate, "cannot move");
}
