//! `quorate unlock`: removes a stale state lock record left by another machine.

use time::OffsetDateTime;

use super::approve;
use super::args::UnlockArgs;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session;
use crate::session::{CommandRule, is_here};
use crate::state::{Holder, LockSeen};
use crate::view::{json_line, unlock_json, unlock_text};

pub fn run(args: &UnlockArgs, context: &Context) -> Result<Exit, Failure> {
    let records = session::open_records(context)?;
    let lock = records.state.lock_status()?;
    let screen = &context.screen;
    if screen.format == Format::Human {
        screen.out.write(&unlock_text(&lock, OffsetDateTime::now_utc(), screen.style()));
    }
    let mut unlocked = false;
    match &lock {
        LockSeen::Free => {}
        LockSeen::Held(_) => return Err(holder_running()),
        // The file system's locks do not work.
        LockSeen::Left(holder) if is_here(holder) && holder.is_running() => return Err(holder_running()),
        LockSeen::Left(holder) => {
            if !args.force && !is_here(holder) {
                ask(context, holder)?;
            }
            if !records.state.clear_lock(holder)? {
                return Err(Failure::ruled(
                    CommandRule::StateLock,
                    "another process took the lock in the meantime: nothing was changed",
                ));
            }
            unlocked = true;
        }
    }
    match screen.format {
        Format::Json => screen.out.write(&json_line(&unlock_json(&lock, unlocked))),
        Format::Human if unlocked => screen.out.write("Unlocked.\n"),
        Format::Human => {}
    }
    Ok(Exit::Success)
}

fn ask(context: &Context, holder: &Holder) -> Result<(), Failure> {
    let todo = ["check on that machine that the process has exited, then run `quorate unlock -force`"];
    approve::can_ask_for("unlock requires confirmation that the lock holder has exited", &todo, &context.screen)?;
    let what = format!(
        "Quorate cannot check whether process {} is still running on {}. If it is, two runs could change the cluster \
         at the same time.",
        holder.pid, holder.controller
    );
    approve::confirm("Do you really want to unlock?", &what, "unlock", &context.screen)
}

fn holder_running() -> Failure {
    Failure::Ruled {
        rule: CommandRule::StateLock,
        message: "the lock holder is still running, so the lock was not removed".to_owned(),
        todo: vec![
            "wait for that process to exit, or stop it; the lock is released when it exits, even after kill -9"
                .to_owned(),
        ],
    }
}
