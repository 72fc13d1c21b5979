//! Observes one member and its host, and combines the observations of all members.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::erased::Order as _;
use crate::etcd::{Client, Endpoint};
use crate::facts::inventory::{
    CertificateFacts, EtcdFacts, Failure, HostFacts, Inventory, MemberFacts, MemberView, Observed, Unobserved,
};
use crate::health::elections;
use crate::host::Host;
use crate::knowledge::{Feature, Knowledge};
use crate::observe::access::{self, Materials, Target};
use crate::observe::endpoint::{endpoint, not_asked};
use crate::observe::etcd_query::{self, Depth};
use crate::observe::file_cache::FileCache;
use crate::observe::links::{self, Peer};
use crate::observe::member::{self, Declared, PathKind, Setup};
use crate::observe::probe::{self, ProbeRequest};
use crate::observe::probe_output::{File, ProbeOutput};
use crate::observe::{certificates, container, external, facts, silent};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, Connection, Member, Pem, Toggle};
use crate::units::{MemberName, Problem, Timestamp, Version};

/// How often a member that is being stopped is checked again, once a second.
const MAX_STOP_CHECKS: u32 = 15;

/// Options for an observation.
#[derive(Clone)]
pub struct ObserveOptions<'a> {
    pub knowledge: &'a Knowledge,
    /// The time of the observation, by the controller's clock.
    pub now: Timestamp,
    /// A token, new for each observation, that separates the probe's output from anything else that a login prints.
    pub nonce: String,
    /// File digests and versions from earlier observations.
    pub seen_files: &'a FileCache,
    /// The timeout of each round trip to a host.
    pub probe_deadline: Duration,
    /// The timeout of each request to etcd.
    pub etcd_deadline: Duration,
}

/// What an observation is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Plan,
    /// Health and drift. These run often, so they do not read a running member's data files.
    Check,
}

/// The result of observing a cluster.
pub struct Observation {
    pub inventory: Inventory,
    /// Clients for the members whose client port is known, whether or not they respond.
    pub clients: BTreeMap<MemberName, Client>,
    /// The cache for the next observation.
    pub seen_files: FileCache,
}

impl Observation {
    /// Adds the members' `HashKV`. Their writes wait meanwhile.
    pub(crate) async fn compare_hashes(&mut self, knowledge: &Knowledge) {
        let members = self.inventory.members.iter_mut().filter_map(|view| match &mut view.etcd {
            Observed::Known(facts) => Some((self.clients.get(&view.name)?, facts)),
            Observed::Unknown { .. } => None,
        });
        etcd_query::compare_hashes(members.collect(), knowledge).await;
    }
}

/// The result of observing one member.
pub struct MemberObservation {
    pub view: MemberView,
    pub client: Option<Client>,
    seen_files: FileCache,
}

/// Gives the entries of unlisted members the names by which the plan knows them. etcd allows two members with one name.
fn use_aliases(cluster: &Cluster, facts: &mut EtcdFacts) {
    for member in cluster.members.iter().chain(&cluster.absent) {
        let Some(unlisted) = &member.unlisted else { continue };
        for entry in facts.members.iter_mut().filter(|entry| entry.id == unlisted.id && !entry.name.is_empty()) {
            entry.name = member.name.to_string();
        }
    }
}

/// Combines the observations of the members, given in any order, and runs the queries that need all of them.
pub async fn combine_observations(
    cluster: &Cluster,
    mut observations: Vec<MemberObservation>,
    options: &ObserveOptions<'_>,
) -> Observation {
    observations.order_by_key(|observed| cluster.members.iter().position(|member| member.name == observed.view.name));
    if cluster.runtime.has_one_endpoint() {
        external::assign_answers(&mut observations);
    }
    for (_, facts) in responding(&mut observations) {
        use_aliases(cluster, facts);
    }
    etcd_query::fill_learner_member_lists(responding(&mut observations).into_iter().map(|(_, facts)| facts));
    etcd_query::settle_cluster_version(responding(&mut observations), options.knowledge).await;
    let mut observation = Observation {
        inventory: Inventory { taken_at: options.now, ..Inventory::default() },
        clients: BTreeMap::new(),
        seen_files: FileCache::default(),
    };
    for mut observed in observations {
        if let Observed::Known(facts) = &mut observed.view.etcd {
            let others = observation.inventory.members.iter().filter_map(|view| view.etcd.known());
            facts.members = std::mem::take(&mut facts.members).shared_with(others.map(|other| &other.members));
        }
        observation.seen_files = observation.seen_files.with(&observed.seen_files);
        if let Some(client) = observed.client {
            observation.clients.insert(observed.view.name.clone(), client);
        }
        observation.inventory.members.push(observed.view);
    }
    if let Some(Pem::Inline(_)) = &cluster.client.cert {
        dedup_client_certificate(&mut observation.inventory.members);
    }
    observation
}

/// Keeps an inline client certificate on the first member only, because it is the same for all members.
fn dedup_client_certificate(members: &mut [MemberView]) {
    let certificates = members.iter_mut().filter_map(|view| match &mut view.host {
        Observed::Known(host) if host.client_certificate.is_some() => Some(&mut host.client_certificate),
        _ => None,
    });
    certificates.skip(1).for_each(|duplicate| *duplicate = None);
}

/// Returns the members that respond, with their facts.
fn responding(observations: &mut [MemberObservation]) -> Vec<(&Client, &mut EtcdFacts)> {
    let answers = observations.iter_mut().filter_map(|observed| match (&observed.client, &mut observed.view.etcd) {
        (Some(client), Observed::Known(facts)) => Some((client, facts)),
        _ => None,
    });
    answers.collect()
}

/// Observes one member and its host, usually in two round trips, within the configured timeouts.
///
/// The member's host dials those of `peers` that are on other hosts.
pub(crate) async fn observe_member(
    purpose: Purpose,
    cluster: &Cluster,
    member: &Member,
    host: &Result<Host, Unobserved>,
    peers: &[Peer],
    options: &ObserveOptions<'_>,
) -> MemberObservation {
    if member.name_on_host() != &member.name {
        let on_host = Member { name: member.name_on_host().clone(), ..member.clone() };
        let cluster = Cluster { members: vec![on_host.clone()], absent: Vec::new(), ..cluster.clone() };
        let mut observed = Box::pin(observe_member(purpose, &cluster, &on_host, host, &[], options)).await;
        observed.view.name = member.name.clone();
        // The cache is by name, which now belongs to another host.
        return MemberObservation { seen_files: FileCache::default(), ..observed };
    }
    let access = access_by(cluster, host);
    let unobserved = |host_label| MemberView::unobserved(member.name.clone(), host_label, access);
    let unknown = |host_label: String, Unobserved { observed: why, rule: kind, fixes: hints, .. }| MemberObservation {
        view: MemberView {
            etcd: Observed::Unknown { why: format!("its host cannot be observed: {why}") },
            host: Observed::Unknown { why },
            failure: Failure { kind, hints },
            ..unobserved(host_label)
        },
        client: None,
        seen_files: FileCache::default(),
    };
    if let Some((view, client)) =
        Box::pin(super::runtimes::observe_without_host(cluster, member, host, access, options)).await
    {
        return MemberObservation { view, client, seen_files: FileCache::default() };
    }
    let host = match host {
        Ok(host) => host,
        Err(why) => return unknown(declared_label(member), why.clone()),
    };

    let peers = links::remote_peers(cluster, member, peers);
    let since = std::time::Instant::now();
    let mut observed_host = match observe_host(purpose, cluster, member, host, &peers, options).await {
        Ok(observed_host) => observed_host,
        Err(error) => return unknown(host.label().to_owned(), error),
    };
    tracing::debug!(member = %member.name, "probed the host");
    let (client, etcd) = match &observed_host.endpoint {
        Ok(endpoint) => {
            let probe_time = if suspended(&observed_host.facts).is_some() { Duration::ZERO } else { since.elapsed() };
            let on_host = &observed_host;
            let ask = |client: Client| async move { observe_etcd(&client, on_host, member, options).await };
            let (client, etcd) = Box::pin(super::patience::query(Client::new(endpoint.clone()), probe_time, ask)).await;
            tracing::debug!(member = %member.name, "queried etcd");
            (Some(client), etcd)
        }
        Err(unobserved) => (None, Err(unobserved.clone())),
    };
    let is_stuck = match &etcd {
        Ok(facts) => facts.leader.is_none(),
        Err(unobserved) => unobserved.rule.is_unresponsive(),
    };
    let metrics = etcd.as_ref().ok().and_then(|facts| facts.metrics.as_deref());
    let has_elections = purpose == Purpose::Check && metrics.is_some_and(elections::may_have_burst);
    if (is_stuck || has_elections)
        && let Some(pid) = observed_host.setup.pid
    {
        let request = ProbeRequest::for_member(member, &cluster.runtime_of(&member.name), Purpose::Check);
        let mut items = observed_host.seen_files.arguments(&member.name, options.now);
        items.extend(is_stuck.then(|| format!("silent={pid}")));
        items.extend(has_elections.then(|| format!("elections={pid}")));
        let output = Box::pin(probe::run(host, &request, &[], &items, &options.nonce, options.probe_deadline)).await;
        if let Ok(output) = output {
            observed_host.facts.vitals.log = silent::recent_log(&output, options.knowledge);
            observed_host.facts.vitals.elections = super::elections::times(&output.election_log);
            observed_host.facts.vitals.os_error = silent::os_error(&output);
            observed_host.facts.vitals.is_restarting = output.has_silent_exited;
            observed_host.facts.vitals.limits = output.limits;
        }
    }
    let (etcd, failure) = match etcd {
        Ok(facts) => (Observed::Known(facts), Failure::default()),
        Err(unobserved) => unobserved.split(),
    };
    let view =
        MemberView { host: Observed::Known(observed_host.facts), etcd, failure, ..unobserved(host.label().to_owned()) };
    MemberObservation { view, client, seen_files: observed_host.seen_files }
}

struct ObservedHost {
    facts: HostFacts,
    setup: Setup,
    /// The version of the running process, if its binary reports one.
    version: Option<Version>,
    endpoint: Result<Endpoint, Unobserved>,
    seen_files: FileCache,
}

async fn observe_host(
    purpose: Purpose,
    cluster: &Cluster,
    member: &Member,
    host: &Host,
    peers: &[Peer],
    options: &ObserveOptions<'_>,
) -> Result<ObservedHost, Unobserved> {
    let runtime = cluster.runtime_of(&member.name);
    let declared = Declared { member, runtime: &runtime, knowledge: options.knowledge, settings: &cluster.settings };
    let request = ProbeRequest::for_member(member, declared.runtime, purpose);
    let first = [(PathKind::Data, member::declared_data_dir(member, declared.runtime))];
    let known = options.seen_files.arguments(&member.name, options.now);
    let run = async |request: &ProbeRequest, paths: &[member::ProbePath]| {
        let dials = links::arguments(if request.is_for_member() { peers } else { &[] });
        let items: Vec<String> = known.iter().cloned().chain(dials).collect();
        let output = probe::run(host, request, paths, &items, &options.nonce, options.probe_deadline).await;
        output.map_err(Unobserved::from).map(|mut output| {
            options.seen_files.complete(&member.name, options.now, &mut output);
            output
        })
    };
    let mut output = run(&request, &first).await?;
    let mut setup = member::find(&output, &declared);
    // An interrupted run may have just asked it to stop. What counts is the state that follows.
    for _ in 0..MAX_STOP_CHECKS {
        if !setup.is_stopping {
            break;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
        output = run(&request, &first).await?;
        setup = member::find(&output, &declared);
    }
    // Each answer can reveal more to ask: the running binary, the image, the config file, and the paths in that.
    for _ in 0..3 {
        container::record_binary(&mut output, &setup);
        let needed = setup.container.as_ref().map(|_| member::missing_paths(&output, &setup, &declared));
        let Some(needed) = needed.filter(|needed| !needed.is_empty()) else { break };
        output.merge(run(&ProbeRequest::paths_only(None), &needed).await?);
        setup = member::find(&output, &declared);
    }
    container::record_binary(&mut output, &setup);
    let mut facts = facts::host_facts(&output, &setup, &declared, host.clock().now());
    let mut needed = member::missing_paths(&output, &setup, &declared);
    let wanted = wanted_materials(cluster, member, &facts, &setup, options.knowledge);
    if let Ok((_, _, materials)) = &wanted {
        needed.extend(materials.paths().map(|path| (PathKind::Secret, path.to_owned())));
    }
    if !needed.is_empty() {
        output.merge(run(&ProbeRequest::paths_only(setup.account.as_ref()), &needed).await?);
        setup = member::find(&output, &declared);
        facts = facts::host_facts(&output, &setup, &declared, host.clock().now());
    }
    let wanted = wanted_materials(cluster, member, &facts, &setup, options.knowledge);
    // Certificates that a config file names are only known at this point.
    let unread = |path: &&str| output.file(PathKind::Secret.as_str(), path).is_none();
    let unread: Vec<member::ProbePath> = wanted
        .iter()
        .flat_map(|(_, _, materials)| materials.paths())
        .filter(unread)
        .map(|path| (PathKind::Secret, path.to_owned()))
        .collect();
    if !unread.is_empty() {
        output.merge(run(&ProbeRequest::paths_only(setup.account.as_ref()), &unread).await?);
    }
    facts.vitals.dials = links::dials(&output, peers);
    facts.vitals.clock_seconds_ahead = host.clock().seconds_ahead();
    facts.client_certificate = client_certificate(cluster, &output, host.clock().now());
    let endpoint = wanted
        .map_err(not_asked)
        .and_then(|(target, http, materials)| endpoint(&output, host, member, (&target, &http), &materials, options))
        .map(|endpoint| Endpoint { login: access::declared_login(cluster), ..endpoint })
        .map(|endpoint| trust_declared_cas(endpoint, cluster));
    let version = running_version(&output, &setup);
    if let Some(member) = &mut facts.member {
        let keeps_stale_voters = |version| options.knowledge.features(version).has(Feature::KeepsStaleVoters);
        if version.as_ref().or(member.binary.version.as_ref()).is_some_and(|version| !keeps_stale_voters(version)) {
            member.data_dir.snapshot_members = None;
        }
    }
    let mut seen_files = FileCache::default();
    seen_files.record(&member.name, options.now, &output, options.seen_files);
    Ok(ObservedHost { facts, setup, version, endpoint, seen_files })
}

/// During a rotation, a member may present a certificate from any CA of the `certificates` block.
fn trust_declared_cas(mut endpoint: Endpoint, cluster: &Cluster) -> Endpoint {
    let Some(policy) = &cluster.certificates else { return endpoint };
    for ca in policy.trust.iter().chain([&policy.ca_cert]) {
        if let Pem::Inline(ca) = ca {
            endpoint = endpoint.with_tls(&|access| access.also_trust(ca));
        }
    }
    endpoint
}

/// Returns the facts of the client certificate that the spec names. No member's options refer to it.
fn client_certificate(cluster: &Cluster, output: &ProbeOutput, now: Timestamp) -> Option<CertificateFacts> {
    const OPTION: &str = "`cert` of the client block";
    match cluster.client.cert.as_ref()? {
        Pem::OnHost(path) => Some(certificates::facts(OPTION, path, output.file("secret", path), now)),
        Pem::Inline(text) => {
            let file = File { content: text.clone().into_bytes(), ..File::default() };
            Some(certificates::facts(OPTION, "the spec", Some(&file), now))
        }
        Pem::Absent(_) | Pem::Sealed(_) | Pem::SignCommand(_) => None,
    }
}

/// Returns the member's endpoint, its other possible HTTP endpoints, and the certificates for them (none without TLS).
fn wanted_materials(
    cluster: &Cluster,
    member: &Member,
    facts: &HostFacts,
    setup: &Setup,
    knowledge: &Knowledge,
) -> Result<(Target, Vec<Target>, Materials), String> {
    // A managed member without data is created from scratch, so leftovers of an earlier attempt are ignored.
    let is_new =
        |existing: &&MemberFacts| cluster.runtime.is_managed() && setup.pid.is_none() && !existing.data_dir.has_member;
    let known =
        facts.member.as_ref().filter(|member| !is_new(member)).map(|facts| access::as_dialed(cluster, member, facts));
    let known = known.as_deref();
    let target = access::target(known, &cluster.client_url(member), member, knowledge)?;
    let http = access::http_targets(known, &cluster.settings, &target, member);
    let materials = if http.iter().chain([&target]).any(|endpoint| endpoint.tls_server_name.is_some()) {
        // The files of a new member do not exist yet if the run is to issue them.
        let none = BTreeMap::new();
        let settings = if cluster.certificates.is_some() { &none } else { &cluster.settings };
        access::materials(known, (&cluster.client, settings), &setup.base)?
    } else {
        Materials::default()
    };
    Ok((target, http, materials))
}

fn running_version(output: &ProbeOutput, setup: &Setup) -> Option<Version> {
    let process = output.processes.iter().find(|process| Some(process.pid) == setup.pid)?;
    member::etcd_version(output.versions.get(process.inode.as_ref()?)?)
}

async fn observe_etcd(
    client: &Client,
    observed_host: &ObservedHost,
    member: &Member,
    options: &ObserveOptions<'_>,
) -> Result<EtcdFacts, Unobserved> {
    // If the member's own process is not running, any response comes from a different process.
    if observed_host.facts.member.is_some() && observed_host.setup.pid.is_none() {
        return Err(Unobserved::no_answer(format!("{} is not running on its host", member.name)));
    }
    let depth = Depth { health: Toggle::On, contents: Toggle::On };
    let mut facts =
        match etcd_query::query_member(client, observed_host.version.as_ref(), depth, options.knowledge).await {
            Ok(facts) => facts,
            Err(unobserved) => return Err(suspended(&observed_host.facts).map_or(unobserved, Unobserved::from)),
        };
    let hidden =
        observed_host.facts.member.as_ref().map(|member| member.data_dir.v2_hidden.as_slice()).unwrap_or_default();
    if !hidden.is_empty()
        && let Some(listed) = facts.v2_keys
    {
        facts.v2_keys = Some(listed + client.v2_count_hidden(hidden).await?);
    }
    let listed = facts.members.iter().find(|listed| listed.id == facts.member_id);
    let name = listed.map_or("", |listed| listed.name.as_str());
    // If nothing on the host is known to be the member, accept only an etcd that reports the member's name.
    if observed_host.facts.member.is_none() && name != member.name.as_str() {
        return Err(Unobserved::no_answer(format!("{} responds, but it is a member named {name:?}", client.label())));
    }
    Ok(facts)
}

/// Explains why the member's process is unresponsive, if it is suspended.
fn suspended(host: &HostFacts) -> Option<Problem> {
    let process = host.processes.iter().find(|process| process.is_declared_member && process.suspended)?;
    Some(
        Problem::observed("its process was suspended by a signal, and does nothing until it is continued")
            .fix(format!("find out why it was suspended, then run on its host: kill -CONT {}", process.pid)),
    )
}

/// Returns the label for an unreachable host.
fn declared_label(member: &Member) -> String {
    match &member.connection {
        Connection::Local { .. } => "local".to_owned(),
        Connection::Ssh(ssh) => match &ssh.user {
            Some(user) => format!("{user}@{}", ssh.destination),
            None => ssh.destination.clone(),
        },
    }
}

/// Decides how this observation reaches a member. Helper pods are started only for a command that needs them.
fn access_by(cluster: &Cluster, host: &Result<Host, Unobserved>) -> MemberAccess {
    match (cluster.runtime.best_access(), host) {
        (MemberAccess::HelperPod, Ok(host)) if !host.is_pod() => MemberAccess::EtcdApi,
        (access, _) => access,
    }
}
