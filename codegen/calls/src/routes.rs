//! The routes of a gateway, for the load driver that calls it (`suki_gateway::load`).

use crate::{Input, Output, Part, encoded, paths};
use serde_json::{Map, Value, json};
use suki_ir::{Clause, Program};

/// Describes where the fields of each request body are in its element, and where replies have the request ID.
pub fn routes(program: &Program, inputs: &[Input], outputs: &[Output]) -> Value {
    let url = |name: &str| format!("/{}", encoded(name));
    let route = |Input { name, part, .. }: &Input| {
        let answers = program.clauses().filter_map(|clause| match clause {
            Clause::Answer { input, output, matches } if input == name => {
                let id = paths(matches).filter(|_| part.is_numbered());
                let id = id.map(|both| both.map(|path| path.iter().map(|step| plain(step)).collect::<Vec<_>>()));
                Some(json!({ "output": output, "id": id }))
            }
            _ => None,
        });
        let fields = part.is_numbered().then(|| fields(part, &[]));
        (name.clone(), json!({ "path": url(name), "fields": fields, "answers": answers.collect::<Vec<_>>() }))
    };
    let outputs: Map<_, _> = outputs.iter().map(|output| (output.name.clone(), url(&output.name).into())).collect();
    json!({ "inputs": inputs.iter().map(route).collect::<Map<_, _>>(), "outputs": outputs })
}

/// Returns the paths of the values that a caller provides in the `part` at `path`, by their names.
fn fields(part: &Part, path: &[String]) -> Map<String, Value> {
    let below = |step: String, part| fields(part, &[path, &[plain(&step)]].concat());
    match part {
        Part::Number { .. } => Map::new(),
        Part::Given { name, .. } => Map::from_iter([(plain(name), json!(path))]),
        Part::Tuple(parts) => parts.iter().enumerate().flat_map(|(at, part)| below(at.to_string(), part)).collect(),
        Part::Struct(_, parts) => parts.iter().flat_map(|(name, part)| below(name.to_string(), part)).collect(),
    }
}

/// Returns an identifier as JSON spells it.
fn plain(identifier: &str) -> String {
    identifier.trim_start_matches("r#").into()
}
