//! Gives the survivor the data of the change log or of a backup, if that has writes which never reached it.

use super::survivor::Survivor;
use crate::facts::identity::KnownBackup;
use crate::facts::survey::Survey;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::going_back::holdings::uses_authentication;
use crate::plan::preconditions::needs::{Gathered, Need, PlanResult};
use crate::plan::rules::PlanRule;
use crate::units::Problem;

/// If the store or its data cannot be read, the user decides, because only a person knows whether it is worth waiting for.
pub fn compare(
    input: &Input<'_>,
    survivor: &Survivor<'_>,
    gathered: &Gathered,
    findings: &mut Findings,
) -> PlanResult<()> {
    let name = survivor.name();
    let Some(found) = input.inventory.identity.as_deref() else { return Ok(()) };
    if let Some(Err(problem)) = &found.backups {
        let observed = format!(
            "a change log or a backup may have writes that {name} lacks, but their store cannot be read: {}",
            problem.observed
        );
        let fix = "make the store readable, and run this command again";
        findings.rule(PlanRule::LogIsNewer).warn(Problem::observed(observed).fix(fix));
        return Ok(());
    }
    let is_comparable = |stored: &&KnownBackup| {
        stored.cluster_id == survivor.cluster_id && found.record.as_ref().is_none_or(|own| own.is_current(stored))
    };
    let Some(stored) = found.latest().filter(is_comparable) else { return Ok(()) };
    let Some(revision) = stored.revision else { return Ok(()) };

    let mut own = survivor.member.etcd().and_then(|etcd| etcd.revision);
    if own.is_none() {
        gathered.require([Need::DatabaseRevision(name.clone())])?;
        own = gathered.database_revisions.get(name).copied();
    }
    // A change of users raises only the raft index.
    let may_have_other_users = stored.raft_index > survivor.commit
        && uses_authentication(input.cluster, &Survey::from_inventory(input.inventory));
    let lead = match own {
        Some(own) if own < revision => format!("reaches revision {revision}, but the database of {name} only {own}"),
        None => format!("reaches revision {revision}, and the revision of {name} cannot be read"),
        Some(_) if stored.raft_index > survivor.commit => format!("may have later users or leases than {name}"),
        Some(_) => return Ok(()),
    };
    let source = if stored.is_moment { "the change log".to_owned() } else { format!("backup {}", stored.id) };
    gathered.require([Need::StoredData(stored.id.clone())])?;
    match gathered.unopened.get(&stored.id) {
        None => {
            findings.warnings.retain(|note| !note.is(PlanRule::RecoveryLosesWrites));
            findings.rule(PlanRule::RecoveryLosesWrites).warn(format!(
                "{source} {lead}. {name} gets the newer data of the two, and any later write is lost, even if acknowledged"
            ));
        }
        Some(_) if own >= Some(revision) && !may_have_other_users => {}
        Some(why) => {
            let observed = format!("{source} {lead}. It cannot be used: {}", why.observed);
            findings.rule(PlanRule::LogIsNewer).warn(Problem::observed(observed).fixes(why.fixes.clone()));
        }
    }
    Ok(())
}
