//! Warnings about what a backup lacks, for the commands that take or restore one.

use super::advice::suki_opt;
use crate::ui::Ui;
use suki_supervisor::CommandLine;
use suki_supervisor::backup::{Absent, Backup};

/// Warns that a service restored from the backup lacks members. `replace` begins the command that replaces one there.
pub fn warn_of_omissions(absent: &Absent, replace: &CommandLine, ui: &Ui) {
    for member in &absent.omitted {
        let help = format!("once the restored service runs, `{}` gives it a new member", replace.clone().arg(member));
        ui.warning(&format!("the backup does not have {member}"), &help);
    }
    for cluster in &absent.without_majority {
        let help = "a replicated service cannot resume from it; `suki-opt state` still prints the remaining state";
        ui.warning(&format!("the backup does not have a majority of `{cluster}`"), help);
    }
}

/// Warns of everything that a service lacks after the restore of `backup`.
pub fn warn_of_restore(backup: &Backup, ui: &Ui) {
    warn_of_omissions(&backup.manifest.absent, &suki_opt("member replace SERVICE"), ui);
    ui.warning(
        "the restored service has forgotten everything after the backup",
        "stop the original first; external effects since the backup may repeat, and counters and fencing tokens go backwards",
    );
}
