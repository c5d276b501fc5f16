//! The shop under SIGKILL, with callers that retry every error under the same idempotency key.
//!
//! Callers time out after a fraction of an election, so they do retry. The mock provider is slow and drops some connections, so
//! payments are retried too.

use crate::checkout::{CartClient, Inventory, Orders, Status};
use crate::running::{PATIENCE, RUN, block_on, command, kill, options, until};
use harness::Service;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use suki::service::{Pending, Value};

const CUSTOMERS: u64 = 4;
/// The name, initial stock and price of each item. The lamps run out by the seventh order of any customer.
const ITEMS: [(&str, u32, u32); 3] = [("pen", 1_000_000, 3), ("book", 1_000_000, 50), ("lamp", 4, 700)];

/// Returns the items of a customer's order, by their index.
fn basket(round: u64) -> [(usize, u32); 2] {
    [(0, 1 + (round % 5) as u32), (1 + usize::from(round % 3 == 1), 2)]
}

/// The requests that the provider has seen: their IDs and amounts, by order.
type Ledger = Mutex<BTreeMap<String, BTreeSet<(String, u64)>>>;

fn is_declined(cents: u64) -> bool {
    cents.is_multiple_of(4)
}

fn answer_payment(mut connection: TcpStream, ledger: &Ledger) -> Option<()> {
    let line = BufReader::new(&connection).lines().next()?.ok()?;
    let [id, order, cents] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
    let cents = cents.parse().ok()?;
    let is_new = ledger.lock().ok()?.entry(order.into()).or_default().insert((id.into(), cents));
    std::thread::sleep(Duration::from_millis(50));
    (!is_new || !order.ends_with('2')).then_some(())?;
    connection.write_all(if is_declined(cents) { b"declined\n" } else { b"paid\n" }).ok()
}

#[derive(Default)]
struct Progress {
    orders: AtomicU64,
    retries: AtomicU64,
    is_over: AtomicBool,
}

async fn retried<R: Value>(progress: &Progress, key: &str, call: impl Fn() -> Pending<R>) -> R {
    let began = Instant::now();
    loop {
        match call().idempotency_key(key).await {
            Ok(result) => return result,
            Err(error) => assert!(began.elapsed() < PATIENCE, "{key}: {error}"),
        }
        progress.retries.fetch_add(1, Relaxed);
    }
}

/// Places orders until the test is over. Returns their keys.
async fn shop(carts: CartClient, customer: String, progress: Arc<Progress>) -> Vec<String> {
    let mut orders = Vec::new();
    for round in (1..).take_while(|_| !progress.is_over.load(Relaxed)) {
        for (item, count) in basket(round) {
            let add = || carts.key(&customer).add(ITEMS[item].0.into(), count);
            retried(&progress, &format!("add {round} {item}"), add).await;
        }
        let order = retried(&progress, &format!("checkout {round}"), || carts.key(&customer).checkout()).await;
        assert_eq!(order, Some(format!("{customer}-{round}")), "each order is placed once");
        orders.extend(order);
        progress.orders.fetch_add(1, Relaxed);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    orders
}

fn check(kills: u32) {
    let (provider, ledger) = (TcpListener::bind("127.0.0.1:0").expect("a port"), Arc::new(Ledger::default()));
    let mut running = Service::stopped();
    let address = provider.local_addr().expect("it is bound").to_string();
    running.start(command(&running, env!("CARGO_BIN_EXE_suki-checkout")).args(RUN).env("PAYMENTS", address));
    let seen = ledger.clone();
    std::thread::spawn(move || {
        for (connection, ledger) in provider.incoming().flatten().zip(std::iter::repeat(seen)) {
            std::thread::spawn(move || answer_payment(connection, &ledger));
        }
    });
    block_on(async {
        let (carts, progress) = (CartClient::connect(options(&running)).await?, Arc::new(Progress::default()));
        let (inventory, orders) = (carts.service::<Inventory>(), carts.service::<Orders>());
        for (item, count, cents) in ITEMS {
            inventory.key(item).restock(count, cents).await?;
        }
        let hasty = carts.within(Duration::from_millis(150));
        let customers: Vec<_> = (0..CUSTOMERS)
            .map(|at| tokio::spawn(shop(hasty.clone(), format!("customer{at}"), progress.clone())))
            .collect();
        // Each member is killed alone, and then all three together.
        for round in 0..kills {
            let goal = progress.orders.load(Relaxed) + if round % 6 < 4 { 2 * CUSTOMERS } else { 0 };
            let has_failed = || customers.iter().any(|customer| customer.is_finished());
            until("orders are placed", async || progress.orders.load(Relaxed) >= goal || has_failed()).await;
            until("the member runs", async || kill(&running, round % 3)).await;
        }
        progress.is_over.store(true, Relaxed);

        let (mut sold, mut statuses) = ([0; ITEMS.len()], BTreeMap::<Status, u64>::new());
        for customer in customers {
            for (round, order) in (1..).zip(customer.await.expect("no customer fails")) {
                let has_ended = async || orders.key(&order).status().await.is_ok_and(|status| status >= Status::Paid);
                until(&format!("{order} has ended"), has_ended).await;
                let status = orders.key(&order).status().await?;
                let cents: u64 = basket(round).iter().map(|(item, count)| u64::from(ITEMS[*item].2 * count)).sum();
                let payments = ledger.lock().expect("no panic").get(&order).cloned().unwrap_or_default();
                let amounts: Vec<u64> = payments.iter().map(|(_, cents)| *cents).collect();
                assert_eq!(
                    amounts,
                    Vec::from_iter((status != Status::OutOfStock).then_some(cents)),
                    "{order}: {payments:?}"
                );
                assert!(status == Status::OutOfStock || (status == Status::Declined) == is_declined(cents), "{order}");
                basket(round).iter().filter(|_| status == Status::Paid).for_each(|(item, count)| sold[*item] += count);
                *statuses.entry(status).or_default() += 1;
            }
        }
        for ((item, stock, _), sold) in ITEMS.into_iter().zip(sold) {
            let left = u64::from(stock - sold);
            let is_returned = async || inventory.key(item).available().await.is_ok_and(|available| available >= left);
            until("cancelled orders have returned their stock", is_returned).await;
            assert_eq!(inventory.key(item).available().await?, left, "{item}");
        }
        let ledger = ledger.lock().expect("no panic").clone();
        let ids: BTreeSet<&String> = ledger.values().flatten().map(|(id, _)| id).collect();
        assert_eq!(
            ids.len() as u64,
            statuses[&Status::Paid] + statuses[&Status::Declined],
            "each payment has its own ID"
        );
        println!("{kills} kills, {:?} retries, {statuses:?}", progress.retries);
        assert!(progress.retries.load(Relaxed) > 0 && statuses.len() == 3, "{statuses:?}");
        Ok::<_, suki::Error>(())
    })
    .expect("every patient call is answered");
}

#[test]
fn kills_lose_and_repeat_no_order_payment_or_stock() {
    check(6);
}

#[test]
#[ignore = "campaign: kills processes 200 times"]
fn a_long_campaign_of_kills_loses_and_repeats_nothing() {
    check(200);
}
