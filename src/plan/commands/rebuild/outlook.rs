//! Whether a backup could be restored today: onto the hosts as they are, and after the loss of all of them.

use super::{NewHost, RebuildInput, prepare};
use crate::erased::{CollectMap as _, Order as _};
use crate::facts::identity::{BackupFlaw, KnownBackup};
use crate::facts::setup::{ClusterSetup, FileContent, MemberSetup};
use crate::plan::base::findings::Findings;
use crate::plan::commands::restore::{self, RestoreInput};
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, Pem};
use crate::units::{Fix, Problem, Timestamp, fix, quorate};

#[derive(Debug, Clone, Default)]
pub(crate) struct RestoreOutlook {
    pub in_place: Vec<Problem>,
    pub on_empty_hosts: Vec<Problem>,
    /// What the clients need besides the backup. No backup can include it, so it is only advice.
    pub kept_elsewhere: Vec<Problem>,
}

/// Plans both restores without their releases, so that nothing is downloaded.
pub(crate) fn of(from: &RestoreInput<'_>, recorded: &ClusterSetup, now: Timestamp) -> RestoreOutlook {
    let expected = format!("backup {} can be restored", from.backup.id);
    let mut refusals = restore::plan(from).err().unwrap_or_default();
    refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable));
    refusals.order();
    refusals.dedup_by(|next, kept| next.rule == kept.rule);
    let in_place = refusals.iter().map(|refusal| {
        let member = refusal.member.as_ref().map(|member| format!(" for {member}")).unwrap_or_default();
        let observed = format!("a restore would be refused{member}: {}", refusal.observed);
        Problem::new(&expected, observed).about(&refusal.rule).fix(refusal.joined_fix())
    });
    let is_kubernetes = from.backup.v3.as_ref().is_some_and(|v3| v3.kubernetes);
    let gaps = gaps(from.input.cluster, recorded, is_kubernetes, now).into_iter();
    RestoreOutlook {
        in_place: in_place.collect(),
        on_empty_hosts: gaps.map(|gap| gap.expected(format!("{expected} on empty hosts"))).collect(),
        kept_elsewhere: Vec::new(),
    }
}

/// Returns the problem of a backup that no good one follows, if it has a flaw.
pub(crate) fn flawed(backup: &KnownBackup) -> Option<Problem> {
    let id = &backup.id;
    let (what, fix) = match backup.flaw? {
        BackupFlaw::Damaged => {
            ("is damaged", fix!("run ", quorate!("backup"), ", and find out what has changed the store"))
        }
        BackupFlaw::Contradicted => (
            "differs from another member's data",
            fix!("replace the member that has the wrong data, then run ", quorate!("backup")),
        ),
    };
    let observed = format!("backup {id} {what}, and no newer one is good");
    Some(Problem::new("the newest backup is sound", observed).about("flaw").fix(fix))
}

/// A backup skips its test restore if only a host has the programs for it, and the controller has no sandbox.
pub(crate) fn untested(id: &str) -> Problem {
    let rule = &PlanRule::HostPrograms.definition().rule;
    let observed = format!("backup {id} was only verified by its hash, although the spec asks for a test restore");
    Problem::new(format!("backup {id} can be restored"), observed).about(rule.name).fix((rule.fix)())
}

/// Another tool restores such a cluster, so only the files that it needs for that are checked.
pub(crate) fn of_external(cluster: &Cluster, recorded: &ClusterSetup, needs_server_token: bool) -> RestoreOutlook {
    let mut gaps = missing_files(cluster, recorded);
    if needs_server_token && !recorded.values().any(MemberSetup::has_server_token) {
        let observed =
            "the newest backup lacks the server token of k3s or RKE2, without which it cannot be restored on new hosts";
        let fix = fix!(
            include_keys(cluster),
            ". That needs a `connection` block with root on the servers. Otherwise keep a copy of server/token from \
             their data directory"
        );
        gaps.push(Problem::observed(observed).about("token").fix(fix));
    }
    let expected = "the newest backup can be restored on empty hosts";
    let on_empty_hosts = gaps.into_iter().map(|gap| gap.expected(expected)).collect();
    RestoreOutlook { on_empty_hosts, ..RestoreOutlook::default() }
}

/// For k3s on an external etcd, whose servers are other hosts.
pub(crate) fn token_of_clients() -> Problem {
    let observed = "the newest backup lacks the server token of k3s, without which new servers cannot use its data";
    Problem::new("k3s can be rebuilt on the newest backup", observed)
        .about("token")
        .fix("keep a copy of /var/lib/rancher/k3s/server/token from one of its servers")
}

pub(crate) fn outdated_record(run: &str) -> Problem {
    let observed = format!("run {run} may have changed the members' files, and the store has no later record of them");
    Problem::new("a rebuild installs the members as they run now", observed).about("setup").fix(new_backup(""))
}

fn new_backup(first: &str) -> Fix {
    fix!("{first}run ", quorate!("backup"))
}

fn include_keys(cluster: &Cluster) -> Fix {
    match cluster.backup.include_keys {
        true => new_backup("make sure that quorate can read these files and that they are within the limits, and "),
        false => new_backup("set include_keys = true and encrypt_to in the `backup` block, then "),
    }
}

fn missing_files(cluster: &Cluster, recorded: &ClusterSetup) -> Vec<Problem> {
    let files = || recorded.values().flat_map(|setup| &setup.files).filter(|file| file.content != FileContent::Omitted);
    let missing = cluster.backup.include_files.iter().filter(|path| files().all(|file| !file.path.starts_with(*path)));
    let problem =
        |path| Problem::observed(format!("the newest backup lacks {path}")).about(path).fix(include_keys(cluster));
    missing.map(problem).collect()
}

fn gaps(cluster: &Cluster, recorded: &ClusterSetup, is_kubernetes: bool, now: Timestamp) -> Vec<Problem> {
    let with_keys = include_keys(cluster);
    let needs_record = !cluster.runtime.is_managed() || cluster.backup.include_keys;
    if let Some(member) = cluster.members.iter().find(|member| needs_record && !recorded.contains_key(&member.name)) {
        let observed = format!("the newest backup does not record how {} runs, which an empty host needs", member.name);
        return vec![Problem::observed(observed).about("members").fix(new_backup(""))];
    }

    // The backup before an upgrade is restored at its own version.
    let mut recorded = recorded.clone();
    recorded.values_mut().for_each(|setup| setup.version = cluster.version.clone());
    let hosts = cluster.members.iter().map(|member| (member.name.clone(), NewHost::default())).collect_map();
    let has_declared_ca = cluster.certificates.as_ref().is_some_and(|policy| !matches!(policy.ca_key, Pem::OnHost(_)));
    let mut findings = Findings::default();
    let recorded = &recorded;
    let input =
        RebuildInput { cluster, recorded, hosts: &hosts, has_declared_ca, authorities: None, is_copy: false, now };
    prepare(&input, &mut findings);

    let mut gaps = Vec::new();
    let refused = findings.refusals.first().map(|refusal| (refusal, "files"));
    if let Some((first, subject)) = refused.or(findings.warnings.first().map(|note| (note, "parts"))) {
        let observed = format!("after the loss of all hosts, {}", first.observed);
        gaps.push(Problem::observed(observed).about(subject).fix(&with_keys));
    }
    gaps.extend(missing_files(cluster, recorded));
    // With etcd on hosts of its own, the control plane's keys are out of reach.
    let is_elsewhere = cluster.backup.include_keys && !cluster.runtime.serves_kubernetes();
    if is_kubernetes && !is_elsewhere && !recorded.values().any(MemberSetup::has_kubernetes_keys) {
        let observed = "the newest backup lacks the CA, the service account keys and any encryption \
                        configuration of Kubernetes. Without them, no kubeconfig or token works after a restore, \
                        and encrypted Secrets cannot be read";
        let fix = fix!(with_keys, ". If the control plane is on other hosts, back up its files there");
        gaps.push(Problem::observed(observed).about("kubernetes").fix(fix));
    }
    gaps
}
