//! The names of the executables of a service.

use suki_codegen::Manifest;
use suki_supervisor::executables;

/// Returns the name of the gateway's executable.
pub fn gateway(manifest: &Manifest) -> String {
    let [_, name] = suki_codegen::client_crates(&manifest.program);
    name
}

/// Returns the names of the executables of a workspace.
pub fn programs(manifest: &Manifest, has_gateway: bool) -> Vec<String> {
    executables(manifest, has_gateway.then(|| gateway(manifest)))
}
