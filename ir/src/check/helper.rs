//! The declarations that place processes: lists of regions, and `#[striped]`, `#[with_root]` and `fuse` for helpers.

use crate::{AffinityKind, Code, Diagnostic, Location, LocationId, LocationKind, Program};
use std::collections::BTreeMap;

/// Reports these attributes on other locations, and root processes that would have to run on two machines.
pub(super) fn check(program: &Program) -> Vec<Diagnostic> {
    let mut diagnostics = fused_helpers(program);
    diagnostics.extend(fused_regions(program));
    diagnostics.extend(program.locations.iter().filter_map(region_list));
    let mut hosts: BTreeMap<LocationId, &str> = BTreeMap::new();
    for Location { name, kind, wishes, span } in &program.locations {
        let mut report = |message: String, help: &str| {
            diagnostics.push(Diagnostic::new(Code::WrongLocation, *span, message).help(help));
        };
        let LocationKind::Helper { of, .. } = *kind else {
            for (_, attribute) in
                [(wishes.striped, "striped"), (wishes.with_root, "with_root")].iter().filter(|it| it.0)
            {
                report(format!("`{name}` is not a helper, so it cannot be `#[{attribute}]`"), "remove the attribute");
            }
            continue;
        };
        let Some(root) = program.locations.get(of.index()).filter(|_| wishes.with_root) else { continue };
        let differs = |own: &Option<String>, of_root: &Option<String>| own.is_some() && own != of_root;
        if differs(&wishes.machine, &root.wishes.machine) || differs(&wishes.region, &root.wishes.region) {
            let message =
                format!("`{name}` shares a machine with `{}`, but requests another kind of machine", root.name);
            report(message, "remove `#[with_root]`, or the helper's `#[machine(..)]` and `#[region(..)]`");
        }
        let fused = program.groups(AffinityKind::Fuse).into_iter().find(|group| group.contains(&of));
        if let Some(other) = hosts.insert(fused.map_or(of, |group| group[0]), name) {
            let message = format!("the root process of `{name}` already shares a machine with `{other}`");
            report(message, "keep `#[with_root]` on one of the two helpers");
        }
    }
    diagnostics
}

/// Reports a list of regions that has an empty name, or a name that no member would get.
fn region_list(Location { name, kind, wishes, span }: &Location) -> Option<Diagnostic> {
    let count = Some(wishes.regions().count()).filter(|count| *count > 1)?;
    let (problem, help) = match kind {
        _ if wishes.regions().any(str::is_empty) => ("one has no name", "remove the extra comma"),
        LocationKind::External => return None,
        LocationKind::Cluster { members, .. } if count <= wishes.slots.unwrap_or(*members) as usize => return None,
        LocationKind::Cluster { .. } => ("has fewer members", "list at most one region for each member"),
        _ => ("is not a cluster", "name one region"),
    };
    Some(
        Diagnostic::new(Code::WrongAttribute, *span, format!("`{name}` lists {count} regions, but {problem}"))
            .help(help),
    )
}

/// Reports fused locations whose members with one number are in different regions.
fn fused_regions(program: &Program) -> Vec<Diagnostic> {
    let is_placed = |at: &LocationId| {
        let location = program.locations.get(at.index());
        location.is_some_and(|it| it.wishes.region.is_some() && !matches!(it.kind, LocationKind::Helper { .. }))
    };
    let found = program.groups(AffinityKind::Fuse).into_iter().filter_map(|mut group| {
        group.retain(is_placed);
        let largest = *group.iter().max_by_key(|at| program.slots(**at))?;
        let other = *group.iter().find(|at| !program.regions_agree(largest, **at))?;
        let [one, other] = [largest, other].map(|at| program.location(at));
        let message = format!("`{}` and `{}` are fused, but are in different regions", one.name, other.name);
        let help = "give their members with the same number the same region, or remove the `fuse`";
        Some(Diagnostic::new(Code::AffinityConflict, other.span, message).help(help))
    });
    found.collect()
}

/// Reports helpers that cannot share processes. Each process has one partition number and one root process.
fn fused_helpers(program: &Program) -> Vec<Diagnostic> {
    let groups = program.groups(AffinityKind::Fuse);
    let root_process = |of: LocationId| groups.iter().find(|group| group.contains(&of)).map_or(of, |group| group[0]);
    let fused = program.affinities.iter().filter(|affinity| affinity.kind == AffinityKind::Fuse);
    let found = fused.filter_map(|affinity| {
        let locations = || affinity.locations.iter().filter_map(|id| program.locations.get(id.index()));
        let layout = |location: &Location| match location.kind {
            LocationKind::Helper { of, parts } => Some((root_process(of), parts)),
            _ => None,
        };
        let first = locations().next()?;
        let other = locations().find(|other| layout(other) != layout(first))?;
        let message = format!("`{}` and `{}` cannot share processes", first.name, other.name);
        let help =
            "fuse a helper only with helpers that have equally many partitions, and whose locations are fused too";
        Some(Diagnostic::new(Code::AffinityConflict, affinity.span, message).help(help))
    });
    found.collect()
}

#[cfg(test)]
mod tests {
    #[track_caller]
    fn check(declarations: &str, expected: &[&str]) {
        let program = crate::text::tests::sound(declarations);
        let messages: Vec<String> = super::check(&program).into_iter().map(|found| found.message).collect();
        assert_eq!(messages, expected);
    }

    #[test]
    fn only_helpers_take_the_attributes() {
        check("process p; #[striped] #[with_root] helper h of p[2];", &[]);
        check("#[striped] process p;", &["`p` is not a helper, so it cannot be `#[striped]`"]);
        check("#[with_root] cluster c[2];", &["`c` is not a helper, so it cannot be `#[with_root]`"]);
    }

    #[test]
    fn each_listed_region_needs_a_name_and_a_member() {
        check("#[region(\"a, b\")] cluster c[2];", &[]);
        check("#[region(\"a, b\")] external clients;", &[]);
        check("#[region(\"a, b\")] cluster c[1];", &["`c` lists 2 regions, but has fewer members"]);
        check("#[region(\"a, \")] cluster c[2];", &["`c` lists 2 regions, but one has no name"]);
        check("#[region(\"a, b\")] process p;", &["`p` lists 2 regions, but is not a cluster"]);
    }

    #[test]
    fn fused_members_are_in_one_region() {
        let fused =
            |region: &str| format!("#[region({region:?})] process p; #[region(\"a, b\")] cluster c[2]; fuse(p, c);");
        check(&fused("a"), &[]);
        check(&fused("b"), &["`c` and `p` are fused, but are in different regions"]);
    }

    #[test]
    fn a_root_process_runs_on_one_machine() {
        let helpers = "process p; process q; #[with_root] helper a of p[2]; #[with_root] helper b of q[2];";
        check(helpers, &[]);
        let twice = ["the root process of `b` already shares a machine with `a`"];
        check(&helpers.replace("of q", "of p"), &twice);
        check(&format!("{helpers} fuse(p, q);"), &twice);
        let far = ["`h` shares a machine with `p`, but requests another kind of machine"];
        check("process p; #[region(\"eu\")] #[with_root] helper h of p[2];", &far);
    }

    #[test]
    fn helpers_are_fused_only_like_their_locations() {
        let helpers = "process p; cluster q[3]; helper a of p[2]; helper b of q[2]; fuse(p, q); fuse(a, b);";
        check(helpers, &[]);
        let apart = ["`a` and `b` cannot share processes"];
        check(&helpers.replace("fuse(p, q);", ""), &apart);
        check(&helpers.replace("of q[2]", "of q[3]"), &apart);
        check(&helpers.replace("fuse(a, b)", "fuse(a, q)"), &["`a` and `q` cannot share processes"]);
    }

    #[test]
    fn the_attributes_are_printed() {
        let text = "process p;\n#[striped] #[with_root]\nhelper h of p[2];\n";
        assert_eq!(crate::parse(text).0.to_string(), text);
    }
}
