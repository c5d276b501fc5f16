//! Unusual but valid Rust in the `impl` block of a service, and the errors that `check` finds there.

#![allow(clippy::needless_lifetimes, clippy::needless_arbitrary_self_type, reason = "these forms are under test")]

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime};

/// Its name is that of the generic parameter of the generated struct.
#[suki::data]
struct D(u8);
/// Its name is that of a type of the library.
#[suki::data]
struct Context(u8);
/// Its name is that of a type of the flow's text.
#[suki::data]
struct Change;
type Maybe = Option<u8>;

#[suki::data]
#[derive(Default)]
struct Odd {
    words: BTreeMap<String, f64>,
}

#[suki::service(key = std::net::Ipv4Addr, idempotency_window = Duration::from_secs(1))]
impl self::Odd {
    const LENGTH: usize = 2;

    pub fn new() -> Self {
        Self::default()
    }

    /// Takes the place of the generated function.
    pub fn service(&self) -> [u8; Self::LENGTH] {
        [1, 2]
    }

    pub fn r#type<'a>(&'a mut self, r#ref: &'a str, mut weight: f64, _unused: Maybe) -> Self {
        weight *= 2.0;
        self.words.insert(r#ref.into(), weight);
        self.clone()
    }

    pub const fn key(self: &Self, bytes: &[u8], d: &D, context: &Context) -> (usize, u8, u8) {
        (bytes.len(), d.0, context.0)
    }

    #[deprecated]
    pub fn call(&self, state: u8, service: &suki::Context<'_, Odd>) -> String {
        format!("{state} {}", service.key())
    }

    #[cfg(any())]
    pub fn missing(&self, nothing: Missing) -> SystemTime {
        SystemTime::now()
    }

    pub(crate) fn internal(&mut self) {}

    fn borrowing(&mut self, word: &str) -> Option<&mut f64> {
        self.words.get_mut(word)
    }

    fn generic(&mut self, change: impl FnOnce(&mut Self)) {
        change(self);
    }

    fn reading(&self, since: Instant) -> Instant {
        since
    }
}

#[test]
#[allow(deprecated)]
fn unusual_methods_can_be_called() {
    let test = suki::test(suki::Services::of::<Odd>());
    let odd = || test.to::<Odd>(std::net::Ipv4Addr::LOCALHOST);
    assert_eq!(odd().r#type("a", 1.5, None).words["a"], 3.0);
    assert_eq!((odd().service(), odd().key(&[0; 3], &D(4), &Context(5))), ([1, 2], (3, 4, 5)));
    assert_eq!(odd().call(6), "6 127.0.0.1");
}

#[test]
fn json_has_the_names_of_parameters() {
    let odd = suki::Services::of::<Odd>().iter().next().expect("a service");
    let names: Vec<_> = odd.methods.iter().map(|method| (method.name, method.is_public)).collect();
    assert_eq!(names, [("service", true), ("type", true), ("key", true), ("call", true), ("internal", false)]);
    let read = |body: &str| odd.methods[1].arguments_from_json(body).map_err(|error| error.words());
    assert_eq!(read(r#"{"weight": 1, "ref": "a"}"#), read(r#"{"ref": "a", "weight": 1.0, "unused": null}"#));
    assert_eq!(read(r#"{"ref": "a"}"#), Err("missing field `weight` at line 1 column 12".into()));
    assert!(read(r#"{"wieght": 1}"#).is_err_and(|error| error.starts_with("unknown field `wieght`")));
    assert!((odd.canonical_key)("localhost").is_err());
}

#[test]
#[should_panic(expected = "`Odd::internal` is not `pub`")]
fn clients_can_call_only_public_methods() {
    suki::test(suki::Services::of::<Odd>()).to::<Odd>(std::net::Ipv4Addr::LOCALHOST).internal();
}

#[suki::data]
#[derive(Default)]
struct Clock(u64);

#[suki::service(name = "Odd")]
impl Clock {
    pub fn stamp(&mut self) -> String {
        format!("{:?}", SystemTime::now())
    }
}

#[test]
fn check_names_the_method_that_reads_a_clock_and_a_duplicate_service() {
    let problems = suki::build(suki::Services::of::<Odd>().with::<Clock>()).expect_err("two errors").0;
    let messages: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
    assert_eq!(
        messages,
        ["two services are named `Odd`", "`Odd::stamp` is not deterministic: it uses `SystemTime::now`"]
    );
    let line = include_str!("syntax.rs").lines().nth(problems[1].places[0].0.line() as usize - 1);
    assert!(line.is_some_and(|line| line.contains("format!")), "{line:?}");
}

/// Clients compare the hash of this text, and this executable has other types than the example.
#[test]
fn all_programs_of_services_have_the_same_text_and_no_warnings() {
    let flow = suki::build(suki::Services::of::<Odd>()).unwrap_or_else(|problems| panic!("{problems}"));
    let other = std::process::Command::new(env!("CARGO_BIN_EXE_suki-jobq")).arg("ir").output().expect("it is built");
    assert_eq!(flow.program.to_string().trim_end(), String::from_utf8_lossy(&other.stdout).trim_end());
    assert_eq!(flow.warnings, []);
}

#[test]
fn conditional_fields_and_variants_need_their_types_only_if_enabled() {
    #[suki::data]
    enum Optional {
        #[cfg(not(test))]
        Absent(Missing),
        Present {
            #[cfg(test)]
            kept: u8,
            #[cfg(not(test))]
            gone: Missing,
        },
    }
    assert_eq!(serde_json::json!(Optional::Present { kept: 1 }).to_string(), r#"{"Present":{"kept":1}}"#);
}
