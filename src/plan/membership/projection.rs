//! Describes the cluster without the changing members, and as it will be afterwards, so that the regular checks and the
//! regular planner can be used on it.

use super::changes::Changes;
use super::only;
use crate::observe::inventory::{Inventory, ListedMember, MemberView, Observed};
use crate::plan::Input;
use crate::plan::checks::findings::Findings;
use crate::plan::model::{Foreseen, Refusal};
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, Member};
use crate::units::MemberId;

/// Returns the members that do not change, as if they were the whole cluster, declared at the running version.
pub fn kept(input: &Input<'_>, changes: &Changes<'_>) -> (Cluster, Inventory) {
    let mut inventory = only(input.inventory, |name| changes.kept.iter().any(|member| member.view.name == *name));
    let successor = changes.kept.iter().find_map(|member| Some(member.etcd()?.member_id));
    for view in &mut inventory.members {
        let Observed::Known(etcd) = &mut view.etcd else { continue };
        etcd.members.retain(|listed| !changes.removes(listed.id));
        if etcd.leader.is_some_and(|leader| changes.removes(leader)) {
            etcd.leader = successor;
        }
    }
    let mut cluster = Cluster { version: changes.version.clone(), absent: Vec::new(), ..input.cluster.clone() };
    cluster.members.retain(|member| inventory.member(&member.name).is_some());
    (cluster, inventory)
}

/// Returns the cluster after the changes. Each new member is assumed to look like the first member that is kept.
pub fn afterwards(input: &Input<'_>, changes: &Changes<'_>) -> (Cluster, Inventory) {
    let (mut cluster, mut inventory) = kept(input, changes);
    cluster.version = input.cluster.version.clone();
    let (Some(declared), Some(model)) = (cluster.members.first().cloned(), inventory.members.first().cloned()) else {
        return (cluster, inventory);
    };
    let mut added = Vec::new();
    for (change, id) in
        changes.joining().zip((1..).map(MemberId).filter(|id| changes.list.iter().all(|it| it.id != *id)))
    {
        let (name, host_label) = (change.name().clone(), change.member.view.host_label.clone());
        let mut view = MemberView { name: name.clone(), host_label, ..model.clone() };
        if let Observed::Known(etcd) = &mut view.etcd {
            let entry = etcd.members.iter().find(|listed| listed.id == etcd.member_id);
            added.extend(entry.map(|entry| ListedMember { id, name: name.to_string(), ..entry.clone() }));
            etcd.member_id = id;
        }
        inventory.members.push(view);
        cluster.members.push(Member { name, ..declared.clone() });
    }
    for view in &mut inventory.members {
        if let Observed::Known(etcd) = &mut view.etcd {
            etcd.members.extend(added.iter().cloned());
            etcd.members.sort();
        }
    }
    (cluster, inventory)
}

/// Returns the rungs that follow the membership change.
///
/// If they would be refused, so is a plan that was meant to change the version. Other plans only warn, because a repair
/// must not wait for an unrelated problem.
pub fn forecast(
    input: &Input<'_>,
    changes: &Changes<'_>,
    findings: &mut Findings,
) -> Result<Vec<Foreseen>, Vec<Refusal>> {
    let (cluster, inventory) = afterwards(input, changes);
    let is_repair = changes.all.iter().any(|change| change.entry.is_some() && !change.is_up());
    match crate::plan::plan(&Input { cluster: &cluster, inventory: &inventory, ..*input }) {
        Ok(plan) if plan.is_empty() => Ok(Vec::new()),
        Ok(plan) => {
            for warning in plan.warnings {
                if !findings.warnings.contains(&warning) {
                    findings.warnings.push(warning);
                }
            }
            let (to, estimate) = (plan.summary.to, plan.summary.estimate);
            let from = plan.summary.from.unwrap_or_else(|| to.clone());
            let first =
                plan.rungs.into_iter().map(|rung| Foreseen { from: from.clone(), to: to.clone(), rung, estimate });
            Ok(first.chain(plan.later).collect())
        }
        Err(refusals) if !is_repair && changes.version != cluster.version => Err(refusals),
        Err(refusals) => {
            for refusal in refusals {
                let text = format!("only the members change, because the rest would be refused: {}", refusal.seen);
                findings.warn(PlanRule::MembershipFirst, None, text, None);
            }
            Ok(Vec::new())
        }
    }
}
