//! Renders the members of a service.

use crate::ui::number::count;
use crate::ui::table::{section, table};
use crate::ui::{Paint, Render};
use serde_json::json;
use suki_supervisor::members::Member;
use suki_supervisor::members::request::Status;

/// Returns the ID of a member's storage as text. JSON numbers cannot hold all of them.
fn id(member: &Member) -> Option<String> {
    member.id.map(|id| format!("{id:016x}"))
}

fn wanted(status: &Status, cluster: &str) -> usize {
    status.members.iter().filter(|member| member.cluster == cluster && member.is_wanted()).count()
}

impl Render for Status {
    fn page(&self, paint: Paint) -> String {
        let mut page = String::new();
        for cluster in &self.clusters {
            let members = count(wanted(self, &cluster.names[0]), "member", "members");
            let slots = cluster.slots.map_or("fixed".into(), |slots| count(slots as usize, "slot", "slots"));
            page.push_str(&format!("{}: {members}, {slots}\n", paint.bold(&cluster.names.join(", "))));
        }
        let mut all = table(&["member", "status", "storage"], []);
        for member in &self.members {
            let storage = if member.id == Some(0) { Some("founder".into()) } else { id(member) };
            all.add_row([member.name(), member.status().into(), storage.unwrap_or_default()]);
        }
        section(&mut page, all, |line, text| match line.checked_sub(1).and_then(|line| self.members.get(line)) {
            Some(member) if member.health.is_down() => paint.bad(text),
            _ => text.to_string(),
        });
        page
    }

    fn lines(&self) -> String {
        self.members.iter().map(|member| format!("{} {}\n", member.name(), member.status())).collect()
    }

    fn json(&self) -> String {
        let clusters = self.clusters.iter().flat_map(|cluster| {
            let members = wanted(self, &cluster.names[0]);
            cluster.names.iter().map(move |name| json!({ "name": name, "members": members, "slots": cluster.slots }))
        });
        let members = self.members.iter().map(|member| {
            json!({
                "name": member.name(), "cluster": member.cluster, "slot": member.slot, "status": member.status(),
                "storage": id(member), "why": member.why(),
            })
        });
        let (clusters, members): (Vec<_>, Vec<_>) = (clusters.collect(), members.collect());
        format!(
            "{}\n",
            json!({ "reason": "members", "version": self.version, "clusters": clusters, "members": members })
        )
    }
}
