//! Checks `ETCD_UNSUPPORTED_ARCH` for existing members. A member may lack it after running a version that supports its
//! architecture, or a distribution's patched build.

use crate::facts::inventory::{OptionFact, OptionSource};
use crate::facts::settings::{FileEdit, MAX_FILES, SettingsFile};
use crate::plan::prelude::*;
use crate::plan::steps::settings::{self, at_start};
use crate::settings::Rewrite;

pub const ARCH_VARIABLE: &str = "ETCD_UNSUPPORTED_ARCH";

/// The variable's name among a member's options.
const OPTION: &str = "unsupported-arch";

/// Returns the architecture, if `version` needs the variable on this host and a start with `facts` would not set it.
fn missing_arch<'a>(
    member: &SurveyedMember<'a>,
    facts: &MemberFacts,
    version: &Version,
    knowledge: &Knowledge,
) -> Option<&'a str> {
    let arch = knowledge.features(version).unsupported_arch(&member.host()?.arch)?;
    // A wrapper script may set it, which only shows in the environment of a running process.
    let is_unknown = facts.started_by_other && facts.environment_unread;
    // etcd reads it even when a config file hides all other variables.
    let sets_arch = |option: &OptionFact| {
        option.name == OPTION && option.source == OptionSource::Environment && option.value == arch
    };
    (!is_unknown && !facts.options.iter().any(sets_arch)).then_some(arch)
}

/// Adds a file that sets the variable, if it is missing.
pub fn with_variable(
    mut rewrite: Rewrite,
    member: &SurveyedMember<'_>,
    version: &Version,
    knowledge: &Knowledge,
) -> Rewrite {
    let Some(arch) = missing_arch(member, &rewrite.after, version, knowledge) else { return rewrite };
    let Some((file, edit)) = arch_override(member, arch) else { return rewrite };
    let args = &rewrite.after.args;
    let unchanged = || SettingsChange { files: Vec::new(), args_before: args.clone(), args: args.clone() };
    let change = rewrite.change.get_or_insert_with(unchanged);
    if change.files.len() < MAX_FILES {
        change.files.push(edit);
        rewrite.after.files.push(file);
        let (name, value) = (OPTION.to_owned(), arch.to_owned());
        rewrite.after.options.push(OptionFact { name, value, source: OptionSource::Environment, effective: true });
    }
    rewrite
}

fn arch_override(member: &SurveyedMember<'_>, arch: &str) -> Option<(SettingsFile, FileEdit)> {
    // A unit's variables do not reach a container.
    let service = member.host()?.service().filter(|_| member.facts().is_some_and(|facts| facts.container.is_none()))?;
    // A wrong value may come from an environment file, which overrides any drop-in.
    let is_set = at_start(member.facts()?).options.iter().any(|set| set.name == OPTION);
    if is_set || !arch.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return None;
    }
    service.arch_override(&format!("{ARCH_VARIABLE}={arch}"))
}

/// Refuses to upgrade or downgrade a member that would not start, after any rewrite that the spec allows.
pub fn check_rung(
    cluster: &Cluster,
    path: &Transition,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    // Return early, to avoid computing the rewrite for every member of every plan.
    let Some(arch) = member.facts().and_then(|facts| missing_arch(member, &at_start(facts), &path.to, knowledge))
    else {
        return;
    };
    let after = settings::after(cluster, path, member, knowledge);
    if after.is_some_and(|after| missing_arch(member, &after, &path.to, knowledge).is_none()) {
        return;
    }
    let could_rewrite = cluster.rollout.settings == SettingsPolicy::Keep && arch_override(member, arch).is_some();
    let or_rewrite = if could_rewrite {
        "; or set settings = \"rewrite\" in the `rollout` block to have quorate add it"
    } else {
        ""
    };
    refuse(member, (&path.to, arch), or_rewrite, findings);
}

/// Refuses to restore onto a member that would not start.
pub fn check_restore(member: &SurveyedMember<'_>, version: &Version, knowledge: &Knowledge, findings: &mut Findings) {
    let Some(facts) = member.facts().filter(|facts| facts.binary.version.as_ref() != Some(version)) else { return };
    if let Some(arch) = missing_arch(member, &at_start(facts), version, knowledge) {
        refuse(member, (version, arch), "", findings);
    }
}

fn refuse(member: &SurveyedMember<'_>, (version, arch): (&Version, &str), alternative: &str, findings: &mut Findings) {
    let Some(host) = member.host() else { return };
    let by_wrapper = member.facts().is_some_and(|facts| facts.started_by_other);
    let fix = match host.service() {
        Some(service) if service.unit_name().is_none() || member.facts().is_none_or(|it| it.container.is_none()) => {
            service.set_variable_hint(&format!("{ARCH_VARIABLE}={arch}"), by_wrapper)
        }
        _ => format!("set {ARCH_VARIABLE}={arch} in the member's environment"),
    };
    findings.rule(PlanRule::UnsupportedArch).member(member.view).refuse(Finding {
        observed: format!("the member would start without {ARCH_VARIABLE}={arch}"),
        expected: format!("etcd {version} exits on {arch} unless that variable is set"),
        hint: format!("{fix}{alternative}"),
    });
}
