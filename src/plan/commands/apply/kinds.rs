//! The kinds of change in their order: which differences each removes, its planner, and the facts that it leaves.

use std::borrow::Cow;

use super::{ApplyRequest, Stage, StageRole};
use crate::diff::certificates::Observed;
use crate::diff::{Aspect, Diff, tls};
use crate::facts::auth::AuthFacts;
use crate::facts::inventory;
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::health::address::can_change_urls;
use crate::plan::base::draft::Projected;
use crate::plan::base::input::Input;
use crate::plan::changes::{
    auth, certificates, data_move, host_repairs, kubeadm, maintenance, membership, stopped, tools, urls, versions,
};
use crate::plan::commands::external;
use crate::plan::commands::rollback::{self, RollbackMethod, RollbackRequest};
use crate::plan::model::{Action, ClientUrlChange, Plan, Refusal, StageSubject, Step};
use crate::plan::preconditions::checks::runtimes::check_untried_starts;
use crate::plan::preconditions::needs::{FOR_BACKUP, Gathered, NoPlan, PlanResult};
use crate::plan::rules::PlanRule;
use crate::plan::steps::{clients, hooks, projection};
use crate::spec::capabilities::MemberAccess;
use crate::units::MemberName;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::plan) enum ChangeKind {
    /// No other change works until the members accept each other.
    ExpiredCertificates,
    /// Comes before the changes that restart members, which need all of them healthy.
    Members,
    /// The `client_urls` hooks that an earlier stage or run owes.
    Clients,
    /// Comes before the changes that restart members, which a wrong mode may keep from starting.
    Modes,
    /// Comes before the changes that need disk space.
    Data,
    Certificates,
    /// Addresses and the move to TLS, a stage at a time.
    Urls,
    /// The version and the settings, which share a rolling pass. This kind also creates the cluster.
    Versions,
    Kubeadm,
    Users,
    /// Disabled units. Like the tools, they come last because nothing depends on them.
    Units,
    Tools,
    /// Not in the order. It takes the place of a first stage that is refused.
    Start,
}

pub(in crate::plan) const ORDER: [ChangeKind; 12] = [
    ChangeKind::ExpiredCertificates,
    ChangeKind::Members,
    ChangeKind::Clients,
    ChangeKind::Modes,
    ChangeKind::Data,
    ChangeKind::Certificates,
    ChangeKind::Urls,
    ChangeKind::Versions,
    ChangeKind::Kubeadm,
    ChangeKind::Users,
    ChangeKind::Units,
    ChangeKind::Tools,
];

impl ChangeKind {
    /// Whether the kind's planner removes such a difference, or says why it cannot.
    pub fn removes(self, aspect: Aspect) -> bool {
        match aspect {
            Aspect::Certificates => matches!(self, Self::ExpiredCertificates | Self::Certificates),
            Aspect::Membership => matches!(self, Self::Members | Self::Versions),
            Aspect::ListedUrls | Aspect::Urls(_) => self == Self::Urls,
            Aspect::Running => matches!(self, Self::Versions | Self::Start),
            Aspect::Version | Aspect::UnfinishedVersion | Aspect::Options | Aspect::ManualChange => {
                self == Self::Versions
            }
            Aspect::Modes => self == Self::Modes,
            Aspect::Disabled => self == Self::Units,
            Aspect::DataDir => matches!(self, Self::Data | Self::Versions),
            Aspect::Kubeadm => self == Self::Kubeadm,
            Aspect::Users => self == Self::Users,
            Aspect::Tools => self == Self::Tools,
            Aspect::FixedUrls | Aspect::TlsAgreement | Aspect::UnusedAddress => false,
        }
    }
}

/// What a stage is planned from.
#[derive(Clone)]
pub(super) struct Facts<'a> {
    /// Includes the absent members, until they have been removed.
    pub inventory: Cow<'a, Inventory>,
    /// `None` once they are as declared.
    pub certificates: Option<&'a Observed>,
    /// The members that have yet to be replaced.
    pub replace: Vec<MemberName>,
    /// A stage creates the cluster as declared, which leaves only its users.
    pub is_new_cluster: bool,
    /// What the `client_urls` hooks have yet to hear.
    pub owed: Option<ClientUrlChange>,
}

impl<'a> Facts<'a> {
    pub fn diff(&self, input: &Input<'_>) -> Diff {
        let input = Input { inventory: &self.inventory, ..*input };
        Diff::between(&input.for_diff(self.certificates)).only(|aspect| !self.is_new_cluster || aspect == Aspect::Users)
    }

    pub fn has_member_down(&self, input: &Input<'_>) -> bool {
        let present = self.inventory.without_absent(input.cluster);
        !self.is_new_cluster && present.members.iter().any(|view| view.etcd.known().is_none())
    }

    /// Returns `None` if no member responds, because nothing is then known of the cluster.
    fn with(&self, inventory: Inventory) -> Option<Self> {
        let is_known = Survey::from_inventory(&inventory).any_serving();
        is_known.then(|| Self {
            inventory: Cow::Owned(inventory),
            replace: self.replace.clone(),
            owed: self.owed.clone(),
            ..*self
        })
    }
}

pub(super) enum Next<'a> {
    Stage(Box<Planned<'a>>),
    /// No stage is due. The empty plan has the checks of the cluster, if they were made.
    Nothing(Option<Box<Plan>>),
}

pub(super) struct Planned<'a> {
    pub kind: ChangeKind,
    pub stage: Stage,
    /// `None` if the facts that it leaves cannot be predicted.
    pub after: Option<Facts<'a>>,
    /// The empty plan of an earlier kind, with the warnings of its checks.
    pub checked: Option<Plan>,
}

impl<'a> Planned<'a> {
    fn new(kind: ChangeKind, mut plan: Plan, role: StageRole, after: Option<Facts<'a>>) -> Self {
        let is_repair = match kind {
            ChangeKind::ExpiredCertificates | ChangeKind::Start | ChangeKind::Modes | ChangeKind::Units => true,
            ChangeKind::Urls | ChangeKind::Data => role == StageRole::Independent,
            _ => false,
        };
        // The planner of a rollback has added its hooks.
        if !is_repair && !plan.kind.rolls_back() {
            hooks::attach(&mut plan);
        }
        let stage = Stage { plan, role };
        Self { kind, stage, after, checked: None }
    }

    fn account_for_clients(&mut self, owed: Option<&ClientUrlChange>) {
        let plan = &mut self.stage.plan;
        if plan.client_urls.is_none() {
            return;
        }
        if let Some(owed) = owed {
            clients::continue_from(plan, &owed.old);
        }
        if let Some(after) = &mut self.after {
            after.owed = clients::owed_after(plan);
        }
    }

    /// Whether the stage removes such a difference. This is all that is known if its result cannot be predicted.
    pub fn removes(&self, aspect: Aspect, member: Option<&MemberName>) -> bool {
        let plan = &self.stage.plan;
        let restores_settings = |step: &Step| match &step.action {
            Action::Member(action) => Some(&action.member) == member && action.settings.is_some(),
            _ => false,
        };
        match aspect {
            Aspect::Running => true,
            Aspect::Membership if plan.readding().is_some() => {
                member.is_none_or(|name| plan.members_worked_on().contains(name))
            }
            // A rollback brings back what a member had before the upgrade, whatever else the spec declares by now.
            Aspect::Options if plan.kind.rolls_back() => plan.steps().any(restores_settings),
            Aspect::DataDir | Aspect::Membership | Aspect::ManualChange if plan.kind.rolls_back() => false,
            _ => self.kind.removes(aspect),
        }
    }
}

/// Plans one stage.
pub(super) struct Planner<'p, 'a> {
    pub input: &'p Input<'p>,
    pub request: &'p ApplyRequest<'p>,
    pub gathered: &'p Gathered,
    pub facts: &'p Facts<'a>,
    /// No stage has checked the cluster yet, or a repair has left a member down. An unhealthy cluster is refused even if
    /// nothing differs.
    pub is_unchecked: bool,
}

impl<'a> Planner<'_, 'a> {
    /// Plans the first kind of change that is due.
    pub fn next(&self, diff: &Diff) -> PlanResult<Next<'a>> {
        let present = self.facts.inventory.without_absent(self.input.cluster);
        let input = &Input { inventory: &present, ..*self.input };
        let mut checked = None;
        let mut postponed: Option<Vec<Refusal>> = None;
        for kind in ORDER.into_iter().filter(|kind| self.is_due(*kind, diff, input)) {
            if postponed.is_some() && kind != ChangeKind::Versions {
                continue;
            }
            match self.plan(kind, input) {
                Ok(None) => {}
                Ok(Some(planned)) if planned.stage.plan.is_empty() => checked = Some(planned.stage.plan),
                Ok(Some(mut planned)) => {
                    check_untried_starts(&planned.stage.plan, input.inventory)?;
                    planned.account_for_clients(self.facts.owed.as_ref());
                    // A version change that has begun is finished in any case. One that only makes way for TLS is not.
                    let is_unfinished = |refusal: &Refusal| refusal.is(PlanRule::OneRelease);
                    if postponed.is_some_and(|refusals| !refusals.iter().any(is_unfinished)) {
                        planned.stage.role = StageRole::Dependent;
                    }
                    return Ok(Next::Stage(Box::new(Planned { checked, ..planned })));
                }
                Err(NoPlan::Refused(refusals)) if waits_for_version(kind, &refusals, diff, input) => {
                    postponed = Some(refusals)
                }
                Err(no_plan) => return Err(no_plan),
            }
        }
        match postponed {
            Some(refusals) => Err(refusals.into()),
            None => Ok(Next::Nothing(checked.map(Box::new))),
        }
    }

    /// Plans the start of the members that are only stopped, if there are any.
    pub fn start_stopped(&self) -> Option<Planned<'a>> {
        let present = self.facts.inventory.without_absent(self.input.cluster);
        let plan = stopped::plan(&Input { inventory: &present, ..*self.input }, &self.facts.replace)?;
        let mut after = self.facts.inventory.clone().into_owned();
        projection::start(&mut after, &projection::started_by(&plan));
        let planned = Planned::new(ChangeKind::Start, plan, StageRole::EmergencyStart, self.facts.with(after));
        (!self.request.is_partly_destroyed).then_some(planned)
    }

    /// Whether only users, disabled units and tools are left to change.
    pub fn are_members_as_declared(&self, diff: &Diff) -> bool {
        let has_stage = |aspect| {
            ORDER.iter().any(|kind| {
                !matches!(kind, ChangeKind::Users | ChangeKind::Units | ChangeKind::Tools) && kind.removes(aspect)
            })
        };
        !self.is_unchecked && self.facts.replace.is_empty() && !diff.differences().any(|found| has_stage(found.aspect))
    }

    fn is_due(&self, kind: ChangeKind, diff: &Diff, input: &Input<'_>) -> bool {
        let differs = diff.differences().any(|difference| kind.removes(difference.aspect));
        let facts = || input.inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref());
        let has_data = || facts().any(|facts| facts.data_dir.has_member);
        match kind {
            ChangeKind::Users => differs || diff.why_unknown(Aspect::Users).is_some(),
            ChangeKind::Versions => differs || self.is_unchecked,
            ChangeKind::Kubeadm => differs || diff.why_unknown(Aspect::Kubeadm).is_some(),
            // A failing hook must not keep a member down.
            ChangeKind::Clients => self.facts.owed.is_some() && !self.facts.has_member_down(input),
            ChangeKind::Data => data_move::is_due(input),
            ChangeKind::Members if input.inventory.access() == MemberAccess::EtcdApi => {
                !self.input.cluster.absent.is_empty() && (differs || self.is_unchecked)
            }
            _ if input.inventory.access() == MemberAccess::EtcdApi => false,
            // All pods get their URLs from one template.
            ChangeKind::Urls if input.cluster.runtime.shares_one_template() => false,
            ChangeKind::ExpiredCertificates => {
                self.facts.certificates.is_some_and(|observed| certificates::any_expired(input, observed))
            }
            // Without an agreed member list, only this planner can tell.
            ChangeKind::Members => differs || self.is_unchecked || !self.facts.replace.is_empty(),
            ChangeKind::Certificates => (differs || diff.why_unknown(Aspect::Certificates).is_some()) && has_data(),
            // If no member responds, an interrupted run may have left the member list behind the options.
            ChangeKind::Urls => differs || (self.is_unchecked && diff.why_unknown(Aspect::ListedUrls).is_some()),
            ChangeKind::Modes | ChangeKind::Units | ChangeKind::Tools => differs,
            ChangeKind::Start => false,
        }
    }

    /// `input` has the members that are declared present.
    fn plan(&self, kind: ChangeKind, input: &Input<'_>) -> PlanResult<Option<Planned<'a>>> {
        match kind {
            ChangeKind::ExpiredCertificates | ChangeKind::Certificates => self.certificates(kind, input),
            ChangeKind::Members => self.members(input),
            ChangeKind::Urls => self.urls(input),
            ChangeKind::Versions => self.versions(input).map(Some),
            ChangeKind::Users => self.users(input),
            ChangeKind::Tools => {
                let Projected { plan, after } = tools::decide(input, self.gathered)?;
                Ok(Some(Planned::new(kind, plan, StageRole::Independent, self.facts.with(after))))
            }
            ChangeKind::Modes => Ok(Some(self.repair_hosts(kind, host_repairs::correct_modes(input)))),
            ChangeKind::Units => Ok(Some(self.repair_hosts(kind, host_repairs::enable_units(input)))),
            ChangeKind::Data => self.data(input).map(Some),
            ChangeKind::Clients => {
                let plan = self.facts.owed.clone().and_then(|owed| clients::plan(input, owed));
                Ok(plan.map(|plan| Planned::new(kind, plan, StageRole::Independent, Some(self.facts.clone()))))
            }
            ChangeKind::Kubeadm => {
                let Projected { plan, after } = kubeadm::plan(input)?;
                Ok(Some(Planned::new(kind, plan, StageRole::Independent, self.facts.with(after))))
            }
            ChangeKind::Start => Ok(None),
        }
    }

    /// The members run as before, so the next stage can be planned even if none responds.
    fn repair_hosts(&self, kind: ChangeKind, Projected { plan, after }: Projected) -> Planned<'a> {
        let after = Facts { inventory: Cow::Owned(after), ..self.facts.clone() };
        Planned::new(kind, plan, StageRole::Independent, Some(after))
    }

    fn members(&self, present: &Input<'_>) -> PlanResult<Option<Planned<'a>>> {
        let replace = &self.facts.replace;
        let cluster = &membership::unlisted::with_sources(self.input.cluster, &self.facts.inventory);
        let input = Input {
            cluster,
            inventory: &self.facts.inventory,
            cut_off: self.request.history.is_interrupted,
            ..*self.input
        };
        let decide = |input: &Input<'_>| membership::decide(input, replace, self.gathered);
        let Some(changed) = urls::repair::for_membership(&input, replace, decide)? else { return Ok(None) };
        let membership::Changed { mut plan, after, goes_ahead } = changed;
        if cluster.absent.len() < self.input.cluster.absent.len() {
            plan.declared = self.input.cluster.sealed();
            plan.warnings.extend(membership::clients::ask_about_all_new(&input));
        }
        if let Some(observed) = self.facts.certificates
            && plan.creates_members()
        {
            certificates::check_new_member(present, observed)?;
        }
        let after = self.facts.with(after).map(|after| Facts { replace: Vec::new(), ..after });
        Ok(Some(Planned::new(ChangeKind::Members, plan, StageRole::independent_if(goes_ahead), after)))
    }

    fn data(&self, input: &Input<'_>) -> PlanResult<Planned<'a>> {
        let Projected { plan, after } = data_move::decide(input, self.gathered)?;
        let is_repair = plan.moves().is_empty() || self.facts.has_member_down(input);
        Ok(Planned::new(ChangeKind::Data, plan, StageRole::independent_if(is_repair), self.facts.with(after)))
    }

    fn certificates(&self, kind: ChangeKind, input: &Input<'_>) -> PlanResult<Option<Planned<'a>>> {
        let Some(observed) = self.facts.certificates else { return Ok(None) };
        let wanted = maintenance::wanted_releases(input.inventory);
        let plan = self.gathered.plan(input, &wanted, FOR_BACKUP, |input| certificates::plan(input, observed))?;
        if plan.is_empty() {
            return Ok(None);
        }
        // A renewal must not wait for an unrelated problem, but must reach every member.
        let goes_ahead =
            input.inventory.members.iter().all(|view| view.host.known().is_some_and(|host| host.member.is_some()));
        let mut after = input.inventory.clone();
        let started = projection::started_by(&plan);
        projection::start(&mut after, &started);
        // New files alone leave a stopped cluster as it was observed, so the stage that starts it can follow.
        let after = self.facts.with(after).or_else(|| started.is_empty().then(|| self.facts.clone()));
        let after = if kind == ChangeKind::Certificates { after } else { None };
        let after = after.map(|after| Facts { certificates: None, ..after });
        Ok(Some(Planned::new(kind, plan, StageRole::independent_if(goes_ahead), after)))
    }

    fn urls(&self, input: &Input<'_>) -> PlanResult<Option<Planned<'a>>> {
        let Some(urls::Planned { plan, mut after, is_repair }) = urls::decide(input, self.gathered)? else {
            return Ok(None);
        };
        projection::start(&mut after, &projection::started_by(&plan));
        Ok(Some(Planned::new(ChangeKind::Urls, plan, StageRole::independent_if(is_repair), self.facts.with(after))))
    }

    fn versions(&self, input: &Input<'_>) -> PlanResult<Planned<'a>> {
        let planned = |plan, role, after| Planned::new(ChangeKind::Versions, plan, role, after);
        if input.inventory.access() == MemberAccess::EtcdApi {
            return Ok(planned(external::plan(input, &self.facts.replace)?, StageRole::Independent, None));
        }
        // The options that name certificates come with those, in the stages of the move to TLS.
        let cluster = tls::as_far_as_reached(input.cluster, &Survey::from_inventory(input.inventory));
        let (plan, after) = match versions::decide(&Input { cluster: &cluster, ..*input }, self.gathered) {
            Ok(Projected { plan, after }) => (Plan { declared: input.cluster.sealed(), ..plan }, after),
            Err(NoPlan::Refused(refusals))
                if !refusals.iter().any(|refusal| refusal.is(PlanRule::ReleaseAvailable)) =>
            {
                let rollback = self.rollback_to_declared(input)?.ok_or(refusals)?;
                return Ok(planned(rollback.about(StageSubject::Version), StageRole::Independent, None));
            }
            Err(no_plan) => return Err(no_plan),
        };
        if plan.kind.creates_cluster() {
            urls::shared_port::check_creation(input.cluster)?;
            let inventory =
                Inventory { auth: Some(inventory::Observed::Known(AuthFacts::default())), ..input.inventory.clone() };
            let after = Facts {
                inventory: Cow::Owned(inventory),
                certificates: None,
                replace: Vec::new(),
                is_new_cluster: true,
                owed: None,
            };
            return Ok(planned(plan, StageRole::Dependent, Some(after)));
        }
        let after = if plan.kind.rolls_back() { None } else { self.facts.with(after) };
        Ok(planned(plan, StageRole::Independent, after))
    }

    /// Plans a rollback, if the members are split between the declared version and another and no data would be lost.
    fn rollback_to_declared(&self, input: &Input<'_>) -> PlanResult<Option<Plan>> {
        if !rollback::is_declared(input) {
            return Ok(None);
        }
        let request = RollbackRequest { to: Some(input.cluster.version.clone()), by: RollbackMethod::Swap };
        match rollback::decide(input, &request, self.gathered) {
            Ok(rollback::Rollback::Plan(plan)) => Ok(Some(*plan)),
            // The earlier refusals explain the problem better.
            Ok(_) | Err(NoPlan::Refused(_)) => Ok(None),
            Err(needs) => Err(needs),
        }
    }

    fn users(&self, input: &Input<'_>) -> PlanResult<Option<Planned<'a>>> {
        let Some(Projected { plan, after: users }) = auth::decide(input, self.gathered)? else { return Ok(None) };
        let inventory = Inventory { auth: Some(inventory::Observed::Known(users)), ..input.inventory.clone() };
        let after = Facts {
            inventory: Cow::Owned(inventory),
            replace: Vec::new(),
            owed: self.facts.owed.clone(),
            ..*self.facts
        };
        Ok(Some(Planned::new(ChangeKind::Users, plan, StageRole::Independent, Some(after))))
    }
}

/// Whether a change of the version, which is due anyway, may remove the reason for the refusal. Members are not restarted in
/// the middle of one, and old releases cannot move to TLS.
fn waits_for_version(kind: ChangeKind, refusals: &[Refusal], diff: &Diff, input: &Input<'_>) -> bool {
    let has = |rule| refusals.iter().any(|refusal| refusal.is(rule));
    let mut running = input.inventory.members.iter().filter_map(|view| view.etcd.known());
    let is_too_old = has(PlanRule::SharedClientPort) || running.any(|etcd| !can_change_urls(&etcd.server_version));
    match kind {
        ChangeKind::Certificates | ChangeKind::Data => has(PlanRule::OneRelease),
        ChangeKind::Urls => has(PlanRule::OneRelease) || (is_too_old && diff.has(Aspect::Version)),
        _ => false,
    }
}
