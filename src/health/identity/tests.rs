//! The verdict for each kind of evidence. The cluster is `prod`, at revision 18,231.

mod branches;

use std::sync::Arc;

use super::*;
use crate::facts::identity::{DataDoubt, ForeignOwner, HostMarker, RunNote};
use crate::plan::model::StageSubject;
use crate::plan::preconditions::identity::{Intent, declared, require};
use crate::plan::tests::builders::{KNOWLEDGE, Situation, empty_hosts, healthy, member_id, name, with_members};
use crate::spec::model::{External, Runtime};
use crate::units::{ClusterId, RaftIndex, Timestamp};

const PROD: ClusterId = ClusterId(0xc0ff_ee00);
const OTHER: ClusterId = ClusterId(0xbad);
const REVISION: Revision = Revision(18_231);

/// What each need would be answered with.
#[derive(Clone, Default)]
struct Sources {
    recorded: Option<IdentityRecord>,
    backups: Vec<KnownBackup>,
    published: Vec<IdentityRecord>,
    rewind: Option<Rewind>,
    keys: Vec<KeySample>,
    elsewhere: Vec<String>,
    now: u64,
}

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_unix_millis(1_800_000_000_000 + seconds * 1000)
}

fn keys(value: &str) -> Vec<KeySample> {
    vec![KeySample::new(format!("/{value}").as_bytes(), value.as_bytes(), Revision(2), Revision(2))]
}

impl Sources {
    fn fresh() -> Self {
        Self { keys: keys("prod"), now: 100, ..Self::default() }
    }

    /// Those of a checkout that has observed the healthy cluster before.
    fn with_state() -> Self {
        Self { recorded: Some(first_record()), ..Self::fresh() }
    }

    fn keys(self, keys: Vec<KeySample>) -> Self {
        Self { keys, ..self }
    }

    fn identify(&self, situation: &Situation) -> Identification {
        let mut evidence = Evidence {
            now: at(self.now),
            recorded: self.recorded.clone(),
            branches: self.published.clone(),
            ..Evidence::default()
        };
        loop {
            match identify(&situation.cluster, &situation.inventory, &evidence) {
                Ok(found) => return found,
                Err(Need::Backups) => evidence.backups = Lookup::Made(Ok(self.backups.clone())),
                Err(Need::Rewind) => evidence.rewind = Lookup::Made(self.rewind.clone()),
                Err(Need::Elsewhere(_)) => evidence.elsewhere = Lookup::Made(self.elsewhere.clone()),
                Err(Need::Reading) => {
                    evidence.reading = Lookup::Made(Some(Reading { revision: None, keys: Some(self.keys.clone()) }));
                }
            }
        }
    }

    /// Returns the rules that refuse a command.
    fn refusals(&self, situation: &Situation, intent: Intent) -> Vec<String> {
        let mut inventory = situation.inventory.clone();
        inventory.identity = Some(self.identify(situation).into());
        let refusals = require(&situation.cluster, &inventory, intent).err().unwrap_or_default();
        refusals.iter().map(|refusal| refusal.rule.as_str().to_owned()).collect()
    }
}

fn prod() -> Situation {
    healthy("3.5.21")
}

fn first_record() -> IdentityRecord {
    Sources { now: 0, ..Sources::fresh() }.identify(&prod()).record.unwrap()
}

fn marked(situation: Situation, record: &IdentityRecord) -> Situation {
    let marker = Arc::new(HostMarker::of(record));
    situation.every_facts(|facts| facts.data_dir.marker = Some(marker.clone()))
}

fn named(situation: Situation, name: &str) -> Situation {
    situation.declared(|cluster| cluster.name = name.parse().unwrap())
}

fn with_data(situation: Situation, id: ClusterId, revision: u64) -> Situation {
    situation.every_etcd(|etcd| {
        etcd.cluster_id = id;
        etcd.revision = Some(Revision(revision));
    })
}

fn identified(mut situation: Situation, sources: &Sources) -> Situation {
    situation.inventory.identity = Some(sources.identify(&situation).into());
    situation
}

pub(crate) fn on_hosts_of_another_cluster() -> Situation {
    let sources = Sources { recorded: Some(staging_record()), ..Sources::fresh() };
    identified(named(marked(prod(), &first_record()), "staging"), &sources)
}

pub(crate) fn emptied() -> Situation {
    identified(with_data(marked(prod(), &first_record()), PROD, 1), &Sources::with_state().keys(Vec::new()))
}

/// A restore begins a new raft log.
fn restored(situation: Situation, id: ClusterId) -> Situation {
    with_data(situation, id, 18_000).every_etcd(|etcd| etcd.raft_index = Some(RaftIndex(9)))
}

fn backup(id: &str, seconds: u64, record: Option<IdentityRecord>) -> KnownBackup {
    KnownBackup {
        is_scheduled: true,
        raft_index: Default::default(),
        precedes_restore: false,
        flaw: None,
        interval: None,
        id: id.to_owned(),
        taken_at: at(seconds),
        served_until: at(seconds),
        cluster_id: PROD,
        revision: Some(REVISION),
        record,
        is_moment: false,
    }
}

fn staging_record() -> IdentityRecord {
    IdentityRecord::of_cluster_id(OTHER, "staging".parse().unwrap())
}

#[track_caller]
fn owners(found: &Identification) -> Vec<ForeignOwner> {
    let Some(Conflict::Members(members)) = found.conflict() else { panic!("{found:?}") };
    members.iter().map(|member| member.owner.clone()).collect()
}

#[test]
fn a_member_that_started_empty_and_alone_proves_no_loss_while_the_others_are_hidden() {
    let alone = with_data(prod(), OTHER, 1).every_etcd(|etcd| {
        etcd.members = etcd.members[..1].to_vec().into();
        etcd.leader = Some(member_id(1));
    });
    let found = Sources::with_state().keys(Vec::new()).identify(&alone.unreachable("m2").unreachable("m3"));
    assert_eq!(found.data, DataVerdict::Unknown(DataDoubt::NoQuorum));
}

#[test]
fn two_fresh_checkouts_derive_the_same_identity() {
    let found = Sources::fresh().identify(&prod());
    assert_eq!((&found.identity, &found.data), (&IdentityVerdict::Own, &DataVerdict::Kept));
    assert_eq!(found.record.unwrap().identity, first_record().identity);
}

#[test]
fn the_state_of_an_earlier_release_gains_an_identity() {
    let recorded = IdentityRecord::of_cluster_id(PROD, "prod".parse().unwrap());
    let found = Sources { recorded: Some(recorded), ..Sources::fresh() }.identify(&prod());
    assert_eq!(found.identity, IdentityVerdict::Own);
    assert_eq!(found.record.unwrap().identity, first_record().identity);
}

#[test]
fn another_clusters_hosts_are_refused_for_every_intent() {
    let situation = named(marked(prod(), &first_record()), "staging");
    let sources = Sources { recorded: Some(staging_record()), ..Sources::fresh() };
    let found = sources.identify(&situation);
    let text = checks::describe_conflict(&situation.cluster, &found, found.conflict().unwrap());
    assert_eq!(text, "10.0.0.11, 10.0.0.12 and 10.0.0.13 serve prod; this spec is staging");
    for intent in [Intent::Preserve, Intent::Change, Intent::ReplaceData, Intent::Recover] {
        assert_eq!(sources.refusals(&situation, intent), ["cluster-identity"], "{intent:?}");
    }
}

#[test]
fn a_pin_protects_a_checkout_without_state() {
    let pinned = |identity| marked(prod(), &first_record()).declared(|cluster| cluster.identity = Some(identity));
    assert_eq!(owners(&Sources::fresh().identify(&pinned(staging_record().identity))).len(), 3);
    assert_eq!(Sources::fresh().identify(&pinned(first_record().identity)).identity, IdentityVerdict::Own);
    let found = Sources::with_state().identify(&pinned(staging_record().identity));
    assert!(matches!(found.conflict(), Some(Conflict::State { .. })), "{found:?}");
}

#[test]
fn a_token_names_the_owner_of_hosts_without_markers() {
    let token = |situation: Situation, member| {
        situation.option(member, "initial-cluster-token", "quorate-prod-20260102T030405Z")
    };
    let situation = named(["m1", "m2", "m3"].into_iter().fold(prod(), token), "staging");
    let found = Sources { recorded: Some(staging_record()), ..Sources::fresh() }.identify(&situation);
    assert_eq!(owners(&found), vec![ForeignOwner::Token("prod".parse().unwrap()); 3]);
}

#[test]
fn another_name_for_the_same_members_may_change_them_but_not_replace_their_data() {
    let situation = named(marked(prod(), &first_record()), "main");
    assert!(Sources::fresh().refusals(&situation, Intent::Change).is_empty());
    assert_eq!(Sources::fresh().refusals(&situation, Intent::ReplaceData), ["cluster-identity"]);
    let mut partial = situation.declared(|cluster| cluster.members.truncate(1));
    partial.inventory.members.truncate(1);
    assert_eq!(Sources::fresh().refusals(&partial, Intent::Change), ["cluster-identity"]);
}

#[test]
fn a_cluster_with_the_same_ids_on_other_machines_is_another_one() {
    let moved = prod().every_host(|host| host.machine_id = Some(format!("other {}", host.hostname)));
    let found = Sources::with_state().keys(keys("other")).identify(&moved);
    assert_eq!(owners(&found), [ForeignOwner::Twin]);
    assert_eq!(Sources::with_state().identify(&moved).identity, IdentityVerdict::Own, "its disks have moved");
}

#[test]
fn a_lower_revision_is_a_loss_that_only_a_restore_or_a_recovery_may_touch() {
    let emptied = with_data(marked(prod(), &first_record()), PROD, 1);
    let sources = Sources::with_state().keys(Vec::new());
    assert_eq!(sources.identify(&emptied).data, DataVerdict::Lost);
    assert_eq!(sources.refusals(&emptied, Intent::Change), ["data-kept"]);
    assert!(sources.refusals(&emptied, Intent::Recover).is_empty());
    assert!(sources.refusals(&emptied, Intent::ReplaceData).is_empty());
    assert!(sources.refusals(&emptied, Intent::Preserve).is_empty());
}

#[test]
fn a_loss_stays_when_new_writes_pass_the_recorded_revision() {
    let first = Sources::with_state().keys(Vec::new()).identify(&with_data(prod(), PROD, 1));
    let later = Sources { recorded: first.record, now: 200, ..Sources::fresh() }.keys(keys("new"));
    let refilled = with_data(prod(), PROD, 20_000);
    let found = later.identify(&refilled);
    assert_eq!(found.loss().unwrap().0.revision, Some(REVISION));

    let evidence = Evidence { now: at(300), ..Evidence::default() };
    let (id, accepted) =
        accepted_record(&refilled.cluster, &refilled.inventory, &evidence, found.record.as_ref()).unwrap();
    assert_eq!((id, accepted.identity), (PROD, first_record().identity));
    let after = Sources { recorded: Some(accepted), now: 400, ..later };
    assert_eq!(after.identify(&refilled).data, DataVerdict::Kept);
}

#[test]
fn a_recovery_ends_a_loss_only_if_it_brings_the_data_back() {
    let lost = Sources::with_state().keys(Vec::new()).identify(&with_data(prod(), PROD, 1));
    let rewind = Rewind { ended: at(150), is_recovery: true, addresses: Vec::new() };
    let recovered = Sources { recorded: lost.record, rewind: Some(rewind), now: 200, ..Sources::fresh() };
    assert_eq!(recovered.identify(&prod()).data, DataVerdict::Kept);
    assert_eq!(recovered.keys(Vec::new()).identify(&with_data(prod(), PROD, 1)).data, DataVerdict::Lost);
}

#[test]
fn first_keys_that_an_application_has_written_again_prove_no_restore() {
    for id in [PROD, OTHER] {
        let refilled = |revision| with_data(marked(prod(), &first_record()), id, revision);
        let first = Sources::with_state().identify(&refilled(12));
        assert_eq!(first.data, DataVerdict::Lost);
        let later = Sources { recorded: first.record, now: 200, ..Sources::fresh() };
        assert_eq!(later.identify(&refilled(20_000)).data, DataVerdict::Lost);
    }
}

#[test]
fn no_backup_is_suggested_if_several_clusters_have_the_name() {
    let own = backup("b1", 10, Some(first_record()));
    let found = |backups| Sources { backups, ..Sources::fresh() }.identify(&empty_hosts("3.5.21"));
    assert_eq!(found(vec![own.clone()]).latest(), Some(&own));
    assert_eq!(found(vec![own, backup("b2", 20, Some(staging_record()))]).latest(), None);
}

#[test]
fn the_backups_alone_show_a_loss() {
    for record in [Some(first_record()), None] {
        let sources = Sources { backups: vec![backup("b1", 10, record)], ..Sources::fresh() }.keys(Vec::new());
        let found = sources.identify(&with_data(prod(), PROD, 1));
        assert_eq!(found.data, DataVerdict::Lost);
        assert_eq!(found.latest().unwrap().id, "b1");
    }
}

#[test]
fn a_backup_of_another_cluster_with_the_name_shows_nothing() {
    let other = KnownBackup { revision: Some(Revision(90_000)), ..backup("b1", 10, Some(staging_record())) };
    let found = Sources { backups: vec![other], ..Sources::fresh() }.identify(&prod());
    assert_eq!(found.data, DataVerdict::Kept);
    assert_eq!(found.own_backups().count(), 0);
}

#[test]
fn a_restore_by_quorate_or_by_hand_is_no_loss() {
    let by_hand = Sources::with_state().identify(&restored(prod(), OTHER));
    assert_eq!((&by_hand.identity, &by_hand.data), (&IdentityVerdict::Own, &DataVerdict::Kept));
    assert_eq!(by_hand.record.unwrap().identity, first_record().identity);

    let rewind = Rewind { ended: at(50), is_recovery: false, addresses: Vec::new() };
    let seeded = Sources { rewind: Some(rewind), ..Sources::with_state() }.keys(keys("seed"));
    assert_eq!(seeded.identify(&restored(prod(), OTHER)).data, DataVerdict::Kept);
}

#[test]
fn a_new_id_with_other_data_is_a_loss_on_marked_hosts_and_another_cluster_otherwise() {
    let sources = Sources::with_state().keys(keys("other"));
    let rebuilt = restored(prod(), OTHER);
    assert_eq!(owners(&sources.identify(&rebuilt)), vec![ForeignOwner::Unknown; 3]);
    assert_eq!(sources.identify(&marked(rebuilt, &first_record())).data, DataVerdict::Lost);
}

#[test]
fn a_copy_is_not_the_cluster_while_that_serves_on_its_old_hosts() {
    let mut recorded = first_record();
    recorded.members.iter_mut().for_each(|member| member.peer_url = member.peer_url.replace("10.0.", "10.9."));
    let moved = Sources { recorded: Some(recorded), ..Sources::fresh() };
    assert_eq!(moved.identify(&restored(prod(), OTHER)).identity, IdentityVerdict::Own);
    assert_eq!(owners(&moved.identify(&with_data(prod(), OTHER, 20_000))).len(), 3, "it only has the same first keys");
    let external = Runtime::External(External { endpoint: None, http_port: None });
    let external = restored(prod(), OTHER).declared(|cluster| cluster.runtime = external);
    assert_eq!(owners(&moved.identify(&external)).len(), 3);
    let copied = Sources { elsewhere: vec!["http://10.9.0.11:2380".to_owned()], ..moved };
    assert_eq!(owners(&copied.identify(&restored(prod(), OTHER))).len(), 3);
}

#[test]
fn without_a_quorum_a_lagging_member_is_no_loss() {
    let lagging = with_data(prod(), PROD, 17_000).down("m2").down("m3").without_leader();
    assert_eq!(Sources::with_state().identify(&lagging).data, DataVerdict::Unknown(DataDoubt::NoQuorum));
}

#[test]
fn the_data_that_a_removed_member_left_behind_is_not_the_listed_members() {
    let listed_elsewhere = |old_id| {
        let situation = prod().down("m3").facts("m3", |facts| facts.data_dir.member_id = Some(old_id));
        let situation = situation.every_etcd(|etcd| {
            let mut list = etcd.members.to_vec();
            list[2].peer_urls = vec!["http://10.0.0.15:2380".to_owned()];
            etcd.members = list.into();
        });
        moved::listed_elsewhere(&situation.cluster, &situation.inventory)
    };
    assert_eq!(Vec::from_iter(listed_elsewhere(member_id(9))), [name("m3")]);
    assert!(listed_elsewhere(member_id(3)).is_empty());
}

#[test]
fn a_plan_that_undoes_another_checkouts_run_says_so() {
    let run = RunNote {
        at: at(10),
        run: "r1".to_owned(),
        who: "deploy".to_owned(),
        controller: "ci".to_owned(),
        dir: "/srv/prod/.quorate".to_owned(),
    };
    let upgrade = healthy("3.5.37").to("3.6.14");
    let declared = declared::after_run(&upgrade.cluster, &upgrade.inventory, &run, &KNOWLEDGE);
    let marker = Arc::new(HostMarker { declared, ..HostMarker::of(&first_record()) });
    let warnings = |version: &str, is_own_run: bool| {
        let mut situation = healthy("3.6.14")
            .to(version)
            .by(&["3.6.14", version])
            .every_facts(|facts| facts.data_dir.marker = Some(marker.clone()));
        let plan = situation.plan().unwrap();
        situation.inventory.identity = Some(Sources::fresh().identify(&situation).into());
        declared::undone_runs(&plan, &situation.cluster, &situation.inventory, |_| is_own_run)
    };
    let undone = format!("{:?}", warnings("3.5.37", false));
    assert!(undone.contains("undoes run r1") && undone.contains("changed the version to 3.6.14"), "{undone}");
    assert!(warnings("3.5.37", true).is_empty());
    assert!(warnings("3.6.18", false).is_empty());
}

#[test]
fn removing_a_member_undoes_its_addition_but_not_the_creation_of_the_cluster() {
    let run = RunNote {
        at: at(10),
        run: "r1".to_owned(),
        who: "deploy".to_owned(),
        controller: "ci".to_owned(),
        dir: "/ci".to_owned(),
    };
    let undone_after = |before: Situation| {
        let declared = declared::after_run(&healthy("3.5.37").cluster, &before.inventory, &run, &KNOWLEDGE);
        let marker = Arc::new(HostMarker { declared, ..HostMarker::of(&first_record()) });
        let mut situation = healthy("3.5.37").every_facts(|facts| facts.data_dir.marker = Some(marker.clone()));
        let mut plan = healthy("3.5.33").to("3.5.37").plan().unwrap();
        plan.stages = vec![StageSubject::Members];
        situation.inventory.identity = Some(Sources::fresh().identify(&situation).into());
        situation.cluster.members.pop();
        declared::undone_runs(&plan, &situation.cluster, &situation.inventory, |_| false).len()
    };
    assert_eq!(undone_after(with_members("3.5.37", 2)), 1);
    assert_eq!(undone_after(empty_hosts("3.5.37")), 0);
}
