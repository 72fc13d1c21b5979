//! What is on the hosts already: nothing, what a creation left that was cut off, or a cluster that has served.

use std::collections::{BTreeMap, BTreeSet};

use super::member::{create_spec, token_of_all};
use crate::observe::inventory::{HostFacts, MemberView};
use crate::plan::checks::findings::{Findings, Words, whom};
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::plan::{Creation, Input};
use crate::runtime::member_args;
use crate::spec::model::Cluster;
use crate::units::MemberName;

/// No declared host has anything of the declared member: no unit, no process, no data directory.
pub fn nothing_is_there(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| match member.standing {
        Standing::Absent { host } => in_the_way(cluster, host).is_empty(),
        _ => false,
    })
}

/// Takes a member that quorate made and that never served for one that is down: it only has to be started. Without data it
/// is one of its cluster still, for as long as nobody ever heard of it: a member that has served has told its client
/// URLs, and the others list them for good.
pub fn take_in_never_served(cluster: &Cluster, survey: &mut Survey<'_>) {
    let unheard: BTreeSet<MemberName> = survey
        .members
        .iter()
        .filter(|member| matches!(member.standing, Standing::NeverStarted { facts } if is_made(cluster, member.view, &facts.args)))
        .map(|member| member.view.name.clone())
        .filter(|name| {
            let listed = || survey.serving_together().flat_map(|(_, etcd)| &etcd.members).filter(|one| one.name == name.as_str());
            survey.anybody_serves() && listed().next().is_some() && listed().all(|one| one.client_urls.is_empty())
        })
        .collect();
    for member in &mut survey.members {
        if let Standing::NeverStarted { facts } = member.standing
            && unheard.contains(&member.view.name)
        {
            member.standing = Standing::Stopped { facts };
        }
    }
}

/// Whether a member has the very arguments that quorate gives it.
fn is_made(cluster: &Cluster, view: &MemberView, args: &[String]) -> bool {
    // Each creation has a token of its own.
    let token = args.iter().find_map(|arg| arg.strip_prefix("--initial-cluster-token="));
    let Some(token) = token.filter(|token| token.starts_with(&token_of_all(cluster))) else { return false };
    let expected = |declared| {
        let mut spec = create_spec(cluster, declared, BTreeMap::new());
        token.clone_into(&mut spec.token);
        member_args(&spec).ok()
    };
    cluster.runtime.is_managed()
        && cluster
            .members
            .iter()
            .find(|declared| declared.name == view.name)
            .and_then(expected)
            .is_some_and(|expected| expected == args)
}

/// Every member is there as quorate makes it, and none has ever served: a creation that was cut short; or the cluster is down as a
/// whole, and every member has its data, whoever made it.
pub fn made_but_not_started(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    // One that could not be asked may serve others well.
    let may_serve =
        |member: &Surveyed<'_>| matches!(member.standing, Standing::Silent { kind, .. } if !kind.is_unresponsive());
    let has_data = |member: &Surveyed<'_>| member.facts().is_some_and(|facts| facts.data_dir.has_member);
    (cluster.runtime.is_managed() || survey.members.iter().all(has_data))
        && !survey.members.iter().any(may_serve)
        && survey.members.iter().any(|member| !matches!(member.standing, Standing::Absent { .. }))
        && survey.members.iter().any(|member| !matches!(member.standing, Standing::Silent { .. }))
        && survey.members.iter().all(|member| match member.standing {
            Standing::Absent { host } => in_the_way(cluster, host).is_empty(),
            // With data it is what it is, however the spec has changed since: it is started as it was.
            Standing::Stopped { facts } | Standing::Silent { facts, .. } if facts.data_dir.has_member => true,
            Standing::NeverStarted { facts } | Standing::Stopped { facts } | Standing::Silent { facts, .. } => {
                is_made(cluster, member.view, &facts.args)
            }
            Standing::Serving { .. } | Standing::HostUnknown { .. } => false,
        })
}

/// A creation was cut off before anybody served, and the spec has changed since: nothing was ever written, and what there is of its
/// members, by their token, is made anew.
pub fn made_otherwise(input: &Input<'_>, survey: &Survey<'_>) -> bool {
    let cluster = input.cluster;
    let is_ours = |args: &[String]| {
        let token = args.iter().find_map(|arg| arg.strip_prefix("--initial-cluster-token="));
        token.is_some_and(|token| token.starts_with(&token_of_all(cluster)))
    };
    let differs =
        |member: &Surveyed<'_>| member.facts().is_some_and(|facts| !is_made(cluster, member.view, &facts.args));
    cluster.runtime.is_managed()
        && input.creation == Creation::CutOff
        && survey.members.iter().any(differs)
        && survey.members.iter().all(|member| match member.standing {
            Standing::Absent { host } => in_the_way(cluster, host).is_empty(),
            Standing::NeverStarted { facts } => is_ours(&facts.args),
            Standing::Silent { facts, .. } => is_ours(&facts.args) && member.is_starting_without_data(),
            Standing::Stopped { .. } | Standing::Serving { .. } | Standing::HostUnknown { .. } => false,
        })
}

/// What on a host looks like an etcd member, though it is not the declared one, wherever that is.
pub fn in_the_way(cluster: &Cluster, host: &HostFacts) -> Vec<String> {
    let mut found = leftovers(cluster, host);
    found.extend(host.elsewhere.units.iter().map(|path| format!("the unit {path}, which starts an etcd")));
    let declared = host.data_without_member.as_ref().map(|data| data.path.as_str());
    let others = host.elsewhere.data.iter().filter(|path| Some(path.as_str()) != declared);
    found.extend(others.map(|path| format!("member data in {path}")));
    found
}

/// The same, where the declared member would be.
pub fn leftovers(cluster: &Cluster, host: &HostFacts) -> Vec<String> {
    let mut found = Vec::new();
    if let Some(data) = &host.data_without_member
        && data.has_member
    {
        found.push(format!("member data in {}", data.path));
    }
    if cluster.runtime.has_dedicated_hosts() {
        found.extend(
            host.processes.iter().map(|process| format!("a running etcd, pid {} ({})", process.pid, process.exe)),
        );
    }
    found.extend(host.service().and_then(|service| service.describe_existing()));
    found
}

/// Members of this cluster that the spec does not declare, by the token that quorate gave them.
fn renamed(cluster: &Cluster, survey: &Survey<'_>) -> Vec<MemberName> {
    let ours = format!("{}-", token_of_all(cluster));
    // What follows the name is the moment of the creation: a cluster whose name goes on has a dash there.
    let is_ours = |token: &str| token.strip_prefix(&ours).is_some_and(|moment| !moment.contains('-'));
    let hosts = survey.members.iter().filter_map(|member| match member.standing {
        Standing::Absent { host } => Some(host),
        _ => None,
    });
    let beside = hosts.flat_map(|host| &host.beside).filter(|(_, token)| is_ours(token));
    let names: BTreeSet<MemberName> = beside.filter_map(|(name, _)| name.parse().ok()).collect();
    names.into_iter().filter(|name| cluster.members.iter().all(|declared| declared.name != *name)).collect()
}

/// No member has any data, and yet the cluster has served: by what the state remembers, or by the copies that a run has left
/// beside the data.
pub fn created_once(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let copied = survey
        .members
        .iter()
        .filter(|member| member.facts().is_some_and(|facts| !facts.data_dir.rollback_points.is_empty()));
    let copied: Vec<MemberName> = copied.map(|member| member.view.name.clone()).collect();
    let renamed = renamed(input.cluster, survey);
    let why = if !renamed.is_empty() {
        let who = whom(&renamed, "has", "have");
        format!("{who} data of this cluster beside where its members are to be: were they given other names?")
    } else if input.creation == Creation::Done {
        format!("the runs in {} tell that this cluster has served", input.state_dir.display())
    } else if input.creation == Creation::Started {
        format!(
            "a run in {} was cut off once it had started its members: they may have served since",
            input.state_dir.display()
        )
    } else if input.creation == Creation::NotKnown
        && survey.members.iter().any(|member| matches!(member.standing, Standing::NeverStarted { .. }))
    {
        format!(
            "its members are made already, and no run in {} tells that they never served",
            input.state_dir.display()
        )
    } else if input.creation == Creation::NotReadable {
        format!(
            "a run in {} that cannot be read may tell that this cluster has served",
            input.state_dir.join("runs").display()
        )
    } else if !copied.is_empty() {
        format!("{} copies of data beside it, from an earlier run", whom(&copied, "has", "have"))
    } else {
        return;
    };
    findings.refuse(
        PlanRule::CreatedOnce,
        None,
        Words {
            seen: format!("no member has any data, and {why}"),
            must: "a new, empty cluster is never put in the place of one that has served".to_owned(),
            fix: format!(
                "see whether the disks with the data are mounted; where it is lost, `quorate restore BACKUP`; for a new, empty \
                 cluster, choose another name for it, or move {}/runs away, and what was made of its members",
                input.state_dir.display()
            ),
        },
        None,
    );
}

/// What a creation started, and what has never formed a cluster, runs with what the spec said then: correcting that changes nothing
/// of it.
pub fn tell_how_to_begin_anew(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    if input.creation != Creation::Started || survey.anybody_serves() {
        return;
    }
    for refusal in findings.refusals.iter_mut().filter(|refusal| refusal.is(PlanRule::MemberAnswers)) {
        refusal.fix.push_str(&format!(
            "; where this new cluster has never served anybody, correct the spec, end the processes of its members, move away what \
             was made of them and {}/runs, and apply again",
            input.state_dir.display()
        ));
    }
}
