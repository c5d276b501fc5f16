//! The order condition, and what may be a key.

use crate::all_refused;
use crate::support::{Case, by};
use suki_ir::{Closure, Span};
use suki_rewrites::{Distribution, Key};

const DEPOSITS: &str = r#"
struct Deposit { account: u64, amount: u64 }
process bank;
external clients;
let deposits = clients.input::<Deposit>("deposits").send(bank);
let keyed = deposits.key_by(|(_, deposit)| deposit.account);
let queue = keyed.arrival_order();
let sums = queue.scan(|| 0u64, |sum, (client, deposit), out| { *sum += deposit.amount; out.push((client, *sum)); });
clients.output("sums", sums.values());
"#;

/// The order condition, and what may be a key.
#[test]
fn order_and_keys() {
    let spread = |key: &'static str, typed: &'static str, items: &'static str| {
        let source = DEPOSITS
            .replace("account: u64", &format!("account: {typed}"))
            .replace("process bank;", &format!("{items}\nprocess bank;"));
        let source = source.replace("deposit.account)", "deposit.account.clone())");
        let plan = source
            .replace("external clients;", "external clients;\nhelper tills of bank[3];")
            .replace(
                ".send(bank);",
                &format!(".send(bank);\nlet moved = deposits.exchange(tills, |x| x.1.{key}.clone());"),
            )
            .replace("let keyed = deposits.", "let keyed = moved.")
            .replace(
                "clients.output(\"sums\", sums.values());",
                "let values = sums.values();\nclients.output(\"sums\", values);",
            );
        let inner = if key == "account" { "0".to_string() } else { format!("1.1.{key}") };
        Case::new(
            &source,
            &plan,
            &[
                ("moved", by(&format!("1.{key}"))),
                ("keyed", by(&inner)),
                ("queue", by(&inner)),
                ("sums", by(if key == "account" { "0" } else { "1.1" })),
                ("values", Distribution::Any),
            ],
        )
    };
    spread("account", "u64", "").accepted();
    spread("account", "Iban", "struct Iban { bank: String, number: [u8; 8] }").accepted();
    let refused = "valid key type|S0032";
    all_refused(vec![
        ("ordered per account, spread by amount", spread("amount", "u64", ""), "is not determined by the group key"),
        ("a float", spread("account", "f64", ""), refused),
        ("a struct with a float", spread("account", "Iban", "struct Iban { bank: f64 }"), refused),
        (
            "a group key with equality by hand, spread by a part of it",
            {
                let case = spread(
                    "account",
                    "Iban",
                    "struct Iban { bank: u64, note: u64 }\nimpl PartialEq for Iban { fn eq(&self, other: &Self) -> bool { self.note == other.note } }",
                );
                let plan = case.plan.to_string().replace("x.1.account.clone()", "x.1.account.bank.clone()");
                let keys = [("moved", "1.account.bank"), ("keyed", "0.bank"), ("queue", "0.bank"), ("sums", "0.bank")];
                let mut spread: Vec<(&str, Distribution)> = keys.iter().map(|(name, path)| (*name, by(path))).collect();
                spread.push(("values", Distribution::Any));
                Case::new(&case.source.to_string(), &plan, &spread)
            },
            refused,
        ),
        (
            "equality by hand",
            spread(
                "account",
                "Iban",
                "struct Iban { bank: u64, note: u64 }\nimpl PartialEq for Iban { fn eq(&self, other: &Self) -> bool { self.bank == other.bank } }",
            ),
            refused,
        ),
        (
            "a map",
            spread("account", "Iban", "use std::collections::HashMap;\nstruct Iban { bank: HashMap<u64, u64> }"),
            refused,
        ),
        (
            "an enum with a float inside an option",
            spread("account", "Iban", "enum Iban { A(Option<f32>), B }"),
            refused,
        ),
        (
            "a clone by hand",
            spread(
                "account",
                "Iban",
                "struct Iban { bank: u64 }\nimpl Clone for Iban { fn clone(&self) -> Iban { Iban { bank: 0 } } }",
            ),
            refused,
        ),
    ]);
}

const SENT: &str = r#"
struct Deposit { account: u64, amount: u64 }
process till;
process bank;
external clients;
let deposits = clients.input::<Deposit>("deposits").send(till);
let keyed = deposits.key_by(|(client, _)| *client);
let queue = keyed.arrival_order();
let sent = queue.send(bank);
let sums = sent.scan(|| 0u64, |sum, (_, deposit), out| { *sum += deposit.amount; out.push(*sum); });
clients.output("sums", sums);
"#;

/// A keyed stream that parts send to parts, and clients get from parts.
#[test]
fn order_of_each_key_across_hops() {
    let plan = |by_part: &str, to_part: &str| {
        SENT.replace("external clients;", "external clients;\nhelper tills of till[3];\nhelper vaults of bank[2];")
            .replace(".send(till);", &format!(".send(till);\nlet moved = deposits.exchange(tills, |x| {by_part});"))
            .replace("let keyed = deposits.", "let keyed = moved.")
            .replace(".send(bank);", &format!(".send(vaults, |x| {to_part});"))
    };
    let spread = |at_tills: &str, at_bank: &str| {
        let keyed = if at_tills == "0" { String::from("0") } else { format!("1.{at_tills}") };
        vec![
            ("moved", by(at_tills)),
            ("keyed", by(&keyed)),
            ("queue", by(&keyed)),
            ("sent", by(at_bank)),
            ("sums", by(at_bank)),
        ]
    };
    let by_client = plan("x.0.clone()", "x.0.clone()");
    Case::new(SENT, &by_client, &spread("0", "0")).accepted();
    all_refused(vec![
        (
            "each client's deposits are at several parts, which send them",
            Case::new(SENT, &plan("x.1.amount.clone()", "x.0.clone()"), &spread("1.amount", "0")),
            "is not determined by the group key",
        ),
        (
            "each client's deposits are sent to several parts",
            Case::new(SENT, &plan("x.0.clone()", "x.1.1.amount.clone()"), &spread("0", "1.1.amount")),
            "S0010",
        ),
        (
            "a client's sums leave from whichever part",
            Case::new(SENT, &by_client, &spread("0", "0")).spread("sums", Distribution::Any),
            "an ordered output must be sent by one instance",
        ),
    ]);
}

const ACKS: &str = r#"
enum Ack { Seen { id: u64, value: u64 }, Stored { id: u64, value: u64 } }
process server;
external clients;
let acks = clients.input::<Ack>("acks").send(server);
let ids = acks.filter_map(|(_, ack)| match ack { Ack::Seen { id, value } => Some(id), OTHERS });
let once = ids.unique();
let replies = once.map(|id| (ClientId::new(0), id));
clients.output("ids", replies);
"#;

/// A routing key must equal the key of the results for each variant that has results.
#[test]
fn keys_inside_variants() {
    let case = |others: &str, [seen, stored]: [&str; 2]| {
        let key = format!(
            "|x| match &x.1 {{ Ack::Seen {{ id, value }} => {seen}, Ack::Stored {{ id, value }} => {stored} }}"
        );
        let source = ACKS.replace("OTHERS", others);
        let plan = source
            .replace("external clients;", "external clients;\nhelper parts of server[3];")
            .replace(".send(server);", &format!(".send(server);\nlet moved = acks.exchange(parts, {key});"))
            .replace("let ids = acks.", "let ids = moved.");
        let routed = Distribution::Hash(Key::Closure(Closure::from_canonical(key, Span::NONE)));
        Case::new(
            &source,
            &plan,
            &[("moved", routed), ("ids", by("")), ("once", by("")), ("replies", Distribution::Any)],
        )
    };
    let (dropped, kept) = ("_ => None", "Ack::Stored { id, .. } => Some(id)");
    case(dropped, ["*id", "*value"]).accepted();
    case(kept, ["*id", "*id"]).accepted();
    let differs = "is not the key of the input";
    all_refused(vec![
        ("another field of the variant", case(dropped, ["*value", "*id"]), differs),
        ("another field of a second variant with results", case(kept, ["*id", "*value"]), differs),
        (
            "a variant that has results only sometimes",
            case("Ack::Stored { id, value } if value > 3 => Some(id), _ => None", ["*id", "*value"]),
            differs,
        ),
        ("a constant for the other variants", case("_ => Some(7u64)", ["*id", "*id"]), differs),
        ("a key that may panic for a dropped variant", case(dropped, ["*id", "*id / *value"]), "may fail"),
    ]);
}
