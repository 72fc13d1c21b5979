//! `quorate doctor`: explains a slow or growing cluster.

use std::path::PathBuf;

use clap::Args;

use crate::cli::args::{Json, SpecOptions};
use crate::cli::command::{Command, Example, Invocation, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::session::runtime;
use crate::cli::{again, session, specs};
use crate::session::CommandRule;
use crate::state::plan_file as file;
use crate::units::Span;
use crate::view::ProgressFormat;
use crate::view::health::doctor::{doctor_json, doctor_text};
use crate::view::health::doctor_page::doctor_html;

/// Measure the disks, links and keys of the cluster, without changing it.
#[derive(Debug, Args)]
pub(in crate::cli) struct DoctorArgs {
    /// How long to sample. etcd measures round trips only every 30 seconds.
    #[arg(long = "for", value_name = "DURATION", default_value = "10s")]
    window: Span,
    /// Read the keys from this backup or snapshot file, instead of from a follower.
    #[arg(long, value_name = "BACKUP")]
    backup: Option<String>,
    /// Also write a self-contained page with charts to this file.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Also show each member's measurements, and the largest prefixes and keys.
    #[arg(long)]
    verbose: bool,
    /// A file with an age identity that decrypts the backup. Can be repeated.
    #[arg(long, value_name = "FILE", requires = "backup")]
    identity: Vec<PathBuf>,
    #[command(flatten)]
    json: Json,
    #[command(flatten)]
    declared: SpecOptions,
}

impl Command for DoctorArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate doctor", "Sample for ten seconds. Exits with 2 if there is a warning."),
        example("quorate doctor -for=1m -html=doctor.html", "Sample for a minute, and write a page with charts."),
        example("quorate doctor -verbose -backup=20260131T101500Z-1f0a", "Show what fills a backup."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.on_spec(&self.declared, |context| run(self, context))
    }
}

fn run(args: &DoctorArgs, context: &Context) -> Result<Exit, Failure> {
    let mut session = session::open(context)?;
    session.identity_files = args.identity.iter().map(|path| specs::expand_home(path)).collect();
    // In a file or a pipe, the report stands alone.
    let is_live = context.screen.progress_format() == ProgressFormat::Live;
    let examine = session::observe(context, &session, async |events| {
        session.doctor(args.window, args.backup.as_deref(), if is_live { events } else { &|_| () }).await
    });
    let mut report = runtime()?.block_on(examine).map_err(|error| session_failure(error, &session))?;
    again::in_findings(context, &mut report.status.wrong, &session.sensitive);
    again::in_causes(context, &mut report.status.causes, &session.sensitive);
    let cures = report.findings.iter_mut().flat_map(|finding| &mut finding.cures);
    again::in_cures(&again::command(context, &["plan"], &session.sensitive), cures);
    context.screen.print(|| doctor_json(&report), |style| doctor_text(&report, args.verbose, style));
    if let Some(path) = &args.html {
        let html = doctor_html(&report).map_err(|message| Failure::ruled(CommandRule::FileUsable, message))?;
        file::write(html.as_bytes(), path)?;
    }
    Ok(if report.is_healthy() { Exit::Success } else { Exit::Found })
}
