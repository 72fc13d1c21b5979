//! A lost quorum whose change log may have more than the survivor.

use super::*;
use crate::health::causes::lead_to_newer_backup;
use crate::plan::tests::recover::logged;

fn cures_with_log(situation: &Situation, last_logged: u64) -> String {
    let mut causes = status(situation).causes;
    lead_to_newer_backup(&situation.inventory, &[logged(last_logged)], &mut causes);
    cures(&causes[0])
}

fn only_m3_has_data() -> Situation {
    cluster().every_etcd(|etcd| etcd.revision = Some(Revision(40))).without_leader().emptied("m1").emptied("m2")
}

#[test]
fn the_log_comes_first_if_it_has_more() {
    assert_eq!(cures_with_log(&only_m3_has_data(), 41), "restore -to-time=latest | recover");
    assert_eq!(cures_with_log(&only_m3_has_data(), 40), "recover");
}

#[test]
fn the_recovery_finds_the_revision_of_a_survivor_that_does_not_respond() {
    let id = logged(41).cluster_id;
    let situation = only_m3_has_data().down("m3").facts("m3", |facts| facts.data_dir.cluster_id = Some(id));
    assert_eq!(cures_with_log(&situation, 41), "recover | restore -to-time=latest");
}
