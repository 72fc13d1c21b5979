//! Finds the newest intact database file on the hosts, for a cluster that has no backup and no member that starts.

use std::fs::File;
use std::path::PathBuf;

use crate::backup::KeptFile;
use crate::execute::ExecuteError;
use crate::execute::event::Event;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::swap_markers::{Notes, notes};
use crate::health::traces::is_emptied;
use crate::knowledge::Crash;
use crate::observe::data_check::{self, ReadError};
use crate::plan::base::findings::Findings;
use crate::plan::preconditions::identity::Intent;
use crate::plan::rules::PlanRule;
use crate::runtime::RuntimeError;
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Live, Observer, Scope};
use crate::units::{Problem, fix, quorate};

/// Returns what to restore: a copy of that file, or the source of a restore that has already begun.
pub(in crate::session) async fn salvage(observer: &Observer<'_>, events: Events<'_>) -> Result<String, SessionError> {
    let mut live = observer.observe_hosts(Scope::Present, crate::spec::model::Toggle::Off).await?;
    live.intent = Intent::ReplaceData;
    let found = match notes(&live.observation.inventory) {
        Notes::One(note) => Ok(note.stored_backup().to_owned()),
        _ => copy_newest_database(observer, &live, events).await.map(|path| path.display().to_string()),
    };
    live.close().await;
    found
}

async fn copy_newest_database(
    observer: &Observer<'_>,
    live: &Live,
    events: Events<'_>,
) -> Result<PathBuf, SessionError> {
    observer.require_identity(live, live.intent)?;
    let inventory = &live.observation.inventory;
    let survey = Survey::from_inventory(inventory);
    let see_status = fix!("run ", quorate!("status"), ", which names the cure");
    if let Some((view, _)) = survey.serving().next() {
        let problem = Problem::observed(format!("{} is serving, so no write has to be given up for a file", view.name));
        return Err(refusal(problem.fix(see_status)));
    }
    if let Some(member) = survey.stopped().find(|member| may_start(member) && !is_emptied(inventory, member)) {
        let observed = format!("{} has its WAL, with writes that its database file may lack", member.view.name);
        return Err(refusal(Problem::observed(observed).fix(see_status)));
    }
    // The copy outlives this process, so that an interrupted restore can finish. A successful one removes it.
    let lasting_dir = observer.state.restores_dir(&observer.cluster.name)?;
    crate::state::make_private_dir(&lasting_dir)?;
    let is_encrypted = !observer.cluster.backup.encrypt_to.is_empty();
    let dir = if is_encrypted { observer.state.scratch_dir()? } else { lasting_dir };
    let mut newest = None;
    for member in survey.members.iter().filter(|member| !is_emptied(inventory, member)) {
        let name = &member.view.name;
        let (Some(Ok(host)), Some(data)) = (live.hosts.get(name), member.view.data_dir()) else { continue };
        let copied = data_check::copy_intact_database(host, data, &dir).await.map_err(|error| match error {
            ReadError::Host(error) => ExecuteError::from(RuntimeError::from(error)).into(),
            ReadError::Local(reason) => SessionError::Scratch { reason },
        })?;
        let Some((revision, copy)) = copied.filter(|(revision, _)| revision.0 > 1) else {
            events(Event::notice(format!("the database file of {name} is missing, empty or damaged")));
            continue;
        };
        events(Event::notice(format!("the database file of {name} is intact, at revision {revision}")));
        if newest.as_ref().is_none_or(|(highest, _, _)| revision > *highest) {
            newest = Some((revision, name, copy));
        }
    }
    let Some((_, name, copy)) = newest else {
        let fix = fix!(
            "check that the data disks are mounted. Otherwise find a snapshot, and run ",
            quorate!("restore", "FILE")
        );
        return Err(refusal(Problem::observed("no host has an intact database file").fix(fix)));
    };
    let path = dir.join(format!("{}-{name}.db", observer.cluster.name));
    copy.persist(&path).map_err(|error| SessionError::Scratch { reason: error.error })?;
    if is_encrypted {
        let mut plain = File::open(&path).map_err(|reason| SessionError::Scratch { reason })?;
        encrypted_copy(observer)?.save(&mut plain)?;
    }
    Ok(path)
}

fn encrypted_copy(observer: &Observer<'_>) -> Result<KeptFile, SessionError> {
    let dir = observer.state.restores_dir(&observer.cluster.name)?;
    Ok(KeptFile::new(&dir, "from-hosts.db", &observer.cluster.backup.encrypt_to))
}

/// Decrypts the copy that an interrupted restore has kept, if there is one, and returns its path.
pub(super) fn decrypt_salvaged(observer: &Observer<'_>) -> Result<Option<PathBuf>, SessionError> {
    let kept = encrypted_copy(observer)?;
    if !kept.path().exists() {
        return Ok(None);
    }
    let path = observer.state.scratch_dir()?.join(format!("{}-from-hosts.db", observer.cluster.name));
    let mut plain = File::create(&path).map_err(|reason| SessionError::Scratch { reason })?;
    Ok(kept.load(&observer.store.identities()?, &mut plain)?.then_some(path))
}

/// Whether nothing has shown yet that the member's data is damaged.
fn may_start(member: &SurveyedMember<'_>) -> bool {
    let has_log = member.facts().is_some_and(|facts| !facts.data_dir.lacks_log);
    let crash = member.host().and_then(|host| host.crash);
    has_log && !matches!(crash, Some(Crash::DatabaseDamaged | Crash::WalDamaged | Crash::DataDiffers | Crash::Other))
}

fn refusal(problem: Problem) -> SessionError {
    let mut findings = Findings::default();
    findings
        .rule(PlanRule::SurvivorFound)
        .refuse(problem.expected("a database file is restored only if it is intact, and no member can start"));
    SessionError::Refused(findings.refusals)
}
