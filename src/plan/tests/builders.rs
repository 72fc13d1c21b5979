//! Chainable changes to the fake cluster, and the plans for it.

use std::path::Path;

use crate::facts::inventory::IllHealth;
use crate::facts::inventory::*;
use crate::facts::raft::{RaftMembers, RaftProgress, Roles};
use crate::knowledge::Feature;
use crate::plan::model::{Plan, Refusal, ReleasePin};
pub use crate::plan::testing::*;
use crate::plan::{Creation, Held, Input};
use crate::runtime::Templates;
use crate::spec::model::*;
pub use crate::testing::*;
use crate::units::timestamp::time;
use crate::units::{Bytes, ClusterId, MemberId, Minor, RaftIndex, Revision, Version};
use crate::view::{Style, json_line, plan_json, refusals_json, refusals_text, verbose_plan_text};

/// A declared cluster, its observed state, and the available releases.
#[derive(Debug, Clone)]
pub struct Situation {
    pub cluster: Cluster,
    pub inventory: Inventory,
    pub releases: Vec<ReleasePin>,
    pub missing: Vec<crate::plan::MissingRelease>,
    pub held: Option<Held>,
    pub creation: Creation,
    pub interrupted: bool,
    pub until: Option<Minor>,
}

/// Returns three healthy, adopted members on one release. m2 is the leader.
pub fn healthy(running: &str) -> Situation {
    with_members(running, 3)
}

/// Like [`healthy`], with `count` members. m2 is the leader, if it exists.
pub fn with_members(running: &str, count: usize) -> Situation {
    let names: Vec<String> = (1..=count).map(|number| format!("m{number}")).collect();
    Situation {
        cluster: cluster(running, &names),
        inventory: inventory(&vec![running; count]),
        releases: vec![pin(running, "amd64")],
        missing: Vec::new(),
        held: None,
        creation: Creation::NotKnown,
        interrupted: false,
        until: None,
    }
}

/// Returns declared hosts with no trace of etcd, for the `systemd` runtime with `adopt = false`.
pub fn empty_hosts(declared: &str) -> Situation {
    Situation { inventory: empty_inventory(3), ..healthy(declared).managed() }
}

pub fn certificate(option: &str, ip_addresses: &[&str]) -> CertificateFacts {
    CertificateFacts {
        option: option.to_owned(),
        path: format!("/etc/etcd/pki/{option}.crt"),
        problem: None,
        sha256: Some(etcd_digest(option)),
        subject: "CN=etcd".to_owned(),
        validity: Some(crate::facts::inventory::Validity {
            not_before: time("2025-01-01T00:00:00Z"),
            not_after: time("2027-01-01T00:00:00Z"),
        }),
        valid_now: true,
        dns_names: Vec::new(),
        ip_addresses: ip_addresses.iter().map(|&ip| ip.to_owned()).collect(),
        server_only: false,
        not_found_by: Vec::new(),
    }
}

/// Modifiers for the spec.
impl Situation {
    /// Declares a version and makes its release available.
    pub fn to(mut self, declared: &str) -> Self {
        self.cluster.version = version(declared);
        self.releases = vec![pin(declared, "amd64")];
        self
    }

    /// Makes intermediate releases available.
    pub fn by(mut self, releases: &[&str]) -> Self {
        self.releases.extend(releases.iter().map(|release| pin(release, "amd64")));
        self
    }

    pub fn declared(mut self, change: impl FnOnce(&mut Cluster)) -> Self {
        change(&mut self.cluster);
        self
    }

    /// Sets a user and password in the spec.
    pub fn with_a_user(self) -> Self {
        let password = Password::Inline("secret".to_owned());
        self.declared(|cluster| cluster.client.login = Some(UserLogin { user: "root".to_owned(), password }))
    }

    pub fn setting(mut self, option: &str, value: &str) -> Self {
        self.cluster.settings.insert(option.to_owned(), value.to_owned());
        self
    }

    /// Sets `adopt = false`.
    pub fn managed(mut self) -> Self {
        if let Runtime::Systemd(systemd) = &mut self.cluster.runtime {
            systemd.ownership = Ownership::Managed;
        }
        self
    }

    pub fn processes(mut self) -> Self {
        self.cluster.runtime = Runtime::Process(Process { dir: "/home/me/etcd".to_owned() });
        self.every_host(|host| {
            host.unit = None;
            host.systemd = false;
        })
    }

    pub fn release_missing(mut self, why: &str) -> Self {
        self.releases.clear();
        let version = self.cluster.version.to_string();
        self.lacks_release(&version, "amd64", why)
    }

    pub fn lacks_release(mut self, release: &str, arch: &str, why: &str) -> Self {
        self.missing.push(crate::plan::MissingRelease {
            version: version(release),
            arch: arch.to_owned(),
            reason: why.to_owned(),
            was_rejected: false,
            took: Default::default(),
        });
        self
    }
}

/// Modifiers for the observed state.
impl Situation {
    pub fn view(&mut self, member: &str) -> &mut MemberView {
        let at = self.inventory.members.iter().position(|view| view.name.as_str() == member).unwrap();
        &mut self.inventory.members[at]
    }

    pub fn host(mut self, member: &str, change: impl FnOnce(&mut HostFacts)) -> Self {
        let Observed::Known(host) = &mut self.view(member).host else { panic!("the host of {member} is unreachable") };
        change(host);
        self
    }

    pub fn every_host(mut self, mut change: impl FnMut(&mut HostFacts)) -> Self {
        for view in &mut self.inventory.members {
            if let Observed::Known(host) = &mut view.host {
                change(host);
            }
        }
        self
    }

    pub fn facts(self, member: &str, change: impl FnOnce(&mut MemberFacts)) -> Self {
        self.host(member, |host| change(host.member.as_mut().unwrap()))
    }

    pub fn every_facts(self, mut change: impl FnMut(&mut MemberFacts)) -> Self {
        self.every_host(|host| host.member.iter_mut().for_each(&mut change))
    }

    pub fn unit(self, member: &str, change: impl FnOnce(&mut UnitFacts)) -> Self {
        self.host(member, |host| change(host.unit.as_mut().unwrap()))
    }

    pub fn etcd(mut self, member: &str, change: impl FnOnce(&mut EtcdFacts)) -> Self {
        let Observed::Known(etcd) = &mut self.view(member).etcd else { panic!("{member} does not respond") };
        change(etcd);
        self
    }

    pub fn every_etcd(mut self, mut change: impl FnMut(&mut EtcdFacts)) -> Self {
        for view in &mut self.inventory.members {
            if let Observed::Known(etcd) = &mut view.etcd {
                change(etcd);
            }
        }
        self
    }

    pub fn unreachable(mut self, member: &str) -> Self {
        let view = self.view(member);
        let why = format!("{}: no route to host", view.host_label);
        view.host = Observed::Unknown { why };
        view.etcd = Observed::Unknown { why: "its host is unreachable".to_owned() };
        self
    }

    /// Stops the member, leaving its data and binary unchanged.
    pub fn down(mut self, member: &str) -> Self {
        self.view(member).etcd = not_listening();
        self.host(member, |host| {
            host.processes.clear();
            if let Some(unit) = &mut host.unit {
                unit.active_state = "inactive".to_owned();
                unit.sub_state = "dead".to_owned();
                unit.main_pid = None;
            }
        })
    }

    /// Marks the previous run as interrupted.
    pub fn interrupted(mut self) -> Self {
        self.interrupted = true;
        self
    }

    /// Leaves the member as an interrupted run would: stopped, with the new binary installed.
    pub fn stopped_with_new_binary(self, member: &str) -> Self {
        let declared = self.cluster.version.to_string();
        self.down(member).with_binary(member, &declared)
    }

    /// Replaces the member's binary on disk without restarting it.
    pub fn binary_swapped(self, member: &str) -> Self {
        let declared = self.cluster.version.to_string();
        self.with_binary(member, &declared).host(member, |host| host.processes[0].exe_replaced = true)
    }

    fn with_binary(self, member: &str, release: &str) -> Self {
        self.facts(member, |facts| {
            facts.binary.version = Some(version(release));
            facts.binary.sha256 = Some(etcd_digest(release));
        })
    }

    /// Upgrades the member, leaving the cluster version unchanged.
    pub fn runs(self, member: &str, release: &str) -> Self {
        self.with_binary(member, release)
            .host(member, |host| host.processes[0].exe_sha256 = Some(etcd_digest(release)))
            .etcd(member, |etcd| etcd.server_version = version(release))
    }

    /// Enables a downgrade to `minor` in etcd.
    pub fn downgrade_enabled(self, minor: &str) -> Self {
        self.every_etcd(|etcd| {
            let reports = KNOWLEDGE.features(&etcd.server_version).has(Feature::DowngradeApi);
            etcd.downgrade_to = reports.then(|| minor.parse().unwrap());
        })
    }

    /// Sets the cluster version and the storage version, as during an upgrade or downgrade.
    pub fn cluster_at(self, minor: &str) -> Self {
        self.every_etcd(|etcd| {
            let at: Version = format!("{minor}.0").parse().unwrap();
            etcd.storage_version = etcd.storage_version.as_ref().map(|_| at.clone());
            etcd.cluster_version = Some(at);
        })
    }

    /// Makes every member report what etcd does when it has no leader.
    pub fn without_leader(self) -> Self {
        self.every_etcd(|etcd| {
            etcd.leader = None;
            etcd.unhealthy = Some(IllHealth::Reported("{\"health\": \"false\"}".to_owned()));
        })
    }

    /// Runs the member on the data of another cluster, in which it is the only member and the leader.
    pub fn in_other_cluster(self, member: &str) -> Self {
        let number = self.inventory.members.iter().position(|view| view.name.as_str() == member).unwrap() as u64;
        self.etcd(member, |etcd| {
            let mut own = etcd.members.iter().find(|listed| listed.name == member).unwrap().clone();
            own.id = MemberId(0xbad0 + number);
            etcd.cluster_id = ClusterId(0xbad + number);
            etcd.member_id = own.id;
            etcd.leader = Some(own.id);
            etcd.members = vec![own].into();
            etcd.raft_index = Some(RaftIndex(90_000));
            etcd.revision = etcd.revision.map(|_| Revision(80_000));
        })
    }

    pub fn alarm(self, kind: &str, about: usize) -> Self {
        self.every_etcd(|etcd| etcd.alarms = vec![Alarm { member: member_id(about), kind: kind.to_owned() }])
    }

    /// Adds a fourth member to every member list.
    pub fn also_listed(self, change: impl Fn(&mut ListedMember)) -> Self {
        self.every_etcd(|etcd| {
            let mut fourth = listed(4);
            change(&mut fourth);
            etcd.members.push(fourth);
        })
    }

    pub fn learner(self) -> Self {
        self.also_listed(|fourth| fourth.is_learner = true)
    }

    /// Sets an option as an argument, replacing any previous value.
    pub fn option(self, member: &str, option: &str, value: &str) -> Self {
        self.facts(member, |facts| {
            facts.options.retain(|fact| fact.name != option);
            facts.options.push(argument(option, value));
        })
    }

    pub fn option_from(self, member: &str, option: &str, value: &str, source: OptionSource) -> Self {
        self.facts(member, |facts| {
            facts.options.push(OptionFact { source, ..argument(option, value) });
        })
    }

    pub fn v2_data(self, keys: u64, snap: Bytes) -> Self {
        self.every_etcd(|etcd| etcd.v2_keys = Some(keys)).every_facts(|facts| {
            facts.data_dir.newest_snap = Some(SnapFile { size: snap, index: RaftIndex(20_002), v2_keys: false });
        })
    }
}

/// Joins wrapped lines, so that an assertion does not depend on where they break.
pub fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The plan as `-verbose` shows it. Also checks its JSON against the schema.
pub fn render_plan(plan: &Plan) -> String {
    let _ = json_line(&plan_json(plan, None));
    verbose_plan_text(plan, Style::plain(100))
}

/// Planning and its results.
impl Situation {
    pub fn plan(&self) -> Result<Plan, Vec<Refusal>> {
        self.with_input(crate::plan::testing::plan_apply)
    }

    pub fn with_input<T>(&self, decide: impl FnOnce(&Input<'_>) -> T) -> T {
        decide(&Input {
            cluster: &self.cluster,
            state_dir: Path::new("/srv/prod/.quorate"),
            modules_dir: None,
            templates: &Templates::default(),
            inventory: &self.inventory,
            knowledge: &KNOWLEDGE,
            releases: &self.releases,
            missing_releases: &self.missing,
            held: self.held.as_ref(),
            creation: self.creation,
            cut_off: self.interrupted,
            until: self.until,
        })
    }

    /// Returns the plan as text.
    #[track_caller]
    pub fn planned(&self) -> String {
        match self.plan() {
            Ok(plan) => render_plan(&plan),
            Err(refusals) => panic!("{}", refusals_text("prod", &refusals, Style::plain(100))),
        }
    }

    /// Returns the refusals as text, and asserts that their rules are exactly `rules`.
    #[track_caller]
    pub fn refused_by(&self, rules: &[&str]) -> String {
        let refusals = match self.plan() {
            Ok(plan) => panic!("{}", verbose_plan_text(&plan, Style::plain(100))),
            Err(refusals) => refusals,
        };
        let text = refusals_text("prod", &refusals, Style::plain(100));
        let _ = json_line(&refusals_json("prod", &refusals));
        let actual: Vec<&str> = refusals.iter().map(|refusal| refusal.rule.as_str()).collect();
        assert_eq!(actual, rules, "{text}");
        text
    }

    /// Asserts that the first stage only starts these members, because the rest has to wait for them.
    #[track_caller]
    pub fn starts_first(&self, expected: &[&str]) -> Plan {
        let plan = self.plan().unwrap();
        let actions: Vec<_> = plan.steps().map(|step| &step.action).collect();
        let [crate::plan::model::Action::Cluster(crate::plan::model::ClusterOp::StartTogether { members, .. })] =
            actions[..]
        else {
            panic!("{actions:?}")
        };
        assert_eq!(members.iter().map(|name| name.as_str()).collect::<Vec<_>>(), expected);
        plan
    }

    /// The stopped members exit at every start, so starting them is no cure.
    pub fn exiting_at_start(self) -> Self {
        self.every_host(|host| host.crash = Some(crate::knowledge::Crash::DatabaseDamaged))
    }

    /// Returns the refusal as text, and asserts that it is the only one.
    #[track_caller]
    pub fn refused(&self, rule: &str) -> String {
        self.refused_by(&[rule])
    }
}

/// Options in units that quorate can rewrite.
impl Situation {
    /// Every member gets these additional arguments, in a unit below /etc.
    pub fn started_with(self, args: &str) -> Self {
        self.every_facts(|facts| {
            facts.args.extend(args.split_whitespace().map(str::to_owned));
            super::settings::write_args_to_unit(facts);
        })
    }

    pub fn with_rewrites(self) -> Self {
        self.declared(|cluster| cluster.rollout.settings = SettingsPolicy::Rewrite)
    }
}

impl Situation {
    /// Returns the record of a leader whose raft has the listed members, all up to date.
    pub(crate) fn progress(&self) -> RaftProgress {
        let etcd = self.inventory.members.iter().find_map(|view| view.etcd.known()).unwrap();
        let listed = Roles { voters: etcd.members.iter().map(|entry| entry.id).collect(), ..Roles::default() };
        RaftProgress {
            leader: etcd.leader.unwrap(),
            up_to_date: listed.voters.clone(),
            behind: Default::default(),
            members: RaftMembers { counted: listed.clone(), listed },
        }
    }

    pub(crate) fn with_progress(mut self, edit: impl FnOnce(&mut RaftProgress)) -> Self {
        let mut progress = self.progress();
        edit(&mut progress);
        self.inventory.progress = Some(Observed::Known(progress));
        self
    }
}
