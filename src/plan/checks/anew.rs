//! Anew: members that would not be what they were after their next start.

use crate::knowledge::{Feature, Knowledge};
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::Replacement;
use crate::plan::rules::PlanRule;
use crate::plan::steps::settings::at_start;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::spec::model::{Cluster, Toggle};

/// For the one start of a recovery: the member makes a cluster of its own, and the others are none of it.
const FORCE: &str = "force-new-cluster";

/// Refuses where a start would make another cluster, or lose what a member holds.
pub fn check(survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        forced(member, findings);
        without_log(member, findings);
    }
}

/// The note of a rollback or restore lies beside a data directory, and is seen also where a host has come up without the disk that was
/// mounted there. To go on would fill the folder below it, and leave the disk half done for its next mount.
pub fn disks_still_there(survey: &Survey<'_>, note: &Replacement, findings: &mut Findings) {
    for (name, noted) in note.members.iter().filter(|(_, noted)| noted.was_mount_point) {
        let Some(member) = survey.member(name) else { continue };
        let of_none = || member.host()?.data_without_member.as_ref();
        let data = member.facts().map(|facts| &facts.data_dir).or_else(of_none);
        if data.is_none_or(|data| data.is_mount_point) {
            continue;
        }
        let run = note.id.as_deref().unwrap_or("?");
        findings.refuse(
            PlanRule::MemberHasData,
            Some(member.view),
            Words {
                seen: format!("a disk was mounted at {} when run {run} began, and none is now", noted.data_dir),
                must: "what was begun on a member's disk is finished on it: else it comes back half done with its next mount".to_owned(),
                fix: format!("stop {name}, mount its disk, and run this again; where the disk is lost, `quorate restore -anew BACKUP`"),
            },
            None,
        );
    }
}

/// All members had their new data when a rollback or restore was cut off: refuses where one has it no more. Started so, it would make an
/// empty cluster with others like it.
pub fn replaced_data_there(survey: &Survey<'_>, note: &Replacement, findings: &mut Findings) {
    for member in &survey.members {
        let Some(data) = member.facts().map(|facts| &facts.data_dir) else { continue };
        let is = match (data.has_member, data.lacks_log) {
            (false, _) => "is no member data",
            (true, true) if member.etcd().is_none() => "is data without its log",
            (true, _) if data.not_put_in_place => "is other data",
            (true, _) if is_behind_its_copy(member, survey, note) => "is less than its rollback point held",
            (true, _) => continue,
        };
        findings.refuse(
            PlanRule::MemberHasData,
            Some(member.view),
            Words {
                seen: format!("{} had its data from run {}, and now there {is} in {}", member.view.name, note.id.as_deref().unwrap_or("?"), data.path),
                must: "a member is started on the data that was put in place: without, it begins a new, empty cluster".to_owned(),
                fix: "stop all members, see that the disks with their data and their logs are mounted, and run this again; where the \
                      data is lost, `quorate restore -anew BACKUP`".to_owned(),
            },
            None,
        );
    }
}

/// A leader has all that was committed when the copies were taken, unless its host has started it without the disk of its log.
fn is_behind_its_copy(member: &Surveyed<'_>, survey: &Survey<'_>, note: &Replacement) -> bool {
    let name = &member.view.name;
    let indexes = || {
        let copy = note.members.get(name)?.copy_of.as_ref()?;
        let point = member.facts()?.data_dir.rollback_points.iter().find(|point| point.path == copy.data)?;
        member.etcd().filter(|etcd| etcd.unhealthy.is_none())?.raft_index.zip(point.raft_index)
    };
    survey.leader() == Some(name) && indexes().is_some_and(|(now, then)| now < then)
}

/// Refuses where a start would make a cluster of one member.
pub fn forced(member: &Surveyed<'_>, findings: &mut Findings) {
    let Some(facts) = member.facts() else { return };
    let is_off = |value: &str| matches!(value.to_ascii_lowercase().as_str(), "false" | "f" | "0");
    let next = at_start(facts);
    if !next.options.iter().any(|option| option.name == FORCE && option.effective && !is_off(&option.value)) {
        return;
    }
    findings.refuse(
        PlanRule::NoForcedCluster,
        Some(member.view),
        Words {
            seen: format!("{} would be started with {FORCE}, as for a recovery", member.view.name),
            must: "a member stays in its cluster when it is started: with that option it makes one of its own, alone, and the \
                   others lose what they hold"
                .to_owned(),
            fix: if facts.started_by_other {
                // Only the options of the running process are known, so the refusal stays until a restart.
                format!("take {FORCE} out of its configuration, then restart it by hand: its unit does not start etcd directly")
            } else {
                format!("take {FORCE} out of its configuration; nobody has to be restarted for that")
            },
        },
        None,
    );
}

fn without_log(member: &Surveyed<'_>, findings: &mut Findings) {
    let Some(facts) = member.facts().filter(|facts| facts.data_dir.lacks_log && member.etcd().is_none()) else {
        return;
    };
    let data = &facts.data_dir;
    let place = data.wal_dir.clone().unwrap_or_else(|| format!("{}/member/wal", data.path));
    findings.refuse(
        PlanRule::LogThere,
        Some(member.view),
        Words {
            seen: format!("{} has data in {}, and no log in {place}", member.view.name, data.path),
            must: "a member is started with the log that belongs to its data: without, it begins a new one, and with it a new \
                   cluster"
                .to_owned(),
            fix: "see whether the disk with the log is mounted; where it is lost, `quorate restore BACKUP`".to_owned(),
        },
        None,
    );
}

/// Refuses where members that are all down would be started on a newer minor than their cluster is at, and no run of ours has put
/// it there: there is neither a backup of before nor a way back. As long as one of them is at the cluster's own minor, the cluster
/// stays there.
pub fn above_their_data(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    let holds_back = |member: &Surveyed<'_>| {
        let facts = member.facts()?;
        let was = facts.data_dir.log_ends.max(facts.data_dir.log_begins)?;
        Some(facts.binary.version.as_ref()?.minor() <= was)
    };
    if survey.members.iter().any(|member| holds_back(member) == Some(true)) {
        return;
    }
    for member in &survey.members {
        let (Standing::Stopped { facts }, Some(host)) = (member.standing, member.host()) else { continue };
        let Some(binary) = &facts.binary.version else { continue };
        let data = &facts.data_dir;
        let Some(was) = data.log_ends.max(data.log_begins).filter(|was| binary.minor() > *was) else { continue };
        // Of newer versions the log does not say it in words that are looked for.
        if !knowledge.features(binary).has(Feature::ClusterVersionInV2Store) {
            continue;
        }
        let has_point = data.rollback_points.iter().any(|point| point.version.minor() == was);
        let takes_none = cluster.rollback_points.enabled == Toggle::Off || data.size > cluster.rollback_points.max_size;
        let is_kept = host.staged.keys().any(|version| version.minor() == was);
        if knowledge.next_minor(was) == Some(binary.minor()) && (has_point || (takes_none && is_kept)) {
            continue;
        }
        findings.refuse(
            PlanRule::BinaryOfTheData,
            Some(member.view),
            Words {
                seen: format!(
                    "{} has the data of a cluster at {was}, and its binary, {}, is {binary}",
                    member.view.name, facts.binary.path
                ),
                must: "a cluster is upgraded while it serves, one minor after the other: started as they are, all members would \
                       take it there at once, with no backup and no way back"
                    .to_owned(),
                fix: format!(
                    "put the etcd of {was} back at that path on each host, declare that version and apply, which starts the \
                     members; then declare {binary}"
                ),
            },
            None,
        );
    }
}
