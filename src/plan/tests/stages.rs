//! The stages of `apply`: whatever the spec and the cluster, planning ends, and the last stage leaves no difference.

use proptest::prelude::*;
use proptest::sample::select;

use super::apply::refusals;
use super::builders::*;
use super::random;
use super::settings::write_args_to_unit;
use crate::diff::{self, Diff};
use crate::facts::auth::AuthFacts;
use crate::facts::inventory::{HostAddresses, MemberFacts, Observed};
use crate::plan::model::{Action, ClusterOp, Plan, StageSubject};
use crate::plan::preconditions::needs::NoPlan;
use crate::plan::rules::PlanRule;
use crate::spec::auth::{Auth, User};
use crate::spec::model::{Certificates, Pem, TlsMode};
use crate::spec::tls_settings;
use crate::units::Age;
use crate::view::{Style, plan_text, refusals_text};

const VERSIONS: [&str; 3] = ["3.5.37", "3.6.18", "3.7.5"];
const SETTING: &str = "heartbeat-interval";

/// How far a member has come on the way to TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tls {
    Off,
    BesideHttp,
    ForPeers,
    Required,
}

const TLS_STAGES: [Tls; 4] = [Tls::Off, Tls::BesideHttp, Tls::ForPeers, Tls::Required];

fn set_argument(facts: &mut MemberFacts, option: &str, value: &str) {
    facts.args.retain(|argument| !argument.starts_with(&format!("--{option}=")));
    facts.args.push(format!("--{option}={value}"));
    write_args_to_unit(facts);
}

/// Returns members whose options quorate can edit, with every release at hand.
fn editable(version: &str, count: usize) -> Situation {
    with_members(version, count).started_with("").with_rewrites().by(&VERSIONS)
}

impl Situation {
    fn at_tls(self, number: usize, stage: Tls) -> Self {
        let member = format!("m{number}");
        let host = address(number);
        let url = |is_tls: bool, port: u16| format!("{}://{host}:{port}", if is_tls { "https" } else { "http" });
        let peer_url = url(stage >= Tls::ForPeers, 2380);
        let client_url = url(stage == Tls::Required, 2379);
        let mut options = tls_settings(&self.cluster.runtime, false);
        options.retain(|option, _| match option.as_str() {
            "trusted-ca-file" | "client-cert-auth" => stage == Tls::Required,
            _ => stage > Tls::Off,
        });
        let listeners = match stage {
            Tls::Off | Tls::Required => client_url.clone(),
            Tls::BesideHttp | Tls::ForPeers => format!("{client_url},{}", url(true, 2379)),
        };
        options.insert("listen-client-urls".to_owned(), listeners);
        options.insert("advertise-client-urls".to_owned(), client_url);
        for option in ["listen-peer-urls", "initial-advertise-peer-urls"] {
            options.insert(option.to_owned(), peer_url.clone());
        }
        self.facts(&member, |facts| options.iter().for_each(|(option, value)| set_argument(facts, option, value)))
            .every_etcd(|etcd| {
                etcd.members
                    .iter_mut()
                    .filter(|entry| entry.name == member)
                    .for_each(|entry| entry.peer_urls = vec![peer_url.clone()])
            })
    }

    fn declaring_tls(self, mode: TlsMode) -> Self {
        let certificates = Certificates {
            key_type: Default::default(),
            ca_cert: Pem::OnHost("/ca.crt".to_owned()),
            ca_key: Pem::OnHost("/ca.key".to_owned()),
            validity: Age::from_days(365),
            renew_before: Age::from_days(30),
            trust: Vec::new(),
            names: Vec::new(),
            holds_before_reissue: false,
            peer: None,
            allow_ca_merge: false,
            update_kubeadm: false,
            tls: Some(mode),
        };
        self.declared(|cluster| cluster.certificates = Some(certificates))
    }

    /// Declares another address, which the host has beside the one in use. The state remembers that one.
    fn moving(mut self, number: usize) -> Self {
        let addresses = self.inventory.addresses.entry(name(&format!("m{number}"))).or_default();
        addresses.own.insert(address(number));
        addresses.on_host = HostAddresses::BothOnOneInterface;
        self.declared(|cluster| cluster.members[number - 1].address = address(number + 100))
    }

    fn declaring_users(mut self) -> Self {
        self.inventory.auth = Some(Observed::Known(AuthFacts::default()));
        let auth = Auth { enabled: true, users: [("app".to_owned(), User::default())].into(), ..Auth::default() };
        self.with_a_user().declared(|cluster| cluster.auth = Some(auth))
    }

    fn diff(&self) -> Diff {
        let Self { cluster, inventory, .. } = self;
        Diff::between(&diff::DiffInput { cluster, inventory, knowledge: &KNOWLEDGE, certificates: None })
    }

    #[track_caller]
    fn applied(&self) -> (Plan, Diff) {
        match self.apply_and_project(&[]).0 {
            Ok(planned) => planned,
            Err(NoPlan::Refused(refusals)) => panic!("{}", refusals_text("prod", &refusals, Style::plain(100))),
            Err(needs) => panic!("{needs:?}"),
        }
    }
}

#[derive(Debug, Clone, Copy)]
enum MemberEdit {
    Add,
    Remove,
}

/// A cluster that earlier runs may have left halfway, and edits of its spec. Quorate can make all of them.
#[derive(Debug, Clone)]
struct Pair {
    running: usize,
    declared: usize,
    tls: Tls,
    /// This many members have gone on to the next stage of TLS.
    ahead_in_tls: usize,
    declared_tls: Option<TlsMode>,
    moved: [bool; 3],
    settings: [bool; 3],
    declares_setting: bool,
    declares_users: bool,
    members: Option<MemberEdit>,
    stopped: Option<usize>,
}

fn pair() -> impl Strategy<Value = Pair> {
    let versions = (0..VERSIONS.len(), 0..VERSIONS.len());
    let tls =
        (select(TLS_STAGES.to_vec()), 0..3_usize, select(vec![None, Some(TlsMode::Optional), Some(TlsMode::Required)]));
    let members =
        (prop::option::of(select(vec![MemberEdit::Add, MemberEdit::Remove])), prop::option::weighted(0.2, 1..=3_usize));
    (versions, tls, members, any::<([bool; 3], [bool; 3], bool, bool)>()).prop_map(
        |(versions, tls, members, others)| Pair {
            running: versions.0.min(versions.1),
            declared: versions.0.max(versions.1),
            tls: tls.0,
            ahead_in_tls: if tls.2.is_some() { tls.1 } else { 0 },
            declared_tls: tls.2,
            members: members.0,
            stopped: members.1,
            moved: others.0,
            settings: others.1,
            declares_setting: others.2,
            declares_users: others.3,
        },
    )
}

impl Pair {
    fn situation(&self) -> Situation {
        let count = if self.members.is_some() { 4 } else { 3 };
        let mut situation = editable(VERSIONS[self.running], count);
        situation.cluster.version = version(VERSIONS[self.declared]);
        let next_tls = TLS_STAGES.into_iter().find(|stage| *stage > self.tls).unwrap_or(self.tls);
        for number in 1..=count {
            situation = situation.at_tls(number, if number <= self.ahead_in_tls { next_tls } else { self.tls });
        }
        for number in 1..=3 {
            if self.settings[number - 1] {
                situation = situation.facts(&format!("m{number}"), |facts| set_argument(facts, SETTING, "150"));
            }
            if self.moved[number - 1] {
                situation = situation.moving(number);
            }
        }
        if let Some(mode) = self.declared_tls {
            situation = situation.declaring_tls(mode);
        }
        if self.declares_setting {
            situation = situation.setting(SETTING, "150");
        }
        if self.declares_users {
            situation = situation.declaring_users();
        }
        situation = match self.members {
            Some(MemberEdit::Add) => {
                situation.unlisted("m4").down("m4").facts("m4", |facts| facts.data_dir.has_member = false)
            }
            Some(MemberEdit::Remove) => situation.absent("m4"),
            None => situation,
        };
        match self.stopped {
            Some(number) => situation.down(&format!("m{number}")),
            None => situation,
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    #[ignore = "full suite"]
    fn one_plan_removes_every_difference(pair in pair()) {
        let situation = pair.situation();
        let (plan, remaining) = situation.applied();
        let text = plan_text(&plan, Style::plain(120));
        prop_assert_eq!(remaining.differences().collect::<Vec<_>>(), [], "{}", text);
        prop_assert_eq!(plan.is_empty(), situation.diff().differences().next().is_none(), "{}", text);
        prop_assert_eq!(text.matches("point of no return").count(), usize::from(pair.running != pair.declared), "{}", text);
        prop_assert!(!unwrapped(&text).contains("again after this run"), "{}", text);
        for (index, warning) in plan.warnings.iter().enumerate() {
            prop_assert!(!plan.warnings[..index].contains(warning), "{}", text);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    /// Most of these clusters are broken.
    #[test]
    fn no_changes_means_no_difference(situation in random::situation()) {
        match situation.apply_and_project(&[]).0 {
            Ok((plan, remaining)) => {
                let text = plan_text(&plan, Style::plain(120));
                if text.contains("No changes") {
                    prop_assert_eq!(situation.diff().differences().count(), 0, "{}", text);
                }
                if remaining.differences().next().is_some() {
                    prop_assert!(!plan.warnings.is_empty(), "{:?} is not reported: {}", remaining, text);
                }
            }
            Err(NoPlan::Refused(refusals)) => {
                prop_assert!(!refusals.is_empty());
                prop_assert!(refusals.iter().all(|refusal| !refusal.is(PlanRule::StagesConverge)), "{:?}", refusals);
            }
            Err(needs) => panic!("{needs:?}"),
        }
    }
}

#[test]
fn everything_changes_under_one_approval() {
    let situation = editable("3.5.37", 4).moving(1).absent("m4").declaring_tls(TlsMode::Required).declaring_users();
    let (plan, _) = situation.setting(SETTING, "150").declared(|cluster| cluster.version = version("3.7.5")).applied();
    use StageSubject::{Addresses, ClientTls, Members, PeerTls, ServeTls, Users, Version};
    assert_eq!(plan.stages, [Members, Addresses, ServeTls, PeerTls, ClientTls, Version, Version, Users]);
    insta::assert_snapshot!(plan_text(&plan, Style::plain(100)));
}

#[test]
fn settings_that_undo_a_stage_are_refused() {
    let situation =
        editable("3.6.18", 3).declaring_tls(TlsMode::Required).setting("listen-client-urls", "http://0.0.0.0:2379");
    let refusals = refusals(situation.apply(&[]).0);
    assert!(refusals.iter().any(|refusal| refusal.is(PlanRule::StagesConverge)), "{refusals:?}");
}

#[test]
fn members_that_disagree_about_tls_differ_from_a_silent_spec() {
    let half = || editable("3.6.18", 3).at_tls(1, Tls::BesideHttp);
    let refusals = refusals(half().apply(&[]).0);
    assert!(refusals[0].observed.starts_with("m1 uses HTTP for peers, and HTTP and HTTPS"), "{refusals:?}");

    let (plan, _) =
        half().declared(|cluster| cluster.rollout.settings = crate::spec::model::SettingsPolicy::Keep).applied();
    let text = plan_text(&plan, Style::plain(100));
    assert!(text.contains("Nothing to apply, but") && !text.contains("No changes"), "{text}");
}

#[test]
fn an_address_for_ssh_only_is_no_difference() {
    let mut situation =
        editable("3.6.18", 3).declared(|cluster| cluster.members[0].address = "bastion.example".to_owned());
    situation = situation.facts("m2", |facts| set_argument(facts, "listen-client-urls", "http://0.0.0.0:2379"));
    let (plan, _) = situation.applied();
    assert!(!plan.finds_differences() && plan.warnings.is_empty(), "{plan:?}");
}

#[test]
fn a_stopped_member_is_started_although_the_rest_is_refused() {
    let mut situation = healthy("3.5.37").to("3.6.18").down("m1").unreachable("m3");
    situation.releases.clear();
    let (plan, _) = situation.applied();
    let actions: Vec<&Action> = plan.steps().map(|step| &step.action).collect();
    assert_eq!(
        actions,
        [&Action::Cluster(ClusterOp::StartTogether { members: vec![name("m1")], corrected: Vec::new() })]
    );
    assert!(plan.precedes_refusal && plan.finds_differences());
}

#[test]
fn a_repair_warns_of_a_member_that_it_leaves_down() {
    let situation = editable("3.6.18", 3)
        .at_tls(1, Tls::Off)
        .every_etcd(|etcd| etcd.members[0].peer_urls = vec!["http://localhost:2380".to_owned()])
        .down("m2")
        .facts("m2", |facts| facts.data_dir.has_member = false);
    let (plan, _) = situation.applied();
    assert_eq!(plan.subject(), StageSubject::MemberList);
    assert!(plan.warnings.iter().any(|note| note.observed.contains("would be refused")), "{:?}", plan.warnings);
}

#[test]
fn a_listener_on_loopback_does_not_make_tls_optional() {
    let mut situation = editable("3.6.18", 3).declaring_tls(TlsMode::Optional);
    for number in 1..=3 {
        situation = situation.at_tls(number, Tls::Required);
    }
    let listeners = "https://0.0.0.0:2379,http://127.0.0.1:2381";
    let (plan, _) = situation.every_facts(|facts| set_argument(facts, "listen-client-urls", listeners)).applied();
    let text = plan_text(&plan, Style::plain(200));
    assert!(
        text.contains("http://0.0.0.0:2379") && text.contains("+ --advertise-client-urls=http://10.0.0.11"),
        "{text}"
    );
}

#[test]
fn until_the_running_version_makes_every_change_before_the_upgrade() {
    let mut situation = editable("3.5.37", 3).declaring_tls(TlsMode::Required);
    situation.cluster.version = version("3.6.18");
    situation.until = Some("3.5".parse().unwrap());
    let (mut plan, _) = situation.applied();
    assert!(plan.stop_at("3.5".parse().unwrap()));
    assert_eq!(plan.stages, [StageSubject::ServeTls, StageSubject::PeerTls, StageSubject::ClientTls]);
}

#[test]
fn a_rollback_reports_the_settings_that_it_leaves() {
    let half_upgraded = || editable("3.4.23", 3).by(&["3.4.23"]).runs("m1", "3.5.37");
    let rollback = half_upgraded().apply(&[]).0.unwrap();
    assert!(rollback.kind.rolls_back());
    assert_eq!(rollback.differences_left, 0);

    let rollback = half_upgraded().setting(SETTING, "50").apply(&[]).0.unwrap();
    assert!(rollback.kind.rolls_back());
    assert!(rollback.differences_left > 0);
    assert!(rollback.warnings.iter().any(|warning| warning.is(PlanRule::SettingsAsDeclared)));
}
