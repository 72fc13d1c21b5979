//! Each kind of saved plan matches docs/reference/schema, which other programs rely on.

use std::collections::BTreeSet;

use serde_json::Value;

use super::builders::*;
use super::restores::{backup, restore, with_v2};
use super::rollback::{completed, mixed, rollback_of};
use crate::plan::model::{Kind, Plan};
use crate::state::plan_file::{load, save};
use crate::units::Sha256;
use crate::view::accepted;
use crate::view::testing::schema;

/// The name of the schema, and the `type` of the file.
const SCHEMA: &str = "quorate-plan";

fn saved(plan: &Plan) -> Value {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("plan");
    save(plan, &path).unwrap();
    assert_eq!(load(&path).unwrap().digest(), plan.digest());
    let text = std::fs::read_to_string(&path).unwrap();
    let file: Value = serde_json::from_str(&text).unwrap();
    // As the schema documents, the digest covers `plan` as stored in the file.
    let plan_json = text.trim_end().strip_suffix('}').unwrap().split_once(",\"plan\":").unwrap().1;
    assert_eq!(file["sha256"], Sha256::of(plan_json.as_bytes()).to_string());
    file
}

fn multi_version() -> Plan {
    healthy("3.1.20").to("3.4.45").by(&["3.2.32", "3.3.27"]).plan().unwrap()
}

fn rollback_by_points() -> Plan {
    rollback_of(completed("3.1.20", "3.2.32")).after_run("3.1.20", "3.2.32").by_points().plan()
}

#[test]
fn each_kind_matches_the_schema() {
    let plans = [
        (Kind::NothingToDo, healthy("3.1.20").plan().unwrap()),
        (Kind::Create, empty_hosts("3.5.37").plan().unwrap()),
        (Kind::Create, empty_hosts("3.2.32").processes().plan().unwrap()),
        (Kind::Upgrade, healthy("3.1.20").to("3.2.32").plan().unwrap()),
        (Kind::Upgrade, healthy("2.3.8").to("3.0.17").plan().unwrap()),
        (Kind::Upgrade, multi_version()),
        (Kind::Downgrade, healthy("3.7.5").to("3.6.18").by(&["3.7.5"]).plan().unwrap()),
        (Kind::Rollback, rollback_of(mixed("3.1.20", "3.2.32")).plan()),
        (Kind::Rollback, rollback_by_points()),
        (Kind::Restore, restore(healthy("3.2.32"), backup("3.2.32")).plan().unwrap()),
        (Kind::Restore, restore(healthy("3.1.20"), with_v2("3.1.20")).plan().unwrap()),
    ];
    for (kind, plan) in plans {
        assert_eq!(plan.kind, kind);
        assert_eq!(schema::violation_of(&saved(&plan)), None, "{kind:?}");
    }
}

/// The schema rejects an unknown field anywhere. A field may be missing only if it is a map key or is omitted when
/// empty.
#[test]
fn schema_rejects_extra_and_missing_fields() {
    let plans = [multi_version(), rollback_by_points(), restore(healthy("3.1.20"), with_v2("3.1.20")).plan().unwrap()];
    let through: BTreeSet<String> = plans.iter().flat_map(|plan| accepted(SCHEMA, &saved(plan))).collect();
    insta::assert_debug_snapshot!(through);
}
