//! Compares the `etcdctl` and `etcdutl` beside a member's binary with the declared version.

use crate::facts::survey::SurveyedMember;
use crate::facts::tools::{ToolFile, path_beside};
use crate::health::member::facts;
use crate::health::{Judged, NotMade};
use crate::knowledge::{Feature, Knowledge};
use crate::spec::model::Cluster;
use crate::units::{Problem, Version};

pub(crate) struct OutdatedTool {
    pub program: &'static str,
    pub path: String,
    /// `None` if it is missing or does not run.
    pub version: Option<Version>,
}

pub(crate) fn outdated(
    cluster: &Cluster,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
) -> Result<Vec<OutdatedTool>, NotMade> {
    let binary = &facts(member)?.binary;
    let tools = match &binary.tools {
        Some(found) => found.as_ref().map_err(NotMade::unknown)?,
        None => return Err(NotMade::not_applicable("the spec does not update the tools")),
    };
    let has_etcdutl = knowledge.features(&cluster.version).has(Feature::Etcdutl);
    let mut outdated = Vec::new();
    for (program, file) in tools.by_name().into_iter().filter(|(program, _)| has_etcdutl || *program != "etcdutl") {
        let version = match file {
            ToolFile::Binary { version, .. } if version.as_ref() != Some(&cluster.version) => version.clone(),
            // Commands such as `snapshot restore` have moved to etcdutl, so a new etcdctl alone would lose them.
            ToolFile::Absent if matches!(tools.etcdctl, ToolFile::Binary { .. }) => None,
            // A created member had both.
            ToolFile::Absent if cluster.runtime.shared_install_path().is_some() => None,
            ToolFile::Binary { .. } | ToolFile::Absent | ToolFile::Wrapper => continue,
        };
        outdated.push(OutdatedTool { program, path: path_beside(&binary.path, program), version });
    }
    Ok(outdated)
}

pub(super) fn compare(cluster: &Cluster, member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Judged {
    let describe = |OutdatedTool { program, path, version }| {
        let observed = match version {
            Some(version) => format!("{path} is {version}"),
            None => format!("{path} is missing or does not run"),
        };
        Problem { subject: program.to_owned(), ..Problem::new(format!("{program} {}", cluster.version), observed) }
    };
    Ok(outdated(cluster, member, knowledge)?.into_iter().map(describe).collect())
}
