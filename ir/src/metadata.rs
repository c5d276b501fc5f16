//! The facts that the planner records about a plan, beside its operators. The certificate does not cover them.

/// The records of a plan. A program that an author has written has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// The states of the source that have no operator of their own in the plan.
    pub omitted: Vec<OmittedState>,
    /// The fault domains whose processes [share machines](crate::machines).
    pub cores: Vec<SharedCores>,
    /// The states whose hashes in the source cannot be computed from the plan.
    pub hashes: Vec<StateHashes>,
}

/// A state that a plan has merged with an equal one, moved or removed. Only a plan that is not made for durable processes does that.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OmittedState {
    /// The name of the operator, such as `unique`.
    pub op: String,
    /// The name of the state in the source.
    pub name: String,
    /// Its location in the source.
    pub location: String,
    /// The reason why the plan does not need it.
    pub substitute: Substitute,
}

/// The replacement for an omitted state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Substitute {
    /// The operator of the plan that has the same entries.
    Holder(String),
    /// The [hash](crate::omitted::Premises::hash) of the operators before it. No operator has its entries.
    Premise(u64),
}

/// The number of processes that a fault domain may run on each machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedCores {
    /// The name of the first location of the fault domain.
    pub domain: String,
    /// The number of cores in use on each machine, at most.
    pub cores: u32,
}

/// The hashes that a state has in the source of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateHashes {
    /// The name of the state.
    pub name: String,
    /// The hash of its operator and its inputs in the plan. An edit of the plan changes that, and so voids the record.
    pub planned: u64,
    /// The hash of its operator in the source.
    pub own: u64,
    /// The hash of all operators before that.
    pub inputs: u64,
    /// The hash of all operators behind it.
    pub readers: u64,
}
