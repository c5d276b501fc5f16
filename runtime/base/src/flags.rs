//! The command line of a process.

use crate::limits::MESSAGE_BYTES_MAX;
use crate::{Address, Flush, Membership, Options};
use std::path::PathBuf;

/// The help text, printed after an error.
pub const USAGE: &str = "\
--member M         index of this member in its cluster (0)
--part P           index of this partition in its member (0)
--membership PATH  a TOML file with the addresses of all processes, or a directory to which each writes its own
--listen ADDRESS   host:port, *:port or unix:PATH instead of the address in the membership, or * for its port on all interfaces (127.0.0.1:0)
--flush turn|each  write once per peer and turn, or once per message (turn)
--data DIR         directory for logs and snapshots
--durable yes|no   persist the whole state in --data, and recover it after a crash (yes for a #[durable] location, else no)
--in-memory        run a #[durable] location with --durable no, so that its state ends with the process
--log-bytes N      log size that a durable process retains beside its snapshots; a larger state raises it (134217728)
--message-mib N    size limit of a request or reply in MiB, from 1 to 128 ($SUKI_MESSAGE_MIB, or 32)
--tls FOLDER       require mutual TLS, with ca.crt, tls.crt and tls.key from this directory
--without-tls      listen beyond loopback without --tls, so that anyone who can reach a port can connect
--admin ADDRESS    address for /metrics, /counters, /health, /live and /ready
--slow-cpu Q       limit CPU use to this fraction of a core, above 0 and at most 1
--scratch DIR      when standard input closes, remove this directory and exit";

/// The value of `--listen` that takes its port from the membership.
pub const ALL_INTERFACES: &str = "*";

/// The only one of these flags without a value.
const IN_MEMORY: &str = "--in-memory";

/// The variable with the default of `--message-mib`. It reaches the processes that `run` starts.
const MESSAGE_MIB: &str = "SUKI_MESSAGE_MIB";

/// The flags of a process. Every launcher builds its command lines with [`ProcessArgs::to_args`].
///
/// The fields correspond to those of [`Options`]. `None` selects the default. `--without-tls` is no option of the node: a launcher
/// appends it, and the executable removes it before it parses these flags.
#[derive(Clone, Debug, Default, PartialEq)]
#[allow(missing_docs, reason = "`Options` documents each field")]
pub struct ProcessArgs {
    pub member: u32,
    pub part: u32,
    pub membership: PathBuf,
    pub listen: Option<Address>,
    pub admin: Option<Address>,
    pub data: Option<PathBuf>,
    pub durable: bool,
    pub flush: Flush,
    pub log_bytes: Option<u64>,
    pub message_mib: Option<usize>,
    pub tls: Option<PathBuf>,
    pub slow_cpu: Option<f64>,
    pub scratch: Option<PathBuf>,
}

impl ProcessArgs {
    /// Parses a command line without the program name.
    ///
    /// # Errors
    /// Describes the first invalid or missing flag.
    pub fn parse(arguments: impl Iterator<Item = String>) -> Result<Self, String> {
        Self::parse_with_default(arguments, false)
    }

    /// Parses like [`ProcessArgs::parse`]. If the program `is_declared_durable` at this process, so is the result unless a flag opts out.
    ///
    /// # Errors
    /// Describes the first invalid or missing flag.
    pub fn parse_with_default(
        arguments: impl Iterator<Item = String>,
        is_declared_durable: bool,
    ) -> Result<Self, String> {
        let (in_memory, arguments): (Vec<_>, Vec<_>) = arguments.partition(|argument| argument == IN_MEMORY);
        let mut args = Self { durable: is_declared_durable && in_memory.is_empty(), ..Self::default() };
        for (flag, value) in flag_values(arguments.into_iter())? {
            let invalid = || format!("invalid value `{value}` for {flag}");
            match flag.as_str() {
                "--member" => args.member = value.parse().map_err(|_| invalid())?,
                "--part" => args.part = value.parse().map_err(|_| invalid())?,
                "--membership" => args.membership = value.into(),
                "--listen" if value == ALL_INTERFACES => args.listen = Some(Address::Tcp(value)),
                "--listen" => args.listen = Some(address(&value)?),
                "--admin" => args.admin = Some(address(&value)?),
                "--data" => args.data = Some(value.into()),
                "--durable" => args.durable = yes_or_no(&value).ok_or_else(invalid)?,
                "--flush" => args.flush = value.parse()?,
                "--log-bytes" => args.log_bytes = Some(value.parse().map_err(|_| invalid())?),
                "--message-mib" => args.message_mib = Some(mebibytes(&flag, &value)?),
                "--tls" => args.tls = Some(value.into()),
                "--slow-cpu" => args.slow_cpu = Some(share(&value).ok_or_else(invalid)?),
                "--scratch" => args.scratch = Some(value.into()),
                _ => return Err(format!("unknown flag {flag}")),
            }
        }
        if args.membership.as_os_str().is_empty() {
            return Err("--membership is required".into());
        }
        match args.data {
            _ if args.durable && !in_memory.is_empty() => Err(format!("{IN_MEMORY} contradicts --durable yes")),
            None if args.durable && is_declared_durable => Err(format!(
                "the program declares a `#[durable]` location, so this process needs `--data DIR`; with {IN_MEMORY} instead, it \
                 loses its state when it ends"
            )),
            None if args.durable => Err("--durable requires --data".into()),
            _ => Ok(args),
        }
    }

    /// Returns the command line that [`ProcessArgs::parse`] reads back.
    ///
    /// Defaults are omitted, because migrations also start the executables that a data directory has kept, which may lack the newer flags. The default
    /// of `--durable` depends on the program, so that flag always accompanies `--data`.
    pub fn to_args(&self) -> Vec<String> {
        let path = |path: &PathBuf| path.display().to_string();
        let flags = [
            ("--member", Some(self.member.to_string())),
            ("--part", Some(self.part.to_string())),
            ("--membership", Some(path(&self.membership))),
            ("--listen", self.listen.as_ref().map(Address::to_string)),
            ("--admin", self.admin.as_ref().map(Address::to_string)),
            ("--data", self.data.as_ref().map(path)),
            ("--durable", self.data.as_ref().map(|_| if self.durable { "yes" } else { "no" }.into())),
            ("--flush", (self.flush == Flush::Each).then(|| "each".into())),
            ("--log-bytes", self.log_bytes.map(|bytes| bytes.to_string())),
            ("--message-mib", self.message_mib.map(|mib| mib.to_string())),
            ("--tls", self.tls.as_ref().map(path)),
            ("--slow-cpu", self.slow_cpu.map(|share| share.to_string())),
            ("--scratch", self.scratch.as_ref().map(path)),
        ];
        flags.into_iter().filter_map(|(flag, value)| Some([flag.to_string(), value?])).flatten().collect()
    }

    /// Reads the membership, and fills in the defaults.
    ///
    /// # Errors
    /// The membership cannot be read, or `SUKI_MESSAGE_MIB` is invalid.
    pub fn into_options(self) -> Result<Options, String> {
        let Self { member, part, listen, admin, data, durable, flush, tls, slow_cpu, scratch, .. } = self;
        let membership = Membership::read(&self.membership).map_err(|error| error.to_string())?;
        let defaults = Options::new(member, part, membership);
        let inherited = std::env::var(MESSAGE_MIB).ok().map(|value| mebibytes(MESSAGE_MIB, &value)).transpose()?;
        let message_mib = self.message_mib.or(inherited).unwrap_or(defaults.message_mib);
        let log_bytes = self.log_bytes.unwrap_or(defaults.log_bytes);
        Ok(Options { listen, flush, data, durable, log_bytes, message_mib, tls, admin, slow_cpu, scratch, ..defaults })
    }
}

/// Splits a command line into flags and their values, which are written as `--flag value` or `--flag=value`.
///
/// # Errors
/// Describes the first argument that is no such flag.
pub fn flag_values(arguments: impl Iterator<Item = String>) -> Result<Vec<(String, String)>, String> {
    let (mut parser, mut pairs) = (lexopt::Parser::from_args(arguments), Vec::new());
    while let Some(argument) = parser.next().map_err(|error| error.to_string())? {
        let flag = match argument {
            lexopt::Arg::Long(name) => format!("--{name}"),
            lexopt::Arg::Short(letter) => return Err(format!("unknown flag -{letter}")),
            lexopt::Arg::Value(text) => return Err(format!("expected a flag, found `{}`", text.display())),
        };
        let value = parser.value().map_err(|_| format!("{flag} needs a value"))?;
        pairs.push((flag, value.to_string_lossy().into_owned()));
    }
    Ok(pairs)
}

impl std::str::FromStr for Flush {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "turn" => Ok(Flush::Turn),
            "each" => Ok(Flush::Each),
            _ => Err(format!("invalid value `{text}` for --flush")),
        }
    }
}

fn mebibytes(name: &str, value: &str) -> Result<usize, String> {
    let most = MESSAGE_BYTES_MAX >> 20;
    let found = value.parse().ok().filter(|mib| (1..=most).contains(mib));
    found.ok_or_else(|| format!("invalid value `{value}` for {name}: expected a number from 1 to {most}"))
}

/// Returns the address for [`ALL_INTERFACES`], given the one in the membership.
pub fn on_all_interfaces(listed: Option<Address>) -> Address {
    match listed {
        Some(Address::Tcp(listed)) => Address::Tcp(format!("*:{}", listed.rsplit(':').next().unwrap_or_default())),
        Some(socket @ Address::Unix(_)) => socket,
        None => Address::Tcp("*:0".into()),
    }
}

fn address(text: &str) -> Result<Address, String> {
    text.parse().map_err(|error: crate::AddressError| error.to_string())
}

/// Parses `yes` and `no`.
pub fn yes_or_no(text: &str) -> Option<bool> {
    match text {
        "yes" => Some(true),
        "no" => Some(false),
        _ => None,
    }
}

fn share(text: &str) -> Option<f64> {
    text.parse().ok().filter(|share| *share > 0.0 && *share <= 1.0)
}

/// The first argument where this program only makes a snapshot for itself.
pub const SETTLE: &str = "--settle";

/// Returns the names of the environment variables with the addresses of a callee, and with the client certificate for it.
pub fn callee_variables(callee: &str) -> [String; 2] {
    let suffix = callee.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_").to_ascii_uppercase();
    [format!("SUKI_MEMBERSHIP_{suffix}"), format!("SUKI_TLS_{suffix}")]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(arguments: &str, expect: &str) {
        let found = ProcessArgs::parse(arguments.split_whitespace().map(str::to_string));
        assert_eq!(found.expect_err(arguments), expect);
    }

    #[test]
    fn wrong_flags_are_named() {
        check("", "--membership is required");
        check("--member", "--member needs a value");
        check("--member x", "invalid value `x` for --member");
        check("--member=", "invalid value `` for --member");
        check("-m 1", "unknown flag -m");
        check("--member 1 2", "expected a flag, found `2`");
        check("--flush never", "invalid value `never` for --flush");
        check("--slow-cpu 0", "invalid value `0` for --slow-cpu");
        check("--slow-cpu 2", "invalid value `2` for --slow-cpu");
        check("--verbose yes", "unknown flag --verbose");
        check("--message-mib 129", "invalid value `129` for --message-mib: expected a number from 1 to 128");
        check("--durable 1", "invalid value `1` for --durable");
        check("--log-bytes 1M", "invalid value `1M` for --log-bytes");
        check(&format!("--durable yes --membership {}", std::env::temp_dir().display()), "--durable requires --data");
        check("--listen nowhere", "invalid address `nowhere`: expected host:port or unix:PATH");
    }

    #[test]
    fn the_declaration_decides_unless_a_flag_opts_out() {
        let parse = |flags: &str, is_declared| {
            let arguments = flags.split_whitespace().chain(["--membership", "m"]).map(str::to_string);
            ProcessArgs::parse_with_default(arguments, is_declared)
        };
        let is_durable = |flags, is_declared| parse(flags, is_declared).map(|args| args.durable);
        assert_eq!(is_durable("--data d", true), Ok(true));
        assert_eq!(is_durable("--data d", false), Ok(false));
        assert_eq!(is_durable("--in-memory", true), Ok(false));
        assert!(is_durable("", true).is_err_and(|error| error.contains("needs `--data DIR`; with --in-memory")));
        assert_eq!(
            is_durable("--in-memory --data d --durable yes", true),
            Err("--in-memory contradicts --durable yes".into())
        );
        let launched = parse("--data d", false).expect("they are valid").to_args().join(" ");
        assert_eq!(is_durable(&launched, true), Ok(false), "a launcher decides for its processes");
    }

    #[test]
    fn all_flags_are_parsed_and_printed() {
        let folder = std::env::temp_dir();
        let text = format!(
            "--member=2 --part 3 --durable=yes --log-bytes 9 --message-mib 7 --flush each --slow-cpu 0.05 --scratch t --tls c --listen 127.0.0.1:0 --data d --admin unix:a --membership {}",
            folder.display()
        );
        let args = ProcessArgs::parse(text.split_whitespace().map(str::to_string)).expect("they are valid");
        assert_eq!(ProcessArgs::parse(args.to_args().into_iter()).as_ref(), Ok(&args));
        let options = args.into_options().expect("the membership is a directory");
        assert_eq!((options.member, options.part, options.flush, options.durable), (2, 3, Flush::Each, true));
        assert_eq!((options.log_bytes, options.message_mib, options.tls), (9, 7, Some("c".into())));
        assert_eq!((options.slow_cpu, options.data), (Some(0.05), Some("d".into())));
        assert_eq!((options.admin, options.scratch), (Some(Address::Unix("a".into())), Some("t".into())));
    }

    #[test]
    fn a_star_listens_at_the_port_of_the_membership() {
        let args = ProcessArgs::parse(["--membership", "m", "--listen", "*"].map(String::from).into_iter());
        assert_eq!(args.map(|args| args.listen), Ok(Some(Address::Tcp(ALL_INTERFACES.into()))));
        for (listed, expected) in [("host0:7001", "*:7001"), ("[::1]:7002", "*:7002"), ("unix:a", "unix:a")] {
            assert_eq!(on_all_interfaces(listed.parse().ok()).to_string(), expected);
        }
    }
}
