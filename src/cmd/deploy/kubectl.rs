//! The user's `kubectl`, which knows the cluster and who may do what there.

use crate::cmd::read::reason;
use crate::problem::Problem;
use serde_json::Value;
use std::io::{ErrorKind, Write};
use std::process::{Command, Output, Stdio};

/// Which cluster, and where in it.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "cluster")]
pub struct ClusterArgs {
    /// The kubectl context, which selects a cluster and a user [default: the current context]
    #[arg(long, value_name = "NAME")]
    pub context: Option<String>,

    /// The Kubernetes namespace [default: that of the context]
    #[arg(short, long, value_name = "NAME")]
    pub namespace: Option<String>,
}

/// Lines of what kubectl complains of that are shown.
const LINES_MAX: usize = 8;
/// How long the cluster may take to answer a question.
const PATIENCE: &str = "--request-timeout=20s";

/// A cluster that answers.
#[derive(Clone, Debug)]
pub struct Kubectl {
    /// The name of the context; none within a pod.
    pub context: Option<String>,
    pub namespace: String,
}

impl Kubectl {
    /// Looks for the cluster that `args` name. The user must be allowed to do `rights`, each a verb and what it is done to.
    ///
    /// # Errors
    /// There is no kubectl, no cluster, or no right to use it.
    pub fn find(args: &ClusterArgs, rights: &[[&str; 2]]) -> Result<Self, Problem> {
        let words = |output: &Output| String::from_utf8_lossy(&output.stdout).trim().to_string();
        let context = match &args.context {
            Some(context) => {
                let asked = started(Command::new("kubectl").args(["config", "get-contexts", "-o", "name"]))?;
                let known = told(asked, &["config", "get-contexts"])?;
                let names: Vec<&str> = known.lines().collect();
                if names.is_empty() {
                    return Err(no_cluster(vec!["its configuration has no contexts".into()]));
                }
                if !names.contains(&context.as_str()) {
                    return Err(Problem::could_not_run(format!("kubectl has no context called `{context}`"))
                        .help(crate::cmd::suggest::mend(context, "it has", &names)));
                }
                Some(context.clone())
            }
            None => {
                let asked = started(Command::new("kubectl").args(["config", "current-context"]))?;
                let context = Some(words(&asked)).filter(|context| asked.status.success() && !context.is_empty());
                // Within a pod there is no context: the pod's own account is used. Anywhere else kubectl would ask this very
                // machine.
                if context.is_none() && std::env::var_os("KUBERNETES_SERVICE_HOST").is_none() {
                    return Err(no_cluster(complaint(&asked)));
                }
                context
            }
        };
        let mut found = Kubectl { context, namespace: String::new() };
        found.namespace = match &args.namespace {
            Some(namespace) => namespace.clone(),
            None => {
                let mut asked = found.command(&["config", "view", "--minify", "-o", "jsonpath={..namespace}"]);
                Some(words(&started(&mut asked)?)).filter(|name| !name.is_empty()).unwrap_or_else(|| "default".into())
            }
        };
        found.check(rights)?;
        Ok(found)
    }

    /// Whether the cluster answers, and lets the user do what is needed.
    fn check(&self, rights: &[[&str; 2]]) -> Result<(), Problem> {
        for [verb, what] in rights {
            let asked = started(&mut self.command(&["auth", "can-i", verb, what, PATIENCE]))?;
            if asked.status.success() {
                continue;
            }
            let cluster = self.context.as_deref().map_or("the cluster of this pod".into(), |name| format!("`{name}`"));
            // It says no on standard output, and what is wrong on the other.
            if String::from_utf8_lossy(&asked.stdout).trim() == "no" {
                let namespace = &self.namespace;
                return Err(Problem::could_not_run(format!("you may not {verb} {what} in `{namespace}` of {cluster}"))
                    .help("ask its administrator for the role `edit` there, or name another --namespace"));
            }
            return Err(Problem::could_not_run(format!("the cluster {cluster} does not answer"))
                .notes(complaint(&asked))
                .help("`kubectl cluster-info` has to work first; --context names another cluster"));
        }
        Ok(())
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

    /// What it prints.
    ///
    /// # Errors
    /// With what it complains of.
    pub fn run(&self, args: &[&str]) -> Result<String, Problem> {
        told(started(&mut self.command(args))?, args)
    }

    /// The same, given `input`.
    pub fn feed(&self, args: &[&str], input: &[u8]) -> Result<String, Problem> {
        let mut command = self.command(args);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(|error| missing(&error))?;
        let stdin = child.stdin.take();
        let output = std::thread::scope(|scope| {
            // It may stop reading: then it says why.
            scope.spawn(move || stdin.map(|mut stdin| stdin.write_all(input)));
            child.wait_with_output()
        });
        told(output.map_err(|error| missing(&error))?, args)
    }

    /// What it prints as JSON. None: there is no such thing.
    pub fn json(&self, args: &[&str]) -> Result<Option<Value>, Problem> {
        let text = self.run(&[args, &["-o", "json", "--ignore-not-found", PATIENCE]].concat())?;
        if text.trim().is_empty() {
            return Ok(None);
        }
        let read = serde_json::from_str(&text);
        read.map(Some).map_err(|error| Problem::could_not_run(format!("kubectl {}: {error}", args.join(" "))))
    }

    /// All objects of some kinds with a label.
    pub fn list(&self, kinds: &str, selector: &str) -> Result<Vec<Value>, Problem> {
        let found = self.json(&["get", kinds, "-l", selector])?;
        Ok(found.and_then(|list| list["items"].as_array().cloned()).unwrap_or_default())
    }

    /// Makes or changes objects; they are as the cluster has them then.
    pub fn apply(&self, objects: &[Value]) -> Result<Vec<Value>, Problem> {
        let list = serde_json::json!({ "apiVersion": "v1", "kind": "List", "items": objects });
        let said = self.feed(&["apply", "-f", "-", "-o", "json"], list.to_string().as_bytes())?;
        let applied: Value = serde_json::from_str(&said).map_err(|error| {
            Problem::could_not_run(format!("`kubectl apply` did not say what it has done: {error}"))
        })?;
        // One alone is in no list.
        Ok(applied["items"].as_array().cloned().unwrap_or_else(|| vec![applied]))
    }

    /// The same for secrets: nothing about them is kept in annotations, or shown.
    pub fn apply_secrets(&self, secrets: &[Value]) -> Result<(), Problem> {
        let list = serde_json::json!({ "apiVersion": "v1", "kind": "List", "items": secrets });
        let args = ["apply", "--server-side", "--force-conflicts", "--field-manager=suki-opt", "-o", "name", "-f", "-"];
        self.feed(&args, list.to_string().as_bytes()).map(drop)
    }

    /// Runs a program in a pod, from `input` if it reads any, and to `output`.
    pub fn exec(&self, pod: &str, words: &[&str], input: Option<Stdio>, output: Stdio) -> Result<(), Problem> {
        let flag: &[&str] = if input.is_some() { &["-i"] } else { &[] };
        let args = [&["exec", pod, "-c", "main"], flag, &["--"], words].concat();
        let mut command = self.command(&args);
        let child = command.stdin(input.unwrap_or_else(Stdio::null)).stdout(output).stderr(Stdio::piped()).spawn();
        let ended = child.and_then(std::process::Child::wait_with_output).map_err(|error| missing(&error))?;
        told(ended, &args).map(drop)
    }
}

/// Whether a program in a pod has failed, and not the connection to it.
pub fn has_failed_there(problem: &Problem) -> bool {
    problem.notes.iter().any(|line| line.contains("command terminated with exit code"))
}

fn started(command: &mut Command) -> Result<Output, Problem> {
    command.output().map_err(|error| missing(&error))
}

fn no_cluster(why: Vec<String>) -> Problem {
    Problem::could_not_run("kubectl knows no cluster").notes(why).help(
        "`kubectl config use-context NAME` chooses one, `kind create cluster` or `minikube start` make one on this machine; \
         `suki-opt run` needs none",
    )
}

fn missing(error: &std::io::Error) -> Problem {
    let help =
        "https://kubernetes.io/docs/tasks/tools says how to install it; `--dry-run` prints what it would be given";
    match error.kind() {
        ErrorKind::NotFound => Problem::could_not_run("there is no kubectl on the PATH").help(help),
        _ => Problem::could_not_run(format!("could not run kubectl: {}", reason(error))).help(help),
    }
}

fn complaint(output: &Output) -> Vec<String> {
    String::from_utf8_lossy(&output.stderr).lines().take(LINES_MAX).map(str::to_string).collect()
}

fn told(output: Output, args: &[&str]) -> Result<String, Problem> {
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let what = args.iter().take(3).copied().collect::<Vec<_>>().join(" ");
    Err(Problem::could_not_run(format!("`kubectl {what}` failed")).notes(complaint(&output)))
}
