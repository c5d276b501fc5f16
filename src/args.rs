//! Flags that several verbs share.

use clap::{ColorChoice, Parser, ValueEnum};
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;
use suki_cost_model::Flush;
use suki_optimizer::Objective;

/// How errors and products are written, whatever is done.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Voice {
    /// How errors, and the plan, are written
    #[arg(long, global = true, value_name = "FORMAT", default_value = "human")]
    pub message_format: MessageFormat,

    /// Colours; `auto` has them on terminals unless NO_COLOR is set
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto")]
    pub color: ColorChoice,
}

/// What a plan is looked for with: whatever plans has these flags.
#[derive(Clone, Debug, PartialEq, clap::Args)]
pub struct Search {
    /// Machines and network: the name of a target that is built in, or a TOML file
    #[arg(long, value_name = "NAME|FILE.toml", default_value = "emulated-cluster")]
    pub target: String,

    /// What `suki-opt profile` has measured, a TOML file
    #[arg(long, value_name = "FILE.toml")]
    pub profile: Option<PathBuf>,

    /// What better means
    #[arg(long, default_value = "throughput")]
    pub objective: Goal,

    /// Machines that the plan may use, all together [default: as the target says, else 20]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub max_machines: Option<u32>,

    /// Median from request to answer at low load that a plan must keep to, as in 2ms or 500us
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub max_latency: Option<Duration>,

    /// Requests per second that a plan must be able to do
    #[arg(long, value_name = "R", value_parser = positive)]
    pub min_throughput: Option<f64>,

    /// US dollars for an hour of all machines that a plan may cost, where the target states prices
    #[arg(long, value_name = "USD", value_parser = positive)]
    pub max_price: Option<f64>,

    /// Searches until nothing is better or the time is over; without it the search ends after a fixed amount of work,
    /// and is the same on every machine
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub time_limit: Option<Duration>,

    /// Searches on until the plan is proved best, or proofs take too long
    #[arg(long)]
    pub prove: bool,

    /// For programs in Rust, whose closures are compiled already: the plan has no others, but fields as keys
    #[arg(long)]
    pub for_rust: bool,

    /// When processes write: once a `turn` of their event loop, as generated processes do, or `each` message by itself
    /// [default: turn; with --emit rust, upgrade and migrate --out: each]
    #[arg(long, value_name = "WHEN")]
    pub flush: Option<When>,

    /// Plans for processes that keep their state on disk (`--data`): each waits for its disk once a turn
    #[arg(long)]
    pub durable: bool,

    /// Plans for processes with certificates (`--tls FOLDER`): encryption costs time for each call and byte
    #[arg(long)]
    pub tls: bool,

    /// Locations that may share a process though the program does not say so; may be repeated
    #[arg(long, value_name = "A,B")]
    pub colocate: Vec<Group>,

    /// Clients know one address for each input, as if the program said `#[fixed_address]` of each that is not `#[routed]`
    #[arg(long)]
    pub fixed_addresses: bool,

    /// Clients choose the instance for every input by a key [default, except with --emit rust, upgrade and migrate --out]
    #[arg(long, conflicts_with = "fixed_addresses")]
    pub routed: bool,
}

impl Search {
    /// When processes write: as generated ones do, unless told otherwise.
    pub fn flush(&self) -> When {
        self.flush.unwrap_or(When::Turn)
    }

    /// Returns these flags with the defaults of `--emit rust`. Memberships, volumes and hand-written event loops name the processes
    /// of generated code, so the same command must keep producing the same ones.
    pub fn for_emitted_code(&self) -> Self {
        Search { flush: self.flush.or(Some(When::Each)), fixed_addresses: !self.routed, ..self.clone() }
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
            Some((_, "")) => return Err("a path is missing after `=`".into()),
            Some((kind, "-")) => (kind, None),
            Some((kind, path)) => (kind, Some(PathBuf::from(path))),
            None => (word, None),
        };
        let kinds = || Product::ALL.iter().map(|kind| kind.as_str());
        let known = Product::ALL.iter().copied().find(|product| product.as_str() == kind);
        let known = known.ok_or_else(|| match suki_ir::closest(kind, kinds()) {
            Some(near) => format!("nothing is called `{kind}`: did you mean `{near}`?"),
            None => format!("nothing is called `{kind}`: there are {}", kinds().collect::<Vec<_>>().join(", ")),
        });
        Ok(Emit { kind: known?, path })
    }
}

/// What can be asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Product {
    /// What was found, in one screen for people; with `--message-format json` for tools.
    Plan,
    /// The plan as a program.
    Ir,
    /// The plan as a program in JSON: `ir/schema/program-v1.json`.
    Json,
    /// Why the plan means the same, as JSON.
    Certificate,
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

impl Product {
    /// All of them.
    pub const ALL: [Product; 12] = [
        Product::Plan,
        Product::Ir,
        Product::Json,
        Product::Certificate,
        Product::Cost,
        Product::Machines,
        Product::Dot,
        Product::Mermaid,
        Product::Svg,
        Product::Html,
        Product::Rust,
        Product::Terraform,
    ];

    /// Its name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Product::Plan => "plan",
            Product::Ir => "ir",
            Product::Json => "json",
            Product::Certificate => "certificate",
            Product::Cost => "cost",
            Product::Machines => "machines",
            Product::Dot => "dot",
            Product::Mermaid => "mermaid",
            Product::Svg => "svg",
            Product::Html => "html",
            Product::Rust => "rust",
            Product::Terraform => "terraform",
        }
    }
}

impl fmt::Display for Product {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// What a generated workspace is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Form {
    /// A program for each location, and a client.
    Programs,
    /// `State` and `step` of each location alone, for a loop of your own.
    Library,
}

/// How errors, and the plan, are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum MessageFormat {
    /// For people: excerpts of the program, tables.
    Human,
    /// One line each.
    Short,
    /// One JSON object each.
    Json,
}

/// A time with its unit.
pub fn time(word: &str) -> Result<Duration, String> {
    let units = [("ns", 1e-9), ("us", 1e-6), ("ms", 1e-3), ("s", 1.0)];
    let number = units.iter().find_map(|(unit, s)| Some(word.strip_suffix(unit)?.trim().parse::<f64>().ok()? * s));
    number
        .and_then(|seconds| Duration::try_from_secs_f64(seconds).ok())
        .filter(|time| !time.is_zero())
        .ok_or_else(|| "expected a time with its unit, as in 2ms or 500us".into())
}

fn positive(word: &str) -> Result<f64, String> {
    let number = word.parse::<f64>().ok().filter(|number| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "expected a number above 0".into())
}

/// The objectives by their names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Goal {
    /// As many requests per second as possible, then as few machines.
    Throughput,
    /// As little time from request to answer as possible, then as many requests per second.
    Latency,
    /// As few machines as possible, then as many requests per second.
    Machines,
    /// As few US dollars for an hour as possible, then as many requests per second.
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum When {
    /// One write and one read for each message.
    Each,
    /// Everything of one turn of the event loop in one write for each peer.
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
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group(pub Vec<String>);

impl FromStr for Group {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let names: Vec<String> = word.split(',').map(|name| name.trim().to_string()).collect();
        if names.iter().any(String::is_empty) || names.len() < 2 {
            return Err("expected two or more locations with commas between them".into());
        }
        if let Some(twice) = names.iter().enumerate().find(|(i, name)| names[..*i].contains(name)) {
            return Err(format!("`{}` is named twice", twice.1));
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
        assert_eq!("plam".parse::<Emit>().unwrap_err(), "nothing is called `plam`: did you mean `plan`?");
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
