//! The scenario that a seed selects: the cluster, the upgrade path, the spec's settings, the faults and their timing,
//! and where the controllers die.

use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use crate::knowledge::{Feature, KeySpace, MixedRollback};
use crate::plan::model::{PinnedBinary, ReleasePin};
use crate::sim::choices::Choice;
use crate::sim::faults::{self, Fault};
use crate::sim::history::History;
use crate::sim::invariants::Invariants;
use crate::sim::member::Member as ModelMember;
use crate::sim::member_list::Roster;
use crate::sim::raft::Data;
use crate::sim::rng::Rng;
use crate::sim::world::{MAX_MEMBERS, MemberNo, Release, ReleaseNo, TICK, World};
use crate::sim::{Trial, Work, settings};
use crate::spec::model::{
    Become, Cluster, Connection, HoldPoint, Member, OnFailure, Process, Rollout, Runtime, SettingsPolicy, Toggle,
};
use crate::testing::{self, KNOWLEDGE};
use crate::units::{Bytes, MemberName, Minor, Span, Version};

/// The size of every member's data directory.
pub const DATA_SIZE: Bytes = Bytes::mebi(169);

/// An older patch release and the latest one, for each minor version that has more than one.
static MINOR_RELEASES: LazyLock<Vec<[Release; 2]>> = LazyLock::new(|| {
    let line = |minor: &Minor| {
        let latest = KNOWLEDGE.latest(*minor)?.clone();
        let older = Version::new(minor.major(), minor.number(), latest.patch().checked_sub(1)?);
        Some([release(&older), release(&latest)])
    };
    KNOWLEDGE.minors().iter().filter_map(line).collect()
});

fn release(version: &Version) -> Release {
    let features = KNOWLEDGE.features(version);
    Release {
        version: version.clone(),
        digest: testing::etcd_digest(&version.to_string()),
        move_leader: features.has(Feature::MoveLeader),
        hands_over_at_stop: features.has(Feature::HandsOverAtStop),
        hash_kv: features.has(Feature::HashKv),
        v3: features.has(Feature::V3Api),
        pre_vote: features.has(Feature::PreVoteByDefault),
        false_on_alarm: features.has(Feature::HealthFalseOnAlarm),
        applied_index: features.has(Feature::AppliedIndexInStatus),
        storage_version: features.has(Feature::StorageVersion),
        downgrade_api: features.has(Feature::DowngradeApi),
        learners: features.has(Feature::Learners),
    }
}

/// Whether faults are injected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Weather {
    /// Faults, controller crashes and concurrent controllers.
    Rough,
    /// No faults.
    Calm,
}

pub struct Scenario {
    pub work: Work,
    pub cluster: Cluster,
    /// The versions that are declared, in order.
    pub targets: Vec<ReleaseNo>,
    /// The members that `-replace` names.
    pub replace: Vec<MemberName>,
    /// One pin for each release.
    pub pins: Vec<ReleasePin>,
    /// The instruction at which the controller dies in the upgrade that precedes a rollback trial.
    pub upgrade_dies_at: Option<u32>,
    /// Faults that start only with the rollback, restore or membership change.
    pub later_faults: Vec<Fault>,
    /// For each attempt while faults are active, the instruction at which the controller dies.
    pub crash_points: Vec<Option<u32>>,
    /// Whether plans are saved and applied later.
    pub saves_plans: bool,
    /// Whether the backup has v2 keys as well as v3 keys.
    pub saves_v2: bool,
    /// Whether systemd runs the members.
    pub is_supervised: bool,
    /// The hosts are sent whole turns.
    pub is_far: bool,
}

/// Draws a scenario and its initial world.
pub fn draw(trial: &Trial) -> (Scenario, World) {
    let Trial { seed, weather, history, work, .. } = *trial;
    let mut rng = Rng::new(seed);
    rng.choices.stored = trial.choices;
    let is_multi_version = work == Work::Climb;
    let mut members = rng.choose(Choice::Members, |rng| member_count(rng, work));
    let (versions, targets): (Vec<Version>, Vec<ReleaseNo>) = rng.choose(Choice::Releases, |rng| {
        let (releases, targets) = releases_and_targets(rng, work);
        (releases.into_iter().map(|release| release.version).collect(), targets)
    });
    let releases: Vec<Release> = versions.iter().map(release).collect();
    let changes_members = matches!(work, Work::Add | Work::Remove | Work::Replace | Work::Recover);
    if changes_members && (releases.len() > 1 || !releases[0].learners) {
        members = members.max(3);
    }
    let runs = if work == Work::Descent { releases.len() - 1 } else { 0 };
    let mut cluster = cluster(&rng.choose(Choice::Policy, Policy::draw), members, &releases[targets[0]].version);
    if is_multi_version || work == Work::Descent {
        cluster.via = releases.iter().map(|release| (release.version.minor(), release.version.clone())).collect();
    }
    let pins = releases.iter().map(pin).collect();
    let mut upgrade_dies_at = None;
    let mut saves_v2 = false;
    if work == Work::Restore {
        let first = &releases[0].version;
        saves_v2 = KNOWLEDGE.restore_rule(KeySpace::V2, first, first).is_some() && rng.chance(Choice::SavesV2, 50);
    }
    if work == Work::Rollback {
        cluster.rollback_points.enabled = toggle(rng.chance(Choice::KeepsPoints, 97));
        upgrade_dies_at = rng.choose(Choice::UpgradeDiesAt, |rng| {
            rng.percent(50).then(|| u32::try_from(rng.between(20, 220)).unwrap_or(0))
        });
    }
    let mut crash_points = Vec::new();
    let mut faults = Vec::new();
    if weather == Weather::Rough {
        crash_points = rng.choose(Choice::CrashPoints, draw_crash_points);
        faults = rng.choose(Choice::Faults, |rng| draw_faults(rng, members, targets[0]));
    }
    let saves_plans = rng.chance(Choice::SavesPlans, 20);
    let settings = rng.choose(Choice::Settings, |_| match work {
        Work::Descent => settings::draw_for_downgrade(seed, &releases),
        _ => settings::draw(seed, &releases),
    });
    let awaits_evidence = rng.choose(Choice::AwaitsEvidence, |_| seed % 4 == 1);
    let is_far = rng.choose(Choice::IsFar, |_| seed % 3 == 1);
    if work == Work::Descent || !settings.is_empty() {
        cluster.rollout.settings = SettingsPolicy::Rewrite;
    }
    let mut world = world(rng, (members, runs), releases, &cluster, (History::new(history), settings));
    world.declared = targets[0];
    world.installing = targets[0];
    world.may_reverse = matches!(work, Work::Rollback | Work::Descent);
    let mut later_faults = Vec::new();
    match work {
        Work::Upgrade | Work::Climb | Work::Descent => world.faults = faults,
        Work::Rollback | Work::Restore | Work::Add | Work::Remove | Work::Replace | Work::Recover | Work::Move => {
            later_faults = faults
        }
    }
    if awaits_evidence {
        cluster.rollout.soak = Span::default();
        cluster.rollout.awaits_evidence = true;
    }
    let is_supervised = matches!(cluster.runtime, Runtime::Systemd(_));
    (
        Scenario {
            work,
            is_supervised,
            is_far,
            cluster,
            targets,
            replace: Vec::new(),
            pins,
            upgrade_dies_at,
            crash_points,
            later_faults,
            saves_plans,
            saves_v2,
        },
        world,
    )
}

fn member_count(rng: &mut Rng, work: Work) -> usize {
    match work {
        Work::Upgrade | Work::Climb => rng.pick(&[1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5, 7]),
        Work::Rollback | Work::Restore | Work::Descent | Work::Move => rng.pick(&[3, 3, 3, 4, 5, 7]),
        Work::Add => rng.pick(&[1, 1, 2, 3, 3, 3, 4, 5]),
        Work::Remove => rng.pick(&[2, 3, 3, 4, 4, 5, 5, 5]),
        Work::Replace | Work::Recover => rng.pick(&[2, 3, 3, 3, 3, 4, 5, 5]),
    }
}

fn releases_and_targets(rng: &mut Rng, work: Work) -> (Vec<Release>, Vec<ReleaseNo>) {
    match work {
        Work::Upgrade | Work::Climb => ladder(rng, work == Work::Climb),
        Work::Rollback | Work::Restore => one_rung(rng),
        Work::Descent => downgrade_path(rng),
        Work::Move => {
            let newer: Vec<_> = MINOR_RELEASES.iter().filter(|[_, latest]| latest.learners).collect();
            (vec![newer[rng.index(newer.len())][1].clone()], vec![0])
        }
        Work::Add | Work::Remove | Work::Replace | Work::Recover => {
            let releases = membership_releases(rng, work != Work::Recover);
            let declared = releases.len() - 1;
            (releases, vec![declared])
        }
    }
}

/// Draws an instruction for each controller that dies, or `None` for one that ends normally.
fn draw_crash_points(rng: &mut Rng) -> Vec<Option<u32>> {
    let controllers = rng.below(5);
    (0..controllers).map(|_| rng.percent(75).then(|| u32::try_from(rng.below(160)).unwrap_or(0))).collect()
}

fn draw_faults(rng: &mut Rng, members: usize, new: ReleaseNo) -> Vec<Fault> {
    let max_faults = if rng.percent(20) { 0 } else { 8 };
    let count = rng.below(max_faults + 1);
    (0..count).map(|_| faults::draw(rng, members, new)).collect()
}

/// Returns whether a binary swap can roll back the rung from this minor version. The model has no v2 members API, so
/// rungs that roll back by leaving and rejoining the cluster are not drawn.
fn allows_binary_rollback(at: usize) -> bool {
    let minor = |at: usize| Some(MINOR_RELEASES.get(at)?[1].version.minor());
    let rung = minor(at).zip(minor(at + 1)).and_then(|(from, to)| KNOWLEDGE.rung(from, to));
    rung.is_some_and(|rung| rung.rollback.mixed == MixedRollback::SwapBinary)
}

/// Draws the release that runs during a membership change, mostly one with learners, and sometimes one to upgrade to.
fn membership_releases(rng: &mut Rng, may_upgrade: bool) -> Vec<Release> {
    let learners = rng.percent(80);
    let fits = |at: &usize| MINOR_RELEASES[*at][1].v3 && MINOR_RELEASES[*at][1].learners == learners;
    let at = rng.pick(&(0..MINOR_RELEASES.len()).filter(fits).collect::<Vec<_>>());
    let end = if rng.percent(20) && may_upgrade && allows_binary_rollback(at) { at + 1 } else { at };
    MINOR_RELEASES[at..=end].iter().map(|[_, latest]| latest.clone()).collect()
}

/// Draws two adjacent minor versions between which members can be rolled back.
fn one_rung(rng: &mut Rng) -> (Vec<Release>, Vec<ReleaseNo>) {
    let starts: Vec<usize> = (0..MINOR_RELEASES.len() - 1).filter(|at| allows_binary_rollback(*at)).collect();
    let start = starts[rng.index(starts.len())];
    (vec![MINOR_RELEASES[start][1].clone(), MINOR_RELEASES[start + 1][1].clone()], vec![1])
}

/// Draws the releases of a downgrade, lowest first. The members run the last one, and the first is declared.
fn downgrade_path(rng: &mut Rng) -> (Vec<Release>, Vec<ReleaseNo>) {
    let minor = |at: &usize| MINOR_RELEASES[*at][1].version.minor();
    let has_downgrade = |at: &usize| KNOWLEDGE.rung_down_from(minor(at)).is_some();
    let starts: Vec<usize> = (0..MINOR_RELEASES.len()).filter(has_downgrade).collect();
    let start = starts[rng.index(starts.len())];
    let mut lowest = start;
    while has_downgrade(&lowest) && (lowest == start || rng.percent(40)) {
        lowest -= 1;
    }
    (MINOR_RELEASES[lowest..=start].iter().map(|[_, latest]| latest.clone()).collect(), vec![0])
}

/// Draws the releases of an upgrade path, starting with the running one, and the versions to declare in order.
fn ladder(rng: &mut Rng, is_multi_version: bool) -> (Vec<Release>, Vec<ReleaseNo>) {
    let start = rng.index(MINOR_RELEASES.len());
    let [older, latest] = &MINOR_RELEASES[start];
    let rungs = if is_multi_version { rng.pick(&[2, 3, 4, 5]) } else { rng.pick(&[0, 1, 1, 1, 1, 1, 2]) };
    let mut releases = Vec::new();
    if rungs == 0 || rng.percent(20) {
        releases.push(older.clone());
    }
    if releases.is_empty() || rungs == 0 {
        releases.push(latest.clone());
    }
    for up in (1..=rungs).take_while(|up| allows_binary_rollback(start + up - 1)) {
        if let Some([_, latest]) = MINOR_RELEASES.get(start + up) {
            releases.push(latest.clone());
        }
    }
    if releases.len() == 1 {
        releases = vec![older.clone(), latest.clone()];
    }
    let targets = if is_multi_version { vec![releases.len() - 1] } else { (1..releases.len()).collect() };
    (releases, targets)
}

fn pick_duration(rng: &mut Rng, seconds: &[u64]) -> Span {
    Span::from_secs(rng.pick(seconds))
}

fn toggle(on: bool) -> Toggle {
    if on { Toggle::On } else { Toggle::Off }
}

/// Returns the block of a member on this host.
pub fn declared_member(name: MemberName, no: MemberNo) -> Member {
    Member { connection: Connection::Local { become_: Become::No }, ..testing::declared_member(name, no + 1) }
}

/// What varies in the spec.
#[derive(Serialize, Deserialize)]
struct Policy {
    has_systemd: bool,
    soak: Span,
    pauses: bool,
    rolls_back: bool,
    ready_timeout: Span,
    stop_timeout: Span,
    version_timeout: Span,
    catch_up_timeout: Span,
    gate_timeout: Span,
    v2_settle: Span,
    compares_hashes: bool,
    keeps_points: bool,
    points_fit: bool,
}

impl Policy {
    fn draw(rng: &mut Rng) -> Self {
        Self {
            has_systemd: rng.percent(70),
            soak: pick_duration(rng, &[0, 1, 3, 10]),
            pauses: rng.percent(15),
            rolls_back: rng.percent(85),
            ready_timeout: pick_duration(rng, &[6, 12, 30]),
            stop_timeout: pick_duration(rng, &[5, 10, 30]),
            version_timeout: pick_duration(rng, &[10, 20, 40]),
            catch_up_timeout: pick_duration(rng, &[5, 15, 40]),
            gate_timeout: pick_duration(rng, &[4, 10, 30]),
            v2_settle: pick_duration(rng, &[5]),
            compares_hashes: rng.percent(70),
            keeps_points: rng.percent(90),
            points_fit: rng.percent(95),
        }
    }
}

fn cluster(policy: &Policy, members: usize, declared: &Version) -> Cluster {
    let mut cluster = testing::cluster(&declared.to_string(), &[]);
    cluster.members = (0..members).map(|no| declared_member(name(no), no)).collect();
    if !policy.has_systemd {
        cluster.runtime = Runtime::Process(Process { dir: "/home/me/etcd".to_owned() });
    }
    cluster.rollout = Rollout {
        soak: policy.soak,
        hold_before: policy.pauses.then_some(HoldPoint::NoReturn),
        on_failure: if policy.rolls_back { OnFailure::RollbackMember } else { OnFailure::Halt },
        ready_timeout: policy.ready_timeout,
        stop_timeout: policy.stop_timeout,
        version_timeout: policy.version_timeout,
        catch_up_timeout: policy.catch_up_timeout,
        gate_timeout: policy.gate_timeout,
        v2_settle: policy.v2_settle,
        compare_hashes: toggle(policy.compares_hashes),
        ..cluster.rollout
    };
    cluster.rollback_points.enabled = toggle(policy.keeps_points);
    if !policy.points_fit {
        cluster.rollback_points.max_size = Bytes::mebi(100);
    }
    cluster
}

/// How fast the cluster works, as the fields of [`World`] describe it.
#[derive(Serialize, Deserialize)]
struct Pace {
    rate: usize,
    slow_rate: usize,
    scale: u64,
    writes: u64,
    has_much_v2_data: bool,
}

impl Pace {
    fn draw(rng: &mut Rng) -> Self {
        Self {
            rate: rng.pick(&[4, 20, 100]),
            slow_rate: rng.pick(&[0, 0, 1]),
            scale: rng.pick(&[1, 50, 300]),
            writes: rng.pick(&[5, 30, 70]),
            has_much_v2_data: rng.percent(15),
        }
    }
}

pub fn name(number: usize) -> MemberName {
    // The letter m followed by digits is a valid name.
    format!("m{}", number + 1).parse().unwrap_or_else(|_| unreachable!())
}

fn pin(release: &Release) -> ReleasePin {
    ReleasePin {
        version: release.version.clone(),
        arch: "amd64".to_owned(),
        source: "file:///releases".to_owned(),
        archive_sha256: None,
        checked: crate::units::Verification::Pinned,
        binaries: [("etcd".to_owned(), PinnedBinary { sha256: release.digest, size: Bytes(17_000_000) })].into(),
    }
}

fn world(
    mut rng: Rng,
    (members, runs): (usize, ReleaseNo),
    releases: Vec<Release>,
    cluster: &Cluster,
    (history, settings): (History, String),
) -> World {
    let minor = releases[runs].version.minor();
    let systemd = matches!(cluster.runtime, Runtime::Systemd(_));
    let points = &cluster.rollback_points;
    let mut data = Data::new(minor);
    data.log[0].list = Roster::founders(members);
    // There has been no raft snapshot since the upgrade from the previous minor version.
    data.oldest_format = KNOWLEDGE.previous_minor(minor).or(Some(minor));
    for id in 1..=rng.choose(Choice::Keys, |rng| rng.between(2, 30)) {
        data.put(u32::try_from(id).unwrap_or(0));
    }
    let acknowledged = (data.log.len(), data.last().revision, data.last().digest);
    let member = |number: usize, rng: &mut Rng| {
        let mut member = ModelMember::new(number, name(number), runs, data.clone());
        member.settings.text.clone_from(&settings);
        member.unit_enabled = systemd && rng.chance(Choice::UnitIsEnabled, 85);
        member.restarts = systemd && rng.chance(Choice::UnitRestarts, 70);
        member
    };
    let founders = (0..members).map(|number| member(number, &mut rng)).collect();
    let pace = rng.choose(Choice::Pace, Pace::draw);
    let mut world = World {
        now: 0,
        members: founders,
        changes_members: false,
        moves_members: false,
        learners_respond_early: false,
        shows_join_options: false,
        releases,
        ladder: KNOWLEDGE.minors().to_vec(),
        added_voters: 0,
        added_learners: 0,
        moved: [false; MAX_MEMBERS],
        mute_until: [0; MAX_MEMBERS],
        deaf_until: [0; MAX_MEMBERS],
        cut_until: [0; MAX_MEMBERS],
        port_closed_until: [0; MAX_MEMBERS],
        link_down_until: 0,
        has_lost_locks: false,
        awake_run: None,
        mutation: None,
        loses_next: [None; MAX_MEMBERS],
        version_hidden_until: [0; MAX_MEMBERS],
        slow_until: [0; MAX_MEMBERS],
        rate: pace.rate,
        slow_rate: pace.slow_rate,
        scale: pace.scale,
        writes: pace.writes,
        v2_size: if pace.has_much_v2_data { Bytes::mebi(60) } else { Bytes(12_000) },
        alarm: None,
        handing_over: false,
        written: 100,
        pending: std::collections::VecDeque::new(),
        acknowledged,
        backups: Vec::new(),
        next_backup_fails: false,
        may_reverse: false,
        preflight_rejects: false,
        declared: 0,
        installing: 0,
        suspended_for: 0,
        stop_requested: false,
        second_controller: false,
        injected: 0,
        faults: Vec::new(),
        outages: 0,
        instructions: 0,
        invariants: Invariants {
            points_expected: points.enabled == Toggle::On && points.max_size >= DATA_SIZE,
            ..Invariants::default()
        },
        history,
        rng,
    };
    for no in 0..members {
        world.start(no);
    }
    // Enough time for a start, an election and one version check.
    world.advance(80 * TICK);
    world
}
