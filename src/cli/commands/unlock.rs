//! `quorate unlock`: removes a stale state lock record left by another machine.

use clap::Args;

use crate::cli::args::CommonOptions;
use crate::cli::command::{Example, SpecCommand, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::screen::Format;
use crate::cli::{approve, session};
use crate::erased::Order as _;
use crate::session::{CommandRule, is_here};
use crate::state::{Holder, LockSeen, State};
use crate::units::{Problem, Timestamp, fix, mention, quorate};
use crate::view::{unlock_json, unlock_text};

/// Remove a stale lock left by another machine.
#[derive(Debug, Args)]
pub(in crate::cli) struct UnlockArgs {
    /// Do not ask for confirmation.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    common: CommonOptions,
}

impl SpecCommand for UnlockArgs {
    const IS_OFFLINE: bool = true;
    const EXAMPLES: &[Example] =
        &[example("quorate unlock", "Show who holds the lock, and remove it after confirmation.")];

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let records = session::open_records(context)?;
        // Other specs may share the store.
        let state = match records.clusters.as_slice() {
            [only] if records.state.is_shared() => records.state.for_cluster(&only.name),
            _ => records.state,
        };
        let mut locks = state.locks()?;
        if locks.is_empty() {
            locks.push((state.clone(), LockSeen::Free));
        }
        // Stale locks first, because a running holder ends the command.
        locks.order_by_key(|(_, lock)| matches!(lock, LockSeen::Held(_)));
        if self.force && state.is_shared() && locks.len() > 1 {
            let message =
                format!("{} clusters are locked, and -force would also stop the runs that are active", locks.len());
            let todo = vec![fix!("select one with -cluster=NAME; ", mention!("runs"), " shows the active runs")];
            return Err(Failure::ruled(CommandRule::StateLock, Problem::observed(message).fixes(todo)));
        }
        locks.iter().try_for_each(|(state, lock)| unlock(self, context, state, lock))?;
        Ok(Exit::Success)
    }
}

fn unlock(args: &UnlockArgs, context: &Context, state: &State, lock: &LockSeen) -> Result<(), Failure> {
    let screen = &context.screen;
    screen.print_text(|style| unlock_text(lock, Timestamp::now(), style));
    let mut unlocked = false;
    match lock {
        LockSeen::Free => {}
        LockSeen::Held(None) => return Err(holder_running()),
        // Only a shared state cannot tell whether a holder is running. One that is stops before its next effect.
        LockSeen::Held(_) if !state.is_shared() => return Err(holder_running()),
        // Also if the file system's locks do not work.
        LockSeen::Held(Some(holder)) | LockSeen::Left(holder) if is_here(holder) && holder.is_running() => {
            return Err(holder_running());
        }
        LockSeen::Held(Some(holder)) | LockSeen::Left(holder) => {
            if !args.force && (!is_here(holder) || matches!(lock, LockSeen::Held(_))) {
                ask(context, holder)?;
            }
            if !state.clear_lock(holder)? {
                return Err(Failure::ruled(
                    CommandRule::StateLock,
                    "another process took the lock in the meantime: nothing was changed",
                ));
            }
            unlocked = true;
        }
    }
    match screen.format {
        Format::Json => screen.out.write(&screen.json(unlock_json(lock, unlocked))),
        Format::Human if unlocked => screen.out.write("Unlocked.\n"),
        Format::Human => {}
    }
    Ok(())
}

fn ask(context: &Context, holder: &Holder) -> Result<(), Failure> {
    let todo = [fix!("check on that machine that the process has exited, then run ", quorate!("unlock", "-force"))];
    approve::can_ask_for("unlock requires confirmation that the lock holder has exited", &todo, &context.screen)?;
    let what = format!(
        "Quorate cannot check whether process {} is still running on {}. If it is, two runs could change the cluster \
         at the same time.",
        holder.pid, holder.controller
    );
    approve::confirm("Do you really want to unlock?", &what, "unlock", &context.screen)
}

fn holder_running() -> Failure {
    Failure::hinted(
        CommandRule::StateLock,
        "the lock holder is still running, so the lock was not removed",
        "wait for that process to exit, or stop it; the lock is released when it exits, even after kill -9",
    )
}
