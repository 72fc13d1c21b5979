//! Observes one member and its host, and combines the observations of all members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::etcd::{Client, Dialer, Endpoint, HttpPort, TlsAccess};
use crate::host::{Host, HostError};
use crate::knowledge::Knowledge;
use crate::observe::access::{self, Material, Materials, Target};
use crate::observe::answer::{Answer, File};
use crate::observe::certificates;
use crate::observe::etcd_answers::{self, Depth};
use crate::observe::facts;
use crate::observe::inventory::{
    CertificateFacts, EtcdFacts, Failure, FailureKind, HostFacts, Inventory, MemberFacts, MemberView, NOT_THERE, Seen,
    Unobserved,
};
use crate::observe::member::{self, Declared, Kind, Setup};
use crate::observe::probe::{self, Question};
use crate::observe::seen_files::SeenFiles;
use crate::spec::model::{Cluster, Connection, Member, Pem, Toggle};
use crate::units::{Advised, Hinted, MemberName, Version};

/// Options for an observation.
#[derive(Clone)]
pub struct ObserveOptions<'a> {
    pub knowledge: &'a Knowledge,
    /// The time of the observation, for display and for checking the validity of certificates.
    pub now: OffsetDateTime,
    /// A token, new for each observation, that separates the probe's output from anything else that a login prints.
    pub nonce: String,
    /// File digests and versions from earlier observations.
    pub seen_files: &'a SeenFiles,
    /// The timeout of each round trip to a host.
    pub probe_deadline: Duration,
    /// The timeout of each request to etcd.
    pub etcd_deadline: Duration,
    /// Whether to request `HashKV` from all members at the same revision.
    pub hashes: Toggle,
}

/// The result of observing a cluster.
pub struct Observation {
    pub inventory: Inventory,
    /// Clients for the members whose client port is known, whether or not they respond.
    pub clients: BTreeMap<MemberName, Client>,
    /// The cache for the next observation.
    pub seen_files: SeenFiles,
}

/// The result of observing one member.
pub struct Look {
    pub view: MemberView,
    pub client: Option<Client>,
    seen_files: SeenFiles,
}

/// Combines the observations of the members, given in any order, and runs the queries that need all of them.
pub async fn conclude(cluster: &Cluster, mut looks: Vec<Look>, options: &ObserveOptions<'_>) -> Observation {
    looks.sort_by_key(|look| cluster.members.iter().position(|member| member.name == look.view.name));
    etcd_answers::lists_of_learners(answering(&mut looks).into_iter().map(|(_, facts)| facts));
    etcd_answers::settle_cluster_version(answering(&mut looks), options.knowledge).await;
    if options.hashes == Toggle::On {
        etcd_answers::compare_hashes(answering(&mut looks), options.knowledge).await;
    }
    let mut observation = Observation {
        inventory: Inventory {
            places_here: Vec::new(),
            cluster: cluster.name.clone(),
            taken_at: options.now.format(&Rfc3339).unwrap_or_default(),
            members: Vec::with_capacity(looks.len()),
        },
        clients: BTreeMap::new(),
        seen_files: SeenFiles::default(),
    };
    for mut look in looks {
        if let Seen::Known(facts) = &mut look.view.etcd {
            let told = observation.inventory.members.iter().filter_map(|view| view.etcd.known());
            facts.members = std::mem::take(&mut facts.members).shared_with(told.map(|other| &other.members));
        }
        observation.seen_files = observation.seen_files.with(&look.seen_files);
        if let Some(client) = look.client {
            observation.clients.insert(look.view.name.clone(), client);
        }
        observation.inventory.members.push(look.view);
    }
    if let Some(Pem::Inline(_)) = &cluster.client.cert {
        tell_once(&mut observation.inventory.members);
    }
    observation
}

/// Keeps an inline client certificate on the first member only, because it is the same for all members.
fn tell_once(members: &mut [MemberView]) {
    let told = members.iter_mut().filter_map(|view| match &mut view.host {
        Seen::Known(host) if host.client_certificate.is_some() => Some(&mut host.client_certificate),
        _ => None,
    });
    told.skip(1).for_each(|again| *again = None);
}

/// Returns the members that respond, with their facts.
fn answering(looks: &mut [Look]) -> Vec<(&Client, &mut EtcdFacts)> {
    let answers = looks.iter_mut().filter_map(|look| match (&look.client, &mut look.view.etcd) {
        (Some(client), Seen::Known(facts)) => Some((client, facts)),
        _ => None,
    });
    answers.collect()
}

/// Observes one member and its host, usually in two round trips, within the configured timeouts.
pub async fn look_at(
    cluster: &Cluster,
    member: &Member,
    host: &Result<Host, String>,
    options: &ObserveOptions<'_>,
) -> Look {
    let unknown = |host_label: String, Unobserved { why, failure }| Look {
        view: MemberView {
            name: member.name.clone(),
            host_label,
            etcd: Seen::Unknown { why: format!("its host cannot be observed: {why}") },
            host: Seen::Unknown { why },
            failure,
        },
        client: None,
        seen_files: SeenFiles::default(),
    };
    let host = match host {
        Ok(host) => host,
        Err(why) => return unknown(declared_label(member), Advised::of(why).into()),
    };
    let seen = match look_at_host(cluster, member, host, options).await {
        Ok(seen) => seen,
        Err(error) => return unknown(host.label().to_owned(), error.into()),
    };
    tracing::debug!(member = %member.name, "probed the host");
    let (client, etcd) = match &seen.endpoint {
        Ok(endpoint) => {
            let client = Client::new(endpoint.clone());
            let etcd = look_at_etcd(&client, &seen, member, options).await;
            tracing::debug!(member = %member.name, "queried etcd");
            (Some(client), etcd)
        }
        Err(unobserved) => (None, Err(unobserved.clone())),
    };
    let (etcd, failure) = match etcd {
        Ok(facts) => (Seen::Known(facts), Failure::default()),
        Err(Unobserved { why, failure }) => (Seen::Unknown { why }, failure),
    };
    let view = MemberView {
        name: member.name.clone(),
        host_label: host.label().to_owned(),
        host: Seen::Known(seen.facts),
        etcd,
        failure,
    };
    Look { view, client, seen_files: seen.seen_files }
}

struct SeenHost {
    facts: HostFacts,
    setup: Setup,
    /// The version of the running process, if its binary reports one.
    version: Option<Version>,
    endpoint: Result<Endpoint, Unobserved>,
    seen_files: SeenFiles,
}

async fn look_at_host(
    cluster: &Cluster,
    member: &Member,
    host: &Host,
    options: &ObserveOptions<'_>,
) -> Result<SeenHost, Advised> {
    let runtime = cluster.runtime_of(&member.name);
    let declared = Declared { member, runtime: &runtime, knowledge: options.knowledge, settings: &cluster.settings };
    let question = Question::about(member, declared.runtime);
    let first = [(Kind::Data, member::declared_data_dir(member, declared.runtime))];
    let known = options.seen_files.arguments(&member.name, options.now);
    let run = async |question: &Question, looks: &[member::Look]| {
        let answer = probe::run(host, question, looks, &known, &options.nonce, options.probe_deadline).await;
        answer.map_err(|error| error.advised()).map(|mut answer| {
            options.seen_files.complete(&member.name, options.now, &mut answer);
            answer
        })
    };
    let mut answer = run(&question, &first).await?;
    let mut setup = member::find(&answer, &declared);
    let mut facts = facts::host_facts(&answer, &setup, &declared, options.now);
    let mut needed = member::missing(&answer, &setup, &declared);
    let wanted = wanted_materials(cluster, member, &facts, &setup, options.knowledge);
    if let Ok((_, _, materials)) = &wanted {
        needed.extend(materials.paths().map(|path| (Kind::Secret, path.to_owned())));
    }
    if !needed.is_empty() {
        answer.absorb(run(&Question::paths_only(setup.account.as_ref()), &needed).await?);
        setup = member::find(&answer, &declared);
        facts = facts::host_facts(&answer, &setup, &declared, options.now);
    }
    let wanted = wanted_materials(cluster, member, &facts, &setup, options.knowledge);
    // Certificates that a config file names are only known at this point.
    let unread = |path: &&str| answer.file(Kind::Secret.word(), path).is_none();
    let unread: Vec<member::Look> = wanted
        .iter()
        .flat_map(|(_, _, materials)| materials.paths())
        .filter(unread)
        .map(|path| (Kind::Secret, path.to_owned()))
        .collect();
    if !unread.is_empty() {
        answer.absorb(run(&Question::paths_only(setup.account.as_ref()), &unread).await?);
    }
    facts.client_certificate = client_certificate(cluster, &answer, options.now);
    let endpoint = wanted
        .map_err(not_asked)
        .and_then(|(target, http, materials)| endpoint(&answer, host, member, (&target, &http), &materials, options))
        .map(|endpoint| Endpoint { login: access::login(&cluster.client), ..endpoint });
    let version = running_version(&answer, &setup);
    let mut seen_files = SeenFiles::default();
    seen_files.learn(&member.name, options.now, &answer, options.seen_files);
    Ok(SeenHost { facts, setup, version, endpoint, seen_files })
}

/// Returns the facts of the client certificate that the spec names. No member's options refer to it.
fn client_certificate(cluster: &Cluster, answer: &Answer, now: OffsetDateTime) -> Option<CertificateFacts> {
    const OPTION: &str = "`cert` of the client block";
    match cluster.client.cert.as_ref()? {
        Pem::OnHost(path) => Some(certificates::facts(OPTION, path, answer.file("secret", path), now)),
        Pem::Inline(text) => {
            let file = File { content: text.clone().into_bytes(), ..File::default() };
            Some(certificates::facts(OPTION, "the spec", Some(&file), now))
        }
        Pem::Sealed(_) => None,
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
    let to_be_made =
        |made: &&MemberFacts| cluster.runtime.is_managed() && setup.pid.is_none() && !made.data_dir.has_member;
    let known = facts.member.as_ref().filter(|member| !to_be_made(member));
    let target = access::target(known, &cluster.client_url(member), member, knowledge)?;
    let http = access::http_targets(known, &cluster.settings, &target, member);
    let materials = if http.iter().chain([&target]).any(|place| place.tls_server_name.is_some()) {
        access::materials(known, (&cluster.client, &cluster.settings), &setup.base)?
    } else {
        Materials::default()
    };
    Ok((target, http, materials))
}

fn running_version(answer: &Answer, setup: &Setup) -> Option<Version> {
    let process = answer.processes.iter().find(|process| Some(process.pid) == setup.pid)?;
    member::etcd_version(answer.versions.get(process.inode.as_ref()?)?)
}

fn endpoint(
    answer: &Answer,
    host: &Host,
    member: &Member,
    (target, http): (&Target, &[Target]),
    materials: &Materials,
    options: &ObserveOptions<'_>,
) -> Result<Endpoint, Unobserved> {
    let pem = |material: &Option<Material>| match material {
        None => Ok(None),
        Some(Material::Inline(text)) => Ok(Some(text.clone())),
        Some(Material::OnHost(path)) => match answer.file("secret", path) {
            Some(file) if !file.missing && !file.unreadable => match String::from_utf8(file.content.clone()) {
                Ok(text) => Ok(Some(text)),
                Err(_) => Err(not_asked(format!("{path} is not a PEM file"))),
            },
            Some(file) if file.missing => Err(Unobserved::not_asked(
                FailureKind::FileMissing,
                &format!("{path} {NOT_THERE}; it is needed to connect to etcd"),
            )),
            _ => Err(not_asked(format!(
                "{path} cannot be read by the account that quorate uses on {}; it is needed to connect to etcd",
                host.label()
            ))),
        },
    };
    let deadline = options.etcd_deadline;
    let port = |target: &Target| {
        let tls = match &target.tls_server_name {
            None => None,
            Some(name) => Some(TlsAccess {
                ca_pem: pem(&materials.ca)?,
                cert_pem: pem(&materials.cert)?,
                key_pem: pem(&materials.key)?,
                // This is optional: without it, the member is verified by its CA.
                shown_pem: pem(&materials.shown).ok().flatten(),
                server_name: name.clone(),
            }),
        };
        let (host, address, port) = (host.clone(), target.address.clone(), target.port);
        let dial: Dialer = Arc::new(move || {
            let (host, address) = (host.clone(), address.clone());
            Box::pin(async move { host.dial(&address, port, deadline).await.map_err(why_undialed) })
        });
        Ok::<_, Unobserved>(HttpPort { label: format!("{} ({})", member.name, target.url), dial, tls })
    };
    let HttpPort { label, dial, tls } = port(target)?;
    let http = http.iter().map(port).collect::<Result<_, _>>()?;
    Ok(Endpoint { label, dial, tls, http, login: None, deadline })
}

fn not_asked(why: String) -> Unobserved {
    Unobserved::not_asked(FailureKind::NotAsked, &why)
}

/// Drops the dialed address from the error, because the endpoint's label already shows it.
fn why_undialed(error: HostError) -> std::io::Error {
    match error {
        HostError::Dial { reason, .. } => std::io::Error::other(reason),
        other => std::io::Error::other(other.advised().pack()),
    }
}

async fn look_at_etcd(
    client: &Client,
    seen: &SeenHost,
    member: &Member,
    options: &ObserveOptions<'_>,
) -> Result<EtcdFacts, Unobserved> {
    // If the member's own process is not running, any response comes from a different process.
    if seen.facts.member.is_some() && seen.setup.pid.is_none() {
        return Err(Unobserved::no_answer(format!("{} is not running on its host", member.name)));
    }
    let depth = Depth { health: Toggle::On, contents: Toggle::On };
    let mut facts = match etcd_answers::ask(client, seen.version.as_ref(), depth, options.knowledge).await {
        Ok(facts) => facts,
        Err(unobserved) => return Err(suspended(&seen.facts).map_or(unobserved, Unobserved::from)),
    };
    let hidden = seen.facts.member.as_ref().map(|member| member.data_dir.v2_hidden.as_slice()).unwrap_or_default();
    if let Some(listed) = facts.v2_keys.filter(|_| !hidden.is_empty()) {
        facts.v2_keys = Some(listed + client.v2_count_hidden(hidden).await?);
    }
    let listed = facts.members.iter().find(|listed| listed.id == facts.member_id);
    let name = listed.map_or("", |listed| listed.name.as_str());
    // If nothing on the host is known to be the member, accept only an etcd that reports the member's name.
    if seen.facts.member.is_none() && name != member.name.as_str() {
        return Err(Unobserved::no_answer(format!("{} responds, but it is a member named {name:?}", client.label())));
    }
    Ok(facts)
}

/// Explains why the member's process is unresponsive, if it is suspended.
fn suspended(host: &HostFacts) -> Option<Advised> {
    let process = host.processes.iter().find(|process| process.is_declared_member && process.suspended)?;
    Some(Advised::new(
        "its process was suspended by a signal, and does nothing until it is continued",
        format!("find out why it was suspended, then run on its host: kill -CONT {}", process.pid),
    ))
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
