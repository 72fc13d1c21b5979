//! Observes a member that another tool runs, through its client URL alone.

use crate::etcd::{Client, Endpoint};
use crate::facts::inventory::{EtcdFacts, Failure, FailureKind, MemberView, NO_HOST_ACCESS, Observed, Unobserved};
use crate::host::Host;
use crate::observe::access::{self, Materials, Target};
use crate::observe::endpoint::{endpoint, not_asked};
use crate::observe::etcd_query::{self, Depth};
use crate::observe::member::PathKind;
use crate::observe::probe::{self, ProbeRequest};
use crate::observe::probe_output::ProbeOutput;
use crate::observe::{MemberObservation, ObserveOptions};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, External, Member, Toggle};
use crate::units::Hinted;

/// `host` only forwards the connection, and has the client's certificate files.
pub(super) async fn observe(
    (cluster, runtime): (&Cluster, &External),
    member: &Member,
    host: &Host,
    options: &ObserveOptions<'_>,
) -> (MemberView, Option<Client>) {
    let url = runtime.endpoint.clone().unwrap_or_else(|| cluster.client_url(member));
    let answer = async { query(connect((cluster, runtime), (member, &url), host, options).await?, options).await };
    view_of(member, url.clone(), answer.await)
}

fn view_of(
    member: &Member,
    host_label: String,
    answer: Result<(Client, EtcdFacts), Unobserved>,
) -> (MemberView, Option<Client>) {
    let mut view = MemberView::unobserved(member.name.clone(), host_label, MemberAccess::EtcdApi);
    match answer {
        Ok((client, facts)) => {
            view.etcd = Observed::Known(facts);
            (view, Some(client))
        }
        Err(unobserved) => {
            set_unobserved(&mut view, unobserved);
            (view, None)
        }
    }
}

/// The reason also goes where that of an unreachable host is, because the member is as unknown.
pub(super) fn set_unobserved(view: &mut MemberView, unobserved: Unobserved) {
    view.host = Observed::Unknown { why: unobserved.observed.clone() };
    view.set_unobserved(unobserved);
}

async fn connect(
    (cluster, runtime): (&Cluster, &External),
    (member, url): (&Member, &str),
    host: &Host,
    options: &ObserveOptions<'_>,
) -> Result<Client, Unobserved> {
    let target = access::declared_target(url).map_err(not_asked)?;
    let materials = match target.tls_server_name {
        Some(_) => access::materials(None, (&cluster.client, &Default::default()), "/").map_err(not_asked)?,
        None => Materials::default(),
    };
    let paths: Vec<_> = materials.paths().map(|path| (PathKind::Secret, path.to_owned())).collect();
    let mut files = ProbeOutput::default();
    if !paths.is_empty() {
        let request = ProbeRequest::paths_only(None);
        let read = probe::run(host, &request, &paths, &[], &options.nonce, options.probe_deadline).await;
        files = read.map_err(|error| error.problem())?;
    }
    let on_loopback = |port| Target { address: "127.0.0.1".to_owned(), port, ..target.clone() };
    let http: Vec<Target> = runtime.http_port.map(on_loopback).into_iter().collect();
    let endpoint = endpoint(&files, host, member, (&target, &http), &materials, options)?;
    Ok(Client::new(Endpoint { login: access::declared_login(cluster), ..endpoint }))
}

/// A member with `listen-client-http-urls`, as under k3s, serves only gRPC at its client URL.
pub(super) async fn query(client: Client, options: &ObserveOptions<'_>) -> Result<(Client, EtcdFacts), Unobserved> {
    let since = std::time::Instant::now();
    let (http, grpc) = tokio::join!(client.version(), client.status());
    // A member that has just reported its status is not silent, so a timeout is always worth a retry.
    let probe_time = if grpc.is_ok() { since.elapsed().max(client.deadline()) } else { since.elapsed() };
    let client = match (http, grpc) {
        (Ok(_), _) => client,
        (Err(_), Ok(_)) => client.grpc_only(),
        (Err(_), Err(error)) => return Err(error.into()),
    };
    let depth = Depth { health: Toggle::On, contents: Toggle::On };
    let ask = |client: Client| async move { etcd_query::query_member(&client, None, depth, options.knowledge).await };
    let (client, facts) = Box::pin(super::patience::query(client, probe_time, ask)).await;
    let mut facts = facts?;
    // A load balancer may have sent that request to another member.
    facts.metrics.take_if(|metrics| metrics.active_peers.keys().any(|id| *id != facts.member_id));
    Ok((client, facts))
}

/// Gives each answer of the cluster's one endpoint to the member that it came from. An answer of an undeclared member
/// stays with the first one, whose name then does not match.
pub(super) fn assign_answers(observations: &mut [MemberObservation]) {
    let mut answers = Vec::new();
    for observed in observations.iter_mut() {
        if let (Some(client), Observed::Known(facts)) = (observed.client.take(), &observed.view.etcd) {
            let entry = facts.members.iter().find(|listed| listed.id == facts.member_id);
            answers.push((entry.map(|entry| entry.name.clone()).unwrap_or_default(), client, facts.clone()));
        }
    }
    if answers.is_empty() {
        return;
    }
    let is_declared = |name: &str| observations.iter().any(|observed| observed.view.name.as_str() == name);
    let mut stray = if answers.iter().any(|(name, ..)| is_declared(name)) { None } else { answers.first() };
    for MemberObservation { view, client, .. } in observations {
        match answers.iter().find(|(name, ..)| name == view.name.as_str()).or(stray.take()) {
            Some((_, own, facts)) => {
                view.host = Observed::Unknown { why: NO_HOST_ACCESS.to_owned() };
                view.etcd = Observed::Known(facts.clone());
                view.failure = Failure::default();
                *client = Some(own.clone());
            }
            None => {
                let why = format!("{} leads to another member", view.host_label);
                set_unobserved(view, crate::units::Problem::observed(why).under(FailureKind::BehindEndpoint));
            }
        }
    }
}
