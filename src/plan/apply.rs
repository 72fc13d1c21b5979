//! Plans `apply`. A plan makes the first kind of change that is due, and forecasts the ones that follow it.

use crate::plan::certificates::{self, Observed, Pending};
use crate::plan::destroy::Begun;
use crate::plan::membership::{self, History};
use crate::plan::model::Note;
use crate::plan::needs::{FOR_BACKUP, Gathered, Lookup, Need, NoPlan, Outcome};
use crate::plan::prelude::*;
use crate::plan::rollback::{self, RollbackMethod, RollbackRequest};
use crate::plan::urls::{self, Locator, Stage};
use crate::plan::{auth, maintenance, wanted_releases};
use crate::units::ClusterName;

/// The order of changes.
const PHASES: &[Phase] =
    &[Phase::Repair, Phase::Membership, Phase::Certificates, Phase::Urls, Phase::SettingsAndVersions];

#[derive(Clone, Copy)]
enum Phase {
    /// Replaces expired certificates, because no other change works until the members accept each other.
    Repair,
    /// Comes before the other certificate changes, which need all members healthy.
    Membership,
    Certificates,
    /// Addresses and the move to TLS, a stage at a time.
    Urls,
    /// One rolling pass makes both changes. It first repairs binaries and starts stopped members, and on empty hosts it
    /// creates the cluster instead. Users and roles follow it.
    SettingsAndVersions,
}

/// What the user asks for, and what is known besides the inventory.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub replace: &'a [MemberName],
    pub history: &'a History,
    /// An interrupted `destroy` has moved members aside.
    pub is_partly_destroyed: bool,
    /// `None` if the spec has no `certificates` block.
    pub certificates: Option<&'a Observed<'a>>,
    pub past: &'a Past,
}

/// What the state has about an earlier life of the cluster.
#[derive(Debug, Default)]
pub(crate) struct Past {
    pub former_name: Option<FormerName>,
    /// Set if a cluster of this name was destroyed, with the ID of its final backup if that exists.
    pub destroyed: Option<Begun>,
}

/// Another name under which the state has the cluster.
#[derive(Debug)]
pub(crate) struct FormerName {
    pub name: ClusterName,
    pub has_served: bool,
}

impl Past {
    fn applied_to(&self, mut plan: Plan) -> Outcome {
        let name = &plan.cluster;
        if let Some(FormerName { name: old, has_served }) = &self.former_name {
            let mut findings = Findings::default();
            if *has_served && plan.kind.creates_cluster() {
                findings.rule(PlanRule::CreatedOnce).refuse(Finding {
                    observed: format!("no member has data, but cluster {old} has served at the same addresses"),
                    expected: "a cluster that has served must not be replaced by an empty one, even under another name",
                    hint: format!(
                        "if it was renamed, run `quorate state mv {old} {name}`. To create a new, empty cluster there, run \
                         `quorate state rm {old}`"
                    ),
                });
            }
            findings.stop_if_refused()?;
            let text = format!(
                "the state has this cluster's runs, backups and baseline under the name {old}; move them with \
                 `quorate state mv {old} {name}`"
            );
            plan.warnings.push(Note::new(PlanRule::ClusterRenamed, text));
        }
        if let Some(Begun { backup }) = self.destroyed.as_ref().filter(|_| plan.kind.creates_cluster()) {
            let data = match backup {
                Some(id) => format!("To get its data back from the final backup, run `quorate restore {id}` instead"),
                None => "There is no final backup".to_owned(),
            };
            let text = format!("cluster {name} was destroyed, and this plan creates it again, empty. {data}");
            plan.warnings.insert(0, Note::new(PlanRule::CreatedAgain, text));
        }
        Ok(plan)
    }
}

/// Returns the plan, what it needs first, or every reason to refuse. `input.inventory` includes the absent members.
pub(crate) fn plan(input: &Input<'_>, request: &Request<'_>, gathered: &Gathered) -> Outcome {
    if input.cluster.runtime.is_external() {
        let present = input.inventory.only(|name| input.cluster.members.iter().any(|member| member.name == *name));
        let input = &Input { inventory: &present, ..*input };
        return request.past.applied_to(auth::after(super::external::plan(input, request.replace)?, input, gathered)?);
    }
    let (replaced, replace) = request.history.split_done(request.replace, input.inventory);
    let present = input.inventory.only(|name| input.cluster.absent.iter().all(|absent| absent.name != *name));
    let mut pending = Pending::default();
    if let Some(observed) = request.certificates {
        certificates::check_block(input.cluster, observed)?;
        pending = certificates::pending(input, observed);
    }
    let planner = Planner {
        with_absent: Input { cut_off: request.history.is_interrupted, ..*input },
        input: Input { inventory: &present, ..*input },
        request: Request { replace: &replace, ..*request },
        gathered,
        pending,
    };
    let mut plan = planner.first_due(PHASES)?;
    if plan.kind.creates_cluster() {
        urls::shared_port::check_creation(input.cluster)?;
    }
    plan.warnings.extend(urls::notes(&planner.input));
    plan.warnings.extend(request.certificates.into_iter().flat_map(certificates::expiring_authorities));
    for name in replaced {
        let text = format!("{name} is not replaced again, because the apply that this plan finishes has replaced it");
        plan.warnings.push(Note { member: Some(name), ..Note::new(PlanRule::ReplacedOnce, text) });
    }
    request.past.applied_to(plan)
}

#[derive(Clone, Copy)]
struct Planner<'a> {
    /// Only a membership change involves the absent members.
    with_absent: Input<'a>,
    input: Input<'a>,
    request: Request<'a>,
    gathered: &'a Gathered,
    /// The certificate changes that are due.
    pending: Pending,
}

impl Planner<'_> {
    fn first_due(&self, phases: &[Phase]) -> Outcome {
        let later = phases.get(1..).unwrap_or_default();
        let plan = match phases.first() {
            Some(Phase::Repair) => self.repair()?,
            Some(Phase::Membership) => self.membership()?,
            Some(Phase::Certificates) => self.certificates(later)?,
            Some(Phase::Urls) => self.urls(phases)?,
            Some(Phase::SettingsAndVersions) | None => Some(self.with_auth(self.settings_and_versions()?)?),
        };
        plan.map_or_else(|| self.first_due(later), Ok)
    }

    fn repair(&self) -> Outcome<Option<Plan>> {
        let observed = self.request.certificates.filter(|_| self.pending.repair);
        observed.map(|observed| self.plan_certificates(observed)).transpose()
    }

    fn membership(&self) -> Outcome<Option<Plan>> {
        let decide = |input: &Input<'_>| membership::decide(input, self.request.replace, self.gathered);
        let Some(mut plan) = urls::repair::for_membership(&self.with_absent, self.request.replace, decide)? else {
            return Ok(None);
        };
        let mut findings = Findings::default();
        let kept = self.input.inventory.only(|name| !plan.removes(name));
        let stage = Stage::first_due(Locator::of(&self.input), &Survey::from_inventory(&kept));
        if stage == Some(Stage::ServeTls) && plan.creates_members() {
            findings.rule(PlanRule::UrlsAsDeclared).refuse(Finding {
                observed: "a member is to be added, but the others have no certificates yet",
                expected: "the members must be able to connect to the new one",
                hint: "change the members without the `certificates` block, and add that in the next apply",
            });
        }
        if self.pending.distrusts_ca && plan.creates_members() {
            findings.rule(PlanRule::CaRotation).refuse(Finding {
                observed: "a member is to be added, but the others do not trust ca_cert yet",
                expected: "the members must accept the new member's certificate",
                hint: "change the members and the CA in separate applies",
            });
        }
        findings.stop_if_refused()?;
        if self.pending.any {
            return Ok(Some(postpone_certificates(plan)));
        }
        if stage.is_some() {
            plan.later.clear();
            plan.warnings.push(Note::new(
                PlanRule::UrlsAsDeclared,
                "the other members' URLs also need changes; apply again after this run",
            ));
            return Ok(Some(plan));
        }
        self.with_auth(plan).map(Some)
    }

    /// `phases` begin with this one, which is due again if it has another stage.
    fn urls(&self, phases: &[Phase]) -> Outcome<Option<Plan>> {
        let urls::Planned { mut plan, after, is_repair } = match urls::decide(&self.input, self.gathered) {
            Ok(Some(planned)) => planned,
            Ok(None) => return Ok(None),
            // Members are not restarted in the middle of a version change.
            Err(NoPlan::Refused(refusals)) if refusals.iter().any(|refusal| refusal.is(PlanRule::OneRelease)) => {
                let mut rest = self.settings_and_versions()?;
                rest.warnings.push(Note::new(
                    PlanRule::UrlsAsDeclared,
                    "the members' URLs also need changes; apply again after this run",
                ));
                return if rest.is_empty() { Err(refusals.into()) } else { Ok(Some(rest)) };
            }
            Err(no_plan) => return Err(no_plan),
        };
        match (Planner { input: Input { inventory: &after, ..self.input }, ..*self }).first_due(phases) {
            Ok(mut rest) => {
                // Stopped members are started by this plan, if it has more to do than correct the list.
                if rest.kind.upgrades()
                    && rest.releases.is_empty()
                    && plan.steps().any(|step| matches!(step.action, Action::Finish { .. }))
                {
                    rest.rungs.clear();
                }
                plan.later = rest.into_forecast(&mut plan.warnings);
            }
            Err(NoPlan::Refused(refusals)) if is_repair => plan.warnings.extend(refusals.iter().map(|refusal| {
                Note::new(
                    PlanRule::UrlsAsDeclared,
                    format!("only URLs change, because the rest would be refused: {}", refusal.seen),
                )
            })),
            Err(no_plan) => return Err(no_plan),
        }
        Ok(Some(plan))
    }

    fn with_auth(&self, plan: Plan) -> Outcome {
        if plan.kind.rolls_back() { Ok(plan) } else { auth::after(plan, &self.input, self.gathered) }
    }

    fn certificates(&self, later: &[Phase]) -> Outcome<Option<Plan>> {
        let Some(observed) = self.request.certificates.filter(|_| self.pending.any) else { return Ok(None) };
        let are_all_observed = observed.files.len() >= self.input.cluster.members.len();
        let rest = match self.first_due(later) {
            Ok(plan) if plan.kind.creates_cluster() => return Ok(Some(postpone_certificates(plan))),
            Ok(plan) => Ok(plan),
            Err(NoPlan::Refused(refusals)) if are_all_observed => Err(refusals),
            Err(no_plan) => return Err(no_plan),
        };
        match (self.plan_certificates(observed), rest) {
            // Members are not restarted in the middle of a version change.
            (Err(NoPlan::Refused(refusals)), Ok(rest))
                if !rest.is_empty() && refusals.iter().any(|refusal| refusal.is(PlanRule::OneRelease)) =>
            {
                Ok(Some(postpone_certificates(rest)))
            }
            (plan, rest) => Ok(Some(with_forecast(plan?, rest))),
        }
    }

    fn plan_certificates(&self, observed: &Observed<'_>) -> Outcome {
        let wanted = maintenance::wanted_releases(self.input.inventory);
        self.gathered.plan(&self.input, (&wanted, FOR_BACKUP), |input| certificates::plan(input, observed))
    }

    fn settings_and_versions(&self) -> Outcome {
        let Input { cluster, inventory, knowledge, .. } = self.input;
        let running = || inventory.members.iter().filter_map(|view| view.etcd.known()).map(|etcd| &etcd.server_version);
        let lowest = running().map(|version| version.minor()).min();
        let ends_v2_content = lowest.is_some_and(|lowest| knowledge.path_rejects_v2_content(lowest, &cluster.version));
        let lookups = [
            (Lookup::PeerNames, running().any(|version| *version != cluster.version)),
            (Lookup::Packages, true),
            (Lookup::V2Content, ends_v2_content),
            (Lookup::V2Entries, lowest.is_some_and(|it| knowledge.next_rung_rejects_v2_entries(it, &cluster.version))),
        ];
        self.gathered.require(lookups.into_iter().filter(|(_, is_due)| *is_due).map(|(it, _)| Need::Lookup(it)))?;

        let wanted = (&wanted_releases(cluster, inventory, knowledge), if ends_v2_content { &[] } else { FOR_BACKUP });
        match self.gathered.plan(&self.input, wanted, super::plan) {
            Err(NoPlan::Refused(refusals)) if !refusals.iter().any(|it| it.is(PlanRule::ReleaseAvailable)) => {
                self.rollback_to_declared()?.ok_or_else(|| self.with_destroy_hint(refusals).into())
            }
            outcome => outcome,
        }
    }

    /// Plans a rollback, if the members are split between the declared version and another and no data would be lost.
    fn rollback_to_declared(&self) -> Outcome<Option<Plan>> {
        if !rollback::is_declared(&self.input) {
            return Ok(None);
        }
        let request = RollbackRequest { to: Some(self.input.cluster.version.clone()), by: RollbackMethod::Swap };
        match rollback::decide(&self.input, &request, self.gathered) {
            Ok(rollback::Rollback::Plan(plan)) => Ok(Some(*plan)),
            // The earlier refusals explain the problem better.
            Ok(_) | Err(NoPlan::Refused(_)) => Ok(None),
            Err(needs) => Err(needs),
        }
    }

    fn with_destroy_hint(&self, mut refusals: Vec<Refusal>) -> Vec<Refusal> {
        let rules = [PlanRule::MemberFound, PlanRule::MemberHasData, PlanRule::CreatedOnce, PlanRule::HostsEmpty];
        let hint = "the cluster is partly destroyed. Finish that with `quorate destroy`, then create or restore it";
        for refusal in &mut refusals {
            if self.request.is_partly_destroyed && rules.iter().any(|rule| refusal.is(*rule)) {
                hint.clone_into(&mut refusal.fix);
            }
        }
        refusals
    }
}

/// Ends a plan after its first rung, because the next plan would be a certificate change that was not approved.
fn postpone_certificates(mut plan: Plan) -> Plan {
    plan.later.clear();
    let text = "the existing members' certificates also need changes; apply again after this run";
    plan.warnings.push(Note::new(PlanRule::CertificatesManaged, text));
    plan
}

/// Adds the later phases to a certificate plan. Their refusals become warnings, because a renewal must not wait for an
/// unrelated problem.
fn with_forecast(mut plan: Plan, rest: Result<Plan, Vec<Refusal>>) -> Plan {
    match rest {
        Ok(mut rest) => {
            // Stopped members are started by the certificate plan, if it restarts any.
            let keeps_version = rest.summary.from.as_ref().is_none_or(|from| *from == rest.summary.to);
            if keeps_version && plan.releases_needed() && rest.releases.is_empty() && rest.kind.upgrades() {
                rest.rungs.clear();
            }
            plan.later = rest.into_forecast(&mut plan.warnings);
        }
        Err(refusals) => plan.warnings.extend(refusals.iter().map(|refusal| {
            let text = format!("only certificates change, because the rest would be refused: {}", refusal.seen);
            Note::new(PlanRule::CertificatesManaged, text)
        })),
    }
    plan
}
