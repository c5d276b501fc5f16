//! The rows of the services of a program in the report of a migration.

use super::{Mode, Parts};

impl Parts<'_> {
    /// Adds a service to the report of a migration, with the number of its stored keys, or the reason why they are incompatible.
    pub fn report_service(&mut self, name: String, keys: u64, refusal: Option<String>) {
        if let Mode::Load(from) = &mut self.mode {
            from.report_service(name, keys, refusal);
        }
    }

    /// Adds the hashes of the states before and after their conversion to the report on a service.
    pub fn report_conversion(&mut self, service: &str, hashes: [u64; 2]) {
        if let Mode::Load(from) = &mut self.mode {
            from.report_conversion(service, hashes);
        }
    }

    /// Returns the names that the user has given to `--drop`, if the state of another executable or plan is being loaded.
    pub fn dropped(&self) -> Option<&[String]> {
        let Mode::Load(from) = &self.mode else { return None };
        from.is_take_over().then_some(&from.dropped)
    }

    /// Reports `count` stored items that a service cannot keep. The state is refused with `why`, unless `name` is [dropped](Self::dropped).
    pub fn report_loss(&mut self, name: String, count: u64, why: String) {
        if let Mode::Load(from) = &mut self.mode {
            from.report_loss(name, count, why);
        }
    }
}
