//! The flags of a gateway.

use crate::proxy::Proxy;
use std::path::PathBuf;
use std::time::Duration;
use suki_runtime::client::application;
use suki_runtime::exposure::{self, METRICS_SECRET, PROXY_SECRET, Protection};

/// The help text that lists the flags of a gateway.
pub const USAGE: &str = "\
--membership PATH   a TOML file with the addresses of all processes, or the directory to which they write them
--listen HOST:PORT  address to serve HTTP on; port 0 picks a free port, and `*` means all interfaces (127.0.0.1:8080);
                    `-` receives the listening socket on standard input
--without-tls       listen beyond loopback without $SUKI_PROXY_SECRET, so that anyone who can reach the port can call
--timeout S         timeout of a request (10)
--body-bytes N      maximum size of a request body (67108864)
--transfer-timeout S  timeout for each of receiving the headers, receiving the body and sending the response (30)
--idle-timeout S    time after which an idle connection is closed; it should exceed that of a proxy in front (620)
--allow-origin LIST  origins of other sites whose pages may call, separated by commas, or `*` ($SUKI_ALLOW_ORIGIN)
--path-prefix PATH  prefix to remove from paths, for a proxy that does not ($SUKI_PATH_PREFIX)
--outstanding N     maximum number of requests in flight; further requests wait (1024)
--threads N         number of threads that serve connections, at most 1024 (1)
--slow-cpu Q        use only this fraction of a core, to emulate a small machine; requires a single thread
--tls FOLDER        directory with the client certificate, if the processes use TLS: ca.crt, tls.crt and tls.key
--shared yes        other gateways serve the same address, so stop only when no more callers come
--successor HOST:PORT  that address, to which held requests are forwarded on shutdown ($SUKI_SUCCESSOR)
--scratch DIR       exit when standard input closes, and then remove this directory";

/// The variables that set the defaults of flags. They also reach the gateway that `run` starts.
const VARIABLES: [(&str, &str); 3] =
    [("--allow-origin", "SUKI_ALLOW_ORIGIN"), ("--path-prefix", "SUKI_PATH_PREFIX"), ("--successor", "SUKI_SUCCESSOR")];

/// The settings of a gateway that do not depend on its server.
#[derive(Clone, Debug)]
pub struct Settings {
    pub(crate) body_bytes: u32,
    pub(crate) transfer_timeout: Duration,
    pub(crate) origins: Vec<String>,
    pub(crate) path_prefix: String,
    pub(crate) proxy: Option<Proxy>,
    pub(crate) without_tls: bool,
}

impl Default for Settings {
    fn default() -> Self {
        let transfer_timeout = Duration::from_secs(30);
        Settings {
            body_bytes: 64 << 20,
            transfer_timeout,
            origins: Vec::new(),
            path_prefix: String::new(),
            proxy: None,
            without_tls: false,
        }
    }
}

impl Settings {
    /// Sets the maximum size of a request body (64 MiB).
    #[must_use]
    pub fn body_bytes(self, body_bytes: u32) -> Self {
        Settings { body_bytes, ..self }
    }

    /// Sets the time in which a request body must arrive (30 s). More than a day counts as a day.
    #[must_use]
    pub fn transfer_timeout(self, time: Duration) -> Self {
        Settings { transfer_timeout: time.min(Duration::from_secs(86_400)), ..self }
    }

    /// Lets the pages of another site call the program. `origin` is like `https://app.example.com`, or `*` for all sites.
    #[must_use]
    pub fn allow_origin(mut self, origin: &str) -> Self {
        self.origins.push(origin.trim().trim_end_matches('/').into());
        self
    }
}

/// The flags.
pub struct Options {
    pub connect: application::Options,
    pub listen: String,
    pub timeout: Duration,
    pub settings: Settings,
    pub idle_timeout: Duration,
    pub successor: Option<String>,
    pub threads: usize,
    pub slow_cpu: Option<f64>,
    pub is_shared: bool,
    pub scratch: Option<PathBuf>,
}

impl Options {
    /// Returns how the HTTP port treats callers from other machines.
    pub fn protection(&self) -> Protection {
        Protection::of_gateway(self.settings.proxy.is_some(), self.settings.without_tls)
    }

    /// Parses the flags.
    ///
    /// # Errors
    /// Describes the first wrong flag.
    pub fn read(arguments: impl Iterator<Item = String>) -> Result<Options, String> {
        let connect = application::Options::new("").for_gateway();
        let mut options = Options {
            timeout: connect.timeout,
            connect,
            listen: "127.0.0.1:8080".into(),
            settings: Settings::default(),
            // Google's load balancers reuse a connection for 600 s, and most other proxies for less.
            idle_timeout: Duration::from_secs(620),
            successor: None,
            threads: 1,
            slow_cpu: None,
            is_shared: false,
            scratch: None,
        };
        let metrics_secret = exposure::secret(METRICS_SECRET)?;
        options.settings.proxy = exposure::secret(PROXY_SECRET)?.map(|secret| Proxy::new(secret, metrics_secret));
        let mut arguments = Vec::from_iter(arguments);
        options.settings.without_tls = exposure::take_waiver(&mut arguments);
        let flags = suki_runtime::flag_values(arguments.into_iter())?;
        let set = |(flag, name): (&str, &str)| {
            Some((flag.to_string(), std::env::var(name).ok().filter(|it| !it.is_empty())?))
        };
        for (flag, value) in VARIABLES.into_iter().filter_map(set).chain(flags) {
            let wrong = || format!("invalid value `{value}` for {flag}");
            let seconds = || value.parse::<u32>().ok().filter(|it| *it > 0).map(|it| Duration::from_secs(it.into()));
            match flag.as_str() {
                "--membership" => options.connect.membership = value.into(),
                "--tls" => options.connect.tls = Some(value.into()),
                "--listen" => options.listen = value,
                "--timeout" => {
                    let seconds = value.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
                    options.timeout = seconds.ok_or_else(wrong)?;
                }
                "--body-bytes" => {
                    options.settings.body_bytes = value.parse().ok().filter(|bytes| *bytes > 0).ok_or_else(wrong)?
                }
                "--transfer-timeout" => options.settings.transfer_timeout = seconds().ok_or_else(wrong)?,
                "--idle-timeout" => options.idle_timeout = seconds().ok_or_else(wrong)?,
                "--allow-origin" => {
                    options.settings.origins.clear();
                    options.settings = value.split(',').fold(options.settings, Settings::allow_origin);
                    let has_host = |(_, host): (&str, &str)| !host.is_empty() && !host.contains(['/', '*']);
                    if !options
                        .settings
                        .origins
                        .iter()
                        .all(|it| it == "*" || it.split_once("://").is_some_and(has_host))
                    {
                        return Err(format!("{}: expected origins such as https://app.example.com", wrong()));
                    }
                }
                "--path-prefix" => options.settings.path_prefix = value,
                "--successor" => {
                    value.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok()).ok_or_else(wrong)?;
                    options.successor = Some(value);
                }
                "--outstanding" => {
                    options.connect.outstanding = value.parse().ok().filter(|count| *count > 0).ok_or_else(wrong)?;
                }
                "--threads" => {
                    options.threads = value.parse().ok().filter(|n| (1..=1024).contains(n)).ok_or_else(wrong)?
                }
                "--slow-cpu" => {
                    options.slow_cpu = Some(value.parse().ok().filter(|q| *q > 0.0 && *q <= 1.0).ok_or_else(wrong)?);
                }
                "--shared" => match value.as_str() {
                    "yes" => options.is_shared = true,
                    "no" => options.is_shared = false,
                    _ => return Err(wrong()),
                },
                "--scratch" => options.scratch = Some(value.into()),
                _ => return Err(format!("unknown flag {flag}")),
            }
        }
        if options.slow_cpu.is_some() && options.threads > 1 {
            return Err("--slow-cpu cannot be used with several --threads".into());
        }
        if options.connect.membership.as_os_str().is_empty() {
            Err("--membership is required".into())
        } else {
            Ok(options)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_flags_are_named() {
        let check = |arguments: &str, expected: &str| {
            let read = Options::read(arguments.split_whitespace().map(str::to_string));
            assert_eq!(read.err().as_deref(), Some(expected), "{arguments}");
        };
        check("", "--membership is required");
        check("--listen", "--listen needs a value");
        check("--timeout=-1", "invalid value `-1` for --timeout");
        check("--outstanding 0", "invalid value `0` for --outstanding");
        check("--body-bytes 1MB", "invalid value `1MB` for --body-bytes");
        check("--transfer-timeout 0", "invalid value `0` for --transfer-timeout");
        check("--idle-timeout 0", "invalid value `0` for --idle-timeout");
        check("--successor next", "invalid value `next` for --successor");
        check(
            "--allow-origin a.test",
            "invalid value `a.test` for --allow-origin: expected origins such as https://app.example.com",
        );
        check("--shared maybe", "invalid value `maybe` for --shared");
        check("--threads 0", "invalid value `0` for --threads");
        check("--slow-cpu 2", "invalid value `2` for --slow-cpu");
        check("--threads 2 --slow-cpu 0.5", "--slow-cpu cannot be used with several --threads");
        check("--port 80", "unknown flag --port");
    }
}
