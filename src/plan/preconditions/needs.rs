//! What the planner needs before it can decide. It returns its needs as data, the caller meets them, and it plans again.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::clients::KnownClients;
use crate::facts::data_move::{TargetFacts, TargetQuery};
use crate::facts::inventory::Damage;
use crate::plan::base::input::{Input, MissingRelease};
use crate::plan::base::releases;
use crate::plan::model::{Plan, Refusal, ReleasePin};
use crate::plan::preconditions::past_changes::PastChanges;
use crate::plan::preconditions::provenance::Provenance;
use crate::plan::rules::PlanRule;
use crate::site::Trial;
use crate::units::{MemberId, MemberName, Revision, Version};

/// Releases, by version and architecture.
pub(crate) type Releases = BTreeSet<(Version, String)>;

pub(crate) type PlanResult<T = Plan> = Result<T, NoPlan>;

#[derive(Debug)]
pub(crate) enum NoPlan {
    /// Meet these needs, and plan again.
    Needs(Vec<Need>),
    Refused(Vec<Refusal>),
}

impl From<Vec<Refusal>> for NoPlan {
    fn from(refusals: Vec<Refusal>) -> Self {
        Self::Refused(refusals)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Need {
    Release(Version, String),
    Lookup(Lookup),
    /// The runs and backups that a rollback to this version, or to the previous one, can use.
    PastChanges(Option<Version>),
    /// A proof that this member can be the survivor of a recovery.
    Proof(MemberName, Proof),
    /// How far the database of this member has got, which does not respond.
    DatabaseRevision(MemberName),
    /// The backup or the moment of the change log with this ID, opened for the survivor of a recovery.
    StoredData(String),
    /// What the host has where the member's data is to move.
    Target(MemberName, TargetQuery),
}

/// What the planner needs to have done on a candidate's host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Proof {
    Trial(Trial),
    /// Check the data of this member in place.
    ReadOnly(MemberId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ProofVerdict {
    /// A copy of its data served as a cluster of one.
    Served,
    /// The read-only check found nothing.
    Intact,
    /// The host lacks the disk space or the network namespace for a trial.
    NotTried,
    TimedOut,
    Exited {
        fatal: Option<String>,
    },
    /// The host refused to prepare the trial.
    Unusable {
        seen: String,
    },
    Damaged(Damage),
}

/// Facts that are too slow to collect in every observation. A lookup adds them to the inventory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lookup {
    /// The hosts of new members, under the paths that follow from the existing members.
    NewMembers,
    /// Whether each host resolves the names in the others' peer certificates.
    PeerNames,
    /// The packages that own the binaries.
    Packages,
    /// Everything that is left in the v2 store.
    V2Content,
    /// The v2 entries that a start would replay from the WAL.
    V2Entries,
    /// The v2 keys that the API does not list or does not serve, which decide whether a backup includes the v2 store.
    HiddenV2Keys,
    /// Whether a database may list a promoted member as a learner.
    StoredLearners,
    /// The users and roles.
    Auth,
    /// The clients that can be recognized by their keys.
    Clients,
    KubeadmConfig,
}

/// The lookups of a plan that takes a backup.
pub(crate) const FOR_BACKUP: &[Lookup] = &[Lookup::HiddenV2Keys];

/// The needs that have been met, and their results.
#[derive(Debug, Default)]
pub(crate) struct Gathered {
    /// The architecture of the controller, which runs the test restores.
    pub controller_arch: String,
    /// Includes the needs that were tried in vain, so that the planner never asks twice.
    pub met: Vec<Need>,
    pub releases: Vec<ReleasePin>,
    pub missing: Vec<MissingRelease>,
    pub provenance: Provenance,
    /// The releases of the approved plan, if one of its later stages is being planned.
    pub approved: Vec<Version>,
    pub past: PastChanges,
    pub targets: BTreeMap<(MemberName, TargetQuery), TargetFacts>,
    /// What the `client_urls` hooks have last heard, if a run owes them a call.
    pub owed_client_urls: Option<BTreeSet<String>>,
    pub verdicts: BTreeMap<MemberName, ProofVerdict>,
    /// It lacks the databases that could not be read.
    pub database_revisions: BTreeMap<MemberName, Revision>,
    /// Why stored data cannot be used, by its ID.
    pub unopened: BTreeMap<String, crate::units::Problem>,
    pub watchers: Watchers,
    pub clients: KnownClients,
}

/// What decides whether rollback points or a recovery bump the revision.
#[derive(Debug, Clone, Default)]
pub(crate) struct Watchers {
    pub choices: crate::plan::model::RestoreChoices,
    /// The highest revision in the backups, the change log and earlier runs.
    pub highest_revision: crate::units::Revision,
    /// A member that serves has leases.
    pub has_leases: bool,
    /// A member's database looks as if kube-apiserver has written to it.
    pub is_kubernetes: bool,
    /// It has the keys of Patroni.
    pub has_patroni: bool,
}

pub(crate) fn needs(releases: &Releases, lookups: &[Lookup]) -> Vec<Need> {
    let releases = releases.iter().map(|(version, arch)| Need::Release(version.clone(), arch.clone()));
    releases.chain(lookups.iter().copied().map(Need::Lookup)).collect()
}

/// Fails with the refusals that no download would remove or change.
pub(crate) fn refused_anyway(mut refusals: Vec<Refusal>) -> PlanResult<()> {
    refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable));
    // How much space is missing is only known with the size of the release.
    let counts_release = |refusal: &Refusal| {
        [PlanRule::DiskStore, PlanRule::DiskBinary, PlanRule::DiskRoom].into_iter().any(|rule| refusal.is(rule))
    };
    if refusals.iter().all(counts_release) { Ok(()) } else { Err(refusals.into()) }
}

impl Gathered {
    /// Asks for those of the needs that have not been met.
    pub fn require(&self, needs: impl IntoIterator<Item = Need>) -> PlanResult<()> {
        let unmet: Vec<Need> = needs.into_iter().filter(|need| !self.met.contains(need)).collect();
        if unmet.is_empty() { Ok(()) } else { Err(NoPlan::Needs(unmet)) }
    }

    /// Plans with the `wanted` releases and those of the test restores. Nothing is fetched or looked up for a plan that
    /// stages no release, or that is refused for other reasons.
    pub fn plan<E: Into<NoPlan>>(
        &self,
        input: &Input<'_>,
        wanted: &Releases,
        lookups: &[Lookup],
        plan: impl Fn(&Input<'_>) -> Result<Plan, E>,
    ) -> PlanResult {
        if let Err(unmet) = self.require(needs(wanted, lookups)) {
            match plan(input).map_err(E::into) {
                Ok(plan) if !plan.releases_needed() => return Ok(plan),
                Err(NoPlan::Refused(refusals)) => refused_anyway(refusals)?,
                Err(first) => return Err(first),
                Ok(_) => {}
            }
            return Err(unmet);
        }
        let plan = self.with_releases(input, wanted, plan)?.map_err(E::into)?;
        self.pin_test_restore_releases(input, plan)
    }

    /// Calls `plan` with those of the `wanted` releases that are available, and the reasons why the others are not.
    pub fn with_releases<T>(
        &self,
        input: &Input<'_>,
        wanted: &Releases,
        plan: impl FnOnce(&Input<'_>) -> T,
    ) -> PlanResult<T> {
        self.require(needs(wanted, &[]))?;
        let mut pins = Vec::new();
        let mut missing = Vec::new();
        for (version, arch) in wanted {
            pins.extend(self.releases.iter().find(|pin| pin.version == *version && pin.arch == *arch).cloned());
            missing.extend(
                self.missing.iter().find(|release| release.version == *version && release.arch == *arch).cloned(),
            );
        }
        Ok(plan(&Input { releases: &pins, missing_releases: &missing, ..*input }))
    }

    /// A test restore runs on the controller. If no host has its architecture, that release is pinned as well.
    pub fn pin_test_restore_releases(&self, input: &Input<'_>, mut plan: Plan) -> PlanResult {
        let arch = &self.controller_arch;
        let wanted = releases::test_restore_releases(&plan, arch);
        self.with_releases(input, &wanted, |input| releases::pin_test_restore_releases(input, &mut plan, arch))??;
        self.provenance.review(input.cluster, &mut plan)?;
        Ok(plan)
    }
}
