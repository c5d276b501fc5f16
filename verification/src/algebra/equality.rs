//! The algebraic rules that the checker knows. Conditions match them exhaustively, so a new rule passes none by default.

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Equality {
    FuseStateless,
    PushDown,
    PushDownTagged,
    ForgetEarly,
    ForgetBeforeHop,
    ProjectEarly,
    ProjectBeforeJoin,
    FilterBeforeJoin,
    FilterBeforeMap,
    ReorderJoins,
    StatelessBeforeUnion,
    UniqueElimination,
    UniqueEarly,
    CombineEarly,
    MapAcrossBatch,
    FilterAcrossBatch,
    StatelessAcrossAllTicks,
}

impl Equality {
    /// Returns the rule that a certificate calls `name`.
    pub fn named(name: &str) -> Result<Self, &'static str> {
        Ok(match name {
            "fuse-stateless" => Self::FuseStateless,
            "push-down" => Self::PushDown,
            "push-down-tagged" => Self::PushDownTagged,
            "forget-early" => Self::ForgetEarly,
            "forget-before-hop" => Self::ForgetBeforeHop,
            "project-early" => Self::ProjectEarly,
            "project-before-join" => Self::ProjectBeforeJoin,
            "filter-before-join" => Self::FilterBeforeJoin,
            "filter-before-map" => Self::FilterBeforeMap,
            "reorder-joins" => Self::ReorderJoins,
            "stateless-before-union" => Self::StatelessBeforeUnion,
            "unique-elimination" => Self::UniqueElimination,
            "unique-early" => Self::UniqueEarly,
            "combine-early" => Self::CombineEarly,
            "map-across-batch" => Self::MapAcrossBatch,
            "filter-across-batch" => Self::FilterAcrossBatch,
            "stateless-across-all-ticks" => Self::StatelessAcrossAllTicks,
            _ => return Err("unknown rule"),
        })
    }

    /// Returns whether the rule moves an operator across a network operator. The checks of encodings and of gaps then apply to it.
    pub fn crosses_hop(self) -> bool {
        match self {
            Self::PushDown | Self::PushDownTagged | Self::ForgetBeforeHop | Self::UniqueEarly | Self::CombineEarly => {
                true
            }
            Self::FuseStateless
            | Self::ForgetEarly
            | Self::ProjectEarly
            | Self::ProjectBeforeJoin
            | Self::FilterBeforeJoin
            | Self::FilterBeforeMap
            | Self::ReorderJoins
            | Self::StatelessBeforeUnion
            | Self::UniqueElimination
            | Self::MapAcrossBatch
            | Self::FilterAcrossBatch
            | Self::StatelessAcrossAllTicks => false,
        }
    }
}
