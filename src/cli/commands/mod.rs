//! The commands. Each has one file, with its arguments, help, examples, completion and body.

mod apply;
mod backup;
mod cert;
mod clean;
mod completion;
mod defrag;
mod destroy;
mod doctor;
mod drift;
mod explain;
mod fmt;
mod graph;
mod import;
mod maintain;
mod man;
mod output;
mod plan;
mod prepare_stop;
mod reboot;
mod recover;
mod rehearse;
mod report;
mod restart;
mod restore;
mod rollback;
mod runs;
mod show;
mod state;
mod status;
mod unlock;
mod validate;
mod version;

use crate::cli::command::{Command, Example, Invocation, subcommands};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;

/// The headings of `quorate help`, each with its commands.
pub(super) const GROUPS: &[(&str, &[&str])] = &[
    ("Write a spec", &["import", "validate", "fmt", "output", "cert"]),
    ("Change a cluster", &["plan", "show", "graph", "rehearse", "apply", "destroy"]),
    ("Maintain a cluster", &["restart", "defrag", "reboot", "prepare-stop", "maintain"]),
    ("Check a cluster", &["status", "drift", "doctor"]),
    ("Back up and repair", &["backup", "restore", "rollback", "recover"]),
    ("Runs and state", &["runs", "report", "state", "unlock", "clean"]),
    ("Get help", &["explain", "help", "man", "completion", "version"]),
];

subcommands! {
    pub(super) enum AnyCommand {
        Plan(plan::PlanArgs),
        Apply(apply::ApplyArgs),
        Rehearse(rehearse::RehearseArgs),
        Status(status::StatusArgs),
        Doctor(doctor::DoctorArgs),
        Drift(drift::DriftArgs),
        Import(import::ImportArgs),
        Rollback(rollback::RollbackArgs),
        Recover(recover::RecoverArgs),
        Restart(restart::RestartArgs),
        Defrag(defrag::DefragArgs),
        Reboot(reboot::RebootArgs),
        PrepareStop(prepare_stop::PrepareStopArgs),
        Maintain(maintain::MaintainArgs),
        Destroy(destroy::DestroyArgs),
        Cert(cert::CertArgs),
        Show(show::ShowArgs),
        Graph(graph::GraphArgs),
        Validate(validate::ValidateArgs),
        Output(output::OutputArgs),
        Fmt(fmt::FmtArgs),
        Backup(backup::BackupArgs),
        Restore(restore::RestoreArgs),
        Runs(runs::RunsArgs),
        Report(report::ReportArgs),
        Clean(clean::CleanArgs),
        State(state::StateArgs),
        Unlock(unlock::UnlockArgs),
        Explain(explain::ExplainArgs),
        Completion(completion::CompletionArgs),
        Man(man::ManArgs),
        Version(version::VersionArgs),
    }
}
