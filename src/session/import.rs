//! Imports an undeclared cluster by observing its hosts through successive drafts of a spec.

use std::path::Path;

use crate::drift::AsLeft;
use crate::import::{Asked, ImportError, Target, draft, follow, missing_rights, spec_text};
use crate::session::{Session, SessionError};
use crate::spec::Inputs;
use crate::spec::model::Toggle;
use crate::units::Version;

/// One observation for the units, one for the members' names and unlisted members, one for their units, one that finds
/// nothing new, and one spare.
const MOST_LOOKS: usize = 5;

/// The maximum number of member directories to inspect.
const MOST_FOLDERS: usize = 100;

/// The file with a member's arguments, which identifies a directory of the process runtime.
const ARGS: &str = "args";

/// A generated spec, and the result of planning it.
pub struct Imported {
    pub text: String,
    pub version: Version,
    /// The members' names.
    pub members: Vec<String>,
    /// What a plan reports other than "no changes", and rights that the account lacks.
    pub problems: Vec<String>,
    /// The initial drift baseline, to be saved in the spec's state.
    pub as_left: Option<AsLeft>,
}

/// Observes the cluster and generates a spec for it. Writes only to its own temporary directory.
pub async fn import(asked: &Asked, inputs: &Inputs) -> Result<Imported, SessionError> {
    let scratch = tempfile::tempdir().map_err(|reason| SessionError::Scratch { reason })?;
    let mut asked = asked.clone();
    if asked.targets.is_empty()
        && let Some(dir) = asked.run_by.members_dir()
    {
        asked.targets = members_of(Path::new(dir))?;
    }
    let state = scratch.path().join("state").display().to_string();
    for _ in 0..MOST_LOOKS {
        let session = open(scratch.path(), &draft(&asked, &state), inputs)?;
        let inventory = session.look_once(Toggle::Off).await?;
        if let Some(next) = follow(&asked, &inventory)? {
            asked = next;
            continue;
        }
        let text = spec_text(&asked, &inventory, &session.modules.knowledge)?;
        let mut imported = tried((scratch.path(), inputs), &state, text).await?;
        imported.problems.extend(missing_rights(&inventory));
        return Ok(imported);
    }
    Err(ImportError(vec![format!("the member list is still changing after {MOST_LOOKS} observations")]).into())
}

/// Plans the generated spec, and collects any problems.
async fn tried((scratch, inputs): (&Path, &Inputs), state: &str, text: String) -> Result<Imported, SessionError> {
    let text_with_state = format!("{text}\nquorate {{\n  state \"local\" {{ path = \"{state}\" }}\n}}\n");
    let session = open(scratch, &text_with_state, inputs)?;
    let problems = match session.plan(&|_| ()).await {
        Ok(planned) => {
            let has_changes = !planned.plan.is_empty();
            planned.live.close().await;
            let what = "the plan has changes: if the members run different versions, it finishes their upgrade";
            if has_changes { vec![what.to_owned()] } else { Vec::new() }
        }
        Err(SessionError::Refused(refusals)) => {
            let each = refusals
                .into_iter()
                .map(|refusal| format!("{}: {}. To fix it: {}", refusal.rule, refusal.seen, refusal.fix));
            each.collect()
        }
        Err(error) => return Err(error),
    };
    let members = session.cluster.members.iter().map(|member| member.name.to_string()).collect();
    let as_left = session.as_left();
    Ok(Imported { text, version: session.cluster.version.clone(), members, problems, as_left })
}

fn open(scratch: &Path, text: &str, inputs: &Inputs) -> Result<Session, SessionError> {
    std::fs::write(scratch.join("cluster.hcl"), text).map_err(|reason| SessionError::Scratch { reason })?;
    Session::open(scratch, inputs, None).map_err(|error| match error {
        // The user never sees this temporary file, so report the problems without their locations.
        SessionError::Spec(wrong) => {
            let each = wrong.0.into_iter().map(|one| format!("{}: {}", one.summary, one.detail));
            ImportError(each.collect()).into()
        }
        error => error,
    })
}

/// Lists the members in a directory of the process runtime.
fn members_of(dir: &Path) -> Result<Vec<Target>, SessionError> {
    let unreadable = |error: std::io::Error| ImportError(vec![format!("{}: {error}", dir.display())]);
    let mut names = Vec::new();
    for entry in std::fs::read_dir(dir).map_err(unreadable)?.take(MOST_FOLDERS) {
        let entry = entry.map_err(unreadable)?;
        let name = entry.file_name().to_str().and_then(|name| name.parse().ok());
        names.extend(name.filter(|_| entry.path().join(ARGS).is_file()));
    }
    names.sort();
    if names.is_empty() {
        return Err(ImportError(vec![format!("{} contains no member directories", dir.display())]).into());
    }
    Ok(names.into_iter().map(Target::here).collect())
}
