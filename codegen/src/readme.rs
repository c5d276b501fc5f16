//! `README.md` of a workspace: its contents, and how to build and run it.

use crate::client::{self, application, gateway};
use crate::manifest::{Manifest, ProcessEntry, RoleEntry};
use crate::plan::Plan;
use crate::workspace::Form;
use std::fmt::Write;

const CONTAINERS: &str = "
To run in containers, with the CPU and memory that the program requests (`#[cpu(0.5)]`, `#[memory_mib(256)]`):

```sh
suki-opt certificates .                                  # both platforms use mutual TLS
docker compose -f deploy/compose.json up --build         # on one machine; `run --rm client` drives it
sh deploy/secrets.sh                                     # on Kubernetes: stores the certificates
kubectl apply -f deploy/kubernetes.json                  # once the cluster can pull the image
```

`suki-opt deploy` replaces the commands for Kubernetes, and also handles the image and state migration.
`deploy/instance@.service` is a systemd unit. If you move instances, update their addresses in `deploy/membership.toml`.
";

const NO_CONTAINERS: &str = "
There are no files for Docker Compose, Kubernetes or systemd, because static files cannot give the members of a `#[rejoin]` cluster their
identities exactly once. `suki-opt deploy` runs such a program on Kubernetes, and `suki-opt run` on one machine.
\"Runbook\" in the manual describes how to replace and add members that you start yourself.
";

/// The page.
pub(crate) fn file(plan: &Plan, form: Form) -> String {
    let manifest = crate::manifest::of(plan);
    let (program, source) = (&manifest.program, plan.source.name);
    let mut page = format!("# {program}\n\nGenerated from `{source}`. Comments refer to its lines.\n\n");
    page.push_str("Generating again preserves your edits and additions. Keep `.suki-workspace`, by which they are recognized.\n\n");
    page.push_str("| directory | contents |\n| --- | --- |\n");
    for role in &manifest.roles {
        let Some(name) = &role.crate_name else { continue };
        let _ = writeln!(page, "| `{name}/` | `State` and `step` of {} |", described(role));
    }
    page.push_str("| `messages/` | the message types, and the plan as a constant |\n");
    page.push_str("| `closures/` | the program's closures as functions, one for each operator |\n");
    page.push_str("| `runtime/` | the runtime library: operator state, connections and logs |\n");
    match form {
        Form::Library => library(&manifest, &mut page),
        _ => programs(plan, &manifest, form == Form::Served, &mut page),
    }
    page
}

fn described(role: &RoleEntry) -> String {
    let RoleEntry { name, domain, members, parts, .. } = role;
    let count = |count: u32, what: &str| format!("{count} {what}{}", if count == 1 { "" } else { "s" });
    let of = if name == domain { String::new() } else { format!(" of `{domain}`") };
    match parts {
        1 => format!("`{name}`{of}: {}", count(*members, "member")),
        parts => format!("`{name}`{of}: {} with {} each", count(*members, "member"), count(*parts, "part")),
    }
}

fn programs(plan: &Plan, manifest: &Manifest, is_served: bool, page: &mut String) {
    for process in manifest.processes.iter().filter(|process| process.roles.len() > 1) {
        let ProcessEntry { name, roles, .. } = process;
        let _ = writeln!(page, "| `{name}/` | the executable for {} |", roles.join(", "));
    }
    if client::exists(plan) {
        page.push_str("| `client/` | the inputs and outputs, and a load generator that checks the replies |\n");
        let name = application::name(&manifest.program);
        let _ = writeln!(page, "| `{name}/` | the client library for applications |");
    }
    if client::exists(plan) && is_served {
        let name = gateway::name(&manifest.program);
        let _ = writeln!(page, "| `{name}/` | an HTTP and JSON gateway |");
    }
    if !manifest.has_rejoin() {
        page.push_str("| `deploy/` | deployment files, described below |\n");
    }
    let is_declared = plan.program.names_durable();
    let (durable, volatile) = match is_declared {
        true => ("A `#[durable]` process", "With `--in-memory`"),
        false => ("With `--durable yes`, a process", "Without `--durable yes`"),
    };
    let _ = write!(
        page,
        "\nEach process writes its address to a shared directory. {durable} stores its state in\n\
         `data`, so it can be killed and restarted with the same command.\n\n```sh\n\
         cargo build --release --features durable\nmkdir at\n",
    );
    if manifest.processes.iter().any(|kind| kind.rejoin.is_some() && kind.durable) {
        page.push_str("suki-opt member init data .    # only before the first start\n");
    }
    for kind @ ProcessEntry { name, parts, durable, rejoin, .. } in &manifest.processes {
        let durable = if !is_declared && (*durable || rejoin.is_some()) { " --durable yes" } else { "" };
        let mut line =
            format!("target/release/{name} --member $member --part $part --membership at --data data{durable} &");
        for (what, count) in [("part", *parts), ("member", kind.members)] {
            line = match count {
                1 => line.replace(&format!(" --{what} ${what}"), ""),
                count => {
                    let last = if what == "member" { kind.founders() } else { count } - 1;
                    format!("for {what} in $(seq 0 {last}); do {line} done").replace("done done", "done; done")
                }
            };
        }
        let _ = writeln!(page, "{line}");
    }
    if client::exists(plan) {
        page.push_str("target/release/client --membership at --seconds 5\n");
    }
    if client::exists(plan) && is_served {
        let name = gateway::name(&manifest.program);
        let _ = writeln!(page, "target/release/{name} --membership at --listen 127.0.0.1:8080");
    }
    let _ = write!(
        page,
        "```\n\n{volatile}, processes are faster but lose their state in a crash, and `--features durable` \
         is not\nneeded. With `--features tls` and `--tls FOLDER`, they only accept peers that have a certificate, which\n\
         `suki-opt certificates .` creates in `tls`. Addresses beyond loopback require that.\n`--profile measure` instead of `--release` takes longer to build, \
         and\ngives the fastest executables. An executable prints its usage when it is given an unknown flag.\n",
    );
    match crate::deploy::static_obstacle(plan.written()) {
        _ if manifest.has_rejoin() => page.push_str(NO_CONTAINERS),
        None => page.push_str(CONTAINERS),
        Some(why) => {
            let _ = writeln!(
                page,
                "\n`deploy/Dockerfile` builds an image. There are no files for Docker Compose or Kubernetes, because\n{why}. \
                 `suki-opt deploy` runs this program on Kubernetes, and `suki-opt run` on\none machine. Processes that you \
                 start yourself run until you stop them."
            );
        }
    }
}

fn library(manifest: &Manifest, page: &mut String) {
    let Some(name) = manifest.roles.iter().find_map(|role| role.crate_name.as_ref()) else { return };
    let _ = write!(
        page,
        "\nThis code does no I/O, never blocks, and does not read the clock. Put received messages into `Inputs`, call \
         `step`,\nand send the contents of `Outputs`.\n\n```rust,ignore\nlet mut state = \
         {name}::State::new(messages::MemberId::new(0));\nlet (mut inputs, mut outputs) = ({name}::Inputs::default(), \
         {name}::Outputs::default());\nstate.step(&mut inputs, &mut outputs);\n```\n\n\
         `manifest.json` maps each field of `Outputs` to a field of `Inputs`, and specifies whether its order must be\n\
         preserved. Messages between two instances must arrive exactly once, and a member's partitions must fail \
         together.\n"
    );
}
