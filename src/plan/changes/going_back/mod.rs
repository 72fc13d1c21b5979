//! Carries out what `model/going_back.rs` decides for the options, the revision and the users, and warns of what still goes back.

pub(in crate::plan) mod holdings;
pub(in crate::plan) mod options;
pub(crate) mod revisions;
pub(in crate::plan) mod safety_backup;

use std::collections::BTreeSet;

use crate::diff::tls::Usage;
use crate::facts::inventory::MemberFacts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list::{self, ADVERTISE_CLIENT};
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::auth;
use crate::plan::model::{Action, Plan, Refusal, ReplaceAction};
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, PlanResult};
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::plan::steps::clients::{self, ClientUrls};
use crate::settings::after_change;
use crate::spec::model::Cluster;
use crate::units::{MemberName, Problem, Version, fix, listed, quorate};

/// Adds the warnings to the plan of a rollback, a restore or a recovery. Refuses one that would cut its members off from each
/// other.
pub(in crate::plan) fn review(plan: &mut Plan, input: &Input<'_>) -> Result<(), Vec<Refusal>> {
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let replaces_data = plan.steps().any(|step| step.action.data_replacement().is_some());
    if plan.survivor().is_some() && holdings::uses_authentication(input.cluster, &survey) {
        warn_of_lost_users(input.cluster, &mut findings);
    }
    let gets_data = |name: &MemberName| data_swap_of(plan, name).is_some();
    for step in plan.steps() {
        let (name, change, to) = match &step.action {
            // Such a step only starts the member, with the options that came with its data.
            Action::Member(action) if gets_data(&action.member) => continue,
            Action::Member(action) => (&action.member, &action.settings, &action.to),
            Action::ReplaceData(swap) | Action::RevertData(swap) => {
                (&swap.member, &swap.replacement.settings, &swap.to)
            }
            _ => continue,
        };
        let Some(member) = survey.member(name) else { continue };
        // Its options go forward, to what the spec declares.
        if member.view.unfinished_rebuild().is_some() {
            continue;
        }
        let Some(now) = member.facts().map(at_start) else { continue };
        let Some(change) = change else {
            if now.binary.version.as_ref().is_some_and(|installed| installed > to) {
                options::check_accepted(member, &now, to, input.knowledge, &mut findings);
            }
            continue;
        };
        let Some(then) = after_change(&now, change, to, input.knowledge) else { continue };
        options::check_accepted(member, &then, to, input.knowledge, &mut findings);
        let reverted = Reverted { member, now: &now, then: &then };
        reverted.warn(to, input.knowledge, &mut findings);
        reverted.check_peer_urls(to, replaces_data, &mut findings);
    }
    findings.stop_if_refused()?;
    plan.warnings.extend(findings.warnings);
    if !plan.kind.recovers() {
        let new = client_urls_after(plan, input);
        clients::note_change(plan, input, clients::current(input), new);
    }
    Ok(())
}

/// Plans the declared users for a cluster whose data has just gone back. Returns `None` if it has them.
pub(crate) fn declared_users(input: &Input<'_>, gathered: &Gathered) -> PlanResult<Option<Plan>> {
    gathered.require([Need::Lookup(Lookup::Auth)])?;
    Ok(auth::plan_without_backup(input)?)
}

/// Returns the client URLs that a rollback or a restore leaves.
pub(crate) fn client_urls_after(plan: &Plan, input: &Input<'_>) -> ClientUrls {
    let mut urls = ClientUrls::new();
    for member in Survey::from_inventory(input.inventory).members {
        let name = &member.view.name;
        let Some(facts) = member.facts() else {
            urls.extend(plan.creation_of(name).iter().flat_map(|create| create.spec.advertise_client_urls.clone()));
            continue;
        };
        let mut turns = plan.member_actions().filter(|turn| turn.member == *name);
        let restarted =
            turns.find_map(|turn| after_change(&at_start(facts), turn.settings.as_ref()?, &turn.to, input.knowledge));
        let changed = after_data_swap(plan, name, facts, input.knowledge).or(restarted);
        urls.extend(clients::advertised(changed.as_ref().unwrap_or(facts)));
    }
    urls
}

/// Returns the member's facts with the options that it starts with on its new data, or `None` if the plan leaves its data.
pub(crate) fn after_data_swap(
    plan: &Plan,
    name: &MemberName,
    facts: &MemberFacts,
    knowledge: &Knowledge,
) -> Option<MemberFacts> {
    let swap = data_swap_of(plan, name)?;
    let now = at_start(facts);
    let reverted =
        swap.replacement.settings.as_ref().and_then(|change| after_change(&now, change, &swap.to, knowledge));
    Some(reverted.unwrap_or_else(|| now.into_owned()))
}

fn data_swap_of<'p>(plan: &'p Plan, name: &MemberName) -> Option<&'p ReplaceAction> {
    plan.steps().filter_map(|step| step.action.data_replacement()).find(|swap| swap.member == *name)
}

/// The survivor gets the latest users of any source, but all sources may lack the last changes.
fn warn_of_lost_users(cluster: &Cluster, findings: &mut Findings) {
    let cure = match cluster.auth {
        Some(_) => {
            fix!("Quorate sets the declared ones once the members serve. After a saved plan, run ", quorate!("apply"))
        }
        None => fix!("Repeat the later changes right afterwards"),
    };
    findings.rule(PlanRule::AuthAsDeclared).warn(Problem::observed("changes of users and roles may be among the lost writes. Deleted users, old passwords and revoked permissions \
         then work again").fix(cure));
}

/// A member's options before and after its files go back.
struct Reverted<'a> {
    member: &'a SurveyedMember<'a>,
    now: &'a MemberFacts,
    then: &'a MemberFacts,
}

impl Reverted<'_> {
    /// Options that only one of the two versions has go back as part of the version.
    fn warn(&self, to: &Version, knowledge: &Knowledge, findings: &mut Findings) {
        let Self { member, now, then } = *self;
        let is_shared = |name: &&str| {
            knowledge.has_flag(name, to)
                && now.binary.version.as_ref().is_none_or(|from| knowledge.has_flag(name, from))
        };
        let names: BTreeSet<&str> =
            now.options.iter().chain(&then.options).map(|option| option.name.as_str()).collect();
        let differs = |name: &&str| url_list::value(now, name) != url_list::value(then, name);
        let changed: Vec<&str> = names.into_iter().filter(is_shared).filter(differs).collect();
        if changed.is_empty() {
            return;
        }
        let before = Usage::of(now);
        let after = Usage::of(then);
        let exposures = [
            (after.serves_plain && !before.serves_plain, "clients are served over plain HTTP again"),
            (before.serves_tls && !after.serves_tls, "HTTPS clients are cut off"),
            (before.requires_certificate && !after.requires_certificate, "no client certificate is required"),
            (before.has_peer_tls && !after.has_peer_tls, "peer traffic is neither encrypted nor authenticated"),
            (changed.contains(&ADVERTISE_CLIENT), "clients need the former URLs"),
        ];
        let exposures: Vec<&str> =
            exposures.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text).collect();
        let rule = if exposures.is_empty() { PlanRule::GoesBack } else { PlanRule::TlsGoesBack };
        let result = if exposures.is_empty() { String::new() } else { format!(". Then {}", listed(exposures)) };
        findings.rule(rule).member(member.view).warn(
            Problem::observed(format!(
                "these options go back to what they were under {to}: {}{result}",
                changed.join(", ")
            ))
            .fix(fix!("To change them again, declare {to} and run ", quorate!("apply"))),
        );
    }

    /// The member list is part of the data. It goes back with the options only if the data does.
    fn check_peer_urls(&self, to: &Version, replaces_data: bool, findings: &mut Findings) {
        let now = options::peer_urls(self.now, to);
        let then = options::peer_urls(self.then, to);
        let name = &self.member.view.name;
        let old = then.join(", ");
        let hosts = then.iter().filter_map(|url| crate::facts::urls::host_of(url));
        let has_moved = hosts.into_iter().any(|host| !url_list::has_host(&now, host));
        if !replaces_data && !url_list::are_same(&now, &then) {
            findings.rule(PlanRule::GoesBack).member(self.member.view).refuse(
                Problem::observed(format!(
                    "the old settings of {name} have the peer URL {old}, but it has {} now",
                    now.join(", ")
                ))
                .expected("a member that is rolled back must stay at the URL in the member list")
                .fix(fix!(
                    "stay on this version, or declare the old one and run ",
                    quorate!("restore", "BACKUP"),
                    " with a new backup"
                )),
            );
        } else if has_moved {
            let text = format!("it goes back to {old}. It cannot start unless its host still has that address");
            findings.rule(PlanRule::GoesBack).member(self.member.view).warn(text);
        }
    }
}
