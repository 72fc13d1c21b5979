//! The checks of the backups that need no option.

use super::*;
use crate::drift::judge::Judge;
use crate::drift::restorable;
use crate::facts::identity::KnownBackup;
use crate::plan::commands::rebuild::outlook::RestoreOutlook;
use crate::spec::model::BackupPolicy;
use crate::units::{Age, Problem};

/// Returns how many findings and how much advice a backup without the keys of Kubernetes gets.
fn without_kubernetes_keys(change: impl FnOnce(&mut BackupPolicy)) -> (usize, usize) {
    let DriftScenario { mut situation, policy, memory } = scenario(healthy("3.2.32"));
    change(&mut situation.cluster.backup);
    let input = Input {
        cluster: &situation.cluster,
        policy: &policy,
        inventory: &situation.inventory,
        knowledge: &KNOWLEDGE,
        releases: &[],
        unit_template: None,
        memory: &memory,
        now: now(),
    };
    let gap = Problem::observed("it lacks the keys").about("kubernetes");
    let outlook = RestoreOutlook { on_empty_hosts: vec![gap], ..RestoreOutlook::default() };
    let mut judge = Judge::new(&policy);
    let advice = restorable::check(&input, &Ok(outlook), &mut judge);
    let (_, findings) = judge.finish();
    assert!(findings.iter().all(|finding| finding.rule == Check::RestorePossible));
    (findings.len(), advice.len())
}

#[test]
fn an_encrypted_backup_without_the_keys_of_kubernetes_is_a_finding_until_the_spec_chooses() {
    assert_eq!(without_kubernetes_keys(|_| ()), (0, 1));
    assert_eq!(without_kubernetes_keys(|policy| policy.encrypt_to = vec!["age1".to_owned()]), (1, 0));
    let declined = without_kubernetes_keys(|policy| {
        policy.encrypt_to = vec!["age1".to_owned()];
        policy.declines_keys = true;
    });
    assert_eq!(declined, (0, 1));
}

#[test]
fn a_date_in_the_future_shows_nothing_to_be_recent() {
    let hours = |count: u64| std::time::Duration::from_secs(count * 3600);
    let taken = |taken_at| KnownBackup { taken_at, is_moment: false, ..crate::plan::tests::recover::logged(5) };
    let judged = |backups: &[&KnownBackup]| {
        let mut case = scenario(healthy("3.5.37")).policy(|policy| policy.backup = Some(Age::from_days(1)));
        case.memory.newest_backup = Ok(NewestBackup::among(backups, now()));
        case
    };
    let future = taken(now() + hours(3));
    judged(&[&future]).assert_findings(&[Check::BackupRecent]);
    judged(&[&taken(now() - hours(30)), &future]).assert_findings(&[Check::BackupRecent]);
    assert!(judged(&[&taken(now() - hours(1)), &future]).drift().is_none());

    let mut logged = scenario(healthy("3.5.37"));
    logged.memory.log_until = Some(Ok(now() + hours(3)));
    logged.assert_findings(&[Check::LogCurrent]);
}
