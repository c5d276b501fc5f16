//! The order in which families can change to another plan. Each must understand all others at any time, and one plan may take what
//! another sends without the reverse being true.

use super::Fleet;
use suki_codegen::Manifest;

impl Fleet {
    /// The homes of the families that have to change to `new`, in such an order.
    ///
    /// # Errors
    /// Why there is none.
    pub fn order(&self, new: &Manifest) -> Result<Vec<String>, String> {
        if self.homes().len() == 1 {
            return Err("they are one family".into());
        }
        if self.processes.iter().any(|one| !one.is_durable) || new.processes.iter().any(|kind| !kind.durable) {
            return Err("some of them are not durable".into());
        }
        self.manifest.check_clients(new)?;
        let homes = self.processes.iter().filter(|process| process.home == process.started.name);
        let left = homes.filter(|process| process.manifest.hash != new.hash);
        order(left.map(|process| (process.home.as_str(), &*process.manifest)).collect(), new)
    }
}

/// The same for the families that are `left`: the name of each home, and its plan. Those that have changed understand one another, and
/// were compared with these when they did.
fn order(mut left: Vec<(&str, &Manifest)>, new: &Manifest) -> Result<Vec<String>, String> {
    fn kind(home: &str) -> &str {
        home.split('/').next().unwrap_or_default()
    }
    let mut order = Vec::new();
    while !left.is_empty() {
        let check = |home: &str| {
            left.iter().filter(|(other, _)| *other != home).try_for_each(|(other, old)| {
                new.check_hops(old, kind(other), kind(home))?;
                old.check_hops(new, kind(home), kind(other))
            })
        };
        match left.iter().position(|(home, _)| check(home).is_ok()) {
            Some(next) => order.push(left.remove(next).0.to_string()),
            None => check(left[0].0)?,
        }
    }
    Ok(order)
}
