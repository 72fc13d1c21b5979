//! The checks of the backups that need no option.

use super::*;
use crate::drift::judge::Judge;
use crate::drift::restorable;
use crate::plan::commands::rebuild::outlook::RestoreOutlook;
use crate::spec::model::BackupPolicy;
use crate::units::Problem;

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
