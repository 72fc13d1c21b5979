//! What each new member is made of: its arguments, its unit, its places.

use std::collections::BTreeMap;

use crate::knowledge::Feature;
use crate::plan::checks::architecture::ARCH_VARIABLE;
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::CreateAction;
use crate::plan::rules::PlanRule;
use crate::plan::runtimes::planner;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::plan::{Input, layout};
use crate::runtime::{CreateSpec, Site, member_args};
use crate::spec::model::{Cluster, Member};
use crate::units::{Hinted, MemberName};

pub fn actions(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) -> Vec<CreateAction> {
    let features = input.knowledge.features(&input.cluster.version);
    let token = token(input, survey);
    let mut actions = Vec::new();
    for declared in &input.cluster.members {
        let surveyed = survey.member(&declared.name);
        if let Some(surveyed) = surveyed {
            another_build(input, surveyed, findings);
        }
        let arch = surveyed.and_then(|member| member.host()).map(|host| host.arch.clone()).unwrap_or_default();
        let variable = features.unsupported_arch(&arch).map(|arch| (ARCH_VARIABLE.to_owned(), arch.to_owned()));
        let environment = variable.into_iter().collect();
        let mut spec = create_spec(input.cluster, declared, environment);
        spec.unit_template = input.templates.own_unit();
        spec.tells_ready = features.has(Feature::TellsReady);
        spec.token.clone_from(&token);
        let unit_file = planner(&input.cluster.runtime).service_definition(&spec);
        match member_args(&spec).and_then(|args| Ok((args, unit_file?, spec.site()?))) {
            Ok((args, unit_file, site)) => actions.push(CreateAction {
                member: declared.name.clone(),
                version: input.cluster.version.clone(),
                binary_path: site.binary,
                staged_dir: layout::release_dir(&input.cluster.runtime, &input.cluster.version),
                user: input.cluster.runtime.service_account().map(str::to_owned),
                data_dir: site.data_dir,
                args,
                unit_file,
                spec,
            }),
            Err(error) => findings.refuse(
                PlanRule::MemberCanBeMade,
                surveyed.map(|member| member.view),
                Words {
                    seen: error.to_string(),
                    must: "arguments and unit of a new member can be written".to_owned(),
                    fix: "correct the spec".to_owned(),
                }
                .with_hints(&error.hints()),
                None,
            ),
        }
    }
    actions
}

/// What is there of the name may be used by somebody: nothing is put over it, but the very same build is as good as our own.
fn another_build(input: &Input<'_>, surveyed: &Surveyed<'_>, findings: &mut Findings) {
    let Standing::Absent { host } = surveyed.standing else { return };
    let Some(there) = &host.binary_without_member else { return };
    let version = &input.cluster.version;
    let pin = input.releases.iter().find(|pin| pin.version == *version && pin.arch == host.arch);
    let Some(ours) = pin.and_then(|pin| pin.binaries.get("etcd")) else { return };
    if there.sha256 == Some(ours.sha256) {
        return;
    }
    let what = match &there.version {
        Some(other) if other == version => format!("another build of etcd {other} than the one that would go there"),
        Some(other) => format!("etcd {other}"),
        None => "which does not say that it is etcd".to_owned(),
    };
    findings.refuse(
        PlanRule::HostsEmpty,
        Some(surveyed.view),
        Words {
            seen: format!("there is a {} already, {what}", there.path),
            must: format!("the new member's etcd {version} goes to that path, and nothing is put over what is there"),
            fix: "remove it or give it another name, where nobody uses it; or name another folder, by `bin_dir` in the `runtime` \
                  block"
                .to_owned(),
        },
        None,
    );
}

/// etcd makes the cluster's id of it and of the members' URLs. A cluster that is made anew under the same name is another one: what
/// the first left behind is not its own. Members that a creation which was cut off has made already have theirs.
fn token(input: &Input<'_>, survey: &Survey<'_>) -> String {
    let made =
        survey.members.iter().filter_map(Surveyed::facts).find_map(|facts| facts.option("initial-cluster-token"));
    made.map_or_else(
        || {
            let moment: String = input
                .inventory
                .taken_at
                .chars()
                .take_while(|c| *c != '.')
                .filter(char::is_ascii_alphanumeric)
                .collect();
            format!("{}-{moment}", token_of_all(input.cluster))
        },
        |option| option.value.clone(),
    )
}

/// How the tokens of all clusters begin that quorate makes of this spec.
pub fn token_of_all(cluster: &Cluster) -> String {
    format!("quorate-{}", cluster.name)
}

/// Where data and log of a declared member go when it is made.
pub fn site(cluster: &Cluster, name: &MemberName) -> Option<Site> {
    let declared = cluster.members.iter().find(|member| member.name == *name)?;
    create_spec(cluster, declared, BTreeMap::new()).site().ok()
}

/// What a new member is made from.
pub fn create_spec(cluster: &Cluster, declared: &Member, environment: BTreeMap<String, String>) -> CreateSpec {
    let peers = cluster.members.iter().map(|member| (member.name.clone(), cluster.peer_url(member))).collect();
    let client = cluster.client_url(declared);
    let peer = cluster.peer_url(declared);
    // On a host of its own a member also listens on loopback, for those who look at it there.
    let mut listen_client = vec![bindable(&client)];
    if let Some((scheme, port)) = scheme_and_port(&client)
        && cluster.runtime.has_dedicated_hosts()
        && !is_loopback(&client)
        && listen_client[0] == client
    {
        listen_client.push(format!("{scheme}://127.0.0.1:{port}"));
    }
    CreateSpec {
        name: declared.name.clone(),
        runtime: cluster.runtime_of(&declared.name),
        version: cluster.version.clone(),
        data_dir: declared.data_dir.clone(),
        listen_client_urls: listen_client,
        advertise_client_urls: vec![client],
        listen_peer_urls: vec![bindable(&peer)],
        advertise_peer_urls: vec![peer],
        initial_cluster: peers,
        token: String::new(),
        settings: cluster.settings.clone(),
        environment,
        tells_ready: true,
        unit_template: None,
    }
}

/// Where to listen for what is reached at a URL: on all addresses where the URL has a name, because etcd binds to
/// addresses only (3.2+ exits on a name).
fn bindable(url: &str) -> String {
    match (crate::plan::checks::options::host_of(url), scheme_and_port(url)) {
        (Some(host), Some((scheme, port))) if host != "localhost" && host.parse::<std::net::IpAddr>().is_err() => {
            format!("{scheme}://0.0.0.0:{port}")
        }
        _ => url.to_owned(),
    }
}

pub fn scheme_and_port(url: &str) -> Option<(&str, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let (_, port) = rest.rsplit_once(':')?;
    Some((scheme, port.trim_end_matches('/')))
}

fn is_loopback(url: &str) -> bool {
    crate::plan::checks::options::host_of(url)
        .is_some_and(|host| host == "localhost" || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback()))
}
