//! The protocols that come with the language: texts in `ir/std`, which programs use by `use std::NAME;`.

/// One text with its flows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LibraryModule {
    /// What stands behind `use std::`.
    pub name: &'static str,
    /// All of it.
    pub text: &'static str,
}

impl LibraryModule {
    /// What it is for: the first line of its documentation.
    pub fn summary(&self) -> &'static str {
        self.text.lines().next().unwrap_or_default().trim_start_matches("//!").trim()
    }

    /// The module `name`.
    ///
    /// ```
    /// use suki_ir::LibraryModule;
    /// assert!(LibraryModule::find("replicated").is_some_and(|module| module.text.contains("flow replicated")));
    /// assert_eq!(LibraryModule::find("collections"), None);
    /// ```
    pub fn find(name: &str) -> Option<&'static LibraryModule> {
        LIBRARY.iter().find(|module| module.name == name)
    }

    /// What somebody has to write who uses the flow `name` of a module without that.
    pub(crate) fn use_of(name: &str) -> Option<String> {
        let has_it = |module: &&LibraryModule| module.flows().any(|flow| flow == name);
        let module = LIBRARY.iter().find(has_it)?;
        Some(format!("it is a library protocol: add `use std::{};` first", module.name))
    }

    /// The names of its flows.
    fn flows(&self) -> impl Iterator<Item = &'static str> {
        let heads = self.text.lines().filter_map(|line| line.strip_prefix("flow "));
        heads.filter_map(|head| head.split(['<', '(']).next())
    }
}

macro_rules! modules {
    ($($name:ident),* $(,)?) => {
        /// All modules, by name.
        pub const LIBRARY: &[LibraryModule] = &[$(LibraryModule {
            name: stringify!($name),
            text: include_str!(concat!("../std/", stringify!($name), ".ir")),
        }),*];
    };
}

modules! {
    analytics, backup, broadcast, commit, election, gossip, lattices, leases, locks, pool, register, replicated, store,
}
