//! `quorate restore`: restores the whole cluster from a backup, after approval.

use std::path::PathBuf;

use crate::cli::approve::{self, Request};
use crate::cli::frontend::TerminalFrontend;
use crate::cli::prelude::*;
use crate::plan::restore::Begin;

/// Far below etcd's 63 bits, and exact in every JSON reader.
const MAX_REVISION_BUMP: u64 = 1_000_000_000_000_000;

/// Restore the cluster from a backup, discarding all later writes.
#[derive(Debug, Args)]
pub(in crate::cli) struct RestoreArgs {
    /// A backup ID, a backup directory or s3:// URL, or a file from `etcdctl snapshot save`.
    #[arg(value_name = "BACKUP")]
    backup: String,
    /// A file with an age identity that decrypts the backup. Can be repeated.
    #[arg(long, value_name = "FILE")]
    identity: Vec<PathBuf>,
    /// Raise the revision by N and mark earlier revisions compacted, so that watchers reload. Recommended for Kubernetes.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=MAX_REVISION_BUMP))]
    bump_revision: Option<u64>,
    /// Start from scratch, ignoring an earlier restore or rollback. Its data is also moved aside.
    #[arg(long, alias = "anew")]
    from_scratch: bool,
    #[command(flatten)]
    run: RunOptions,
}

impl Command for RestoreArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate restore 20260131T101500Z-1f0a", "Restore a backup by its ID from `backup list`."),
        example("quorate restore /mnt/usb/20260131T101500Z-1f0a", "Restore a backup from a directory."),
        example(
            "quorate restore -bump-revision=1000000000 etcd.db",
            "Restore a snapshot file of a Kubernetes cluster.",
        ),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.run.declared, |context| run(self, context))
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        Some(line.stored_ids(&self.run.declared)?.backup_ids())
    }
}

fn run(args: &RestoreArgs, context: &Context) -> Result<Exit, Failure> {
    let bump = args.bump_revision.map(|bump| format!("-bump-revision={bump}"));
    // A pipe cannot be read again, and anything but a file could be a key that was passed by mistake.
    let identity_files: Vec<_> = args.identity.iter().map(|path| specs::expand_home(path)).collect();
    let repeated = identity_files.iter().filter(|path| path.is_file());
    let identities: Vec<String> = repeated.map(|path| format!("-identity={}", path.display())).collect();
    let from_scratch = args.from_scratch.then(|| "-from-scratch".to_owned());
    let options = from_scratch.into_iter().chain(bump).chain(identities.clone()).chain([args.backup.clone()]);
    // A restore plan depends on a test restore of the backup, so it cannot be saved.
    let request = Request::new("restore", options, &args.run);
    approve::can_ask(context, &request)?;
    runtime()?.block_on(async {
        let mut session = session::open_locked(context, "restore")?;
        session.identity_files = identity_files;
        let begin = if args.from_scratch { Begin::Anew } else { Begin::GoOn };
        // The test restore reports its own progress, so there is no notice about waiting.
        let reporter = context.screen.reporter(None);
        let events = |event| reporter.event(&event);
        let planned = session.plan_restore_with_bump(&args.backup, begin, args.bump_revision, &events).await;
        reporter.close();
        let planned = planned.map_err(|error| session_failure(error, &session))?;
        let terminal = TerminalFrontend::new(context, &session, Some(&request)).with_resume_options(&identities);
        Ok(Exit::of(&session.apply_once(planned, &terminal).await?))
    })
}
