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

/// One side of an equality: a node, and the nodes that its children are, as deep as the rule looks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Side {
    /// The outermost node.
    pub outer: Node,
    /// By child: what it is. None, and what is not listed: whatever is in the child's class.
    pub inner: Vec<Option<Side>>,
}

impl Side {
    /// A node over whatever is in its children's classes.
    pub fn leaf(outer: Node) -> Self {
        Self { outer, inner: Vec::new() }
    }

    /// A node whose first child is `inner`.
    pub fn over(outer: Node, inner: Side) -> Self {
        Self { outer, inner: vec![Some(inner)] }
    }

    /// The nodes below the outermost.
    pub fn below(&self) -> Vec<&Node> {
        self.inner.iter().flatten().flat_map(|inner| std::iter::once(&inner.outer).chain(inner.below())).collect()
    }
}
