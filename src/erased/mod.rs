//! Entry points to large generic code that erase the caller's types, so that it is compiled once.
//!
//! The compiler otherwise makes a new copy of the sort algorithm for each closure, and of tokio's task machinery for each
//! future. Together, such copies would be larger than all of Quorate's own functions.

mod join;
pub(crate) mod json;
mod order;
pub(crate) mod tasks;

pub(crate) use join::{join_all, try_join_all};
pub(crate) use order::{CollectMap, Order};
