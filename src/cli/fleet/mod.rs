//! `status`, `drift`, `plan`, `apply` and `backup` on many clusters. Each runs the command for one cluster on several at a
//! time, and keeps only what it prints.

pub(super) mod apply;
pub(super) mod args;
pub(super) mod backup;
pub(super) mod drift;
mod driver;
pub(super) mod plan;
mod report;
pub(super) mod status;

use super::context::Context;
use super::failure::Failure;
use super::{session, specs};
use crate::session::fleet::Fleet;
use args::FleetOptions;

fn open(options: &FleetOptions, context: &Context) -> Result<Fleet, Failure> {
    let fleet = Fleet::open(&context.dir, &specs::inputs(context)?, &options.selection(context));
    let fleet = fleet.map_err(session::failure_of)?;
    session::warn(context, &fleet.warnings);
    Ok(fleet)
}
