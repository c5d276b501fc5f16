//! Access to a cluster through the user's `kubectl`, which holds the configuration and the credentials.

use crate::objects::{self, is_terminating};
use crate::{Error, Result};
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::process::{Command, Output, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use suki_supervisor::{CommandLine, Tie, TiedChild, in_parallel};

/// The number of lines of kubectl's error output that an error retains.
const LINES_MAX: usize = 8;
/// The time limit of a query. It is enforced here, because `--request-timeout` makes kubectl ignore the service account of a pod.
const QUERY_TIMEOUT: Duration = Duration::from_secs(60);
/// The time limit of any other command but a transfer. It exceeds the longest `--timeout` that kubectl is given.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(900);
/// The file in a pod with the name of its namespace.
const POD_NAMESPACE_FILE: &str = "/var/run/secrets/kubernetes.io/serviceaccount/namespace";
const SERVER_SIDE: [&str; 6] = ["apply", "--server-side", "--force-conflicts", "--field-manager=suki-opt", "-f", "-"];

/// A namespace of a reachable cluster.
#[derive(Clone, Debug)]
pub struct Kubectl {
    /// The name of the context; `None` inside a pod.
    pub context: Option<String>,
    /// The namespace.
    pub namespace: String,
}

impl Kubectl {
    /// Selects a context and a namespace, by default the current ones, and checks the `permissions`: pairs of verb and resource.
    pub fn connect(context: Option<&str>, namespace: Option<&str>, permissions: &[[&str; 2]]) -> Result<Self> {
        let mut kubectl = Kubectl { context: None, namespace: String::new() };
        kubectl.context = match context {
            Some(context) => {
                let known: Vec<String> =
                    kubectl.run(&["config", "get-contexts", "-o", "name"])?.lines().map(Into::into).collect();
                if known.is_empty() {
                    return Err(Error::NoCluster(vec!["its configuration has no contexts".into()]));
                }
                if !known.iter().any(|name| name == context) {
                    return Err(Error::UnknownContext { context: context.into(), known });
                }
                Some(context.into())
            }
            None => {
                let output = kubectl.output(&["config", "current-context"])?;
                let context = Some(stdout(&output)).filter(|context| output.status.success() && !context.is_empty());
                // Inside a pod, kubectl uses the pod's service account. Anywhere else it would fall back to localhost.
                if context.is_none() && std::env::var_os("KUBERNETES_SERVICE_HOST").is_none() {
                    return Err(Error::NoCluster(stderr(&output)));
                }
                context
            }
        };
        let namespace = match namespace {
            Some(namespace) => namespace.into(),
            None if kubectl.context.is_none() => pod_namespace(),
            None => stdout(&kubectl.output(&["config", "view", "--minify", "-o", "jsonpath={..namespace}"])?),
        };
        kubectl.namespace = if namespace.is_empty() { "default".into() } else { namespace };
        in_parallel(permissions, permissions.len().max(1), |[verb, resource]| {
            kubectl.check_permission(verb, resource)
        })?;
        Ok(kubectl)
    }

    /// Starts a command for the user, which selects this context and namespace.
    pub fn advice(&self, words: &'static str) -> CommandLine {
        CommandLine::new(words).in_cluster(self.context.as_deref(), Some(&self.namespace))
    }

    fn check_permission(&self, verb: &str, resource: &str) -> Result<()> {
        let output = self.output(&match resource.split_once('/') {
            // kubectl would take `pods/exec` for a pod called `exec`.
            Some((kind, subresource)) => vec!["auth", "can-i", verb, kind, "--subresource", subresource],
            None => vec!["auth", "can-i", verb, resource],
        })?;
        let answer = stdout(&output);
        let cluster = self.context.as_deref().map_or("this pod's cluster".into(), |name| format!("cluster `{name}`"));
        if output.status.success() {
            Ok(())
        } else if answer == "no" || answer.starts_with("no - ") {
            let reason = answer.strip_prefix("no - ").into_iter().map(Into::into).collect();
            let (action, namespace) = (format!("{verb} {resource}"), self.namespace.clone());
            Err(Error::Forbidden { action, namespace, cluster, reason })
        } else {
            Err(Error::Unreachable { cluster, output: stderr(&output) })
        }
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new("kubectl");
        if let Some(context) = &self.context {
            command.args(["--context", context]);
        }
        if !self.namespace.is_empty() {
            command.args(["--namespace", &self.namespace]);
        }
        command.args(args).stdin(Stdio::null());
        command
    }

    fn output(&self, args: &[&str]) -> Result<Output> {
        let is_query = ["get", "auth", "config", "logs"].contains(&args[0]);
        let timeout = if is_query { QUERY_TIMEOUT } else { COMMAND_TIMEOUT };
        output_within(self.command(args), None, timeout).map_err(Error::NoKubectl)
    }

    /// Runs kubectl, and returns its standard output.
    pub(crate) fn run(&self, args: &[&str]) -> Result<String> {
        checked(self.output(args)?, args)
    }

    /// Runs a query with JSON output. Returns `None` if the object does not exist.
    pub(crate) fn json(&self, args: &[&str]) -> Result<Option<Value>> {
        let text = self.run(&[args, &["-o", "json", "--ignore-not-found"]].concat())?;
        (!text.trim().is_empty()).then(|| parse(&text, args)).transpose()
    }

    /// Returns the objects of these `kinds` that match a label selector.
    pub(crate) fn list(&self, kinds: &str, selector: &str) -> Result<Vec<Value>> {
        let found = self.json(&["get", kinds, "-l", selector])?;
        Ok(found.and_then(|list| list["items"].as_array().cloned()).unwrap_or_default())
    }

    /// Returns all objects of a `kind`, or `None` if they cannot be listed, as without permission.
    pub(crate) fn all(&self, kind: &str) -> Option<Vec<Value>> {
        let list: Value = serde_json::from_str(&self.run(&["get", kind, "-o", "json"]).ok()?).ok()?;
        list["items"].as_array().cloned()
    }

    /// Returns whether the cluster confirms that an object or its whole kind does not exist.
    pub(crate) fn lacks(&self, kind: &str, name: &str) -> bool {
        let denies = |line: &String| line.contains("(NotFound)") || line.contains("doesn't have a resource type");
        self.run(&["get", kind, name, "-o", "name"]).is_err_and(|error| error.details().iter().any(denies))
    }

    /// Creates or updates objects, and returns them as the cluster has stored them.
    pub(crate) fn apply(&self, objects: &[Value]) -> Result<Vec<Value>> {
        self.apply_with(&["apply", "-f", "-"], objects)
    }

    /// Lets [`Kubectl::apply`] remove fields from those `present` objects that another tool has applied on the server.
    pub(crate) fn adopt<'o>(&self, present: impl Iterator<Item = &'o Value>) -> Result<()> {
        let forms = Vec::from_iter(present.filter(|it| objects::lacks_applied_form(it)).map(objects::as_applied));
        if !forms.is_empty() {
            self.feed(&["apply", "set-last-applied", "--create-annotation", "-f", "-"], &forms)?;
        }
        Ok(())
    }

    /// Applies objects like [`Kubectl::apply`], but without copying them to an annotation, which is limited to 256 KiB.
    pub(crate) fn apply_large(&self, objects: &[Value]) -> Result<Vec<Value>> {
        self.apply_with(&SERVER_SIDE, objects)
    }

    fn apply_with(&self, args: &[&str], objects: &[Value]) -> Result<Vec<Value>> {
        if objects.is_empty() {
            return Ok(Vec::new());
        }
        let applied = parse(&self.feed(&[args, &["-o", "json"]].concat(), objects)?, args)?;
        // A single object is not wrapped in a list.
        Ok(applied["items"].as_array().cloned().unwrap_or_else(|| vec![applied]))
    }

    /// Creates or updates secrets, without copying their contents to annotations or to the output.
    pub(crate) fn apply_secrets(&self, secrets: &[Value]) -> Result<()> {
        self.feed(&[&SERVER_SIDE[..], &["-o", "name"]].concat(), secrets).map(drop)
    }

    /// Runs `create` or `replace` for one small object, within the time limit of a query.
    pub(crate) fn write(&self, verb: &str, object: &Value) -> Result<()> {
        let args = [verb, "-f", "-", "-o", "name"];
        let output = output_within(self.command(&args), Some(object.to_string()), QUERY_TIMEOUT);
        checked(output.map_err(Error::NoKubectl)?, &args).map(drop)
    }

    /// Runs kubectl with a list of objects on its standard input.
    fn feed(&self, args: &[&str], objects: &[Value]) -> Result<String> {
        let input = json!({ "apiVersion": "v1", "kind": "List", "items": objects }).to_string();
        checked(output_within(self.command(args), Some(input), COMMAND_TIMEOUT).map_err(Error::NoKubectl)?, args)
    }

    /// Starts the deletion of objects, each given as `KIND/NAME`.
    pub(crate) fn delete(&self, objects: &[String]) -> Result<()> {
        if objects.is_empty() {
            return Ok(());
        }
        self.run_delete(&["--wait=false"], objects)
    }

    /// Deletes the objects of these `kinds` that match a label selector, and checks that none of them remains.
    pub(crate) fn delete_selected(&self, kinds: &str, selector: &str) -> Result<()> {
        self.run_delete(&[kinds, "-l", selector], &[])?;
        let mut remaining = self.list(kinds, selector)?;
        remaining.retain(|object| !is_terminating(object));
        if remaining.is_empty() {
            return Ok(());
        }
        let line = |object: &Value| format!("it reported success, but {} still exists", objects::id(object));
        Err(failed(&["delete", kinds], remaining.iter().take(LINES_MAX).map(line).collect()))
    }

    /// Runs `kubectl delete` without a prompt. If the user's preferences ask for one, kubectl would delete nothing, and still succeed.
    fn run_delete(&self, options: &[&str], objects: &[String]) -> Result<()> {
        let run = |flags: &[&str]| {
            let names = Vec::from_iter(objects.iter().map(String::as_str));
            self.run(&[&["delete"], options, &["--ignore-not-found"], flags, &names].concat()).map(drop)
        };
        let lacks_flag =
            |error: &Error| error.details().iter().any(|line| line.contains("unknown flag: --interactive"));
        match run(&["--interactive=false"]) {
            // Before version 1.29, kubectl has neither the flag nor preferences.
            Err(error) if lacks_flag(&error) => run(&[]),
            result => result,
        }
    }

    /// Runs a quick `suki-opt pod ACTION` in a pod, and returns what it prints.
    pub(crate) fn query_pod(&self, pod: &str, action: &str) -> Result<String> {
        self.query_pod_within(pod, action, QUERY_TIMEOUT)
    }

    /// Runs an action like [`Kubectl::query_pod`], with another time limit.
    pub(crate) fn query_pod_within(&self, pod: &str, action: &str, timeout: Duration) -> Result<String> {
        let args = exec_args(pod, &[action], false);
        checked(output_within(self.command(&args), None, timeout).map_err(Error::NoKubectl)?, &args)
    }

    /// Runs a quick `suki-opt WORDS..` in a pod, and returns what it prints.
    pub(crate) fn run_in_pod(&self, pod: &str, words: &[&str]) -> Result<String> {
        self.run(&suki_opt_args(pod, words, false))
    }

    /// Runs `suki-opt WORDS..` in a pod with this `input`, and returns its output even if it fails.
    pub(crate) fn output_in_pod(&self, pod: &str, words: &[&str], input: String) -> Result<Output> {
        let command = self.command(&suki_opt_args(pod, words, true));
        output_within(command, Some(input), COMMAND_TIMEOUT).map_err(Error::NoKubectl)
    }

    /// Returns a text file of a secret.
    pub(crate) fn secret_file(&self, secret: &str, file: &str) -> Result<String> {
        self.run(&[
            "get",
            "secret",
            secret,
            "-o",
            &format!("go-template={{{{index .data \"{file}\" | base64decode}}}}"),
        ])
    }

    /// Runs `suki-opt pod ACTION..` in a pod, without a time limit.
    pub(crate) fn exec(&self, pod: &str, action: &[&str], input: Option<Stdio>, output: Stdio) -> Result<()> {
        let args = exec_args(pod, action, input.is_some());
        let mut command = self.command(&args);
        let child = command.stdin(input.unwrap_or_else(Stdio::null)).stdout(output).stderr(Stdio::piped()).spawn_tied();
        checked(child.and_then(TiedChild::wait_with_output).map_err(Error::NoKubectl)?, &args).map(drop)
    }

    /// Starts `suki-opt pod ACTION..` in a pod, with pipes for all three streams.
    pub(crate) fn attach(&self, pod: &str, action: &[&str]) -> Result<TiedChild> {
        let mut command = self.command(&exec_args(pod, action, true));
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn_tied()
            .map_err(Error::NoKubectl)
    }

    /// Sets an annotation of a ConfigMap, or removes it if there is no `value`.
    pub(crate) fn annotate(&self, configmap: &str, key: &str, value: Option<&str>) -> Result<()> {
        let change = value.map_or(format!("{key}-"), |value| format!("{key}={value}"));
        self.run(&["annotate", "--overwrite", "configmap", configmap, &change]).map(drop)
    }
}

fn exec_args<'a>(pod: &'a str, action: &[&'a str], has_input: bool) -> Vec<&'a str> {
    suki_opt_args(pod, &[&["pod"], action].concat(), has_input)
}

fn suki_opt_args<'a>(pod: &'a str, words: &[&'a str], has_input: bool) -> Vec<&'a str> {
    let flag: &[&str] = if has_input { &["-i"] } else { &[] };
    [&["exec", pod, "-c", "main"], flag, &["--", "suki-opt"], words].concat()
}

/// Returns the namespace that kubectl uses inside a pod.
fn pod_namespace() -> String {
    let given = std::env::var("POD_NAMESPACE").ok().filter(|name| !name.is_empty());
    given.or_else(|| std::fs::read_to_string(POD_NAMESPACE_FILE).ok()).unwrap_or_default().trim().into()
}

/// Runs a command with this `input`. After the `timeout` it is killed, and its error output says so.
fn output_within(mut command: Command, input: Option<String>, timeout: Duration) -> io::Result<Output> {
    /// Reads on a detached thread, because a credential plugin may keep the pipe open after kubectl is killed.
    fn read(pipe: Option<impl Read + Send + 'static>) -> Receiver<Vec<u8>> {
        let (sender, receiver) = channel();
        std::thread::spawn(move || {
            let mut bytes = Vec::new();
            let _ = pipe.map(|mut pipe| pipe.read_to_end(&mut bytes));
            sender.send(bytes)
        });
        receiver
    }
    let (deadline, stdin) = (Instant::now() + timeout, if input.is_some() { Stdio::piped() } else { Stdio::null() });
    let mut child = command.stdin(stdin).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn_tied()?;
    if let Some((mut stdin, input)) = child.stdin.take().zip(input) {
        // If kubectl stops reading, it reports the cause itself.
        std::thread::spawn(move || stdin.write_all(input.as_bytes()));
    }
    let pipes = [read(child.stdout.take()), read(child.stderr.take())];
    match pipes.map(|pipe| pipe.recv_timeout(deadline.saturating_duration_since(Instant::now()))) {
        [Ok(stdout), Ok(stderr)] => Ok(Output { status: child.wait()?, stdout, stderr }),
        [stdout, _] => {
            child.kill()?;
            let stderr = format!("no response within {} s", timeout.as_secs()).into();
            Ok(Output { status: child.wait()?, stdout: stdout.unwrap_or_default(), stderr })
        }
    }
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).trim().into()
}

fn stderr(output: &Output) -> Vec<String> {
    String::from_utf8_lossy(&output.stderr).lines().take(LINES_MAX).map(Into::into).collect()
}

fn failed(args: &[&str], output: Vec<String>) -> Error {
    Error::Kubectl { command: args[..args.len().min(2)].join(" "), output }
}

fn checked(output: Output, args: &[&str]) -> Result<String> {
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        false => Err(failed(args, stderr(&output))),
    }
}

fn parse(text: &str, args: &[&str]) -> Result<Value> {
    serde_json::from_str(text).map_err(|error| failed(args, vec![format!("its output is not JSON: {error}")]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_that_hangs_is_killed() {
        let mut sleep = Command::new("sleep");
        sleep.arg("60");
        let output = output_within(sleep, None, Duration::from_secs(1)).expect("it starts");
        assert!(output.status.code().is_none() && stderr(&output) == ["no response within 1 s"], "{output:?}");
    }
}
