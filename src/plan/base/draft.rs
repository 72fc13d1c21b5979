//! Builds every [`Plan`].

use std::path::Path;

use crate::erased::Order as _;
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::health::cluster::is_cheap_to_hash;
use crate::health::identity::checks::{fork, other_name};
use crate::health::raft_voters;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::{basis, estimate};
use crate::plan::model::{
    Action, CheckOutcome, ClusterOp, Foreseen, Kind, Note, PLAN_FORMAT, Plan, ReleasePin, Request, Rung, Step, StepId,
    Summary,
};
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, Version};

/// The parts of a plan that depend on its kind.
#[must_use]
pub(in crate::plan) struct Draft {
    kind: Kind,
    from: Option<Version>,
    to: Version,
    rungs: Vec<Rung>,
    releases: Vec<ReleasePin>,
    later: Vec<Foreseen>,
}

impl Draft {
    /// `from` is `None` if the cluster does not exist yet.
    pub fn new(kind: Kind, from: Option<&Version>, to: &Version) -> Self {
        Self { kind, from: from.cloned(), to: to.clone(), rungs: Vec::new(), releases: Vec::new(), later: Vec::new() }
    }

    /// Starts a plan that leaves the cluster at its version.
    pub fn at(kind: Kind, version: &Version) -> Self {
        Self::new(kind, Some(version), version)
    }

    /// Adds a rung without a point of no return. `clients` are its effects on clients.
    pub fn steps(self, steps: Vec<Step>, clients: Vec<String>) -> Self {
        let rung = Rung { clients, ..Rung::new(self.from.as_ref().map(Version::minor), self.to.minor(), steps) };
        self.rungs([rung])
    }

    pub fn rungs(mut self, rungs: impl IntoIterator<Item = Rung>) -> Self {
        self.rungs.extend(rungs);
        self
    }

    pub fn releases<'a>(self, pins: impl IntoIterator<Item = &'a ReleasePin>) -> Self {
        Self { releases: pins.into_iter().cloned().collect(), ..self }
    }

    pub fn later(self, later: Vec<Foreseen>) -> Self {
        Self { later, ..self }
    }

    /// Numbers the steps, and describes the cluster as `survey` shows it. A command other than a plain `apply` then sets its
    /// request.
    pub fn finish(self, input: &Input<'_>, survey: &Survey<'_>, findings: Findings) -> Plan {
        let Self { kind, from, to, mut rungs, releases, later } = self;
        number_steps(&mut rungs);
        let Findings { mut checks, mut warnings, .. } = findings;
        let identification = input.inventory.identity.as_deref();
        warnings.splice(..0, identification.and_then(|found| other_name(input.cluster, found)).map(other_name_warning));
        warnings.splice(..0, identification.and_then(fork).map(fork_warning));
        checks.order_by_key(|check| check.outcome != CheckOutcome::Passed);
        let serving = || survey.serving_in_cluster().map(|(_, etcd)| etcd);
        let db_size = serving().filter_map(|etcd| etcd.db_size).max();

        let corrected_at_start = corrected_at_start(&rungs, survey);
        warnings.extend(corrected_at_start.iter().map(correction_warning));
        let inaccessible = survey.members.iter().filter(|member| member.is_running_unseen());
        let mut plan = Plan {
            format: PLAN_FORMAT,
            made_by: env!("CARGO_PKG_VERSION").to_owned(),
            known_as: None,
            kind,
            request: Request::default(),
            cluster: input.cluster.name.clone(),
            state_dir: input.state_dir.to_owned(),
            modules_dir: input.modules_dir.map(Path::to_owned),
            declared: input.cluster.sealed(),
            basis: basis::from_inventory(input.inventory),
            summary: Summary {
                inaccessible: inaccessible.map(|member| member.view.name.clone()).collect(),
                from,
                to,
                members: survey.members.len(),
                leader: survey.leader().cloned(),
                db_size,
                compares_snapshots: !is_cheap_to_hash(input.inventory),
                v2_keys: serving().next().and_then(|etcd| etcd.v2_keys),
                v3_keys: serving().next().and_then(|etcd| etcd.v3_keys),
                revision: serving().filter_map(|etcd| etcd.revision).max(),
                estimate: estimate::total(rungs.iter().flat_map(|rung| &rung.steps)),
            },
            releases,
            rungs,
            spec_dir: None,
            rehearsal: None,
            copy: None,
            later,
            stages: Vec::new(),
            differences_left: 0,
            ignored: Default::default(),
            precedes_refusal: false,
            is_for_copy: input.is_copy(),
            hold_after: None,
            carry: None,
            raft_reached: None,
            client_urls: None,
            checks,
            warnings,
            notes: Vec::new(),
        };
        plan.correct_voters_at_start(&corrected_at_start);
        plan
    }
}

fn corrected_at_start(rungs: &[Rung], survey: &Survey<'_>) -> Vec<MemberName> {
    let actions = || rungs.iter().flat_map(|rung| &rung.steps).map(|step| &step.action);
    let starts = |name: &MemberName| {
        actions().any(|action| match action {
            Action::Cluster(ClusterOp::StartTogether { members, .. }) => members.contains(name),
            Action::Member(action) => action.member == *name,
            _ => false,
        })
    };
    if actions().any(|action| action.data_replacement().is_some()) {
        return Vec::new();
    }
    survey.names_where(|member| raft_voters::is_corrected_at_start(survey, member) && starts(&member.view.name))
}

fn correction_warning(name: &MemberName) -> Note {
    let text = "its raft snapshot has stale voters. It gets the listed ones before the member is started";
    Note { member: Some(name.clone()), ..Note::warning(PlanRule::RaftVoters, text) }
}

fn fork_warning(problem: Problem) -> Note {
    let text = format!("{}. This plan changes only the declared members", problem.observed);
    Note::warning(PlanRule::ClusterIdentity, text)
}

fn other_name_warning(problem: Problem) -> Note {
    Note::warning(PlanRule::ClusterIdentity, Problem::observed(&problem.observed).fix(problem.joined_fix()))
}

pub(in crate::plan) fn number_steps(rungs: &mut [Rung]) {
    for (number, step) in (1..).zip(rungs.iter_mut().flat_map(|rung| &mut rung.steps)) {
        step.id = StepId(number);
    }
}

/// Changes the steps of a finished plan, and drops those for which `edit` returns false.
pub(in crate::plan) fn edit_steps(plan: &mut Plan, mut edit: impl FnMut(&mut Step) -> bool) {
    for rung in &mut plan.rungs {
        rung.steps.retain_mut(&mut edit);
    }
    renumber(plan);
}

/// Brings the step numbers and the estimate up to date with the steps.
pub(in crate::plan) fn renumber(plan: &mut Plan) {
    number_steps(&mut plan.rungs);
    plan.summary.estimate = estimate::total(plan.steps());
}

/// A plan, and what is predicted to hold once it has run.
pub(crate) struct Projected<Facts = Inventory> {
    pub plan: Plan,
    pub after: Facts,
}
