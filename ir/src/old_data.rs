//! The parts of programs that only the stored data of earlier releases needs.

pub mod handler_part;
