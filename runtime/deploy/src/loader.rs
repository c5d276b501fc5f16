//! Delivery of an image archive to a registry or to a local cluster.

use crate::{Error, Result};
use std::path::Path;
use std::process::Command;
use suki_supervisor::Tie;

/// The tools that can push an image, in order of preference.
const PUSHES: [(&str, &[&str]); 6] = [
    ("crane", &["crane push FILE IMAGE"]),
    ("skopeo", &["skopeo copy docker-archive:FILE docker://IMAGE"]),
    ("docker", &["docker load --quiet --input FILE", "docker push --quiet IMAGE"]),
    ("podman", &["podman load --quiet --input FILE", "podman push --quiet IMAGE"]),
    ("nerdctl", &["nerdctl load --input FILE", "nerdctl push IMAGE"]),
    ("buildah", &["buildah pull docker-archive:FILE", "buildah push IMAGE"]),
];

/// Local clusters by the prefix of their context name. The rest of the name replaces `NAME`.
const LOCAL: [(&str, &str); 8] = [
    ("kind-", "kind load image-archive FILE --name NAME"),
    ("k3d-", "k3d image import FILE --cluster NAME"),
    ("minikube", "minikube image load FILE"),
    ("docker-desktop", "docker load --quiet --input FILE"),
    ("rancher-desktop", "docker load --quiet --input FILE"),
    ("orbstack", "docker load --quiet --input FILE"),
    ("colima", "docker load --quiet --input FILE"),
    ("microk8s", "microk8s images import FILE"),
];

/// The commands that deliver an image. `FILE` in them stands for the archive, and `IMAGE` for the image name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageLoader(Vec<Vec<String>>);

impl ImageLoader {
    /// Chooses the user's own `command`, a push if the image `has_registry`, or the tool of the local cluster `context`.
    pub fn choose(
        command: Option<&str>,
        has_registry: bool,
        context: &str,
        is_installed: impl Fn(&str) -> bool,
    ) -> Result<Self> {
        let split = |line: &str| line.split_whitespace().map(str::to_string).collect::<Vec<_>>();
        if let Some(command) = command {
            return Ok(Self(vec![split(&format!("{command} {}", if command.contains("FILE") { "" } else { "FILE" }))]));
        }
        if has_registry {
            let found = PUSHES.iter().find(|(tool, _)| is_installed(tool));
            let (_, lines) = found.ok_or_else(|| Error::NoPushTool(PUSHES.map(|(tool, _)| tool).join(", ")))?;
            return Ok(Self(lines.iter().map(|line| split(line)).collect()));
        }
        let found = LOCAL.iter().find_map(|(prefix, line)| Some((context.strip_prefix(prefix)?, split(line))));
        let (name, words) = found.ok_or_else(|| Error::NoImageRoute(context.into()))?;
        if !is_installed(&words[0]) {
            return Err(Error::NoLoadTool { context: context.into(), tool: words[0].clone() });
        }
        Ok(Self(vec![words.into_iter().map(|word| if word == "NAME" { name.into() } else { word }).collect()]))
    }

    /// Delivers the `archive` of the image called `image`.
    pub(crate) fn load(&self, archive: &Path, image: &str) -> Result<()> {
        let archive = archive.display().to_string();
        for words in &self.0 {
            let words: Vec<String> =
                words.iter().map(|word| word.replace("FILE", &archive).replace("IMAGE", image)).collect();
            let text = match Command::new(&words[0]).args(&words[1..]).output_tied() {
                Ok(output) if output.status.success() => continue,
                Ok(output) => String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
                Err(error) => suki_supervisor::reason(&error),
            };
            let output = text.lines().skip(text.lines().count().saturating_sub(8)).map(Into::into).collect();
            return Err(Error::Load { command: words.join(" "), output });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_get_images_in_their_own_way() {
        let check = |load, is_pushed, context, programs: &[&str], expected: &[&str]| {
            let found = ImageLoader::choose(load, is_pushed, context, |name| programs.contains(&name));
            let lines: Vec<String> = found.expect("there is a way").0.iter().map(|words| words.join(" ")).collect();
            assert_eq!(lines, expected, "{context}");
        };
        check(None, false, "kind-test", &["kind"], &["kind load image-archive FILE --name test"]);
        check(None, false, "minikube", &["minikube"], &["minikube image load FILE"]);
        check(Some("ctr import"), false, "other", &[], &["ctr import FILE"]);
        check(Some("cp FILE /there"), true, "other", &[], &["cp FILE /there"]);
        check(None, true, "gke", &["podman", "crane"], &["crane push FILE IMAGE"]);
        check(None, true, "kind-test", &["docker"], &["docker load --quiet --input FILE", "docker push --quiet IMAGE"]);
    }

    #[test]
    fn missing_tools_are_named() {
        let error = |is_pushed, context| ImageLoader::choose(None, is_pushed, context, |_| false).expect_err("no tool");
        assert!(matches!(error(false, "gke"), Error::NoImageRoute(context) if context == "gke"));
        assert!(matches!(error(false, "kind-test"), Error::NoLoadTool { tool, .. } if tool == "kind"));
        assert!(matches!(error(true, "gke"), Error::NoPushTool(tools) if tools.starts_with("crane, skopeo, docker")));
    }
}
