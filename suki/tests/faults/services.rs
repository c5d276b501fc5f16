//! Two versions of a service that compute different results, and services that must fail.

use crate::Subject;
use suki_runtime::simulation::Machine;

pub mod first {
    use std::time::Duration;
    use suki::{Context, Services};

    #[suki::data]
    #[derive(Default)]
    struct Account {
        total: u64,
    }

    #[suki::service(key = u64)]
    impl Account {
        pub fn charge(&mut self) -> u64 {
            self.total += 1;
            self.total
        }

        pub fn charge_later(&mut self, cx: &mut Context<Self>, other: u64) {
            cx.after(Duration::from_millis(300)).charge();
            cx.to::<Self>(other).charge();
        }

        pub fn total(&self) -> u64 {
            self.total
        }
    }

    pub fn services() -> Services {
        Account::service().workload(|calls, rng| match (calls.to::<Account>(rng.below(8)), rng.next_u64() % 4) {
            (account, 0) => account.total(),
            (account, 1) => account.charge_later(rng.below(8)),
            (account, _) => account.charge(),
        })
    }
}

pub mod second {
    use suki::{Context, Services};

    #[suki::data]
    #[derive(Default)]
    struct Ledger {
        #[default(7)]
        bonus: u64,
        #[was(total)]
        sum: u64,
    }

    #[suki::service(name = "Account", key = u64)]
    impl Ledger {
        pub fn charge(&mut self) -> u64 {
            self.sum += 1_000;
            self.sum
        }

        pub fn charge_later(&mut self, cx: &mut Context<Self>, other: u64) {
            cx.to::<Self>(other).charge();
        }

        pub fn total(&self) -> u64 {
            self.sum + self.bonus
        }
    }

    pub fn services() -> Services {
        Ledger::service()
    }
}

/// Its replicas differ in a way that only their digests show.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
struct Skewed {
    is_first: bool,
}

impl PartialEq for Skewed {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

suki::transparent!(Skewed);

#[suki::data(partial)]
#[derive(Default)]
struct Marks {
    all: Vec<Skewed>,
}

#[suki::service(name = "Account", key = u64)]
impl Marks {
    pub fn mark(&mut self) {
        self.all.push(Skewed { is_first: Machine::current().is_some_and(|machine| machine.name == "nodes/0/0") });
    }
}

#[test]
fn a_replica_with_another_digest_stops() {
    let services = Marks::service().workload(|calls, rng| calls.to::<Marks>(rng.next_u64() % 64).mark());
    // Only long seeds, such as the first of these, reach a comparison.
    let report = Subject::new(services, None).run("--first-seed 8 --seeds 40 --faults none --shrink no");
    assert!(report.violations.iter().any(|it| it.why.starts_with("nodes/0/0: its state has diverged")), "{report:?}");
}

#[test]
fn only_a_compatible_upgrade_passes() {
    suki::simulate(first::services()).upgrade(second::services()).seeds(2).check();
    let subject = Subject::new(first::services(), None).followed_by(&Subject::new(Marks::service(), None));
    let report = subject.run("--seeds 10 --faults power --shrink no");
    assert!(report.violations.iter().any(|it| it.why.contains("the upgrade is refused")), "{report:?}");
}
