//! Asks before a command deletes data.

use crate::problem::Problem;
use crate::ui::Ui;
use suki_deploy::Kubectl;

/// Names a deployment with its namespace and its context.
pub fn describe(name: &str, kubectl: &Kubectl) -> String {
    let cluster = kubectl.context.as_ref().map_or("this pod's cluster".into(), |name| format!("the context `{name}`"));
    format!("{name} in the namespace `{}` of {cluster}", kubectl.namespace)
}

/// Fails unless the user agrees on a terminal to delete `what`.
pub fn confirm_deletion(what: &str, ui: &Ui) -> Result<(), Problem> {
    match ui.confirm(&format!("Delete {what}? This cannot be undone.")) {
        Some(true) => Ok(()),
        Some(false) => Err(Problem::could_not_run("the deletion was not confirmed, so nothing has changed")),
        None => Err(Problem::could_not_run(format!("cannot delete {what} without a confirmation"))
            .help("nothing has changed. Run the command in a terminal; a script can pass --yes")),
    }
}
