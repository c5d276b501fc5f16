//! A running service goes on with another program or plan, in the way that stops the fewest processes at a time.

use super::gateway::Gateway;
use crate::cmd::run::fleet::Fleet;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::signals::Asked;
use crate::cmd::upgrade::live::Wanted;
use crate::cmd::upgrade::{self, MissingStreams, Succession, Successor};
use crate::problem::Problem;
use crate::ui::Ui;

/// Goes on with what is `wanted`, and with the state of what runs.
///
/// # Errors
/// It cannot take over, or not all of it.
pub fn change_over(
    wanted: Wanted,
    fleet: &mut Fleet,
    mut gateway: Option<&mut Gateway>,
    folder: &Folder,
    (asked, ui): (&Asked, &Ui),
) -> Result<Succession, Problem> {
    let Wanted { programs, manifest, text, missing } = wanted;
    folder.change_over(&programs, &super::programs(&manifest, gateway.is_some()))?;
    let successor = Successor { manifest: &manifest, folder, asked, ui };
    let is_in_place = fleet.is_replaceable(&manifest) && !Fleet::is_changing(folder);
    let by_families = match (missing.is_empty(), is_in_place) {
        (false, _) => Err("streams are dropped or renamed".into()),
        _ if successor.needs_full_stop(&folder.data()) => {
            Err("the new code partitions keys or names channels differently".into())
        }
        (true, true) => Ok(Vec::new()),
        (true, false) => fleet.order(&manifest),
    };
    let how = match &by_families {
        Ok(_) => "one family at a time".to_string(),
        Err(why) => format!("all processes at once, since {why}"),
    };
    ui.say(&format!("changing over {how}"));
    // What becomes of the state of each family was looked at before.
    let mut done = Succession::without_rows(&manifest.program, false);
    match by_families {
        Err(_) => done = all_at_once(fleet, gateway.as_deref_mut(), &missing, successor)?,
        Ok(_) if is_in_place => {
            fleet.replace(manifest.clone(), folder, asked)?;
            // It is the same as the new one.
            gateway = None;
        }
        Ok(order) => fleet.change_families(&order, &successor)?,
    }
    if done.is_possible() {
        folder.keep_plan(&text)?;
        folder.show_plan(&manifest)?;
        // One that still runs is served, but through the homes.
        gateway.map(|gateway| gateway.replace(&manifest, folder, &mut || fleet.keep(folder, asked))).transpose()?;
        done.how = Some(how);
    }
    Ok(done)
}

/// Stops the gateway and all processes, and starts the new processes. If these cannot take over, all is as it was.
fn all_at_once(
    fleet: &mut Fleet,
    mut gateway: Option<&mut Gateway>,
    missing: &MissingStreams,
    successor: Successor<'_>,
) -> Result<Succession, Problem> {
    let Successor { manifest, folder, asked, ui } = successor;
    if let Some(gateway) = &mut gateway {
        // It answers what it has. Whoever calls from now on waits for the next one.
        gateway.end();
    }
    fleet.withdraw(folder);
    fleet.pause(ui);
    let done = upgrade::succeed(&folder.data(), missing, successor);
    let changed = done.as_ref().is_ok_and(Succession::is_possible).then_some(manifest);
    fleet.resume(changed, folder, asked)?;
    if let Some(gateway) = gateway.filter(|_| changed.is_none()) {
        gateway.start_again(folder, &mut || fleet.keep(folder, asked))?;
    }
    done
}
