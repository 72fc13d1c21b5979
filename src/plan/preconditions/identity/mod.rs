//! Refuses to act on another cluster, on one that has lost data, and to create one in the place of one that exists.

pub(crate) mod branches;
pub(crate) mod declared;

use crate::facts::identity::KnownBackup;
use crate::facts::inventory::{Inventory, MemberView};
use crate::facts::survey::Survey;
use crate::health::identity::checks;
use crate::health::one;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::{Creation, Input};
use crate::plan::model::{Note, Refusal};
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Fix, Problem, fix, quorate};

/// What a command would do to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intent {
    /// It keeps what the cluster has, as a backup does.
    Preserve,
    /// It changes or removes members.
    Change,
    /// It puts other data in the place of the cluster's, which also cures a loss.
    ReplaceData,
    /// It keeps one member's data, which may lack the latest writes, or be what the others have lost.
    Recover,
}

/// Every command that changes something asks this first. No approval overrides it.
pub(crate) fn require(cluster: &Cluster, inventory: &Inventory, intent: Intent) -> Result<(), Vec<Refusal>> {
    let Some(found) = inventory.identity.as_deref() else { return Ok(()) };
    let mut findings = Findings::default();
    let judged = checks::identity(cluster, &Survey::from_inventory(inventory), found);
    let expected = "quorate acts only on the cluster that the spec declares";
    findings.require(PlanRule::ClusterIdentity, None, judged, expected);
    let expected = "the declared members must be of one branch";
    findings.require(PlanRule::ClusterIdentity, None, one(checks::both_branches_declared(found)), expected);
    if intent == Intent::Change {
        let expected = "a loss of data must be restored or accepted before anything else changes";
        findings.require(PlanRule::DataKept, None, checks::data_kept(found), expected);
    }
    if matches!(intent, Intent::ReplaceData | Intent::Recover) {
        let expected = "data is replaced only in a cluster that is known to be the declared one";
        findings.require(PlanRule::ClusterIdentity, None, one(checks::other_name(cluster, found)), expected);
    }
    findings.stop_if_refused()
}

/// Refuses to create an empty cluster while the spec, a host or the store shows that the cluster has existed. With
/// `is_new_cluster`, the user has said that it is another one, and the result is a warning.
pub(crate) fn check_creation(input: &Input<'_>, is_new_cluster: bool) -> Result<Option<Note>, Vec<Refusal>> {
    let Some(found) = input.inventory.identity.as_deref() else { return Ok(None) };
    // An interrupted creation has been through this check.
    if input.cluster.identity.is_none() && matches!(input.creation, Creation::CutOff | Creation::Started) {
        return Ok(None);
    }
    let name = &input.cluster.name;
    let stored = found.stored_clusters();
    let restore = match found.latest() {
        Some(backup) => fix!("to bring its data back, run ", quorate!("restore", backup.id)),
        None if found.record.is_none() && stored.len() > 1 => Fix::from(format!(
            "several clusters have that name: {}. To bring one back, pin its `identity` in the cluster block",
            checks::describe_clusters(&stored)
        )),
        None => fix!("if its data is lost, run ", quorate!("restore", "BACKUP")),
    };
    let restore = fix!(restore, ". For a drill or a copy, add -as-copy to the restore");
    let afresh = fix!("To create a new, empty cluster, run ", quorate!("apply", "-new-cluster"));
    let forwarding =
        input.inventory.members.iter().filter_map(MemberView::marker).find(|marker| {
            marker.has_left && found.record.as_ref().is_some_and(|own| own.is_same_cluster(&marker.record))
        });
    let (observed, hint) = if let Some(pin) = input.cluster.identity {
        let observed = format!("no member has data, but the spec pins the existing cluster {pin}");
        (observed, fix!("check the addresses; ", restore, ". To create a new, empty cluster, remove `identity`"))
    } else if let Some(marker) = forwarding {
        let urls: Vec<&str> = marker.record.members.iter().map(|member| member.peer_url.as_str()).collect();
        let observed = format!("no member has data, because {name} has moved to {}", urls.join(", "));
        (observed, fix!("update the spec. ", afresh))
    } else if let Some(Err(error)) = &found.backups {
        let observed = format!("no member has data, and it is unknown whether {name} has backups: {}", error.observed);
        (observed, fix!("make the store of the backups readable. ", afresh))
    } else if let Some(newest) = found.own_backups().next_back() {
        let store = input.cluster.backup.dir.display();
        let observed = format!("no member has data, but {store} has backups of {name}, such as {}", newest.id);
        (observed, fix!("check the addresses; ", restore, ". ", afresh))
    } else {
        return Ok(None);
    };
    if is_new_cluster && input.cluster.identity.is_none() {
        let text = format!("{observed}. This plan creates another cluster, which is empty");
        return Ok(Some(Note::warning(PlanRule::ClusterIsNew, text)));
    }
    let expected = "a new, empty cluster must not replace one that has served clients";
    Err(PlanRule::ClusterIsNew.refusal(Problem::observed(observed).expected(expected).fix(hint)))
}

/// Refuses to restore a backup of what was left after a loss, because that would end the loss without curing it.
pub(crate) fn check_source(inventory: &Inventory, source: &KnownBackup) -> Result<(), Vec<Refusal>> {
    let Some(found) = inventory.identity.as_deref() else { return Ok(()) };
    let open_loss = found.record.as_ref().filter(|own| own.loss.is_some());
    let is_of_same_history = open_loss
        .zip(source.record.as_ref())
        .is_some_and(|(own, then)| own.history_started_at == then.history_started_at);
    if source.follows_loss() && is_of_same_history {
        let earlier = found.latest().map_or("BACKUP", |backup| &backup.id);
        let problem = Problem::observed(format!("{} is from after the cluster lost its data", source.id))
            .expected("a restore must bring the lost data back, unless the loss has been accepted")
            .fix(fix!("for the data from before the loss, run ", quorate!("restore", earlier)));
        return Err(PlanRule::DataKept.refusal(problem));
    }
    Ok(())
}

/// Refuses to build a cluster while its other members serve at these peer URLs.
pub(crate) fn check_not_elsewhere(urls: &[String]) -> Result<(), Vec<Refusal>> {
    if !urls.is_empty() {
        let problem = Problem::observed(format!("the cluster runs at {}, which the spec does not list", urls.join(", ")))
                .expected("a second cluster must not be built next to the one that is running")
                .fix(
                    "for a drill or a copy, restore with -as-copy, which leaves that cluster alone. Otherwise the spec may \
                     be outdated: declare those addresses. Only if that cluster is to be given up, stop its members first",
                );
        return Err(PlanRule::MemberNotDeclared.refusal(problem));
    }
    Ok(())
}
