//! Checks that everything that released versions stored or printed still loads without loss. The scripts in `tests/compat`
//! made the fixtures.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::backup::{Identities, RecorderKeys, Repository};
use crate::drift::Baseline;
use crate::drift::sweep::ShardResult;
use crate::execute::event::UnexpectedLines;
use crate::facts::holds::{Pause, Reservation};
use crate::facts::identity::HostMarker;
use crate::facts::setup::ClusterSetup;
use crate::journal::{Ending, Entry, Line};
use crate::observe::FileCache;
use crate::plan::model::{ClusterOp, Kind, Operation, Plan, Replacement, TurnOp};
use crate::session::rehearse::Rehearsal;
use crate::state::plan_file::{self, is_subset};
use crate::state::{Holder, State, StoredRun};
use crate::units::has_extension;
use crate::view::Again;
use crate::view::testing::schema::Schema;

/// The releases whose fixtures `record` made, and those whose fixtures `record-shared` made.
const RELEASES: [&str; 6] = ["28efd354", "fe23b9b6", "fb0c7155", "bb56b655", "8452b4d8", "82c32f8b"];
const RELEASES_WITH_FLEETS: [&str; 6] = ["ed257fed", "fe23b9b6", "fb0c7155", "bb56b655", "8452b4d8", "82c32f8b"];
/// The folders that `record-identity` made.
const IDENTITY_FIXTURES: [&str; 3] = ["bb56b655/identity", "8452b4d8/identity", "82c32f8b/identity"];

fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat").join(release).join(name)
}

fn files_in(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
}

fn json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

fn json_lines(path: &Path) -> Vec<Value> {
    fs::read_to_string(path).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[track_caller]
fn assert_lossless(stored: &Value, loaded: &impl Serialize) {
    let loaded = serde_json::to_value(loaded).unwrap();
    assert!(is_subset(stored, &loaded), "stored: {stored}\nloaded: {loaded}");
}

#[track_caller]
fn assert_loads<T: Serialize + DeserializeOwned>(path: &Path) {
    let stored = json(path);
    assert_lossless(&stored, &T::deserialize(&stored).unwrap());
}

/// The keys that format 2 has moved or replaced, each with the key that must then have its value.
const MOVED_KEYS: [(&str, &str); 18] = [
    ("replaces_later", "replace"),
    ("is_unattended", "is_unattended"),
    ("ignores_window", "ignores_window"),
    ("reboots_if_required", "if_required"),
    ("corrects_voters", "correct_voters"),
    ("restarts_only", "members"),
    ("corrected_at_start", "corrected"),
    ("moves", "moves"),
    ("unfinished_moves", "unfinished"),
    ("kubeadm_changes", "changes"),
    ("accepted", "accepted"),
    ("given", "given"),
    ("untold", "hidden"),
    ("defers_test_restore", "tests_restore"),
    ("bump_without_marker", "bump_revision"),
    ("restore_choices", "choices"),
    ("undoes_restore", "method"),
    ("former_members", "former_members"),
];

fn values_of<'a>(document: &'a Value, key: &str) -> Vec<&'a Value> {
    match document {
        Value::Object(object) => {
            object.get(key).into_iter().chain(object.values().flat_map(|it| values_of(it, key))).collect()
        }
        Value::Array(items) => items.iter().flat_map(|item| values_of(item, key)).collect(),
        _ => Vec::new(),
    }
}

/// Checks that a migrated plan has every value of the stored one.
#[track_caller]
fn assert_plan_is_whole(stored: &Value, plan: &Plan) {
    let loaded = serde_json::to_value(plan).unwrap();
    let mut stored = stored.clone();
    for (old, new) in MOVED_KEYS {
        let Some(mut value) = stored.as_object_mut().unwrap().remove(old) else { continue };
        match old {
            "undoes_restore" => value = "undo-restore".into(),
            "moves" => value
                .as_array_mut()
                .unwrap()
                .iter_mut()
                .for_each(|it| drop(it.as_object_mut().unwrap().remove("stage"))),
            _ => {}
        }
        assert!(values_of(&loaded, new).contains(&&value), "{old} is lost: {value}");
    }
    // The tests below check what these have become.
    stored["format"] = loaded["format"].clone();
    if matches!(
        plan.kind,
        Kind::Reconfigure | Kind::Start | Kind::MoveData | Kind::NotifyClients | Kind::EditKubeadmConfig
    ) {
        stored["kind"] = loaded["kind"].clone();
    }
    forget_corrected_actions(&mut stored, &loaded);
    assert_lossless(&stored, plan);
}

/// Removes what format 1 had in place of the actions that format 2 has added, in every stage.
fn forget_corrected_actions(stored: &mut Value, loaded: &Value) {
    match stored {
        Value::Object(object) => {
            object.remove("restore_arguments");
            match loaded["type"].as_str() {
                Some("prepare-moves" | "notify-clients" | "revert-data") => drop(object.remove("type")),
                Some("rewrite-member-list" | "edit-kubeadm-config") => object.clear(),
                _ => object.iter_mut().for_each(|(key, value)| forget_corrected_actions(value, &loaded[key])),
            }
        }
        Value::Array(items) => {
            items.iter_mut().enumerate().for_each(|(index, item)| forget_corrected_actions(item, &loaded[index]));
        }
        _ => {}
    }
}

/// Checks that each migrated entry has the stored values, and refers to an operation with the stored name and parameters.
#[track_caller]
fn assert_journal_is_whole(run: &StoredRun) {
    let plan = run.plan.as_ref().unwrap();
    let stored = json_lines(&run.dir.join("journal.jsonl"));
    assert_eq!(stored.len(), run.journal.lines.len());
    for (mut stored, line) in stored.into_iter().zip(&run.journal.lines) {
        stored["format"] = line.format.into();
        if let Entry::Intent { step, effect } | Entry::Outcome { step, effect, .. } = &line.entry {
            let was = stored.as_object_mut().unwrap().remove("effect").unwrap();
            match effect.resolve(plan, *step).unwrap() {
                Operation::Turn(_, operation) => assert_lossless(&was["operation"], operation),
                Operation::Hook(_, call) => assert_lossless(&was["operation"], &TurnOp::Hook(call.clone())),
                _ if was["operation"].is_string() => assert_eq!(was["operation"], effect.name()),
                _ => {}
            }
            let is_renamed =
                ["prepare-moves", "rewrite-member-list", "edit-kubeadm-config", "revert-data"].contains(&effect.name());
            assert!(is_renamed || was["effect"] == effect.effect, "{was} became {effect:?}");
        }
        assert_lossless(&stored, line);
    }
}

/// Returns the saved plan, which has the ID that its file records.
#[track_caller]
fn load_saved(path: &Path) -> Plan {
    let plan = plan_file::load(path).unwrap_or_else(|error| panic!("{error}"));
    assert_plan_is_whole(&json(path)["plan"], &plan);
    assert_eq!(json(path)["sha256"], plan.id().to_string());
    plan
}

fn unpack_state(release: &str) -> (tempfile::TempDir, State) {
    let dir = tempfile::tempdir().unwrap();
    let archive = flate2::read::GzDecoder::new(fs::File::open(fixture(release, "state.tar.gz")).unwrap());
    tar::Archive::new(archive).unpack(dir.path()).unwrap();
    let state = State::at(&dir.path().join(".quorate"));
    (dir, state)
}

#[test]
fn saved_plans_load() {
    for release in RELEASES {
        let plans = files_in(&fixture(release, "plans"));
        assert_eq!(plans.len(), 9);
        for path in plans {
            load_saved(&path);
        }
    }
}

#[test]
fn the_files_of_replacements_fleets_shards_and_rehearsals_load() {
    for release in RELEASES_WITH_FLEETS {
        let replace = fixture(release, "replace.plan");
        let fleet = fixture(release, "fleet.plan");
        assert!(load_saved(&replace).finishing_arguments().iter().any(|word| word.starts_with("-replace=")));
        let plan_file::Saved::Fleet(plan) = plan_file::load_any(&fleet).unwrap() else {
            panic!("it is not a fleet plan")
        };
        let mut stored = json(&fleet)["plan"].take();
        for (stored, cluster) in stored["clusters"].as_array_mut().unwrap().iter_mut().zip(&plan.clusters) {
            assert_plan_is_whole(&stored.as_object_mut().unwrap().remove("plan").unwrap(), &cluster.plan);
        }
        assert_lossless(&stored, &plan);
        assert_loads::<ShardResult>(&fixture(release, "shard.json"));
        assert_loads::<Rehearsal>(&fixture(release, "rehearsal.json"));
    }
}

#[test]
fn runs_load_with_their_plans_and_journals() {
    for release in RELEASES {
        let (_dir, state) = unpack_state(release);
        let mut kinds = BTreeSet::new();
        let mut endings = BTreeSet::new();
        for id in state.run_ids().unwrap() {
            let run = state.run(&id).unwrap();
            let plan = json(&run.dir.join("plan.json"));
            let lines = json_lines(&run.dir.join("journal.jsonl"));
            assert_plan_is_whole(&plan, run.plan.as_ref().unwrap());
            assert_journal_is_whole(&run);
            assert_loads::<Again>(&run.dir.join("command.json"));
            if state.logs(&id).is_some() {
                assert_loads::<Vec<UnexpectedLines>>(&run.dir.join("logs.json"));
            }
            kinds.insert(plan["kind"].as_str().unwrap().to_owned());
            endings.insert(lines.last().unwrap()["ending"]["ending"].as_str().unwrap_or("killed").to_owned());
        }
        assert_eq!(Vec::from_iter(kinds), ["backup", "create", "restore", "rollback", "upgrade"]);
        assert_eq!(Vec::from_iter(endings), ["failed", "held", "interrupted", "killed", "succeeded"]);
        assert!(state.has_served(&"test".parse().unwrap()));
    }
}

/// Checks every run and saved plan of a folder. Returns the runs, oldest first.
fn load_runs(folder: &str) -> Vec<(Plan, Vec<Line>)> {
    for path in files_in(&fixture(folder, "")).iter().filter(|path| has_extension(path, "plan")) {
        load_saved(path);
    }
    let (_dir, state) = unpack_state(folder);
    let mut runs = Vec::new();
    for id in state.run_ids().unwrap() {
        let run = state.run(&id).unwrap();
        assert_journal_is_whole(&run);
        assert_loads::<Again>(&run.dir.join("command.json"));
        let plan = run.plan.unwrap();
        assert_plan_is_whole(&json(&run.dir.join("plan.json")), &plan);
        assert_eq!(json_lines(&run.dir.join("journal.jsonl"))[0]["plan"], plan.id().to_string());
        runs.push((plan, run.journal.lines));
    }
    runs
}

fn last_run(folder: &str) -> (Plan, Vec<Line>) {
    load_runs(&format!("82c32f8b/{folder}")).pop().unwrap()
}

/// These were stored as other kinds of step.
#[test]
fn moves_and_hooks_for_clients_keep_their_meaning() {
    for folder in ["8452b4d8/moves", "82c32f8b/moves"] {
        assert_loads::<crate::facts::data_move::MoveRecord>(&fixture(folder, "record.json"));
        let runs = load_runs(folder);
        let plan_of = |kind| &runs.iter().find(|(plan, _)| plan.kind == kind).unwrap().0;
        let moving = plan_of(Kind::MoveData);
        let [planned] = moving.moves() else { panic!("{:?}", moving.moves()) };
        assert!(planned.record.to.ends_with("/disk/m1"));
        assert!(moving.member_actions().any(|turn| turn.data_move.as_deref() == Some(planned)));
        let notifying: Vec<_> = plan_of(Kind::NotifyClients).steps().map(|step| &step.action).collect();
        assert!(matches!(notifying[..], [action] if action.client_url_change().unwrap().new.len() == 4));
    }
}

/// These were stored as other kinds of step, too.
#[test]
fn repairs_edits_of_kubeadm_and_undone_restores_keep_their_meaning() {
    let count =
        |folder, is_wanted: fn(&Operation<'_>) -> bool| last_run(folder).0.operations().filter(is_wanted).count();
    assert_eq!(count("member-list", |it| matches!(it, Operation::Cluster(ClusterOp::RewriteMemberList))), 1);
    let edits = |it: &Operation<'_>| matches!(it, Operation::Cluster(ClusterOp::EditKubeadmConfig { changes }) if !changes.is_empty());
    assert_eq!(count("kubeadm", edits), 1);
    assert_eq!(count("undone-restore", |it| matches!(it, Operation::RevertData(_))), 3);
    assert_eq!(last_run("undone-restore").0.finishing_arguments().last().unwrap(), "-undo-restore");
    assert_loads::<Replacement>(&fixture("82c32f8b/undone-restore", "restore.replacing"));
    let (voters, _) = last_run("voters");
    assert!(voters.request.corrects_voters() && voters.member_actions().all(|turn| turn.corrects_voters));
    assert_eq!(last_run("signed-restore").0.kind, Kind::Restore);
}

#[test]
fn plans_and_journals_of_format_2_load() {
    for folder in ["failed", "interrupted", "paused", "signed-restore", "undone-restore", "voters"] {
        let folder = format!("5d3a5960/{folder}");
        for path in files_in(&fixture(&folder, "")).iter().filter(|path| has_extension(path, "plan")) {
            load_saved(path);
        }
        let (_dir, state) = unpack_state(&folder);
        let ids = state.run_ids().unwrap();
        assert!(!ids.is_empty());
        for run in ids.iter().map(|id| state.run(id).unwrap()) {
            assert_lossless(&json(&run.dir.join("plan.json")), run.plan.as_ref().unwrap());
            assert_lossless(&json_lines(&run.dir.join("journal.jsonl")).into(), &run.journal.lines);
        }
    }
}

#[test]
fn unfinished_runs_keep_their_endings() {
    let ending = |folder| match last_run(folder).1.pop().unwrap().entry {
        Entry::RunEnded { ending } => ending,
        other => panic!("{other:?}"),
    };
    assert!(matches!(ending("paused"), Ending::Held { .. }));
    assert!(matches!(ending("interrupted"), Ending::Interrupted { .. }));
    assert_eq!(ending("failed").fixes().len(), 2);
}

#[test]
fn a_compressed_encrypted_and_signed_backup_loads() {
    load_runs("82c32f8b/signed");
    let (_dir, state) = unpack_state("82c32f8b/signed");
    let backup = crate::backup::list(&state.dir().join("backups")).unwrap().complete.pop().unwrap();
    assert!(backup.manifest.compression.is_some() && backup.manifest.encryption.is_some());
    // The signature and the state's digest cover exactly these bytes.
    assert_eq!(backup.manifest.text(), fs::read(backup.path.join("manifest.json")).unwrap());
}

#[tokio::test]
async fn backups_load_and_verify() {
    for release in RELEASES {
        let (_dir, state) = unpack_state(release);
        let backups = state.dir().join("backups");
        let mut dirs = files_in(&backups);
        dirs.retain(|folder| !folder.ends_with("_branches"));
        assert!(!dirs.is_empty());
        for folder in dirs {
            let opened = crate::backup::open_path(&folder, state.dir(), &|_| ()).await.unwrap();
            assert_lossless(&json(&folder.join("manifest.json")), &opened.kept.manifest);
            Repository::in_dir(&backups).verify(&opened.kept, &Identities::default()).await.unwrap();
        }
    }
}

#[test]
fn drift_baselines_and_the_digest_cache_load() {
    for release in RELEASES {
        let (_dir, state) = unpack_state(release);
        assert_loads::<Baseline>(&state.dir().join("as-left-test.json"));
        assert_loads::<Baseline>(&fixture(release, "systemd-drift-baseline.json"));
        let seen: Value = serde_json::from_slice(&FileCache::read(&state.seen_files()).text()).unwrap();
        assert_lossless(&json(&state.dir().join("seen-files.json")), &seen);
    }
}

/// The marker of a rollback point has a private type, so `observe::facts` tests it.
#[test]
fn marker_files_on_hosts_load() {
    for release in RELEASES {
        assert_loads::<Replacement>(&fixture(release, "host/rollback.replacing"));
        assert_loads::<Replacement>(&fixture(release, "host/restore.replacing"));
        let settings = fixture(release, "host/settings.json");
        let lock = fixture(release, "host/holder.lock");
        assert_lossless(
            &json(&settings),
            &crate::facts::settings::parse_marker(&fs::read(&settings).unwrap()).unwrap(),
        );
        assert_lossless(&json(&lock), &Holder::read(&fs::read_to_string(&lock).unwrap()).unwrap());
    }
}

#[test]
fn identity_and_maintenance_records_load() {
    for release in IDENTITY_FIXTURES {
        let (_dir, state) = unpack_state(release);
        assert_loads::<HostMarker>(&fixture(release, "marker.json"));
        assert_loads::<Baseline>(&state.dir().join("as-left-test.json"));
        let backups = crate::backup::list(&state.dir().join("backups")).unwrap().complete;
        assert_eq!(backups.len(), 2);
        for backup in backups {
            assert_lossless(&json(&backup.path.join("manifest.json")), &backup.manifest);
            assert_loads::<ClusterSetup>(&backup.path.join("setup.json"));
        }
        let maintenance = state.dir().join("maintenance/test");
        assert_record_loads::<Pause>(&maintenance.join("pauses/cluster.json"));
        assert_record_loads::<Reservation>(&maintenance.join("reservation.json"));
    }
}

#[test]
fn the_keys_of_recorders_load() {
    assert_record_loads::<RecorderKeys>(&fixture("8bbc4a14", "recorders.json"));
}

#[track_caller]
fn assert_record_loads<T: Serialize + DeserializeOwned>(path: &Path) {
    let mut stored = json(path);
    assert_eq!(stored.as_object_mut().unwrap().remove("format"), Some(1.into()));
    assert_lossless(&stored, &T::deserialize(&stored).unwrap());
}

/// Lets a document lack keys that were added later. The schemas forbid unknown keys, so a renamed or removed one still fails.
fn allow_missing_keys(schema: &mut Value) {
    match schema {
        Value::Object(object) => {
            if object.get("required").is_some_and(Value::is_array) {
                object.remove("required");
            }
            if let Some(choices) = object.remove("oneOf") {
                object.insert("anyOf".to_owned(), choices);
            }
            object.values_mut().for_each(allow_missing_keys);
        }
        Value::Array(items) => items.iter_mut().for_each(allow_missing_keys),
        _ => {}
    }
}

/// Removes the keys that the changelog lists as moved.
fn without_moved_keys(mut output: Value) -> Value {
    if let Some(plan) = output.get_mut("plan").and_then(Value::as_object_mut) {
        plan.retain(|key, _| MOVED_KEYS.iter().all(|(old, _)| old != key));
    }
    let forget_parameters = |line: &mut Value| {
        if let Some(operation) = line.pointer_mut("/effect/operation").and_then(Value::as_object_mut) {
            operation.retain(|key, _| key == "type");
        }
    };
    output.get_mut("event").into_iter().for_each(forget_parameters);
    output.get_mut("journal").and_then(Value::as_array_mut).into_iter().flatten().for_each(forget_parameters);
    output
}

#[test]
fn json_outputs_keep_their_keys_and_enum_values() {
    for release in RELEASES {
        let outputs: Vec<Value> = files_in(&fixture(release, "json"))
            .iter()
            .flat_map(|path| json_lines(path))
            .map(without_moved_keys)
            .collect();
        let types: BTreeSet<&str> = outputs.iter().map(|output| output["type"].as_str().unwrap()).collect();
        assert_eq!(types.len(), 25, "{types:?}");
        for name in types {
            let mut schema = Schema::read(name);
            allow_missing_keys(&mut schema);
            let schema = Schema::compile(schema);
            for output in outputs.iter().filter(|output| output["type"] == name) {
                assert_eq!(schema.violation(output), None, "{name}");
                let mut renamed = output.clone();
                renamed["no_such_key"] = true.into();
                assert!(schema.violation(&renamed).is_some(), "the schema of {name} accepts any key");
            }
        }
    }
}
