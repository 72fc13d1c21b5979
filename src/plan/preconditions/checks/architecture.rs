//! Checks `ETCD_UNSUPPORTED_ARCH` for existing members. A member may lack it after running a version that supports its
//! architecture, or a distribution's patched build.

use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::transition::Transition;
use crate::plan::preconditions::preparation::architecture::{ARCH_VARIABLE, arch_override, missing_arch};
use crate::plan::preconditions::preparation::settings::{self, at_start};
use crate::plan::rules::PlanRule;
use crate::spec::model::SettingsPolicy;
use crate::units::{Problem, Version};

/// Refuses to upgrade or downgrade a member that would not start, after any rewrite that the spec allows.
pub fn check_rung(input: &Input<'_>, path: &Transition, member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Input { cluster, knowledge, .. } = *input;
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
    refuse(member, &path.to, arch, or_rewrite, findings);
}

/// Refuses to restore onto a member that would not start.
pub fn check_restore(member: &SurveyedMember<'_>, version: &Version, knowledge: &Knowledge, findings: &mut Findings) {
    let Some(facts) = member.facts().filter(|facts| facts.binary.version.as_ref() != Some(version)) else { return };
    if let Some(arch) = missing_arch(member, &at_start(facts), version, knowledge) {
        refuse(member, version, arch, "", findings);
    }
}

fn refuse(member: &SurveyedMember<'_>, version: &Version, arch: &str, alternative: &str, findings: &mut Findings) {
    let Some(host) = member.host() else { return };
    let by_wrapper = member.facts().is_some_and(|facts| facts.started_by_other);
    let fix = match host.service() {
        Some(service)
            if service.unit_name().is_none() || member.facts().is_none_or(|facts| !facts.is_launched_by_engine()) =>
        {
            service.set_variable_hint(&format!("{ARCH_VARIABLE}={arch}"), by_wrapper)
        }
        _ => format!("set {ARCH_VARIABLE}={arch} in the member's environment"),
    };
    findings.rule(PlanRule::UnsupportedArch).member(member.view).refuse(
        Problem::observed(format!("the member would start without {ARCH_VARIABLE}={arch}"))
            .expected(format!("etcd {version} exits on {arch} unless that variable is set"))
            .fix(format!("{fix}{alternative}")),
    );
}
