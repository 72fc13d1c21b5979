//! Compares where a member has its data and its WAL with where the spec wants them.

use super::may_edit;
use super::options::ENVIRONMENT_UNREAD;
use crate::facts::data_move::{DataPart, MoveRecord, MoveSide, default_wal_dir};
use crate::facts::inventory::MemberFacts;
use crate::facts::survey::SurveyedMember;
use crate::facts::url_list;
use crate::health::member::facts;
use crate::health::traces::{declared_data_dir, other_data_dir};
use crate::health::{Judged, NotMade};
use crate::site::layout;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Cluster;
use crate::units::{Problem, absolute, fix, quorate};

/// Where a part should be, and is not.
pub(crate) struct Destination {
    /// `data_dir` or `wal-dir`, which is empty for a WAL in its usual place.
    pub value: String,
    pub on_host: String,
}

/// Whether `apply` moves the member's data if the spec wants it elsewhere.
pub(crate) fn is_movable(cluster: &Cluster, member: &SurveyedMember<'_>) -> bool {
    let has_data = member.facts().is_some_and(|facts| facts.data_dir.has_member && !facts.data_dir.lacks_log);
    has_data && may_edit(cluster) && cluster.runtime.best_access() == MemberAccess::Host
}

/// Returns the spec without the moves of data directories that it asks for.
pub(crate) fn without_moves(declared: &Cluster, members: &[SurveyedMember<'_>]) -> Cluster {
    let mut cluster = declared.clone();
    for member in &mut cluster.members {
        if members.iter().any(|found| found.view.name == member.name && is_movable(declared, found)) {
            member.data_dir = None;
        }
    }
    cluster
}

pub(crate) fn destination(cluster: &Cluster, member: &SurveyedMember<'_>, part: DataPart) -> Option<Destination> {
    if !is_movable(cluster, member) {
        return None;
    }
    let facts = member.facts()?;
    let value = match declared(cluster, member, part) {
        Some(value) => value.to_owned(),
        None => origin(cluster, member, part)?,
    };
    let on_host = match part {
        DataPart::Data => value.clone(),
        DataPart::Wal if value == url_list::value(facts, part.option()).unwrap_or_default() => return None,
        DataPart::Wal => wal_on_host(facts, &value, &layout(&cluster.runtime).working_dir(&member.view.name)),
    };
    (on_host != part.path_in(&facts.data_dir)).then_some(Destination { value, on_host })
}

fn declared<'c>(cluster: &'c Cluster, member: &SurveyedMember<'_>, part: DataPart) -> Option<&'c str> {
    match part {
        DataPart::Data => declared_data_dir(cluster, member),
        DataPart::Wal => cluster.settings.get(part.option()).map(String::as_str),
    }
}

/// Returns where a part goes that quorate has moved, once the spec no longer says where it belongs.
fn origin(cluster: &Cluster, member: &SurveyedMember<'_>, part: DataPart) -> Option<String> {
    let (record, _) = MoveRecord::of(member.host()?, part)?;
    let facts = member.facts()?;
    let (current, default) = match part {
        DataPart::Data => (facts.data_dir.path.as_str(), cluster.runtime.default_data_dir(&member.view.name)),
        DataPart::Wal => (url_list::value(facts, part.option()).unwrap_or_default(), String::new()),
    };
    if current == record.origin {
        return None;
    }
    Some(if cluster.runtime.is_managed() { default } else { record.origin.clone() })
}

/// A path that the container has on no volume gets one at the same path.
fn wal_on_host(facts: &MemberFacts, value: &str, working_dir: &str) -> String {
    if value.is_empty() {
        return default_wal_dir(&facts.data_dir.path);
    }
    let path = absolute(value, working_dir);
    facts.container.as_ref().and_then(|container| container.host_path(&path)).unwrap_or(path)
}

/// Returns the move that a run has left unfinished, and the side that the member is set to use.
pub(crate) fn unfinished<'a>(cluster: &Cluster, member: &SurveyedMember<'a>) -> Option<(&'a MoveRecord, MoveSide)> {
    if !is_movable(cluster, member) {
        return None;
    }
    let host = member.host()?;
    DataPart::ALL.into_iter().filter_map(|part| MoveRecord::of(host, part)).find(|(record, _)| !record.is_finished)
}

/// A declared `wal-dir` is compared with the other settings.
pub(super) fn compare(cluster: &Cluster, member: &SurveyedMember<'_>) -> Judged {
    let facts = facts(member)?;
    if facts.is_guessed("data-dir") && facts.option("data-dir").is_none() {
        return Err(NotMade::unknown(ENVIRONMENT_UNREAD));
    }
    let mut problems = Vec::new();
    if let Some(wanted) = other_data_dir(cluster, member) {
        problems.push(Problem::new(wanted, facts.data_dir.path.as_str()));
    }
    for part in DataPart::ALL.into_iter().filter(|part| declared(cluster, member, *part).is_none()) {
        let Some(Destination { on_host, .. }) = destination(cluster, member, part) else { continue };
        let current = part.path_in(&facts.data_dir);
        let fix = fix!("declare {current} again, or move it back with ", quorate!("apply"));
        problems.push(Problem::new(on_host, current).about(part.option()).fix(fix));
    }
    if let Some((MoveRecord { from, to, .. }, _)) = unfinished(cluster, member) {
        let problem = Problem::new("no move is under way", format!("the move from {from} to {to} is unfinished"));
        problems.push(problem.about(to).fix(fix!("finish it with ", quorate!("apply"))));
    }
    Ok(problems)
}
