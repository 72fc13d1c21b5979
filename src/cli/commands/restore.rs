//! `quorate restore`: restores the whole cluster or some keys, from a backup or a moment in time, after approval.

use clap::Args;

use crate::cli::approve::ApprovalRequest;
use crate::cli::args::RunOptions;
use crate::cli::command::{Example, PartialLine, SpecCommand, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::frontend::TerminalFrontend;
use crate::cli::session::runtime;
use crate::cli::source::{GoingBackOptions, KeyOptions, SourceOptions, TrustOptions};
use crate::cli::{again, session};
use crate::facts::data_swap::UNLEASED;
use crate::plan::commands::restore::Begin;
use crate::plan::rules::PlanRule;
use crate::session::copy::check_state_is_free_for_copy;
use crate::session::frontend::Frontend;
use crate::session::missing_parts::restore_missing_files;
use crate::session::restore_keys::{KeyRequest, plan_key_restore};
use crate::session::{
    BackupAccess, ClusterHistory, LockFor, Observer, Planner, RestoreOrigin, RestoreRequest, restore_cluster,
};
use crate::units::{BranchId, ClusterName};

/// Restore the cluster from a backup or to a moment, discarding all later writes, or restore only some keys.
#[derive(Debug, Args)]
#[command(mut_arg("bump_revision", |arg| arg.conflicts_with("keys")))]
#[command(mut_arg("restore_users", |arg| arg.conflicts_with("keys")))]
#[command(mut_arg("skip_backup", |arg| arg.conflicts_with("keys")))]
pub(in crate::cli) struct RestoreArgs {
    #[command(flatten)]
    source: SourceOptions,
    #[command(flatten)]
    keys: KeyOptions,
    /// With -prefix, -key or -namespace, also reset the keys that have changed. A backup saves their values first.
    #[arg(long, requires = "keys", conflicts_with = "from_scratch")]
    overwrite: bool,
    #[command(flatten)]
    trust: TrustOptions,
    #[command(flatten)]
    going_back: GoingBackOptions,

    /// Leave out all keys that have a lease, both the backup's and today's.
    #[arg(long, conflicts_with_all = ["keys", "restore_leases"])]
    without_leased_keys: bool,
    /// Start from scratch, ignoring an earlier restore or rollback. Its data is also moved aside.
    #[arg(long, conflicts_with = "keys")]
    from_scratch: bool,
    /// Build a separate cluster on empty hosts, as for a drill. The source and its store are only read.
    #[arg(long, conflicts_with_all = ["keys", "from_hosts"])]
    as_copy: bool,
    /// With -as-copy, the name of the source, if the spec has another for the copy.
    #[arg(long, value_name = "CLUSTER", requires = "as_copy")]
    copy_of: Option<ClusterName>,
    /// Only install what members have lost, such as a unit or certificates, from the newest backup. No data changes.
    #[arg(long, group = "source", conflicts_with_all = ["keys", "going_back", "without_leased_keys", "from_scratch", "as_copy"])]
    missing_files: bool,

    /// The branch to restore, if the cluster has forked and the declared hosts are empty.
    #[arg(long, value_name = "ID", conflicts_with_all = ["keys", "from_hosts"])]
    branch: Option<BranchId>,
    #[command(flatten)]
    run: RunOptions,
}

impl SpecCommand for RestoreArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate restore 20260131T101500Z-1f0a", "Restore a backup by its ID from `backup list`."),
        example("quorate restore /mnt/usb/20260131T101500Z-1f0a", "Restore a backup from a directory."),
        example("quorate restore latest", "Restore the newest data that a backup or the change log has."),
        example(
            "quorate restore -prefix=/app/ -to-time=10m",
            "Create the keys that are missing since ten minutes ago.",
        ),
        example("quorate restore -namespace=shop -to-revision=4711", "Bring back a Kubernetes namespace."),
        example("quorate restore -as-copy -to-time=latest", "Practice a rebuild on spare hosts, beside production."),
        example("quorate restore etcd.db", "Restore a file from `etcdctl snapshot save`."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let choices = self.going_back.choices();
        let access = BackupAccess { branch: self.branch, ..self.trust.access() };
        let mut resume_options = again::identity_options(&access.identity_files);
        resume_options.extend(self.trust.option());
        resume_options.extend(self.branch.map(|branch| format!("-branch={branch}")));
        let copy_of = self.copy_of.as_ref().map(|name| format!("-copy-of={name}"));
        let filter = self.keys.filter();
        let mut source = self.source.source();
        let mut omits_leased_keys = self.without_leased_keys;
        // The marker of an interrupted restore has such an ID.
        if let RestoreOrigin::Backup(id) = &mut source
            && let Some(stored) = id.strip_suffix(UNLEASED)
        {
            *id = stored.to_owned();
            omits_leased_keys = true;
        }
        let switches = [
            (self.as_copy, "-as-copy"),
            (omits_leased_keys, "-without-leased-keys"),
            (self.from_scratch, "-from-scratch"),
            (self.overwrite, "-overwrite"),
        ];
        let switches = switches.into_iter().filter(|(is_set, _)| *is_set).map(|(_, name)| name.to_owned());
        let options = switches
            .chain(copy_of)
            .chain(choices.options())
            .chain(filter.options())
            .chain(resume_options.clone())
            .chain([if self.missing_files { "-missing-files".to_owned() } else { source.argument() }]);
        // A restore plan depends on a test restore of the backup, so it cannot be saved.
        let request = ApprovalRequest::new("restore", options, &self.run);
        runtime()?.block_on(async {
            let mut session = session::open(context)?;
            if self.as_copy {
                check_state_is_free_for_copy(&ClusterHistory::new(&session))
                    .map_err(|error| session_failure(error, &session.cluster))?;
            }
            session::lock(context, &mut session, "restore", LockFor::Run)?;
            let planner = Planner::new(Observer::new(&session).with_access(access));
            let begin = if self.from_scratch { Begin::Anew } else { Begin::GoOn };
            let terminal =
                TerminalFrontend::new(context, &session, &planner, Some(&request)).with_resume_options(&resume_options);
            let change = terminal.change();
            change.accept_decisions(self.trust.allow_unsigned.then_some(PlanRule::BackupUnproved));
            if self.missing_files {
                return Ok(Exit::of(&restore_missing_files(&change).await?));
            }
            if filter.is_empty() {
                let copy_of = self.as_copy.then(|| self.copy_of.as_ref().unwrap_or(&session.cluster.name).clone());
                let request = RestoreRequest { source, begin, choices, omits_leased_keys, copy_of };
                return Ok(Exit::of(&restore_cluster(&change, &request).await?));
            }
            let request =
                KeyRequest { source, filter, overwrites: self.overwrite, restores_leases: choices.restores_leases };
            let planned =
                terminal.show_slow_planning(async |events| plan_key_restore(&planner, &request, events).await).await?;
            Ok(Exit::of(&change.apply_once(planned).await?))
        })
    }

    fn candidates(&self, line: &PartialLine) -> Option<Vec<String>> {
        Some(line.stored_ids()?.backup_ids())
    }
}
