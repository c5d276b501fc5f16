//! The result of an algebraic rule: two equal terms.

use super::Node;

/// One equality that an algebraic rule derives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Derived {
    /// The matched side.
    pub left: Side,
    /// The new side.
    pub right: Side,
}

/// One side of an equality: a node and its descendants, to the depth that the rule matches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Side {
    /// The outermost node.
    pub outer: Node,
    /// The term of each child. `None`, or a missing entry, stands for any term of the child's class.
    pub inner: Vec<Option<Side>>,
}

impl Side {
    /// Creates a side whose children are any terms of their classes.
    pub fn leaf(outer: Node) -> Self {
        Self { outer, inner: Vec::new() }
    }

    /// Creates a side whose first child is `inner`.
    pub fn over(outer: Node, inner: Side) -> Self {
        Self { outer, inner: vec![Some(inner)] }
    }

    /// Lists the nodes below the outermost one.
    pub fn below(&self) -> Vec<&Node> {
        self.inner.iter().flatten().flat_map(|inner| std::iter::once(&inner.outer).chain(inner.below())).collect()
    }
}
