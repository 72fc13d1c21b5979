//! Gives a member that a rebuild has installed the declared `settings`, before its first start.

use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::settings::{self, RequiredOptions, Rewrite};

/// Whether an option names files or URLs, which `apply` prepares and checks before it changes them.
pub(in crate::plan) fn needs_own_stage(option: &str) -> bool {
    ["-file", "-dir", "-urls"].iter().any(|suffix| option.ends_with(suffix))
}

/// Returns `None` for any other member. The spec need not allow a rewrite, because quorate has just written these files.
pub(super) fn declared(input: &Input<'_>, member: &SurveyedMember<'_>) -> Option<Rewrite> {
    let cluster = input.cluster;
    if cluster.runtime.is_managed() || member.view.unfinished_rebuild().is_none() {
        return None;
    }
    let mut wanted = RequiredOptions { declared: cluster.settings.clone(), ..RequiredOptions::default() };
    wanted.declared.retain(|name, _| !needs_own_stage(name));
    let versions = (Some(&cluster.version), &cluster.version);
    Some(settings::rewrite(&at_start(member.facts()?), versions, &wanted, input.knowledge))
}

pub(super) fn warn_of_unwritten(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        for unfit in declared(input, member).into_iter().flat_map(|rewrite| rewrite.unfit) {
            let text = format!("the rebuild leaves {} as it was, and not as declared: {}", unfit.option, unfit.why);
            findings.rule(PlanRule::BackupRebuilds).member(member.view).warn(text);
        }
    }
}
