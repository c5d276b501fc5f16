//! `suki-opt quarantine`: lists and skips the messages that crash durable processes.

use crate::problem::Problem;
use crate::service::cluster;
use crate::service::deletion::{confirm_deletion, describe};
use crate::service::target::Target;
use crate::text::did_you_mean;
use crate::ui::{Paint, Render, Ui};
use serde_json::{Value, json};
use suki_runtime_base::control::quarantine::Record;
use suki_supervisor::quarantine::{self, Message};

/// List or skip messages that crashed durable processes
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// List the held and skipped messages, with the panic that each one caused
    List {
        #[command(flatten)]
        target: Target,
    },
    /// Drop a held message when its process next starts, so that the program never receives it; asks first
    Skip {
        #[command(flatten)]
        target: Target,
        /// The message ID, as printed by `list`
        #[arg(value_name = "ID")]
        id: String,
        /// Drop the message without asking
        #[arg(long)]
        yes: bool,
    },
}

struct Listing(Vec<Message>);

/// Runs the action.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let (Action::List { target } | Action::Skip { target, .. }) = &args.action;
    let (kubectl, data) = (target.connect(&[])?, &target.service);
    let deployed = kubectl.as_ref().map(|kubectl| cluster::find(kubectl, &target.name())).transpose()?;
    let all = match &deployed {
        Some(deployed) => deployed.quarantine()?.iter().map(from_json).collect(),
        None => quarantine::list(data)?,
    };
    let Action::Skip { id, yes, .. } = &args.action else { return ui.show(&Listing(all)) };
    let ids: Vec<&str> = all.iter().map(|message| message.record.id.as_str()).collect();
    if !ids.contains(&id.as_str()) {
        let help = if ids.is_empty() {
            "nothing is in quarantine".into()
        } else {
            did_you_mean(id, "quarantined messages", &ids)
        };
        let message = format!("cannot skip `{id}`: {} has no such message in quarantine", data.display());
        return Err(Problem::could_not_run(message).help(help));
    }
    // A broadcast may have one ID at several processes.
    let named = Vec::from_iter(all.iter().filter(|message| message.record.id == *id));
    if !yes {
        let processes = Vec::from_iter(named.iter().map(|message| message.record.process.as_str())).join(", ");
        let service = match kubectl.as_ref().zip(deployed.as_ref()) {
            Some((kubectl, deployed)) => describe(&deployed.deployment.name, kubectl),
            None => data.display().to_string(),
        };
        confirm_deletion(&format!("the message {id} for {processes} of {service}"), ui)?;
    }
    for message in named {
        match &deployed {
            Some(deployed) => deployed.skip(&message.record.process, id)?,
            None => message.skip()?,
        }
        ui.say(&format!("{} will skip {id} when it next starts", message.record.process));
    }
    Ok(())
}

/// Reads a message that this command has printed as JSON in a pod.
fn from_json(message: &Value) -> Message {
    let (text, mut record) = (|key: &str| message[key].as_str().unwrap_or_default().to_string(), Record::default());
    (record.id, record.process, record.from, record.channel) =
        (text("id"), text("process"), text("from"), text("channel"));
    (record.why, record.at) = (text("why"), text("at"));
    record.format = serde_json::from_value(message["format"].clone()).unwrap_or_default();
    record.bytes = serde_json::from_value(message["bytes"].clone()).unwrap_or_default();
    Message { record, status: text("status"), file: text("file").into() }
}

fn line(Message { record, status, .. }: &Message) -> String {
    let Record { id, process, from, channel, bytes, .. } = record;
    format!("{id} {status} at {process}: {bytes} bytes on `{channel}` from {from}\n")
}

impl Render for Listing {
    fn page(&self, _: Paint) -> String {
        if self.0.is_empty() {
            return "nothing is in quarantine\n".into();
        }
        let entry = |message: &Message| {
            let Record { why, at, .. } = &message.record;
            let place = if at.is_empty() { String::new() } else { format!(" ({at})") };
            format!("{}    {}{place}\n", line(message), why.escape_debug())
        };
        self.0.iter().map(entry).collect()
    }

    fn lines(&self) -> String {
        self.0.iter().map(line).collect()
    }

    fn json(&self) -> String {
        let messages = self.0.iter().map(|Message { record, status, file }| {
            let Record { format, id, process, from, channel, bytes, why, at, .. } = record;
            json!({
                "format": format, "id": id, "process": process, "from": from, "channel": channel, "bytes": bytes,
                "why": why, "at": at, "status": status, "file": file,
            })
        });
        format!("{}\n", json!({ "reason": "quarantine", "messages": messages.collect::<Vec<_>>() }))
    }
}
