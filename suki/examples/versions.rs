//! Versions of one program, for tests of upgrades. A copy of the executable with a digit appended is that version: so versions are
//! different files, as they are for an author, and only one is built.

use std::io::{Read, Seek, SeekFrom};
use std::process::ExitCode;
use std::sync::LazyLock;
use suki::prelude::*;

/// 1 unless a digit is appended.
static VERSION: LazyLock<u8> = LazyLock::new(|| {
    let mut last = [0];
    let mut own = std::env::current_exe().and_then(std::fs::File::open).expect("this program is there");
    own.seek(SeekFrom::End(-1)).and_then(|_| own.read_exact(&mut last)).expect("it can be read");
    if last[0].is_ascii_digit() { last[0] - b'0' } else { 1 }
});

#[suki::data]
struct Order {
    id: u64,
    item: u32,
}

#[suki::data]
struct Total {
    id: u64,
    sold: u64,
    mark: u8,
}

#[suki::process]
struct Front;
#[suki::process]
struct Store;
#[suki::external]
struct Clients;

/// Version 2 differs from version 1 in this function alone, whose text the program does not have.
fn mark() -> u8 {
    *VERSION
}

mod first {
    use super::*;

    #[suki::data]
    pub struct Stock {
        pub count: u32,
    }

    #[suki::flow]
    pub fn shop(front: Front, store: Store, clients: Clients) {
        let orders = clients.input::<Order>("requests").send(front).send(store);
        let sold = orders.key_by(|(_, order)| order.item).arrival_order().scan(
            || Stock { count: 0 },
            |stock, (client, order), out| {
                stock.count += 1;
                out.push((client, Total { id: order.id, sold: stock.count.into(), mark: mark() }));
            },
        );
        clients.output("totals", sold.values());
        clients.drive("requests", |i, rng| Order { id: i, item: rng.below(1_000) as u32 });
        clients.answer("requests", "totals", |order: &Order, total: &Total| order.id == total.id);
        clients.observe("totals", View::Bag);
    }
}

/// Version 8: version 1 with a filter after the last `send`, which renames that channel.
mod eighth {
    use super::first::Stock;
    use super::*;

    #[suki::flow]
    pub fn shop(front: Front, store: Store, clients: Clients) {
        let orders = clients.input::<Order>("requests").send(front).send(store).filter(|(_, order)| order.item > 0);
        let sold = orders.key_by(|(_, order)| order.item).arrival_order().scan(
            || Stock { count: 0 },
            |stock, (client, order), out| {
                stock.count += 1;
                out.push((client, Total { id: order.id, sold: stock.count.into(), mark: mark() }));
            },
        );
        clients.output("totals", sold.values());
        clients.drive("requests", |i, rng| Order { id: i, item: rng.below(1_000) as u32 });
        clients.answer("requests", "totals", |order: &Order, total: &Total| order.id == total.id);
        clients.observe("totals", View::Bag);
    }
}

/// Version 3: a field is wider and has another name, one is new, and so is an operator with a state.
mod third {
    use super::*;

    #[suki::data]
    struct Stock {
        #[default(30)]
        mark: u8,
        #[was(count)]
        sold: u64,
    }

    #[suki::flow]
    pub fn shop(front: Front, store: Store, clients: Clients) {
        let orders = clients.input::<Order>("requests").send(front).send(store);
        let distinct = orders.unique();
        let sold = distinct.key_by(|(_, order)| order.item).arrival_order().scan(
            || Stock { mark: mark(), sold: 0 },
            |stock, (client, order), out| {
                stock.sold += 1;
                out.push((client, Total { id: order.id, sold: stock.sold, mark: stock.mark }));
            },
        );
        clients.output("totals", sold.values());
        clients.drive("requests", |i, rng| Order { id: i, item: rng.below(1_000) as u32 });
        clients.answer("requests", "totals", |order: &Order, total: &Total| order.id == total.id);
        clients.observe("totals", View::Bag);
    }
}

fn main() -> ExitCode {
    // Version 9 is version 3 with a fault that only shows when a pod starts the store.
    let is_store = std::env::var_os("SUKI_PROCESS").is_some_and(|kind| kind == "store");
    if *VERSION == 9 && is_store && std::env::var_os("KUBERNETES_SERVICE_HOST").is_some() {
        return ExitCode::FAILURE;
    }
    match *VERSION {
        ..3 => suki::run(first::shop),
        8 => suki::run(eighth::shop),
        _ => suki::run(third::shop),
    }
}
