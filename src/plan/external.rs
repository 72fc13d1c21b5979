//! Plans for a cluster that another tool runs. Quorate is only one of its clients.

use crate::plan::checks::health;
use crate::plan::path::multi_version;
use crate::plan::prelude::*;

pub(super) const HINT: &str = "do that with the tool that runs the cluster";

/// The commands that stop members or change files on their hosts.
#[derive(Debug, Clone, Copy)]
pub(crate) enum HostCommand {
    Restart,
    Restore,
    Recover,
    Rollback,
    Destroy,
    Clean,
}

pub(super) fn refusal(observed: String) -> Refusal {
    refusal_with(observed, HINT)
}

fn refusal_with(observed: String, hint: &str) -> Refusal {
    let mut findings = Findings::default();
    let expected = "with runtime \"external\", quorate cannot stop or start a member, or change its host";
    findings.rule(PlanRule::RuntimeExternal).refuse(Finding { observed, expected, hint });
    findings.refusals.swap_remove(0)
}

pub(crate) fn check_command(cluster: &Cluster, command: HostCommand) -> Result<(), Vec<Refusal>> {
    let (observed, hint) = match command {
        _ if !cluster.runtime.is_external() => return Ok(()),
        HostCommand::Restart => ("a restart stops each member", HINT),
        HostCommand::Restore => (
            "a restore of the whole cluster stops all members",
            "to bring back keys without a stop, add -prefix, -key or -namespace. Otherwise write a snapshot file, as with \
             `quorate backup export -to-time=latest -out=etcd.db` or a backup's ID, and restore that with the tool that runs \
             the cluster",
        ),
        HostCommand::Recover => ("a recovery stops all members", HINT),
        HostCommand::Rollback => ("a rollback stops members", HINT),
        HostCommand::Destroy => ("destroy stops all members", HINT),
        HostCommand::Clean => {
            ("clean removes files on the hosts", "no action is needed, because quorate leaves none there")
        }
    };
    Err(vec![refusal_with(observed.to_owned(), hint)])
}

/// Refuses a plan that needs every member. A denial has its own refusal.
pub(super) fn refuse_unobserved(member: &SurveyedMember<'_>, why: &str, findings: &mut Findings) {
    let hint = match member.is_behind_endpoint() {
        true => "remove `endpoint` from the runtime block, and give each member a `client_url` that reaches it alone",
        false => "check that the member runs, its `client_url`, and the `client` block",
    };
    if member.denial().is_none() {
        let finding = Finding { observed: why, expected: "every member must respond at its own URL", hint };
        findings
            .rule(PlanRule::MemberAnswers)
            .member(member.view)
            .refuse(finding.with_hints(&member.view.failure.hints));
    }
}

/// Plans `apply`, which has nothing to do or is refused.
pub(super) fn plan(input: &Input<'_>, replace: &[MemberName]) -> Result<Plan, Vec<Refusal>> {
    let (survey, declared) = (Survey::from_inventory(input.inventory), &input.cluster.version);
    let mut findings = check(input, &survey);
    if let Some((view, etcd)) = survey.serving().find(|(_, etcd)| etcd.server_version != *declared) {
        let observed = format!("{} runs {}, but the spec declares {declared}", view.name, etcd.server_version);
        let hint = "change the version with the tool that runs the cluster, or declare the running one. To test the change \
                    on a clone first, run `quorate rehearse`";
        findings.refusals.push(refusal_with(observed, hint));
    }
    findings.refusals.extend(replace.iter().map(|name| refusal(format!("{name} would be replaced"))));
    findings.stop_if_refused()?;
    Ok(Draft::at(Kind::NothingToDo, declared).finish(input, &survey, findings))
}

/// Returns a plan without steps that tells a rehearsal which versions its clone goes through.
pub(crate) fn for_rehearsal(input: &Input<'_>) -> Result<Plan, Vec<Refusal>> {
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = check(input, &survey);
    findings.stop_if_refused()?;
    let from = survey.serving().map(|(_, etcd)| &etcd.server_version).min();
    let legs = multi_version::legs(input.cluster, input.inventory, input.knowledge);
    let mut plan = Draft::new(Kind::NothingToDo, from, &input.cluster.version).finish(input, &survey, findings);
    plan.declared.via = legs.into_iter().map(|version| (version.minor(), version)).collect();
    Ok(plan)
}

fn check(input: &Input<'_>, survey: &Survey<'_>) -> Findings {
    let mut findings = Findings::default();
    health::check(input.cluster, survey, input.knowledge, &mut findings);
    let hidden = survey.members.iter().filter(|member| member.is_behind_endpoint());
    let hidden: Vec<&MemberName> = hidden.map(|member| &member.view.name).collect();
    findings.refusals.retain(|refusal| match &refusal.member {
        Some(name) => !hidden.contains(&name),
        None => !refusal.is(PlanRule::OneLeader) || hidden.is_empty() || survey.infer_quorum() != Some(true),
    });
    if !hidden.is_empty() {
        let names = crate::spec::listed(hidden.iter().map(|name| name.as_str()));
        findings.rule(PlanRule::RuntimeExternal).warn(format!("{names} cannot be checked through the one endpoint"));
    }
    findings
}
