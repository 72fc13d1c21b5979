//! The only module that prints.
//!
//! It renders plans, refusals, run events, spec diagnostics and errors as text for a terminal or a log, or as JSON.
//! Text from a host, etcd or a spec is escaped ([`escape`]) exactly once, during layout ([`page`]). This module makes
//! no decisions about clusters and never prompts. It never interrupts the work either: if the output is gone (a closed
//! pipe, a lost terminal), it stops printing.

mod again;
mod diagnostic;
mod explain;
pub(crate) mod fleet;
mod format_diff;
pub(crate) mod health;
pub(crate) mod import;
mod json;
pub(crate) mod notes;
pub(crate) mod output;
pub(crate) mod outputs;
pub(crate) mod plans;
pub(crate) mod progress;
pub(crate) mod records;
pub(crate) mod rehearsal;
mod report;
mod suggested;
pub(crate) mod terminal;
pub(crate) mod upkeep;

#[cfg(any(test, feature = "fuzz"))]
#[cfg_attr(not(test), allow(dead_code))]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

pub use again::Again;
pub(crate) use diagnostic::{diagnostics_json, diagnostics_text, with_spec_warnings};
pub use explain::{Explained, all_rules, explain_json, explain_text, names_json, names_text};
pub(crate) use format_diff::diff_text;
pub use health::drift::{check_log_text, drift_json, drift_junit, drift_junit_failed, drift_markdown, drift_text};
pub use health::drift_page::page_html;
pub use health::metrics::{drift_metrics, watch_metrics};
pub use health::notice::{Alert, alerts_json, change_json};
pub(crate) use health::status::{status_json, status_text, verbose_status_text};
pub(crate) use import::{ignored_variables_text, import_json, import_text};
#[cfg(test)]
pub use json::JSON_FORMAT;
pub(crate) use json::plan_json;
pub use json::{error_json, json_line, refusals_json, stale_json};
pub(crate) use notes::{
    applying_text, changed_file_text, question_text, report_failed_text, report_text, saved_text, variable_text,
    version_json, version_text,
};
pub use plans::choices::{choices_json, choices_text, nothing_text};
pub(crate) use plans::decisions::decision_text;
pub(crate) use plans::diff::{plan_text, stage_text};
pub use plans::graph::{GraphKind, plan_graph};
#[cfg(test)]
pub use plans::plan::last_line;
pub(crate) use plans::plan::verbose_plan_text;
#[cfg(any(test, feature = "fuzz"))]
pub use plans::refusal::error_text;
pub use plans::refusal::refusals_text;
pub(crate) use plans::refusal::{failure_text, later_refusals_text, stale_plan_text};
pub(crate) use plans::stages::subject_name;
pub use progress::abort_report::AbortReport;
pub use progress::logs::unexpected_text;
pub use progress::reporter::{Clock, ProgressFormat, Reporter};
pub use progress::summary::RunSummary;
pub use records::history::{RunRecord, history_json, history_text, runs_json, runs_text};
pub(crate) use records::maintenance::{
    CleanReport, Left, PruneReport, Verified, active_run_text, backups_text, clean_done_text, clean_text, prune_text,
    stale_lock_text, unlock_json, unlock_text, verified_json, verified_text, warnings_text,
};
pub use report::{ReportInput, ReportedBackup, report_html};
pub use terminal::output::{Output, Terminal, TerminalKind};
pub use terminal::page::{Color, Style};
#[cfg(test)]
pub(crate) use testing::strictness::accepted;
