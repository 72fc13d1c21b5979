//! `quorate apply`: plans and applies after approval, or applies a saved plan. Many clusters get one plan and one
//! approval, and are then changed in waves.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::approve::{self, ApprovalRequest};
use crate::cli::args::{AcceptOptions, LockingOptions, VariableInput, parse_minor};
use crate::cli::command::{Command, Example, Invocation, example};
use crate::cli::context::{Context, Given};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::fleet::args::FleetOptions;
use crate::cli::fleet::driver::Driver;
use crate::cli::fleet::plan::FleetJob;
use crate::cli::frontend::TerminalFrontend;
use crate::cli::session::runtime;
use crate::cli::{again, fleet, refresh, session};
use crate::plan::commands::fleet::FleetPlan;
use crate::plan::commands::relocate::{Checkout, relocate, relocate_options};
use crate::plan::model::{Plan, accept_options};
use crate::session::rehearse::latest_of_saved;
use crate::session::{
    CommandRule, Existence, LockFor, Observer, Planner, Session, SpecCheck, check_declared, check_declares,
};
use crate::spec::Inputs;
use crate::state::plan_file::{self, Saved};
use crate::units::{MemberName, Minor, RuleId, fix, quorate, shell_words};
use crate::view::rehearsal::with_verdict;
use crate::view::{Again, applying_text, plan_json};

/// Create or update the cluster, or apply a saved plan.
#[derive(Debug, Args)]
pub(in crate::cli) struct ApplyArgs {
    /// A plan saved by `plan -out`. It is applied without asking for approval.
    #[arg(value_name = "PLANFILE", conflicts_with_all = ["cluster", "all", "select", "shard"])]
    plan_file: Option<PathBuf>,
    /// Plan again from the spec in this directory, and refuse the saved plan if it differs.
    #[arg(long, requires = "plan_file", conflicts_with_all = ["cluster", "all", "select", "shard"])]
    check_spec: bool,
    /// Do not ask for confirmation.
    #[arg(long)]
    auto_approve: bool,
    /// Stop at this minor version, such as 3.4, instead of the declared version.
    #[arg(long, value_name = "MINOR", value_parser = parse_minor, conflicts_with = "plan_file")]
    until: Option<Minor>,
    /// Replace this member with a copy of the others, in place or at its new address. Can be repeated.
    #[arg(long, value_name = "NAME")]
    replace: Vec<MemberName>,
    /// Refuse to create the cluster, as would happen on all new hosts if the state were lost.
    #[arg(long, conflicts_with = "plan_file")]
    no_create: bool,
    /// Create a new, empty cluster, although the store has backups of one with its name.
    #[arg(long, conflicts_with = "no_create")]
    new_cluster: bool,
    /// Change no member, and accept the manual changes as the drift baseline.
    #[arg(long, conflicts_with_all = ["plan_file", "until", "replace", "no_create", "new_cluster", "parallelism"])]
    refresh_only: bool,
    /// Show the plan in full, and report every operation of the run.
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    accept: AcceptOptions,
    #[command(flatten)]
    common: LockingOptions,
    #[command(flatten)]
    fleet: FleetOptions,
}

impl Command for ApplyArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate apply", "Plan and apply after approval, or resume an interrupted run."),
        example("quorate apply prod.plan", "Apply a saved plan without asking for approval."),
        example("quorate apply -check-spec pr.plan", "After a merge: apply the plan of the pull request."),
        example("quorate apply -auto-approve -json", "In a pipeline: skip approval, and print one event per line."),
        example("quorate apply -until=3.4", "Stop at 3.4."),
        example("quorate apply -refresh-only", "Review what was changed by hand, and accept it."),
        example("quorate apply -select=env=prod", "Apply the clusters with this label, wave by wave."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        let Some(path) = &self.plan_file else {
            return invocation.on_spec(|context| run(self, context));
        };
        if !self.check_spec && (!self.replace.is_empty() || self.new_cluster) {
            let message = "-replace and -new-cluster cannot be used with a saved plan, except with -check-spec";
            return Err(Failure::Usage(message.to_owned()));
        }
        // A saved plan contains its variable values, so there are no prompts.
        let context = &invocation.context()?;
        match plan_file::load_any(path)? {
            Saved::One(plan) => apply_saved(*plan, path, self, context),
            Saved::Fleet(plan) => apply_saved_fleet(plan, path, self, context),
        }
    }
}

impl ApplyArgs {
    /// Returns the command that applies the saved plan at `path` as this one does, and accepts `rules`.
    fn accepting(
        &self,
        rules: &BTreeSet<RuleId>,
        path: &Path,
        reads_spec: bool,
        sensitive: &[String],
        context: &Context,
    ) -> Again {
        let mut again = again::apply_saved(context, path, reads_spec, sensitive);
        again.words.extend(self.check_spec.then(|| "-check-spec".to_owned()));
        again.words.extend(self.replace.iter().map(|name| format!("-replace={name}")));
        again.words.extend(self.new_cluster.then(|| "-new-cluster".to_owned()));
        again.words.extend(accept_options(rules));
        again
    }
}

fn run(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    if args.refresh_only {
        let options = [vec!["-refresh-only".to_owned()], args.fleet.words()].concat();
        let request = ApprovalRequest { planned_by: None, ..request(args, options) };
        return refresh::run(context, &args.fleet, Some(&request)).map(|_| Exit::Success);
    }
    if args.fleet.is_fleet(context)? {
        return run_fleet(args, context);
    }
    let until = args.until.iter().map(|minor| format!("-until={minor}"));
    let replace = args.replace.iter().map(|name| format!("-replace={name}"));
    let no_create = args.no_create.then(|| "-no-create".to_owned());
    let new_cluster = args.new_cluster.then(|| "-new-cluster".to_owned());
    let request = request(args, until.chain(replace).chain(no_create).chain(new_cluster).collect());
    approve::can_ask(context, &request)?;
    runtime()?.block_on(async {
        let mut session = session::open_locked(context, "apply")?;
        session::add_unlisted_members(context, &mut session).await;
        let planner = Planner::new(Observer::new(&session).expecting(existence(args))).stopping_at(args.until);
        let terminal = TerminalFrontend::new(context, &session, &planner, Some(&request));
        Ok(Exit::of(&terminal.change().apply(&args.replace).await?))
    })
}

fn existence(args: &ApplyArgs) -> Existence {
    match args {
        ApplyArgs { no_create: true, .. } => Existence::Required,
        ApplyArgs { new_cluster: true, .. } => Existence::New,
        ApplyArgs { .. } => Existence::Unstated,
    }
}

fn request(args: &ApplyArgs, options: Vec<String>) -> ApprovalRequest {
    ApprovalRequest {
        command: "apply",
        planned_by: Some(&["plan"]),
        options,
        auto_approve: args.auto_approve,
        is_dry_run: false,
    }
}

/// Applies a saved plan, which needs no further approval.
fn apply_saved(mut plan: Plan, path: &Path, args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    // Refuses -parallelism.
    args.fleet.is_fleet(context)?;
    adapt_to_checkout(&mut plan, args, context)?;
    let reads_spec = args.check_spec || plan.declared.has_sealed();
    let saved_with = Given { words: plan.request.given.clone(), untold: plan.request.hidden.clone() };
    let context = &Context { saved_with, ..for_saved(context, plan.spec_dir.as_deref(), reads_spec)? };
    let applied = runtime()?.block_on(async {
        let latest = latest_of_saved([&plan]).next().flatten();
        context.screen.print(
            || plan_json(&plan, latest.as_ref()),
            |style| applying_text(&with_verdict(&plan, latest.as_ref()), path, style),
        );
        let check = args.check_spec.then(|| SpecCheck { replace: args.replace.clone() });
        let mut session = session::open_for_saved(context, &plan, check.as_ref())?;
        session::lock(context, &mut session, "apply", LockFor::Run)?;
        let until = if args.check_spec { session::align_with_saved(context, &mut session, &plan).await } else { None };
        let planner = Planner::new(Observer::new(&session).expecting(existence(args))).stopping_at(until);
        let mut planned = session::prepare_saved(context, &planner, &plan, check.as_ref()).await?;
        planned.plan.accept(&context.accepted);
        let accepting =
            || args.accepting(&planned.plan.rules_to_accept(), path, reads_spec, &session.sensitive, context);
        approve::require_decided(&planned.plan, accepting)?;
        TerminalFrontend::new(context, &session, &planner, None).change().apply_approved(planned).await
    });
    applied.map(|ending| Exit::of(&ending)).map_err(|failure| again::in_failure(context, failure))
}

/// Gives the plan the files and the state of this directory, if it needs the spec or if its own directory is gone. With
/// `-check-spec`, also compares it with the spec.
fn adapt_to_checkout(plan: &mut Plan, args: &ApplyArgs, context: &Context) -> Result<(), Failure> {
    let is_gone = plan.spec_dir.as_ref().is_some_and(|dir| !dir.is_dir());
    let has_spec = || crate::spec::spec_files(&context.dir).is_ok_and(|files| !files.is_empty());
    let is_checkout = || has_spec() && check_declared(&context.dir, &Inputs::default(), plan.cluster.as_str()).is_ok();
    if args.check_spec || plan.declared.has_sealed() || (is_gone && is_checkout()) {
        relocate(plan, checkout(context));
    }
    if args.check_spec {
        require_declared(plan, context)?;
    }
    Ok(())
}

fn checkout(context: &Context) -> Checkout<'_> {
    let root = context.dir.ancestors().find(|dir| dir.join(".git").exists());
    Checkout { root: root.unwrap_or(&context.dir), spec_dir: &context.dir }
}

/// Returns the context for a saved plan, which takes variables only if it must read the spec again.
fn for_saved(context: &Context, spec_dir: Option<&Path>, reads_spec: bool) -> Result<Context, Failure> {
    if !context.inputs.is_empty() && !reads_spec {
        let message = "-var and -var-file cannot be used with a saved plan, which already contains its variable values";
        return Err(Failure::Usage(message.to_owned()));
    }
    // Follow-up commands need the plan's spec directory, wherever this command was run.
    let elsewhere = spec_dir.filter(|dir| *dir != context.dir && !reads_spec).map(Path::to_owned);
    Ok(Context { chdir: elsewhere.or(context.chdir.clone()), ..context.clone() })
}

fn run_fleet(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    if !args.replace.is_empty() {
        return Err(Failure::Usage("-replace works on one cluster: use -cluster=NAME".to_owned()));
    }
    if args.no_create || args.new_cluster {
        return Err(Failure::Usage("-no-create and -new-cluster work on one cluster: use -cluster=NAME".to_owned()));
    }
    let request = request(args, fleet::plan::options(&args.fleet, args.until));
    fleet::change::run(FleetJob::Apply { until: args.until }, &args.fleet, &request, context)
}

fn apply_saved_fleet(mut plan: FleetPlan, path: &Path, args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    if !args.replace.is_empty() || args.new_cluster {
        return Err(Failure::Usage("-replace and -new-cluster need the plan of one cluster".to_owned()));
    }
    for cluster in &mut plan.clusters {
        adapt_to_checkout(&mut cluster.plan, args, context)?;
    }
    if args.check_spec {
        relocate_options(&mut plan, checkout(context));
        require_same_variables(&plan.given, context)?;
    }
    let declared = || plan.clusters.iter().map(|cluster| &cluster.plan.declared);
    let reads_spec = args.check_spec || declared().any(|cluster| cluster.has_sealed());
    let context = &for_saved(context, Some(plan.spec_dir.as_path()).filter(|dir| dir.is_dir()), reads_spec)?;
    let driver = Driver::new(context, &args.fleet, declared())?;
    let latest = latest_of_saved(plan.clusters.iter().map(|cluster| &cluster.plan));
    fleet::plan::show(&plan, latest, false, &context.screen);
    let others = if args.check_spec { fleet::unchanged::check(&driver, &mut plan)? } else { Vec::new() };
    if plan.clusters.is_empty() && others.is_empty() {
        return Ok(Exit::Success);
    }
    let has_decisions = plan.clusters.iter().any(|cluster| !cluster.plan.open_rules().is_empty());
    let sensitive = if reads_spec && has_decisions { args.fleet.open(context)?.sensitive() } else { Vec::new() };
    fleet::change::require_decided(&plan, |open| args.accepting(open, path, reads_spec, &sensitive, context), context)?;
    let check = args.check_spec.then(SpecCheck::default);
    fleet::waves::apply(&driver, FleetJob::Apply { until: None }, &plan, others, check.as_ref(), |context, plan| {
        context.saved_with = Given { words: plan.request.given.clone(), untold: plan.request.hidden.clone() };
        session::open_for_saved(context, plan, check.as_ref()).map(Session::in_fleet)
    })
}

/// For `-check-spec`, refuses a plan that this checkout and this command line do not declare. No host is contacted.
fn require_declared(plan: &Plan, context: &Context) -> Result<(), Failure> {
    if plan.kind.rolls_back() {
        return Err(Failure::hinted(
            CommandRule::SavedPlanHolds,
            "the saved plan is a rollback, which a spec does not declare".to_owned(),
            fix!("review it with ", quorate!("show", "FILE"), ", and apply it without -check-spec"),
        ));
    }
    require_same_variables(&plan.request.given, context)?;
    let session = session::open_spec_of(context, plan)?;
    check_declares(&session.cluster, plan).map_err(Failure::from)
}

/// A variable can change anything that the spec declares, so the plan must not supply one.
fn require_same_variables(saved_words: &[String], context: &Context) -> Result<(), Failure> {
    let saved = Given { words: saved_words.to_vec(), untold: Vec::new() };
    let mut missing = Vec::new();
    for input in saved.inputs() {
        if context.inputs.iter().any(|given| is_same(&input, given, context)) {
            continue;
        }
        match input {
            VariableInput::Value(text) => missing.extend(["-var".to_owned(), text]),
            VariableInput::File(path) | VariableInput::Piped(path, _) => {
                missing.push(format!("-var-file={}", path.display()));
            }
        }
    }
    if missing.is_empty() {
        return Ok(());
    }
    Err(Failure::hinted(
        CommandRule::SavedPlanHolds,
        format!("the plan was made with {}, which this command was not given", shell_words(&missing)),
        fix!("if you expect these values, pass them again. -check-spec takes no variable from the plan"),
    ))
}

fn is_same(saved: &VariableInput, given: &VariableInput, context: &Context) -> bool {
    match (saved, given) {
        (VariableInput::Value(saved), VariableInput::Value(given)) => saved == given,
        (VariableInput::File(saved), VariableInput::File(given)) => context.dir.join(saved) == context.dir.join(given),
        _ => false,
    }
}
