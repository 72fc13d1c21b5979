//! Every kind of change, made after an upgrade and followed by every way back. The pair works, or is refused for a way that does.

use std::collections::BTreeMap;

use super::builders::*;
use super::restores::{backup, restore};
use super::rollback::{kept, points};
use super::settings::written;
use crate::diff::{Aspect, Diff, DiffInput};
use crate::facts::auth::AuthFacts;
use crate::facts::inventory::{MemberFacts, Observed};
use crate::facts::log_end::LogEnd;
use crate::facts::tools::{ToolFile, Tools};
use crate::facts::url_list;
use crate::formats::options::Sources;
use crate::plan::commands::apply::kinds::{ChangeKind, ORDER};
use crate::plan::commands::recover::RecoveryRequest;
use crate::plan::commands::rollback::{self, Rollback, RollbackMethod, RollbackRequest};
use crate::plan::model::ClusterOp;
use crate::plan::model::RestoreChoices;
use crate::plan::model::{Action, ClusterPart, Fate, Plan, Refusal, WayBack};
use crate::plan::preconditions::needs::{Gathered, NoPlan, Watchers};
use crate::plan::rules::PlanRule;
use crate::settings::{RequiredOptions, after_change, rewrite};
use crate::spec::auth::Auth;
use crate::units::{ClusterId, RaftIndex};
use crate::view::{Style, plan_text, refusals_text};

const OLD: &str = "3.5.33";
const PATCH: &str = "3.5.37";
const NEW: &str = "3.6.18";
/// The upgrade to 3.6 removes the first of these options, so it edits the members' files.
const OLD_OPTIONS: &str = "--enable-v2=false --snapshot-count=9000";
const MOVED_DATA: &str = "/mnt/fast/etcd";

/// A cluster, and the options that it has got since its upgrade, by member.
#[derive(Clone)]
struct Changed {
    situation: Situation,
    release: &'static str,
    options: Vec<(String, &'static str, String)>,
}

/// Returns a cluster as an upgrade to `release` leaves it. A fourth member has joined since, if there is one.
fn upgraded(release: &'static str, count: usize) -> Changed {
    let mut situation = with_members(OLD, count).started_with(OLD_OPTIONS).with_rewrites();
    for number in 1..=count {
        let member = format!("m{number}");
        let versions = (Some(&version(OLD)), &version(release));
        let edit = rewrite(&facts_of(&situation, &member), versions, &RequiredOptions::default(), &KNOWLEDGE);
        if let Some(change) = edit.change {
            situation = written(situation, &member, (OLD, release), &change);
        }
        situation = situation.runs(&member, release);
    }
    if count == 4 {
        situation = situation.host("m4", |host| host.kept_settings.clear());
    }
    let minor = version(release).minor().to_string();
    situation = kept(situation.to(release).by(&[OLD]).cluster_at(&minor), OLD);
    situation = points(situation, OLD, &[("m1", 21, 24_000), ("m3", 22, 24_100), ("m2", 23, 24_200)]);
    Changed { situation, release, options: Vec::new() }
}

fn facts_of(situation: &Situation, member: &str) -> MemberFacts {
    situation.inventory.member(&name(member)).unwrap().host.known().unwrap().member.clone().unwrap()
}

impl Changed {
    /// Sets an option as a run of `apply` does, which records the edit on the host.
    fn set(mut self, member: &str, option: &'static str, value: &str) -> Self {
        let wanted = RequiredOptions { declared: [(option.to_owned(), value.to_owned())].into(), ..Default::default() };
        let running = version(self.release);
        let edit = rewrite(&facts_of(&self.situation, member), (Some(&running), &running), &wanted, &KNOWLEDGE);
        self.situation = written(self.situation, member, (self.release, self.release), &edit.change.unwrap());
        self.options.push((member.to_owned(), option, value.to_owned()));
        self
    }

    fn declare(self, option: &'static str, value: &str) -> Self {
        let changed = NAMES.iter().fold(self, |changed, member| changed.set(member, option, value));
        changed.with(|situation| situation.setting(option, value))
    }

    fn with(self, change: impl FnOnce(Situation) -> Situation) -> Self {
        Self { situation: change(self.situation), ..self }
    }
}

/// A new kind of change does not compile until it is listed here.
fn make(kind: ChangeKind, release: &'static str) -> Changed {
    let three = upgraded(release, 3);
    match kind {
        ChangeKind::Members => upgraded(release, 4),
        ChangeKind::ExpiredCertificates | ChangeKind::Certificates => {
            three.declare("cipher-suites", "TLS_AES_128_GCM_SHA256")
        }
        ChangeKind::Urls => {
            let peer_url = format!("http://{}:2380", address(101));
            let moved =
                three.set("m1", "initial-advertise-peer-urls", &peer_url).set("m1", "listen-peer-urls", &peer_url);
            let client_url = format!("http://{}:2379", address(101));
            moved.set("m1", "advertise-client-urls", &client_url).with(|situation| {
                let situation = situation.every_etcd(|etcd| etcd.members[0].peer_urls = vec![peer_url.clone()]);
                situation.declared(|cluster| cluster.members[0].address = address(101))
            })
        }
        ChangeKind::Data => three.set("m1", "data-dir", MOVED_DATA).with(|situation| {
            let situation = situation.declared(|cluster| cluster.members[0].data_dir = Some(MOVED_DATA.to_owned()));
            situation.facts("m1", |facts| {
                MOVED_DATA.clone_into(&mut facts.data_dir.path);
                facts.data_dir.rollback_points.clear();
            })
        }),
        ChangeKind::Versions => three.declare("quota-backend-bytes", "4000000000"),
        ChangeKind::Users => three.with(|mut situation| {
            situation.inventory.auth = Some(Observed::Known(AuthFacts::default()));
            situation.with_a_user().declared(|cluster| cluster.auth = Some(Auth::default()))
        }),
        ChangeKind::Tools => three.with(|situation| {
            let tool = || ToolFile::Binary { version: Some(version(release)), has_previous: true };
            situation.every_facts(|facts| facts.binary.tools = Some(Ok(Tools { etcdctl: tool(), etcdutl: tool() })))
        }),
        // These leave the members as they are.
        ChangeKind::Clients | ChangeKind::Kubeadm | ChangeKind::Start | ChangeKind::Modes | ChangeKind::Units => three,
    }
}

fn roll_back(situation: &Situation, by: RollbackMethod, watchers: &Watchers) -> Result<Plan, Vec<Refusal>> {
    let request = RollbackRequest { to: Some(version(OLD)), by };
    let (decided, _) = situation.gathering(None, BTreeMap::new(), |input, gathered| {
        rollback::decide(
            input,
            &request,
            &Gathered { met: gathered.met.clone(), watchers: watchers.clone(), ..Gathered::default() },
        )
    });
    match decided {
        Ok(Rollback::Plan(plan)) => Ok(*plan),
        Err(NoPlan::Refused(refusals)) => Err(refusals),
        other => panic!("{other:?}"),
    }
}

fn go_back(way: WayBack, situation: &Situation) -> Result<Plan, Vec<Refusal>> {
    let at_old_version = situation.clone().to(OLD).by(&[NEW]);
    let members: Vec<String> = situation.cluster.members.iter().map(|member| member.name.to_string()).collect();
    match way {
        WayBack::Rollback => roll_back(situation, RollbackMethod::Swap, &Watchers::default()),
        WayBack::Points => roll_back(situation, RollbackMethod::Points, &Watchers::default()),
        WayBack::Downgrade => at_old_version.apply(&[]).0.map_err(|no_plan| match no_plan {
            NoPlan::Refused(refusals) => refusals,
            needs @ NoPlan::Needs(_) => panic!("{needs:?}"),
        }),
        WayBack::Restore => restore(at_old_version, backup(OLD)).plan(),
        WayBack::Recovery => {
            let down = members.iter().fold(situation.clone(), |situation, member| situation.down(member));
            let index = RaftIndex(90);
            let log =
                LogEnd { member_id: member_id(1), cluster_id: ClusterId(0xc0ff_ee00), commit: index, last: index };
            down.recovery(&RecoveryRequest { logs: [(name("m1"), log)].into(), ..RecoveryRequest::default() })
        }
        WayBack::Rebuild => {
            let empty =
                members.iter().fold(at_old_version.managed(), |situation, member| situation.off_its_host(member));
            restore(empty, backup(OLD)).plan()
        }
    }
}

/// Returns the member as it starts at the end of the plan.
fn after(plan: &Plan, today: &MemberFacts, member: &str) -> MemberFacts {
    let mut facts = today.clone();
    facts.binary.version = Some(plan.summary.to.clone());
    if let Some(create) = plan.creation_of(&name(member)) {
        facts.options = Sources { args: create.args.clone(), environment: Vec::new() }.options(None, &KNOWLEDGE);
        return facts;
    }
    for step in plan.steps().filter(|step| step.action.subject() == Some(&name(member))) {
        let change = match &step.action {
            Action::Member(turn) => &turn.settings,
            Action::ReplaceData(swap) | Action::RevertData(swap) => &swap.replacement.settings,
            _ => continue,
        };
        if let Some(change) = change {
            facts = after_change(&facts, change, &plan.summary.to, &KNOWLEDGE).unwrap();
        }
    }
    facts
}

fn check_pair(kind: ChangeKind, way: WayBack) -> Result<(), String> {
    let Changed { situation, options, .. } = make(kind, if way == WayBack::Rollback { PATCH } else { NEW });
    // The points have the member list, and lie beside the old data directory.
    let must_be_refused =
        way == WayBack::Points && matches!(kind, ChangeKind::Members | ChangeKind::Urls | ChangeKind::Data);
    let plan = match go_back(way, &situation) {
        Ok(_) if must_be_refused => return Err("it is not refused".to_owned()),
        Ok(plan) => plan,
        // That way is among the pairs too.
        Err(refusals) if must_be_refused && refusals.iter().all(|it| it.joined_fix().contains("quorate restore")) => {
            return Ok(());
        }
        Err(refusals) => return Err(refusals_text("prod", &refusals, Style::plain(120))),
    };
    let text = plan_text(&plan, Style::plain(120));
    let mut result =
        situation.clone().to(&plan.summary.to.to_string()).cluster_at(&plan.summary.to.minor().to_string());
    for member in situation.cluster.members.iter().map(|member| member.name.as_str()) {
        let facts = after(&plan, &facts_of(&situation, member), member);
        for (_, option, value) in options.iter().filter(|(changed, ..)| changed == member) {
            let is_listener = option.starts_with("listen-") && way == WayBack::Rebuild;
            if !is_listener && url_list::value(&facts, option) != Some(value) {
                return Err(format!("{member} loses {option}={value}:\n{text}"));
            }
        }
        if let Some(option) = facts.options.iter().find(|option| !KNOWLEDGE.has_flag(&option.name, &plan.summary.to)) {
            return Err(format!("{member} would not start with {}:\n{text}", option.name));
        }
        result = result.facts(member, |own| *own = facts).runs(member, &plan.summary.to.to_string());
    }
    // The plan of a rebuild on managed hosts is that of a restore.
    if way != WayBack::Rebuild {
        let Situation { cluster, inventory, .. } = &result;
        let diff = Diff::between(&DiffInput { cluster, inventory, knowledge: &KNOWLEDGE, certificates: None });
        if let Some(left) = diff.differences().find(|difference| difference.aspect != Aspect::Users) {
            return Err(format!("{left:?} is left:\n{text}"));
        }
        if plan.way_back() != Some(way) || !text.contains("Stays:") {
            return Err(format!("the plan does not show what stays:\n{text}"));
        }
    }
    let expected = match (kind, way) {
        (ChangeKind::Users, WayBack::Restore | WayBack::Points) => (ClusterPart::Users, Fate::Stays),
        (ChangeKind::Users, _) if way.rewinds_data() => (ClusterPart::Users, Fate::AsDeclared),
        (ChangeKind::Tools, WayBack::Rollback | WayBack::Points | WayBack::Restore) => {
            (ClusterPart::Tools, Fate::GoesBack)
        }
        _ => (ClusterPart::Paths, Fate::Stays),
    };
    if plan.fate_of(expected.0) == expected.1 { Ok(()) } else { Err(format!("expected {expected:?}:\n{text}")) }
}

#[test]
fn every_change_after_an_upgrade_survives_every_way_back() {
    let mut failures = String::new();
    for kind in ORDER {
        for way in WayBack::ALL {
            if let Err(why) = check_pair(kind, way) {
                failures.push_str(&format!("== {kind:?}, then {way:?}: {why}\n"));
            }
        }
    }
    assert!(failures.is_empty(), "{failures}");
}

#[test]
fn no_way_back_takes_trust_addresses_or_paths_back() {
    for option in
        ["trusted-ca-file", "client-cert-auth", "peer-crl-file", "tls-min-version", "listen-client-urls", "wal-dir"]
    {
        for way in WayBack::ALL {
            assert_ne!(way.fate_of(ClusterPart::of_option(option)), Fate::GoesBack, "{option} in {way:?}");
        }
    }
}

#[test]
fn an_option_that_the_upgrade_has_dropped_comes_back_beside_later_ones() {
    let Changed { situation, .. } = make(ChangeKind::Versions, NEW);
    let plan = go_back(WayBack::Points, &situation).unwrap();
    let facts = after(&plan, &facts_of(&situation, "m1"), "m1");
    assert_eq!(url_list::value(&facts, "enable-v2"), Some("false"));
    assert_eq!(url_list::value(&facts, "quota-backend-bytes"), Some("4000000000"));
}

#[test]
fn trust_that_came_with_the_upgrade_stays() {
    let mut situation = upgraded(NEW, 3).declare("client-cert-auth", "true").situation;
    situation = situation.every_host(|host| host.kept_settings.iter_mut().for_each(|note| note.binary_stayed = false));
    let plan = go_back(WayBack::Points, &situation).unwrap();
    assert_eq!(url_list::value(&after(&plan, &facts_of(&situation, "m1"), "m1"), "client-cert-auth"), Some("true"));
}

#[test]
fn an_argument_that_the_old_version_lacks_is_refused() {
    let situation = upgraded(NEW, 3).declare("discovery-token", "x").situation;
    for way in [WayBack::Points, WayBack::Restore] {
        let refusals = go_back(way, &situation).unwrap_err();
        assert!(
            refusals.iter().all(|it| it.is(PlanRule::GoesBack) && it.observed.contains("discovery-token")),
            "{refusals:?}"
        );
    }
}

#[test]
fn rollback_points_bump_the_revision_and_keep_the_holdings() {
    let situation = upgraded(NEW, 3).situation;

    let watchers = |bump_revision, is_kubernetes| Watchers {
        choices: RestoreChoices { bump_revision, ..RestoreChoices::default() },
        is_kubernetes,
        has_leases: true,

        ..Watchers::default()
    };
    let planned = |watchers: &Watchers| roll_back(&situation, RollbackMethod::Points, watchers);
    let open = |mut plan: Plan| {
        plan.accept(&Default::default());
        plan.open_rules().iter().map(ToString::to_string).collect::<Vec<_>>()
    };

    let ordinary = planned(&watchers(None, false)).unwrap();
    assert_eq!(ordinary.revision_bump(), Some(10_000_000));
    assert_eq!(ordinary.fate_of(ClusterPart::Revisions), Fate::Bumped);
    assert_eq!([ClusterPart::Leases, ClusterPart::Users].map(|part| ordinary.fate_of(part)), [Fate::Stays; 2]);
    assert_eq!(open(ordinary), [""; 0]);
    assert_eq!(planned(&watchers(None, true)).unwrap().revision_bump(), Some(1_000_000_000));
    assert_eq!(planned(&watchers(Some(0), false)).unwrap().revision_bump(), None);
}

#[test]
fn todays_data_is_read_after_the_stop_and_carried_over_before_any_start() {
    let situation = upgraded(NEW, 3).situation;
    let mut plan = roll_back(&situation, RollbackMethod::Points, &Watchers::default()).unwrap();
    let effects: Vec<String> =
        plan.operations().map(|operation| crate::journal::OperationRef::new(None, operation).effect).collect();
    let order =
        ["backup", "stop-all", "carry-over", "replace-data", "start-together", "final-backup", "end-replacement"];
    assert!(order.map(|name| effects.iter().position(|effect| effect == name).unwrap()).is_sorted(), "{effects:?}");

    assert!(!plan.lacks_carry_over());
    plan.rungs[0].steps.retain(|step| !matches!(step.action, Action::Cluster(ClusterOp::CarryOver(_))));
    assert!(plan.lacks_carry_over());
}
