//! Finds the manual changes of a member, and decides which of them `apply` reverts.
//!
//! A member that quorate has created is compared with the spec, as far as that says anything. Everything else is compared with
//! the baseline. Nothing is reverted under `settings = "keep"`, or if the spec ignores the check.

mod definition;
mod files;
mod options;

use super::baseline::MemberBaseline;
use super::{Check, Finding, Input, RunOutcome};
use crate::facts::inventory::{Inventory, MemberFacts, Observed};
use crate::facts::reverts::Reverts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::swap_markers::{Notes, notes};
use crate::health::member::{self, facts};
use crate::health::{Judged, NotMade, one};
use crate::plan::base::transition::version_of;
use crate::settings::revert::Reverter;
use crate::spec::model::SettingsPolicy;
use crate::units::{ConstFix, Problem, const_fix};

const REVERT_OR_ACCEPT: ConstFix =
    const_fix!("revert the change, or run ", quorate!("apply", "-refresh-only"), " to accept it if it is intended");

/// The results of the checks, and what `apply` does about them.
pub(super) struct ManualChanges {
    pub options: Judged,
    /// Of the unit or the manifest.
    pub definition: Judged,
    pub peer_urls: Judged,
    /// `None` if quorate has not created the member.
    pub modes: Option<Judged>,
    /// `None` if the baseline has no binary of the version that the member runs.
    pub binary: Option<Vec<Problem>>,
    pub reverts: Reverts,
}

/// One member, with what it is compared with.
struct Subject<'a> {
    input: &'a Input<'a>,
    member: &'a SurveyedMember<'a>,
    /// `None` if `apply` edits nothing on this member.
    reverter: Option<Reverter<'a>>,
}

/// A member's entry in the baseline, and the member as it is now.
struct Compared {
    then: MemberBaseline,
    now: MemberBaseline,
}

impl ManualChanges {
    pub fn find(input: &Input<'_>, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Self {
        let subject = Subject { input, member, reverter: reverter(input, member) };
        let compared = subject.compare(member.facts());
        let mut reverts = Reverts::default();
        let options = facts(member).and_then(|facts| options::check(&subject, facts, &compared, &mut reverts));
        let definition = definition::check(&subject, &compared, &mut reverts);
        let modes = files::check_modes(&subject, &mut reverts);
        files::find_binaries_and_disabled_unit(&subject, survey, &mut reverts);
        let peer_urls = member::etcd(member).and_then(|_| peer_urls(compared.as_ref().map_err(Clone::clone)?));
        let binary = compared.ok().and_then(|compared| binary(&compared));
        Self { options, definition, peer_urls, modes, binary, reverts }
    }
}

/// Returns the inventory with what `apply` reverts on each member.
pub(crate) fn with_reverts(input: &Input<'_>) -> Inventory {
    let survey = Survey::from_inventory(input.inventory);
    let mut inventory = input.inventory.clone();
    for (member, view) in survey.members.iter().zip(&mut inventory.members) {
        if let Observed::Known(host) = &mut view.host
            && input.cluster.present_member(&view.name).is_some()
        {
            host.vitals.reverts = ManualChanges::find(input, &survey, member).reverts;
        }
    }
    inventory
}

pub(super) fn is_reverted(finding: &Finding, reverts: &Reverts) -> bool {
    match finding.rule {
        Check::OptionsUnchanged => reverts.options.contains_key(&finding.subject),
        Check::UnitUnchanged | Check::ManifestUnchanged => reverts.definition.is_some(),
        Check::BinaryOfRelease => reverts.running_binary || reverts.binary_file,
        Check::UnitEnabled => reverts.disabled_unit.is_some(),
        Check::ModesAsCreated => reverts.modes.iter().any(|change| change.path == finding.subject),
        _ => false,
    }
}

fn reverter<'a>(input: &'a Input<'a>, member: &'a SurveyedMember<'a>) -> Option<Reverter<'a>> {
    let Input { cluster, knowledge, .. } = *input;
    // A rollback, a restore or a rebuild has the files in an intermediate state, and its own command finishes it.
    let is_being_replaced = member.view.unfinished_rebuild().is_some() || !member.view.has_data();
    if cluster.rollout.settings == SettingsPolicy::Keep
        || !cluster.runtime.has_hosts()
        || is_being_replaced
        || is_run_under_way(input)
        || (member.view.data_dir().is_some_and(|data| data.replacing.is_some())
            && notes(input.inventory) != Notes::None)
    {
        return None;
    }
    Some(Reverter { cluster, name: &member.view.name, host: member.host()?, version: version_of(member)?, knowledge })
}

fn is_run_under_way(input: &Input<'_>) -> bool {
    matches!(&input.memory.last_run, Ok(Some(run)) if run.outcome == RunOutcome::UnderWay)
}

impl<'a> Subject<'a> {
    /// `facts` has the options to compare: those of the process, or those of its next start.
    fn compare(&self, facts: Option<&MemberFacts>) -> Result<Compared, NotMade> {
        let Input { cluster, inventory, knowledge, memory, .. } = *self.input;
        if is_run_under_way(self.input) {
            return Err(NotMade::not_applicable("a run is in progress and may change it"));
        }
        if memory.has_damaged_baseline() {
            return Err(NotMade::unknown("the baseline is damaged"));
        }
        let now = MemberBaseline::observe(self.member, facts, inventory.taken_at, knowledge);
        match memory.as_left.as_ref().and_then(|baseline| baseline.entry(cluster, self.member, &now)) {
            Some(then) => Ok(Compared { then, now }),
            None if memory.last_run.is_ok() => Err(NotMade::unknown("no baseline has been recorded yet")),
            None => Err(NotMade::unknown("the state, which has its baseline, cannot be read")),
        }
    }

    fn reverter_for(&self, check: Check) -> Option<&Reverter<'a>> {
        if self.input.policy.ignore.contains(check.name()) { None } else { self.reverter.as_ref() }
    }

    /// Returns the reverter if the spec, and not the baseline, says what this check expects.
    fn owner_for(&self, check: Check) -> Option<&Reverter<'a>> {
        if self.input.cluster.runtime.is_managed() { self.reverter_for(check) } else { None }
    }
}

/// Finds another build of the same version.
fn binary(Compared { then, now }: &Compared) -> Option<Vec<Problem>> {
    let (version, old) = then.binary.as_ref()?;
    let (_, new) = now.binary.as_ref().filter(|(running, _)| running == version)?;
    let declared = || format!("etcd {version} as of {}, sha256 {}", then.seen_at.whole_second(), old.short());
    let found = || Problem::new(declared(), format!("the process runs sha256 {}", new.short())).fix(REVERT_OR_ACCEPT());
    Some(Vec::from_iter((old != new).then(found)))
}

fn peer_urls(Compared { then, now }: &Compared) -> Judged {
    if now.peer_urls.is_empty() {
        return Err(NotMade::unknown("its peer URLs are unknown"));
    }
    one((then.peer_urls != now.peer_urls).then(|| {
        let declared = format!("{}, as of {}", then.peer_urls.join(", "), then.seen_at.whole_second());
        Problem::new(declared, now.peer_urls.join(", "))
    }))
}
