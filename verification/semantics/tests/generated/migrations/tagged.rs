//! Edits random programs, and checks which entries each state has after the migration.
//!
//! A program consists of branches. The generator gives each branch a tag, and knows what its entries mean, so the oracle uses none of
//! the names and hashes by which a migration pairs states. A migration must be refused, or leave each state with exactly its own
//! entries. It must not be refused after a change of plan, or after an edit that the manual lists as safe.

use super::{Process, migrated, processes};
use crate::pipelines::for_each_seed;
use crate::place::Plans;
use crate::program::read;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::reach::reached;
use suki_ir::state::{identifier, names};
use suki_ir::{Op, OperatorId, Program};
use suki_meaning::{Choices, Seeded};

const HEAD: &str = "use std::backup; struct Pay { seq: u64, account: u64, customer: u64, cents: u64 }
    fn add(sum: &mut u64, pay: Pay) -> u64 { *sum += pay.cents; *sum }
    process till; process bank; cluster board[3]; external clients;";

/// The kinds of state, in terms of the input `IN`. Each yields numbers. `PATH` leads from the input to the key.
const KINDS: [&str; 9] = [
    "INKEYED.scan(|| 0u64, |sum, _, out| { STEP; out.push(*sum); }).values()",
    "INPATH.send(bank).arrival_order().scan(|| 0u64, |sum, _, out| { STEP; out.push(*sum); })",
    "INPATH.map(|(_, PAY)| KEY).send(bank).unique()",
    "LEFT.map(|(_, PAY)| (KEY, PAY.cents)).join(RIGHT.map(|(_, pay)| (pay.account, pay.cents))).map(|x| x.1.0)",
    "INPATH.map(|(_, PAY)| KEY).broadcast(board).send(bank).quorum(|x| *x, SIZE)",
    "INPATH.map(|(_, PAY)| KEY).broadcast(board).send(bank).quorum(|x| *x, SIZE).until(OTHER.map(|x| x.1.seq).send(bank), |x| *x)",
    "INPATH.send(bank).backed_up::<Pay, u64, u64>(bank, board, add).map(|x| x.1.value)",
    "INPATH.filter(|x| x.1.seq ONE 9).map(|(_, PAY)| (KEY, PAY.cents)).send(bank)
        .join(INPATH.filter(|x| x.1.seq TWO 9).map(|(_, PAY)| (KEY, PAY.cents)).send(bank)).map(|x| x.1.0)",
    "INPATH.map(|(_, PAY)| (MemberId::new((KEY % 3) as u32), PAY.cents)).demux(board).unique().send(bank).map(|x| x.1)",
];
const KEYLESS: usize = 1;
const JOINS: [usize; 2] = [3, 7];
const LIBRARY: usize = 6;

/// The ways from an input to a keyed stream at `bank`.
const KEYED: [&str; 6] = [
    "PATH.send(bank).key_by(|(_, PAY)| KEY).arrival_order()",
    "PATH.key_by(|(_, PAY)| KEY).arrival_order().send(bank)",
    "PATH.send(bank).key_by(|(_, PAY)| KEY).arrival_order().scan(|| (), |_, x, out| out.push(x))",
    "PATH.map(|(_, PAY)| (KEY, PAY.cents)).send(bank).key_by(|x| x.0).arrival_order()",
    "PATH.arrival_order().scan(|| 0u64, |sum, (_, PAY), out| { STEP; out.push((KEY, *sum)); }).send(bank).key_by(|x| x.0).arrival_order()",
    "PATH.arrival_order().scan(|| (), |_, (_, PAY), out| if KEY > 5 { out.push(1u8) } else { out.push(0) }).send(bank).key_by(|x| *x).arrival_order()",
];

/// The spellings of a key, each with the item that it uses.
const KEYS: [[&str; 2]; 6] = [
    ["PAY.FIELD", ""],
    ["keyTAG(&PAY)", "fn keyTAG(pay: &Pay) -> u64 { pay.FIELD }"],
    ["PAY.account / WIDTHTAG", "const WIDTHTAG: u64 = NUMBER;"],
    ["PAY.account / BranchTAG::WIDTH", "struct BranchTAG; impl BranchTAG { const WIDTH: u64 = NUMBER; }"],
    [
        "PAY.account / ByTAG::width()",
        "type ByTAG = PerNUMBERxTAG; struct Per10xTAG; struct Per100xTAG;
        impl Per10xTAG { fn width() -> u64 { 10 } } impl Per100xTAG { fn width() -> u64 { 100 } }",
    ],
    [
        "PAY.account / widthTAG(None).unwrap_or_default().0",
        "struct WidthTAG(u64); impl Default for WidthTAG { fn default() -> Self { Self(NUMBER) } }
        fn widthTAG(given: Option<WidthTAG>) -> Option<WidthTAG> { given }",
    ],
];

/// The place of a state in the text.
#[derive(Clone, Copy, PartialEq)]
enum Root {
    Let,
    Output,
    FlowInLet,
    FlowInOutput,
    /// All such branches are united in one statement.
    SharedLet,
    FlowInSharedLet,
}
const ROOTS: [Root; 6] =
    [Root::Let, Root::Output, Root::FlowInLet, Root::FlowInOutput, Root::SharedLet, Root::FlowInSharedLet];

/// The text of the states of a branch. Branches that use the flow have the same one.
#[derive(Clone, Copy, PartialEq)]
struct Body {
    kind: usize,
    keyed: usize,
    key: usize,
    /// Selects the field or the constant that the key uses.
    has_other_key: bool,
    is_swapped: bool,
    size: usize,
    step: usize,
    is_filtered: bool,
    variable: usize,
}

#[derive(Clone, PartialEq)]
struct Branch {
    tag: usize,
    root: Root,
    input: usize,
    name: usize,
    reader: usize,
    own: Body,
}

#[derive(Clone, PartialEq)]
struct Version {
    is_sharded: bool,
    flow: Body,
    branches: Vec<Branch>,
}

impl Body {
    fn draw(is_sharded: bool, random: &mut Seeded) -> Self {
        let kinds: &[usize] =
            if is_sharded { &[0, 0, 1, 2, 3, 4, 5, 7] } else { &[0, 0, 0, 1, 2, 3, 4, 5, LIBRARY, 7, 8] };
        let kind = kinds[random.choose(kinds.len())];
        // A program with shards cannot send a keyed stream.
        let keyed = Some(random.choose(KEYED.len())).filter(|it| !is_sharded || *it != 1).unwrap_or(0);
        let key = random.choose(KEYS.len());
        Self {
            kind,
            keyed,
            key,
            has_other_key: false,
            is_swapped: false,
            size: 2,
            step: 1,
            is_filtered: false,
            variable: 0,
        }
    }

    /// Returns its items, and its chain for two inputs.
    fn text(&self, tag: &str, inputs: [&str; 2]) -> [String; 2] {
        let side = |at: usize| format!("{}PATH.send(bank)", inputs[at ^ usize::from(self.is_swapped)]);
        let replacements = [
            ("KEYED", KEYED[self.keyed].into()),
            ("LEFT", side(0)),
            ("RIGHT", side(1)),
            ("ONE", if self.is_swapped { ">" } else { "<" }.into()),
            ("TWO", if self.is_swapped { "<" } else { ">" }.into()),
            ("IN", inputs[0].into()),
            ("OTHER", inputs[1].into()),
            ("PATH", if self.is_filtered { ".filter(|x| x.1.cents > 0)" } else { "" }.into()),
            ("KEY", KEYS[self.key][0].into()),
            ("STEP", format!("*sum += {}", self.step)),
            ("SIZE", self.size.to_string()),
            ("FIELD", if self.has_other_key { "customer" } else { "account" }.into()),
            ("NUMBER", if self.has_other_key { "100" } else { "10" }.into()),
            ("PAY", ["pay", "payment"][self.variable].into()),
            ("TAG", tag.into()),
        ];
        [KEYS[self.key][1], KINDS[self.kind]].map(|text| {
            replacements.iter().fold(text.to_string(), |text, (from, to): &(_, String)| text.replace(from, to))
        })
    }

    /// Describes the meaning of the entries of its states. `position` counts them from the last one.
    fn meaning(&self, position: usize) -> String {
        let is_keyless = [KEYLESS, LIBRARY].contains(&self.kind) || self.kind == 0 && self.keyed >= 4 && position == 1;
        let size = if KINDS[self.kind].contains("SIZE") { self.size } else { 0 };
        format!("{} {} {size}", self.has_other_key && !is_keyless, self.is_swapped && JOINS.contains(&self.kind))
    }
}

impl Branch {
    fn draw(tag: usize, is_sharded: bool, random: &mut Seeded) -> Self {
        let root = ROOTS[random.choose(ROOTS.len())];
        Self { tag, root, input: random.choose(2), name: 0, reader: 0, own: Body::draw(is_sharded, random) }
    }

    fn uses_flow(&self) -> bool {
        matches!(self.root, Root::FlowInLet | Root::FlowInOutput | Root::FlowInSharedLet)
    }

    fn shares_statement(&self) -> bool {
        matches!(self.root, Root::SharedLet | Root::FlowInSharedLet)
    }
}

impl Version {
    fn draw(random: &mut Seeded) -> Self {
        let is_sharded = random.choose(4) == 0;
        let branches = Vec::from_iter((0..1 + random.choose(3)).map(|tag| Branch::draw(tag, is_sharded, random)));
        Self { is_sharded, flow: Body::draw(is_sharded, random), branches }
    }

    fn body<'a>(&'a self, branch: &'a Branch) -> &'a Body {
        if branch.uses_flow() { &self.flow } else { &branch.own }
    }

    fn text(&self) -> String {
        let mut text = HEAD.to_string();
        let shards = if self.is_sharded { "#[shards(4, |pay| pay.account)]" } else { "" };
        for input in 0..3 {
            text += &format!("\n{shards} let in{input} = clients.input::<Pay>(\"in{input}\").send(till);");
        }
        // The items of a flow get a number at each further use.
        let [items, chain] = self.flow.text("", ["first", "second"]);
        text += &format!(
            "\nflow part(first, second) {{ struct Total(u64); {items}
                let inner = {chain}.map(|n| Total(n)); inner.map(|total| total.0) }}"
        );
        let output =
            |port: &str, chain: &str| format!("\nclients.output(\"{port}\", {chain}.map(|n| (ClientId::new(0), n)));");
        let mut shared = Vec::new();
        for branch in &self.branches {
            let Branch { tag, input, name, reader, .. } = branch;
            let first = format!("in{input}");
            let [items, chain] = match branch.uses_flow() {
                true => [String::new(), format!("{first}.part(in2)")],
                false => branch.own.text(&tag.to_string(), [&first, "in2"]),
            };
            let behind = format!(".filter(|_| \"tag {tag}\".len() > {reader})");
            text += &items;
            match branch.root {
                Root::Let | Root::FlowInLet => {
                    text += &format!("\nlet s{tag}v{name} = {chain};");
                    text += &output(&format!("o{tag}"), &format!("s{tag}v{name}{behind}"));
                }
                Root::Output | Root::FlowInOutput => text += &output(&format!("o{tag}v{name}"), &(chain + &behind)),
                Root::SharedLet | Root::FlowInSharedLet => shared.push(chain + &behind),
            }
        }
        if let Some(all) = shared.into_iter().reduce(|all, next| format!("{all}.union({next})")) {
            text += &format!("\nlet shared = {all};{}", output("all", "shared"));
        }
        text
    }

    /// Returns the processes of the `source` of this version, or of a random plan. Each state has a label with its tag and meaning.
    fn processes(&self, source: &Program, is_planned: bool, random: &mut Seeded) -> Vec<Process> {
        let (mut labels, source_names) = (BTreeMap::new(), names(source, &[], identifier));
        for branch in &self.branches {
            let mark = format!("\"tag {}\"", branch.tag);
            let is_mark =
                |id: &OperatorId| source.operator(*id).op.closures().iter().any(|it| it.text().contains(&mark));
            let before = reached(source.operator_ids().filter(is_mark), |id| source.operator(id).inputs.clone());
            let is_state = |id: &OperatorId| {
                matches!(source.operator(*id).op, Op::Scan { .. } | Op::Unique | Op::Join { .. } | Op::Quorum { .. })
            };
            for (position, id) in before.into_iter().rev().filter(is_state).enumerate() {
                let label = format!("{}.{position} {}", branch.tag, self.body(branch).meaning(position));
                labels.insert(source_names[id.index()].clone(), label);
            }
        }
        let plan = is_planned.then(|| Plans::exact(source).draw_stored(random)).flatten();
        let program = plan.as_ref().map_or(source, |it| &it.program);
        let own = names(program, &[], identifier);
        processes(program, |id| labels.get(&own[id.index()]).cloned().unwrap_or_default())
    }

    /// Makes one edit, and returns its name and whether it must be accepted.
    fn edit(&mut self, random: &mut Seeded) -> (&'static str, bool) {
        let (before, count) = (self.clone(), self.branches.len());
        let at = random.choose(count);
        let branch = &mut self.branches[at];
        let body = if branch.uses_flow() { &mut self.flow } else { &mut branch.own };
        let (name, is_safe) = match random.choose(13) {
            0 => ("plan", true),
            1 => {
                body.step += 1;
                ("step", true)
            }
            2 => {
                body.is_filtered ^= true;
                // Only their filters distinguish the sides of this join.
                ("filter", body.kind != JOINS[1])
            }
            3 => {
                body.variable ^= 1;
                ("variable", true)
            }
            4 | 5 => {
                body.has_other_key ^= true;
                ("key", false)
            }
            6 => {
                body.is_swapped ^= true;
                ("sides", false)
            }
            7 => {
                body.size ^= 1;
                ("size", false)
            }
            8 => {
                branch.reader += 1;
                ("reader", true)
            }
            9 => {
                branch.name += 1;
                ("name", false)
            }
            10 => {
                branch.root = ROOTS[random.choose(ROOTS.len())];
                ("move", false)
            }
            11 => {
                self.branches.reverse();
                ("order", true)
            }
            _ => {
                let tag = self.branches.iter().map(|it| it.tag + 1).max().unwrap_or(0);
                let mut added = Branch::draw(tag, self.is_sharded, random);
                if random.choose(2) == 0 {
                    added = Branch { tag, input: added.input, ..self.branches[at].clone() };
                }
                self.branches.insert(random.choose(count + 1), added);
                ("addition", true)
            }
        };
        (name, is_safe && (*self == before || !self.lacks_names() && !before.lacks_names()))
    }

    /// Returns whether a statement has several states that no names distinguish.
    fn lacks_names(&self) -> bool {
        let has_two_scans = |it: &Branch| self.body(it).kind == 0 && [2, 4, 5].contains(&self.body(it).keyed);
        self.branches.iter().any(has_two_scans) || self.branches.iter().filter(|it| it.shares_statement()).count() > 1
    }
}

/// Checks one migration, and returns the names of its edits with its outcome.
fn check_edit(random: &mut Seeded) -> Result<Vec<(&'static str, bool)>, String> {
    let old = Version::draw(random);
    let mut new = old.clone();
    let edits = Vec::from_iter((0..1 + random.choose(2)).map(|_| new.edit(random)));
    // A moved branch keeps its tag only if it keeps its states.
    for branch in &mut new.branches {
        if let Some(was) = old.branches.iter().find(|it| it.tag == branch.tag && it.uses_flow() != branch.uses_flow()) {
            branch.root = was.root;
        }
    }
    let texts = [old.text(), new.text()];
    let sources = texts.each_ref().map(|text| read(text));
    let saved = old.processes(&sources[0], random.choose(4) == 0, random);
    let loading = new.processes(&sources[1], random.choose(4) == 0, random);
    let found = migrated(saved, loading);
    let is_old = |label: &str| old.branches.iter().any(|it| label.starts_with(&format!("{}.", it.tag)));
    let is_right = |all: &BTreeSet<[String; 2]>| {
        all.iter().all(|[own, loaded]| if is_old(own) { own == loaded } else { loaded.is_empty() })
    };
    // An added copy of a state makes an edit of the original ambiguous.
    let may_be_contested = edits.len() > 1 && edits.iter().any(|(name, _)| *name == "addition");
    let may_refuse = may_be_contested || edits.iter().any(|(_, is_safe)| !is_safe);
    if found.as_ref().map_or(may_refuse, is_right) {
        return Ok(edits.iter().map(|(name, _)| (*name, found.is_ok())).collect());
    }
    Err(format!("{found:?} after {edits:?}\n--- old\n{}\n--- new\n{}", texts[0], texts[1]))
}

/// Checks `seeds` migrations, and that they have covered both outcomes.
fn check_edits(seeds: u64) {
    let seen = RefCell::new(BTreeSet::new());
    for_each_seed(seeds, |random, _| Some(check_edit(random).map(|outcomes| seen.borrow_mut().extend(outcomes))));
    let accepted =
        ["plan", "step", "filter", "variable", "reader", "name", "move", "order", "addition"].map(|it| (it, true));
    let refused = ["key", "sides", "size"].map(|it| (it, false));
    let missing = Vec::from_iter(accepted.iter().chain(&refused).filter(|it| !seen.borrow().contains(*it)));
    assert!(missing.is_empty(), "no seed covers {missing:?}");
}

#[test]
fn an_edit_is_refused_or_leaves_each_state_its_own_entries() {
    check_edits(120);
}

#[test]
#[ignore = "slow: migrates 2,000 programs"]
fn no_edit_of_many_programs_gives_a_state_other_entries() {
    check_edits(2_000);
}
