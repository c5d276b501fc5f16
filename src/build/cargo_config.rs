//! The `--config` flags that adapt the user's Cargo configuration to generated workspaces.

use std::path::Path;
use toml::{Table, Value};

fn read(file: &Path) -> Option<Table> {
    std::fs::read_to_string(file).ok()?.parse().ok()
}

fn flags(settings: impl IntoIterator<Item = String>) -> Vec<String> {
    settings.into_iter().flat_map(|setting| ["--config".to_string(), setting]).collect()
}

/// Returns the flags that make the manifest in `workspace` decide whether panics unwind and overflows are checked in `profile`.
///
/// Cargo lets its configuration override a manifest, but these two settings change what a program does.
pub fn fixed_semantics(workspace: &Path, profile: &str) -> Vec<String> {
    let manifest = read(&workspace.join("Cargo.toml")).unwrap_or_default();
    let of = |profile: &str, key: &str| manifest.get("profile")?.get(profile)?.get(key);
    let parent = of(profile, "inherits").and_then(Value::as_str).unwrap_or(profile);
    let defaults = [("panic", Value::from("unwind")), ("overflow-checks", Value::from(parent == "dev"))];
    flags(defaults.map(|(key, default)| {
        format!("profile.{profile}.{key}={}", of(profile, key).or_else(|| of(parent, key)).unwrap_or(&default))
    }))
}

/// Returns the flags for the source replacement that applies in `directory`, as `cargo vendor` asks for. Cargo does not find it by
/// itself, because it runs in the build cache.
pub fn replaced_sources(directory: &Path) -> Vec<String> {
    let found = directory.ancestors().find_map(|project| {
        let config = ["config", "config.toml"].iter().find_map(|name| read(&project.join(".cargo").join(name)))?;
        Some((project, config.get("source")?.as_table()?.clone()))
    });
    let Some((project, sources)) = found else { return Vec::new() };
    let mut settings = Vec::new();
    for (name, source) in &sources {
        for (key, value) in source.as_table().into_iter().flatten() {
            let path = value.as_str().filter(|_| key == "directory" || key == "local-registry");
            let value = path.map_or_else(|| value.clone(), |path| project.join(path).display().to_string().into());
            settings.push(format!("source.{}.{key}={value}", Value::from(name.as_str())));
        }
    }
    flags(settings)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manifest_decides_also_for_a_profile_that_inherits() {
        let folder = tempfile::tempdir().expect("it can be created");
        let manifest = "[profile.release]\npanic = \"abort\"\n[profile.measure]\ninherits = \"release\"\n";
        std::fs::write(folder.path().join("Cargo.toml"), manifest).expect("a file");
        let found = ["dev", "measure"].map(|profile| fixed_semantics(folder.path(), profile).join(" "));
        assert_eq!(found[0], "--config profile.dev.panic=\"unwind\" --config profile.dev.overflow-checks=true");
        assert_eq!(found[1], "--config profile.measure.panic=\"abort\" --config profile.measure.overflow-checks=false");
    }
}
