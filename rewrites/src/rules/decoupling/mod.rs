//! The rules that run an operator in one process of its fault domain, and connect the processes.

pub mod decouple;
pub mod enter;
pub mod inspect;
pub mod persist;
pub mod region;
pub mod sink;
pub mod source;
pub mod stateless;
pub mod union;
pub mod variable;
pub mod whole;
