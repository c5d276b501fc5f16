//! Flags that several verbs share.

use clap::{ColorChoice, Parser, ValueEnum};
use serde::Serialize;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;
use suki_cost_model::{Flush, HOURS_PER_MONTH};
use suki_optimizer::{Objective, Survive};

/// How errors and products are written, whatever is done.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Voice {
    /// Output format of diagnostics and reports
    #[arg(long, global = true, help_heading = "Output", value_name = "FORMAT", default_value = "human")]
    pub message_format: MessageFormat,

    /// When to use colors; `auto` uses them on a terminal unless NO_COLOR is set
    #[arg(long, global = true, help_heading = "Output", value_name = "WHEN", default_value = "auto")]
    pub color: ColorChoice,
}

/// What a plan is looked for with: whatever plans has these flags.
// A data directory stores these flags under the names of the fields.
#[derive(Clone, Debug, PartialEq, Serialize, clap::Args)]
pub struct Search {
    /// Machines and network: a built-in target or a TOML file [default: emulated-cluster; for a service that
    /// `run` starts without a budget: this machine]
    #[arg(long, value_name = "NAME|FILE.toml")]
    pub target: Option<String>,

    /// Rates and costs measured by `suki-opt profile`
    #[arg(long, value_name = "FILE.toml")]
    pub profile: Option<PathBuf>,

    /// Source of the rates and sizes that are neither declared nor profiled [default: derived; for verify without --profile: counted]
    #[arg(long, value_name = "SOURCE")]
    pub rates: Option<Rates>,

    /// Quantity to optimize
    #[arg(long, default_value = "throughput")]
    pub objective: Goal,

    /// Maximum total number of machines [default: the target's limit, or 20]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub max_machines: Option<u32>,

    /// Maximum median request latency in each region of clients, such as 2ms or 500us
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub max_latency: Option<Duration>,

    /// Minimum throughput in requests per second; latency and the price of traffic are predicted for this load
    #[arg(long, value_name = "R", value_parser = positive)]
    pub min_throughput: Option<f64>,

    /// Maximum price of machines and traffic in US dollars, per hour or as in 500/month; the target must define prices
    #[arg(long, value_name = "USD", value_parser = price)]
    pub max_price: Option<f64>,

    /// Spread the members so that the program survives the loss of any one zone or region, and check that in a simulation
    /// [default: members avoid sharing a zone]
    #[arg(long, value_name = "PLACE")]
    pub survive: Option<Place>,

    /// Search with more effort, for at most this time. Without this flag, the search does a fixed amount of work
    /// and finds the same plan on every machine
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub time_limit: Option<Duration>,

    /// Search again with more effort, which tightens the bound and may find a better plan
    #[arg(long)]
    pub prove: bool,

    /// Plan for a compiled Rust program: create no new closures, except for keys that select fields
    #[arg(long)]
    pub for_rust: bool,

    /// The executable of that program, if it can count its rates.
    #[arg(skip)]
    #[serde(skip)]
    pub counter: Option<PathBuf>,

    /// When processes write to the network: once per `turn` of the event loop, which is the default of generated processes,
    /// or for `each` message [default: turn]
    #[arg(long, value_name = "WHEN")]
    pub flush: Option<When>,

    /// Plan for durable processes, which sync to disk once per turn; to store state, use `run --data`
    #[arg(long)]
    pub durable: bool,

    /// Plan for the cost of TLS; this does not turn encryption on
    #[arg(long)]
    pub tls: bool,

    /// Plan for requests that come through HTTP gateways, which count as machines; to start them, use `--http`
    #[arg(long)]
    pub gateway: bool,

    /// Allow these locations to share a process, in addition to the program's `colocate` statements; may be repeated
    #[arg(long, value_name = "A,B")]
    pub colocate: Vec<Group>,

    /// Assume that clients use one address per input: treat every input without `#[routed]` as `#[fixed_address]`
    #[arg(long)]
    pub fixed_addresses: bool,
}

/// The source of the rates and sizes that nothing states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Rates {
    /// Derive them from the program's text, and guess where they depend on data
    Derived,
    /// If any is a guess, compile the program, count them in a simulated run, and trace its requests
    Counted,
}

impl Rates {
    /// Returns whether a command that counts by default does so, given its `--rates` and `--profile`.
    pub fn are_counted(rates: Option<Rates>, profile: Option<&PathBuf>) -> bool {
        rates.map_or(profile.is_none(), |rates| rates == Rates::Counted)
    }
}

impl Search {
    /// Returns the name or the file of the target.
    pub fn target(&self) -> &str {
        self.target.as_deref().unwrap_or("emulated-cluster")
    }

    /// Returns whether the flags name the machines to plan for.
    pub fn has_target_or_budget(&self) -> bool {
        self.target.is_some() || self.max_machines.is_some() || self.max_price.is_some()
    }

    /// Returns whether the flags ask for more than the highest throughput.
    pub fn has_other_goal(&self) -> bool {
        let has_limit = self.survive.is_some() || self.max_latency.is_some() || self.min_throughput.is_some();
        has_limit || self.objective != Goal::Throughput || !self.colocate.is_empty()
    }

    /// When processes write: as generated ones do, unless told otherwise.
    pub fn flush(&self) -> When {
        self.flush.unwrap_or(When::Turn)
    }

    /// What is looked for without any flag, but for these.
    pub fn with(words: &[&str]) -> Self {
        #[derive(Parser)]
        #[command(no_binary_name = true)]
        struct Flags {
            #[command(flatten)]
            search: Search,
        }
        Flags::parse_from(words).search
    }
}

/// One product, and where it goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Emit {
    /// What.
    pub kind: Product,
    /// Where; none: standard output.
    pub path: Option<PathBuf>,
}

impl FromStr for Emit {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let (kind, path) = match word.split_once('=') {
            Some((_, "")) => return Err("missing path after `=`".into()),
            Some((kind, "-")) => (kind, None),
            Some((kind, path)) => (kind, Some(PathBuf::from(path))),
            None => (word, None),
        };
        let kinds = Vec::from_iter(Product::value_variants().iter().map(Product::to_string));
        let nearest = || suki_ir::closest(kind, kinds.iter().map(String::as_str));
        let known = Product::from_str(kind, false).map_err(|_| match nearest() {
            Some(near) => format!("unknown output `{kind}`: did you mean `{near}`?"),
            None => format!("unknown output `{kind}`: expected one of {}", kinds.join(", ")),
        });
        Ok(Emit { kind: known?, path })
    }
}

/// What can be asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Product {
    /// What was found, in one screen for people; with `--message-format json` for tools.
    Plan,
    /// The plan as a program.
    Ir,
    /// The plan as a program in JSON: `ir/schema/program-v1.json`.
    Json,
    /// Why the plan means the same, as JSON.
    Certificate,
    /// The saturated e-graph, in the JSON format of `egraph-serialize`.
    Egraph,
    /// What each location and stream costs, as written and as planned.
    Cost,
    /// Program and plan as machines with their loads and messages, a picture for everybody.
    Machines,
    /// The plan as a graph for Graphviz.
    Dot,
    /// The plan as a graph for Markdown pages.
    Mermaid,
    /// The plan as a picture.
    Svg,
    /// Program and plan side by side, with every step between them, as a page for a browser.
    Html,
    /// The plan as a Cargo workspace, in a folder.
    Rust,
    /// Nodes for the plan in a cloud, for Terraform.
    Terraform,
}

impl fmt::Display for Product {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("no variant is skipped").get_name())
    }
}

/// What a generated workspace is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Form {
    /// An executable for each location, and a client
    Programs,
    /// Only the `State` and `step` of each location, for use in your own event loop
    Library,
}

/// How errors, and the plan, are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum MessageFormat {
    /// Source excerpts and tables
    Human,
    /// One line per message
    Short,
    /// One JSON object per message
    Json,
}

/// A time with its unit.
pub fn time(word: &str) -> Result<Duration, String> {
    let units = [("ns", 1e-9), ("us", 1e-6), ("ms", 1e-3), ("s", 1.0)];
    let number = units.iter().find_map(|(unit, s)| Some(word.strip_suffix(unit)?.trim().parse::<f64>().ok()? * s));
    number
        .and_then(|seconds| Duration::try_from_secs_f64(seconds).ok())
        .filter(|time| !time.is_zero())
        .ok_or_else(|| "expected a duration with a unit, such as 2ms or 500us".into())
}

/// Parses a finite number greater than 0.
pub fn positive(word: &str) -> Result<f64, String> {
    let number = word.parse::<f64>().ok().filter(|number| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "expected a number greater than 0".into())
}

/// Parses a price in dollars per hour or per month, and returns it per hour.
fn price(word: &str) -> Result<f64, String> {
    let word = word.strip_prefix('$').unwrap_or(word);
    let per_hour = match word.strip_suffix("/month") {
        Some(dollars) => positive(dollars).map(|dollars| dollars / HOURS_PER_MONTH),
        None => positive(word.strip_suffix("/h").unwrap_or(word)),
    };
    per_hour.map_err(|_| "expected a number greater than 0, such as 0.5 for an hour, or 365/month".into())
}

/// The places whose loss a program can be required to survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// Any one zone
    Zone,
    /// Any one region, with all its zones
    Region,
}

impl From<Place> for Survive {
    fn from(place: Place) -> Self {
        match place {
            Place::Zone => Survive::Zone,
            Place::Region => Survive::Region,
        }
    }
}

/// The objectives by their names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Goal {
    /// Highest throughput, then fewest machines
    Throughput,
    /// Lowest latency, then highest throughput
    Latency,
    /// Fewest machines, then highest throughput
    Machines,
    /// Lowest price of machines and traffic, then highest throughput
    Price,
}

impl From<Goal> for Objective {
    fn from(goal: Goal) -> Self {
        match goal {
            Goal::Throughput => Objective::Throughput,
            Goal::Latency => Objective::Latency,
            Goal::Machines => Objective::Machines,
            Goal::Price => Objective::Price,
        }
    }
}

/// The flush policies by their names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum When {
    /// One write and one read for each message
    Each,
    /// One write to each peer per turn of the event loop
    Turn,
}

impl When {
    /// Its name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            When::Each => "each",
            When::Turn => "turn",
        }
    }
}

impl From<When> for Flush {
    fn from(when: When) -> Self {
        match when {
            When::Each => Flush::Each,
            When::Turn => Flush::Turn,
        }
    }
}

/// Names of locations that may share a process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Group(pub Vec<String>);

impl FromStr for Group {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let names: Vec<String> = word.split(',').map(|name| name.trim().to_string()).collect();
        if names.iter().any(String::is_empty) || names.len() < 2 {
            return Err("expected two or more locations, separated by commas".into());
        }
        if let Some(twice) = names.iter().enumerate().find(|(i, name)| names[..*i].contains(name)) {
            return Err(format!("`{}` is listed twice", twice.1));
        }
        Ok(Group(names))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn emit_takes_a_path() {
        let check = |word: &str, kind, path: Option<&str>| {
            assert_eq!(word.parse(), Ok(Emit { kind, path: path.map(PathBuf::from) }), "{word}");
        };
        check("plan", Product::Plan, None);
        check("ir=a=b.ir", Product::Ir, Some("a=b.ir"));
        check("certificate=-", Product::Certificate, None);
        assert_eq!("plam".parse::<Emit>().unwrap_err(), "unknown output `plam`: did you mean `plan`?");
        assert!("ir=".parse::<Emit>().is_err());
    }

    #[test]
    fn times_have_units() {
        let us = Duration::from_micros;
        assert_eq!((time("2ms"), time("500 us"), time("1s")), (Ok(us(2_000)), Ok(us(500)), Ok(us(1_000_000))));
        for wrong in ["2", "-1ms", "ms", "0s", "1e99s"] {
            assert!(time(wrong).is_err(), "{wrong}");
        }
        assert!(positive("0").is_err() && positive("inf").is_err() && positive("0.5").is_ok());
    }

    #[test]
    fn groups_have_two_names() {
        assert_eq!("a, b".parse(), Ok(Group(vec!["a".into(), "b".into()])));
        for wrong in ["a", "a,", ",", "a,b,a"] {
            assert!(wrong.parse::<Group>().is_err(), "{wrong}");
        }
    }
}
