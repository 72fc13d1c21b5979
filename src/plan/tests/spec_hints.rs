//! Advice never suggests what is already set, and following it resolves the refusal.

use super::builders::*;
use super::config_file::with_lines;
use crate::facts::inventory::{FailureKind, Unobserved, V2Left};
use crate::spec::model::{Runtime, SettingsPolicy, V2Content};
use crate::units::Bytes;

const REWRITE: &str = "settings = \"rewrite\"";
const DELETE: &str = "v2_content = \"delete\"";

/// Returns the hints of all refusals, or an empty string if there is a plan.
fn advice(situation: &Situation) -> String {
    situation.plan().err().unwrap_or_default().iter().map(|refusal| format!("{}\n", refusal.joined_fix())).collect()
}

fn with_unknown_files(situation: Situation) -> Situation {
    situation.every_facts(|facts| facts.files.clear())
}

fn refused_for_options() -> Vec<Situation> {
    let v2_to_3_6 = |keys| healthy("3.5.37").to("3.6.18").by(&["3.5.37"]).v2_data(keys, Bytes(1));
    let unserved = v2_to_3_6(0).started_with("").every_etcd(|etcd| etcd.v2_keys = None).every_facts(|facts| {
        facts.data_dir.v2_left = Some(V2Left { may_have_more: false, keys: 1, first: vec!["\"/a\"".to_owned()] });
    });
    vec![
        v2_to_3_6(0).started_with("--enable-v2=true"),
        v2_to_3_6(40).started_with("--enable-v2=true"),
        unserved,
        healthy("3.3.27").to("3.4.23").v2_data(40, Bytes(1)).started_with(""),
        healthy("3.6.18").to("3.7.5").started_with("--experimental-initial-corrupt-check"),
        healthy("3.5.37").started_with("").setting("snapshot-count", "5000"),
        with_lines("3.2.32", "3.3.27", "auto-compaction-retention: 1\n"),
    ]
}

#[test]
fn advice_never_suggests_what_the_rollout_block_already_sets() {
    let situations = refused_for_options().into_iter().flat_map(|one| [one.clone(), with_unknown_files(one)]);
    for situation in situations {
        let rewriting = situation.clone().with_rewrites();
        assert!(!advice(&rewriting).contains(REWRITE), "{}", advice(&rewriting));
        for base in [situation, rewriting] {
            let deleting = base.declared(|cluster| cluster.rollout.v2_content = V2Content::Delete);
            assert!(!advice(&deleting).contains(DELETE), "{}", advice(&deleting));
        }
    }
}

#[test]
fn setting_what_the_advice_names_gives_a_plan() {
    for situation in refused_for_options() {
        let advice = advice(&situation);
        assert!(advice.contains(REWRITE), "{advice}");
        let followed = situation.declared(|cluster| {
            cluster.rollout.settings = SettingsPolicy::Rewrite;
            if advice.contains(DELETE) {
                cluster.rollout.v2_content = V2Content::Delete;
            }
        });
        assert!(!followed.plan().unwrap().is_empty(), "{advice}");
    }
}

#[test]
fn a_rewrite_is_not_suggested_where_it_would_be_refused() {
    for situation in refused_for_options().into_iter().map(with_unknown_files) {
        let advice = advice(&situation);
        assert!(!advice.is_empty() && !advice.contains(REWRITE), "{advice}");
    }
}

#[test]
fn advice_does_not_name_a_setting_that_only_quorate_declared() {
    let situation = with_unknown_files(refused_for_options().remove(0)).with_rewrites();
    situation.refused_by(&["v2-api-off"; 3]);
    assert!(advice(&situation).starts_with("set enable-v2=false on m1 by hand"), "{}", advice(&situation));
}

#[test]
fn sudo_is_suggested_only_where_quorate_is_not_root() {
    let upgrade = || healthy("3.5.37").to("3.6.18");
    let mut not_asked = upgrade();
    not_asked.view("m1").set_unobserved(Unobserved::not_asked(FailureKind::NotAsked, "/etc/etcd/key cannot be read"));
    for situation in [
        not_asked,
        upgrade().host("m1", |host| host.store_read_only = true),
        upgrade().facts("m1", |facts| facts.binary.read_only = true),
        upgrade().facts("m1", |facts| (facts.binary.unseen, facts.binary.size) = (true, None)),
        upgrade().host("m1", |host| host.member = None),
        upgrade().every_host(|host| host.member = None),
    ] {
        let as_root = advice(&situation);
        assert!(!as_root.is_empty() && !as_root.contains("sudo") && !as_root.contains("unit = "), "{as_root}");
        let as_user = advice(&situation.every_host(|host| host.unprivileged = true));
        assert!(as_user.contains("become = \"sudo\""), "{as_user}");
    }
}

#[test]
fn suggested_store_differs_from_the_declared_one() {
    let situation = healthy("3.5.37").to("3.6.18").host("m1", |host| host.store_read_only = true).declared(|cluster| {
        let Runtime::Systemd(systemd) = &mut cluster.runtime else { panic!("{cluster:?}") };
        systemd.store_dir = "/opt/quorate".to_owned();
    });
    assert!(advice(&situation).contains("such as /var/lib/quorate"), "{}", advice(&situation));
}
