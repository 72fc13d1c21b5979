//! Gives a member `ETCD_UNSUPPORTED_ARCH`, if the version that it is to start needs that on its host.

use crate::facts::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::facts::settings::{FileEdit, MAX_FILES, SettingsChange, SettingsFile};
use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::settings::Rewrite;
use crate::settings::revert::ARCH_OPTION;
use crate::units::Version;

pub const ARCH_VARIABLE: &str = "ETCD_UNSUPPORTED_ARCH";

/// Returns the architecture, if `version` needs the variable on this host and a start with `facts` would not set it.
pub fn missing_arch<'a>(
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
        option.name == ARCH_OPTION && option.source == OptionSource::Environment && option.value == arch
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
        let name = ARCH_OPTION.to_owned();
        let value = arch.to_owned();
        rewrite.after.options.push(OptionFact { name, value, source: OptionSource::Environment, effective: true });
    }
    rewrite
}

pub fn arch_override(member: &SurveyedMember<'_>, arch: &str) -> Option<(SettingsFile, FileEdit)> {
    let service = member.host()?.service()?;
    // A unit's variables do not reach a container.
    if member.facts().is_none_or(|facts| facts.is_launched_by_engine()) {
        return None;
    }
    // A wrong value may come from an environment file, which overrides any drop-in.
    let is_set = super::settings::at_start(member.facts()?).options.iter().any(|set| set.name == ARCH_OPTION);
    if is_set || !arch.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return None;
    }
    service.arch_override(&format!("{ARCH_VARIABLE}={arch}"))
}
