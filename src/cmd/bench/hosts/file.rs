//! The file that `--hosts` names.

use crate::input::read;
use crate::problem::{Line, Problem};
use crate::text::Text;
use serde::Deserialize;
use std::net::IpAddr;
use std::path::Path;
use suki_runtime_base::membership::toml_error;
use toml::{Spanned, Value};

const DEFAULT_PORT: u16 = 7000;

const HELP: &str = r#"list the hosts as in `servers = ["node1", { ssh = "me@node2", address = "10.0.0.2" }]` and `clients = ["node3"]`"#;

/// The hosts that the user has listed.
#[derive(Debug, PartialEq)]
pub struct HostsFile {
    /// The name of the file.
    pub name: String,
    /// The hosts for the processes of the program.
    pub servers: Vec<Entry>,
    /// The hosts for the load drivers.
    pub clients: Vec<Entry>,
    /// The first port on each server.
    pub port: u16,
}

/// One host.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a destination for ssh, or a table with `ssh` and `address`")]
pub struct Entry {
    /// Its destination for `ssh`.
    pub ssh: String,
    /// The address for the traffic of the measurement, if it is not that of the `ssh` connection.
    pub address: Option<IpAddr>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields {
    servers: Spanned<Vec<Spanned<Value>>>,
    clients: Spanned<Vec<Spanned<Value>>>,
    port: Option<Spanned<i64>>,
}

impl HostsFile {
    /// Reads and checks the file.
    pub fn read(path: &Path) -> Result<Self, Problem> {
        Self::parse(&read::text_of(path, HELP)?)
    }

    fn parse(Text { name, text, .. }: &Text) -> Result<Self, Problem> {
        let problem = |offset, why: &str| {
            Problem::could_not_run(why.trim().replace('\n', " ")).at(Line::at(name, text, offset)).help(HELP)
        };
        let fields: Fields = toml::from_str(text)
            .map_err(|error| problem(error.span().map_or(0, |it| it.start), &toml_error::message(text, &error)))?;
        let mut seen = Vec::new();
        let mut entries = |list: Spanned<Vec<Spanned<Value>>>| {
            if list.as_ref().is_empty() {
                return Err(problem(list.span().start, "this list needs at least one host"));
            }
            let entry = |value: Spanned<Value>| {
                let offset = value.span().start;
                let entry = match value.into_inner() {
                    Value::String(ssh) => Entry { ssh, address: None },
                    other => other.try_into().map_err(|error: toml::de::Error| problem(offset, error.message()))?,
                };
                if entry.ssh.is_empty()
                    || entry.ssh.starts_with('-')
                    || entry.ssh.contains(|it: char| it.is_whitespace() || it.is_control())
                {
                    return Err(problem(offset, &format!("{:?} is no destination for ssh", entry.ssh)));
                }
                if seen.contains(&entry.ssh) {
                    return Err(problem(
                        offset,
                        &format!("{} is listed twice, but a host is either one server or one client host", entry.ssh),
                    ));
                }
                seen.push(entry.ssh.clone());
                Ok(entry)
            };
            list.into_inner().into_iter().map(entry).collect()
        };
        let port = |port: Spanned<i64>| {
            let problem = || problem(port.span().start, "invalid port").help("use a number from 1 to 65535");
            u16::try_from(*port.as_ref()).ok().filter(|port| *port > 0).ok_or_else(problem)
        };
        let (servers, clients) = (entries(fields.servers)?, entries(fields.clients)?);
        Ok(Self { name: name.clone(), servers, clients, port: fields.port.map_or(Ok(DEFAULT_PORT), port)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(servers: &str) -> Result<HostsFile, Problem> {
        HostsFile::parse(&Text::new("hosts.toml", format!("clients = ['c']\nservers = [\n{servers}\n]")))
    }

    #[test]
    fn a_host_is_a_name_or_a_table() {
        let file = parse("'a', { ssh = 'me@b', address = '10.0.0.2' }").expect("it is valid");
        let hosts = Vec::from_iter(file.servers.iter().map(|it| (it.ssh.as_str(), it.address)));
        assert_eq!((hosts, file.port), (vec![("a", None), ("me@b", Some([10, 0, 0, 2].into()))], 7000));
    }

    #[test]
    fn a_mistake_is_reported_with_its_line() {
        for (servers, line, words) in [
            ("", 2, "at least one host"),
            ("'a',\n'a'", 4, "a is listed twice"),
            ("'c'", 1, "c is listed twice"),
            ("'-oProxyCommand=x'", 3, "no destination"),
            ("'a',\u{a0}'b'", 3, "no-break space"),
            ("'a b'", 3, "no destination"),
            ("7", 3, "a destination for ssh, or a table"),
            ("{ ssh = 'a', adress = '10.0.0.1' }", 3, "unknown field `adress`"),
            ("{ ssh = 'a', address = 'b' }", 3, "invalid IP address"),
        ] {
            let problem = parse(servers).expect_err(servers);
            assert!(problem.message.contains(words), "{servers}: {}", problem.message);
            assert_eq!(problem.line.map(|it| it.number), Some(line), "{servers}");
        }
    }
}
