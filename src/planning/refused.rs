//! Plans that were found and refused: a warning, and a file with all that it takes to find the defect.

use crate::build::cache;
use crate::input::read::stem;
use crate::text::Text;
use crate::ui::Ui;
use serde_json::json;
use std::path::{Path, PathBuf};
use suki_optimizer::RefusedCandidate;
use suki_supervisor::reason;

/// Warns of refused plans for `source`, if there are any, and names the file that says all about them.
pub fn warn(refused: &[RefusedCandidate], source: &Text, ui: &Ui) {
    if refused.is_empty() {
        return;
    }
    let report = match write(&cache::root().join("refused"), refused, source) {
        Ok(path) => format!("please report it with this file: {}", path.display()),
        Err(error) => format!("please report it with the program (no file could be written: {})", reason(&error)),
    };
    ui.warning(
        &format!("suki-opt found a better plan for {}, but could not prove it: {report}", source.name),
        "another plan, which passed the checker, is used instead",
    );
}

/// Writes program, plans, certificates and reasons to a file of their own in `folder`.
fn write(folder: &Path, refused: &[RefusedCandidate], source: &Text) -> std::io::Result<PathBuf> {
    let plans = refused.iter().map(|candidate| {
        json!({ "plan": candidate.plan, "reasons": candidate.reasons, "certificate": candidate.certificate })
    });
    let report = json!({
        "suki_opt": env!("CARGO_PKG_VERSION"),
        "program": source.text,
        "refused": plans.collect::<Vec<_>>(),
    });
    let text = format!("{report:#}\n");
    let path = folder.join(format!("{}-{:08x}.json", stem(Path::new(&source.name)), cache::hash(&text) as u32));
    std::fs::create_dir_all(folder)?;
    std::fs::write(&path, text)?;
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::{infer, parse};
    use suki_optimizer::certificate_as_written;

    #[test]
    fn a_refused_plan_is_in_the_file() {
        let text = "process p; external clients; clients.output(\"out\", clients.input::<u64>(\"in\").send(p));";
        let (program, _) = parse(text);
        let certificate = certificate_as_written(&program, &infer(&program).0);
        let refused = [RefusedCandidate { plan: program.to_string(), certificate, reasons: vec!["why".into()] }];
        let source = Text::new("some/program.ir", text);
        let folder = tempfile::tempdir().expect("it can be created");
        let path = write(&folder.path().join("new"), &refused, &source).expect("it can be written");
        let read = std::fs::read_to_string(&path).expect("it is there");
        let report: serde_json::Value = serde_json::from_str(&read).expect("it is JSON");
        assert!(path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("program-")), "{path:?}");
        assert_eq!(report["program"], text);
        assert_eq!(report["refused"][0]["reasons"][0], "why");
        assert_eq!(report["refused"][0]["plan"], program.to_string());
        assert!(report["refused"][0]["certificate"]["placements"].is_array(), "{report}");
    }
}
