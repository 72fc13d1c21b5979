//! The names that many files of this module import.

pub(super) use crate::spec::diagnostic::{Failed, Reports};
pub(super) use crate::spec::eval::{Cx, Outcome};
pub(super) use crate::spec::functions::{Call, CallError, Function};
pub(super) use crate::spec::model::Runtime;
pub(super) use crate::spec::number::Number;
pub(super) use crate::spec::rule::SpecRule;
pub(super) use crate::spec::section::{Placed, Schema, Section};
pub(super) use crate::spec::source::{FileId, Site, Sources};
pub(super) use crate::spec::text;
pub(super) use crate::spec::value::Value;
pub(super) use hcl_edit::expr::Expression;
pub(super) use hcl_edit::structure::Block;
