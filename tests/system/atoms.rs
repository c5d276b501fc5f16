//! The cart of `examples/epochs` as real processes behind the HTTP gateway, while they are killed.
//!
//! Each shopper has an item of its own and waits for every reply, so a serial execution determines all replies. They change if a
//! checkout or an erasure is lost, repeated, applied to only the carts or the stock, or not seen by the next request.

use crate::ask::start;
use crate::support::{fresh, in_rust, root};
use harness::{Service, Signal, wait_until};
use serde_json::{Value, json};
use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};

/// The stock of each item in the example.
const STOCK: u64 = 100;

/// Buys more than the stock of an item, and requests six kills meanwhile.
fn shop(cart: &Service, item: u64, kills: &SyncSender<()>) {
    for buyer in 0..STOCK + 2 {
        if buyer % 17 == 3 + 8 * item {
            kills.send(()).expect("the test is running");
        }
        let is_refused =
            |op: Value| cart.call_at("requests", &json!({ "user": 1_000 * item + buyer, "op": op }))["refused"] == true;
        if buyer % 10 == 0 {
            let erased = [json!({ "Add": item }), json!("Erase"), json!("Checkout")].map(is_refused);
            assert_eq!(erased, [false; 3], "an erased cart takes nothing");
        }
        // The second checkout finds the cart empty, unless the first was refused.
        let bought = [json!({ "Add": item }), json!("Checkout"), json!("Checkout")].map(is_refused);
        assert_eq!(bought, [false, buyer >= STOCK, buyer >= STOCK], "buyer {buyer}");
    }
}

fn check_cart(program: &Path, test: &str) {
    let cart = &start(program, "cart", &fresh(test), &["--plan", "source", "--data", "state"]);
    std::thread::scope(|threads| {
        let (kills, requested) = sync_channel(0);
        for (item, kills) in [(0, kills.clone()), (1, kills)] {
            threads.spawn(move || shop(cart, item, &kills));
        }
        for ((), victim) in requested.into_iter().zip(["stock", "carts", "orders", "front"].into_iter().cycle()) {
            wait_until(victim, || cart.signal(Signal::KILL, &format!("/bin/{victim}")) > 0);
        }
    });
}

#[test]
#[ignore = "slow: kills processes under load"]
fn checkouts_and_erasures_are_serializable_across_kills() {
    check_cart(&in_rust("suki-epochs"), "atoms-rust");
}

#[test]
#[ignore = "campaign: builds the example"]
fn long_campaign_of_the_generated_cart() {
    check_cart(&root().join("examples/epochs/cart.ir"), "atoms-ir");
}
