//! `quorate restore`: restores the whole cluster from a backup, after approval.

use super::approve::Request;
use super::args::RestoreArgs;
use super::context::Context;
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Planned};
use super::{again, approve, report};
use crate::plan::restore::Begin;

pub fn run(args: &RestoreArgs, context: &Context) -> Result<Exit, Failure> {
    let bump = args.bump_revision.map(|bump| format!("-bump-revision={bump}"));
    // A pipe cannot be read again, and anything but a file could be a key that was passed by mistake.
    let identity_files: Vec<_> = args.identity.iter().map(|path| super::specs::expand_home(path)).collect();
    let repeated = identity_files.iter().filter(|path| path.is_file());
    let identities: Vec<String> = repeated.map(|path| format!("-identity={}", path.display())).collect();
    let anew = args.anew.then(|| "-from-scratch".to_owned());
    let options = anew.into_iter().chain(bump).chain(identities.clone()).chain([args.backup.clone()]).collect();
    // A restore plan depends on a test restore of the backup, so it cannot be saved.
    let request = Request { command: "restore", planned_by: None, options };
    if !args.auto_approve {
        approve::can_ask(context, &request)?;
    }
    super::runtime()?.block_on(async {
        let mut session = session::open(context)?;
        session.identity_files = identity_files;
        session::lock_for_run(context, &mut session, "restore")?;
        let begin = if args.anew { Begin::Anew } else { Begin::GoOn };
        let screen = &context.screen;
        let reporter = screen.reporter(None);
        let planned =
            session::make_restore(&session, &args.backup, begin, args.bump_revision, &|event| reporter.event(&event))
                .await;
        reporter.close();
        let Planned { plan, live } = planned?;
        screen.show_plan(&plan);
        if !args.auto_approve {
            approve::ask(context, &session, (&plan, &live), &request).await?;
        }
        let mut again = again::finish(context, &plan, &session.sensitive);
        let backup = again.words.pop();
        again.words.extend(identities.into_iter().chain(backup));
        let reporter = screen.reporter(Some((&plan, again.clone())));
        let result = session::execute_restore(&session, (&plan, &again), &live, &|event| reporter.event(&event)).await;
        live.close().await;
        // Close before an error is printed too, so that the progress display does not overwrite it.
        reporter.close();
        let ran = result?;
        report::finish(context, &session, &ran, &reporter, again);
        Ok(Exit::of(&ran.ending))
    })
}
