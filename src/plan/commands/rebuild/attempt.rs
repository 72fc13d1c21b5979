//! Decides what to do with an earlier attempt at a rebuild, from the markers that it has left on the hosts.

use crate::facts::data_swap::stored_id;
use crate::facts::inventory::{Inventory, MemberView};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::health::traces;
use crate::plan::base::findings::Findings;
use crate::plan::commands::restore::Begin;
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, Member};
use crate::units::{MemberName, Problem, Sha256};

/// Returns a digest of what the spec says about the members' files. It is the same in every checkout.
pub(crate) fn spec_digest(cluster: &Cluster) -> Sha256 {
    let place = |member: &Member| {
        let Member { name, address, client_url, peer_url, data_dir, .. } = member;
        serde_json::json!([name, address, client_url, peer_url, data_dir])
    };
    let members: Vec<_> = cluster.members.iter().map(place).collect();
    let declared = serde_json::json!([members, cluster.version, cluster.settings, cluster.sealed().certificates]);
    Sha256::of(declared.to_string().as_bytes())
}

/// Returns [`Begin::Anew`] if an earlier attempt cannot lead to what is asked for now. `moment` is the ID of a moment of the
/// change log, which is another at each attempt while the source is still being recorded.
pub(crate) fn how_to_begin(cluster: &Cluster, inventory: &Inventory, asked: Begin, moment: Option<&str>) -> Begin {
    let attempts: Vec<_> = inventory.members.iter().filter_map(MemberView::unfinished_rebuild).collect();
    if attempts.is_empty() {
        return asked;
    }
    let digest = spec_digest(cluster);
    if attempts.iter().filter_map(|attempt| attempt.installed_for).any(|earlier| earlier != digest) {
        return Begin::Anew;
    }
    match (data_swap::notes(inventory), moment) {
        (Notes::One(note), Some(moment)) if stored_id(&note.source) != moment => Begin::Anew,
        _ => asked,
    }
}

/// Returns the members whose hosts are empty, and those that an earlier attempt has not installed as they have to be.
pub(crate) fn members_to_install(cluster: &Cluster, inventory: &Inventory, begin: Begin) -> Vec<MemberName> {
    let needs_installation = |member: &&SurveyedMember<'_>| {
        let attempt = member.view.unfinished_rebuild();
        if attempt.is_some_and(|attempt| attempt.installed_for.is_none() || begin == Begin::Anew) {
            return true;
        }
        match member.status {
            MemberState::Absent { host } if cluster.runtime.is_managed() => traces::leftovers(cluster, host).is_empty(),
            // Another cluster may run there. The plan checks that they share no port, data or file.
            MemberState::Absent { host } => !traces::has_own_remains(host),
            _ => false,
        }
    };
    let survey = Survey::from_inventory(inventory);
    survey.members.iter().filter(needs_installation).map(|member| member.view.name.clone()).collect()
}

/// Refuses to start over unasked, if clients may have written to what the earlier attempt has brought up.
pub(crate) fn check_no_writes_are_lost(inventory: &Inventory, findings: &mut Findings) {
    let Notes::One(note) = data_swap::notes(inventory) else { return };
    let survey = Survey::from_inventory(inventory);
    let unseen = note.members.keys().filter(|name| survey.member(name).is_none()).count();
    let have_run = note.members.keys().filter(|name| data_swap::has_run_since(&survey, name)).count();
    if have_run + unseen <= note.members.len() / 2 {
        return;
    }
    let restored = inventory.members.iter().find_map(|view| view.unfinished_rebuild()?.revision);
    let restored = restored.map(|revision| revision.0.saturating_add(note.bump_revision.unwrap_or_default()));
    let current = survey.serving().filter_map(|(_, etcd)| etcd.revision).max().map(|revision| revision.0);
    if survey.has_quorum() && restored.is_some() && current == restored {
        return;
    }
    findings.rule(PlanRule::ServedMeanwhile).refuse(
        Problem::observed("the members of the unfinished rebuild may have accepted writes, and this one has another spec or moment")
            .expected("acknowledged writes are discarded only at your explicit request")
            .fix(format!(
                "add -from-scratch, which moves their data aside. To keep those writes, finish the restore of {} with the earlier spec",
                note.source
            )),
    );
}
