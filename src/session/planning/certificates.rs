//! Loads the declared CA, observes the members' certificates, and gives a run both.

use std::collections::BTreeMap;

use super::planner::Planner;
use crate::diff::certificates::{KubeadmFiles, Observed};
use crate::erased::join_all;
use crate::etcd::{TlsAccess, handshake};
use crate::execute::world::{World, facts_of};
use crate::execute::{ExecuteError, sign};
use crate::facts::kubeadm::KubeadmPaths;
use crate::facts::tls_files::{Side, TlsFile};
use crate::observe::{Purpose, as_reached, tls_files};
use crate::pki::KeyFacts;
use crate::pki::{Authorities, Authority, Certificate, KeyAndCertificate, SigningRequest, Usage, to_pem};
use crate::plan::changes::certificates::{self, in_block};
use crate::plan::model::Plan;
use crate::plan::preconditions::absent_secrets;
use crate::runtime::{inspect_key, read_certificate_files, read_certificates, read_key};
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Hosts, Live, Observer, clock_of};
use crate::spec::model::{Certificates, Cluster, DeclaredCa, Member, Pem, Toggle};
use crate::units::{Age, MemberName};

/// Returns `None` if the spec has no `certificates` block. The members in `replace` are left out.
pub(in crate::session) async fn observe_certificates(
    cluster: &Cluster,
    live: &Live,
    replace: &[MemberName],
) -> Result<Option<Observed>, SessionError> {
    let Some(policy) = &cluster.certificates else { return Ok(None) };
    let authorities = read_authorities(cluster, policy, &live.hosts, CaUse::Observation).await?;
    let kept = cluster.members.iter().filter(|member| !replace.contains(&member.name));
    let mut files = BTreeMap::new();
    for (name, observed) in
        join_all(kept.map(async |member| (&member.name, observe_files(live, member, &authorities).await))).await
    {
        files.extend(observed?.map(|observed| (name.clone(), observed)));
    }
    let mut kubeadm = BTreeMap::new();
    let declared_key =
        Some(&authorities.client).filter(|authority| policy.update_kubeadm && authority.sign_command().is_none());
    let observe = async |name| (name, observe_kubeadm(live, name, declared_key).await);
    for (name, observed) in join_all(files.keys().map(observe)).await {
        kubeadm.extend(observed?.map(|observed| (name.clone(), observed)));
    }
    let mut identities = live.observation.clients.values().filter_map(|client| client.tls()?.cert_pem.as_deref());
    let declared = if cluster.client.cert.is_some() { identities.next() } else { None };
    let client = declared.map(Certificate::all_in).unwrap_or_default();
    Ok(Some(Observed { policy: policy.clone(), authorities, files, kubeadm, client, now: clock_of(&live.hosts).now() }))
}

/// Why a CA is read. Only signing takes its key off a host.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CaUse {
    Observation,
    Signing,
}

/// Returns the CAs with their keys, for signing.
pub(in crate::session) async fn authorities(
    cluster: &Cluster,
    policy: &Certificates,
    hosts: &Hosts,
) -> Result<Authorities, SessionError> {
    read_authorities(cluster, policy, hosts, CaUse::Signing).await
}

async fn read_authorities(
    cluster: &Cluster,
    policy: &Certificates,
    hosts: &Hosts,
    ca_use: CaUse,
) -> Result<Authorities, SessionError> {
    let client = authority(cluster, Side::Client, &policy.client_ca(), policy.validity, hosts, ca_use).await?;
    let peer = match &policy.peer {
        Some(declared) => Some(authority(cluster, Side::Peer, declared, policy.validity, hosts, ca_use).await?),
        None => None,
    };
    Ok(Authorities { client, peer })
}

async fn authority(
    cluster: &Cluster,
    side: Side,
    declared: &DeclaredCa,
    validity: Age,
    hosts: &Hosts,
    ca_use: CaUse,
) -> Result<Authority, SessionError> {
    let ca_cert = read_pem(cluster, &declared.ca_cert, PemKind::Certificate, hosts).await?;
    let mut trust = Vec::new();
    for pem in &declared.trust {
        trust.push(read_pem(cluster, pem, PemKind::Certificate, hosts).await?);
    }
    let validity = validity.duration();
    let clock = clock_of(hosts);
    let now = clock.now();
    let authority = match &declared.ca_key {
        Pem::SignCommand(words) => Authority::with_command(&ca_cert, words.clone(), &trust, validity, now),
        Pem::Absent(absent) => Authority::without_key((&ca_cert, absent), &trust, validity, now),
        Pem::OnHost(path) if ca_use == CaUse::Observation => Authority::with_key_on_host(
            (&ca_cert, inspect_first_key(cluster, path, hosts).await?),
            &trust,
            validity,
            now,
        ),
        key => Authority::new((&ca_cert, &read_pem(cluster, key, PemKind::Key, hosts).await?), &trust, validity, now),
    };
    let mut authority = authority.map_err(|error| unusable_ca(in_block(side, &error.to_string())))?;
    authority.clock = clock;
    authority.key_type = cluster.certificates.as_ref().map(|policy| policy.key_type).unwrap_or_default();
    Ok(authority)
}

async fn inspect_first_key(cluster: &Cluster, path: &str, hosts: &Hosts) -> Result<KeyFacts, SessionError> {
    for member in cluster.members.iter().chain(&cluster.absent) {
        let Some(Ok(host)) = hosts.get(&member.name) else { continue };
        if let Some(key) = inspect_key(host, path).await.map_err(ExecuteError::from)? {
            return Ok(key);
        }
    }
    Err(unusable_ca(format!("no reachable host has a readable PEM file at {path}")))
}

/// Returns the text from the spec, or from the first host that has the file.
async fn read_pem(cluster: &Cluster, pem: &Pem, kind: PemKind, hosts: &Hosts) -> Result<String, SessionError> {
    let path = match pem {
        Pem::Inline(text) => return Ok(text.clone()),
        Pem::Absent(_) | Pem::Sealed(_) | Pem::SignCommand(_) => {
            return Err(unusable_ca("a saved plan does not contain the CA: it comes from the spec"));
        }
        Pem::OnHost(path) => path,
    };
    for member in cluster.members.iter().chain(&cluster.absent) {
        let Some(Ok(host)) = hosts.get(&member.name) else { continue };
        let text = match kind {
            PemKind::Key => read_key(host, path).await,
            PemKind::Certificate => read_certificates(host, path).await,
        };
        let text = text.map_err(ExecuteError::from)?;
        if !text.is_empty() {
            return Ok(text);
        }
    }
    Err(unusable_ca(format!("no reachable host has a readable PEM file at {path}")))
}

/// Refuses a restore or a recovery that would create a member under a CA that the others do not trust yet.
pub(in crate::session) async fn check_ca_of_new_members(
    planner: &Planner<'_>,
    plan: &Plan,
    live: &mut Live,
    events: Events<'_>,
) -> Result<(), SessionError> {
    let names = planner.cluster.members.iter().map(|member| &member.name);
    let is_new = |name: &&MemberName| plan.creation_of(name).is_some() || live.installations.contains_key(*name);
    let created: Vec<MemberName> = names.filter(is_new).cloned().collect();
    let has_survivor =
        live.observation.inventory.members.iter().any(|view| view.has_data() && !created.contains(&view.name));
    // An installation on empty hosts may be what brings the CA back.
    if created.is_empty() || (!live.installations.is_empty() && !has_survivor) {
        return Ok(());
    }
    let Some(observed) = observe_certificates(planner.cluster, live, &created).await? else { return Ok(()) };
    // A block that does not suit the members would otherwise look like a pending rotation.
    certificates::check_block(planner.cluster, &observed).map_err(SessionError::Refused)?;
    planner.decide(live, events, |input, _| Ok(certificates::check_new_member(input, &observed)?)).await
}

/// Gives a run the CA, and clients that will be accepted once the run has changed the members' certificates.
pub(in crate::session) async fn add_authority(
    cluster: &Cluster,
    world: &mut World,
    plan: &Plan,
    live: &Live,
) -> Result<(), SessionError> {
    // An installation has its certificates already, and may be what brings the CA back.
    if !live.installations.is_empty() && !plan.certifies() {
        return Ok(());
    }
    let Some(policy) = cluster.certificates.as_ref() else {
        return Ok(());
    };
    let accesses = || world.members.values().filter_map(|member| member.client.tls());
    let lacks_identity = accesses().any(|access| access.cert_pem.is_none());
    if !plan.kind.changes_certificates() && !plan.creates_members() && !plan.certifies() && !lacks_identity {
        return Ok(());
    }
    let authorities = authorities(cluster, policy, &live.hosts).await?;
    // These are planned without the block, but the members that they create get its CAs.
    if (plan.kind.recovers() || plan.kind.restores())
        && plan.creates_members()
        && let Some(observed) = observe_certificates(cluster, live, &[]).await?
    {
        certificates::check_block(cluster, &observed).map_err(SessionError::Refused)?;
    }
    let authority = &authorities.client;
    let now = authority.clock.now();
    // A new member is reached under an existing member's name, which may be an etcd user.
    let existing = accesses().find_map(|access| {
        Some(KeyAndCertificate { certificate: access.cert_pem.clone()?, key: access.key_pem.clone()? })
    });
    if authorities.has_sign_command() {
        world.signed_ahead = world.sign_ahead(&authorities, plan).await?;
    }
    let signed = world.signed_ahead.client_identities();
    let fallback = match existing {
        // A company's CA is not asked for a certificate that no member needs.
        None if authority.sign_command().is_some() => signed.first().cloned(),
        // The members have answered without a certificate, and this run does not change that.
        None if policy.absent_key().is_some() => None,
        None => Some(authority.issue(("quorate", None), Usage::Client, &[], now).map_err(unusable_ca)?),
        existing => existing,
    };
    let renew = |own: &Certificate| {
        let is_same =
            |new: &&KeyAndCertificate| Certificate::all_in(&new.certificate).iter().any(|new| new.has_same_key(own));
        signed.iter().find(is_same).map(|new| new.certificate.clone()).or_else(|| authority.renew(own, &[], now).ok())
    };
    let may_renew = plan.kind.changes_certificates() && cluster.client.cert.is_none();
    let adapt = |access: &mut TlsAccess| {
        access.also_trust(&to_pem(&authority.declared));
        if let Some(fallback) = fallback.as_ref()
            && access.cert_pem.is_none()
        {
            access.cert_pem = Some(fallback.certificate.clone());
            access.key_pem = Some(fallback.key.clone());
        }
        let chain = Certificate::all_in(access.cert_pem.as_deref().unwrap_or_default());
        if !may_renew {
            return;
        }
        let Some(own) = chain.first() else { return };
        // A valid certificate from the old CA is the only kind that all members accept throughout a rotation.
        let stays_valid =
            own.is_valid_at(now) && authority.declared.iter().any(|ca| ca.is_valid_at(now) && ca.anchors(&chain));
        if (!stays_valid || own.is_signed_by(&authority.certificate))
            && let Some(renewed) = renew(own)
        {
            access.cert_pem = Some(renewed);
        }
    };
    for member in world.members.values_mut() {
        member.client.close().await;
        member.client = member.client.with_tls(&adapt);
    }
    world.authority = Some(authorities);
    Ok(())
}

/// Issues a client certificate. Unless the CA is on the hosts, they are only asked for the time, and need not respond.
pub(crate) async fn issue_client(
    observer: &Observer<'_>,
    subject: ClientSubject<'_>,
    validity: Option<Age>,
) -> Result<KeyAndCertificate, SessionError> {
    let declared = observer.cluster.certificates.as_ref();
    let declared = declared.ok_or_else(|| unusable_ca("the cluster has no `certificates` block"))?;
    let validity = validity.unwrap_or(declared.validity);
    let ca = DeclaredCa { trust: Vec::new(), ..declared.client_ca() };
    if let Pem::Absent(absent) = &ca.ca_key {
        return Err(SessionError::Refused(absent_secrets::of_ca_key(absent)));
    }
    let authority = if [&ca.ca_cert, &ca.ca_key].iter().any(|pem| matches!(pem, Pem::OnHost(_))) {
        let live = observer.observe(Toggle::Off).await?;
        observer.require_identity(&live, crate::plan::preconditions::identity::Intent::Preserve)?;
        let authority = authority(observer.cluster, Side::Client, &ca, validity, &live.hosts, CaUse::Signing).await;
        live.close().await;
        authority?
    } else {
        let mut hosts = Hosts::default();
        if observer.cluster.runtime.has_hosts() {
            hosts = observer.connect_without_locks(observer.cluster).await;
            Box::pin(observer.observe_again(Purpose::Check, observer.cluster, &hosts)).await;
        }
        authority(observer.cluster, Side::Client, &ca, validity, &hosts, CaUse::Signing).await?
    };
    let request = |name| SigningRequest::new(name, None, Usage::Client, &[], authority.key_type).map_err(unusable_ca);
    let request = match subject {
        ClientSubject::CommonName(name) => request(name)?,
        ClientSubject::Organization(name) => request(name)?.without_common_name(),
    };
    sign(&authority, &request).await.map_err(|error| match authority.sign_command() {
        Some(_) => SessionError::Refused(certificates::failed_signer(error.to_string())),
        None => unusable_ca(error),
    })
}

/// Where a client certificate has its name.
#[derive(Clone, Copy)]
pub(crate) enum ClientSubject<'a> {
    /// etcd takes it as the user name.
    CommonName(&'a str),
    Organization(&'a str),
}

#[derive(Clone, Copy)]
enum PemKind {
    Certificate,
    Key,
}

/// Returns `None` if the member is not on its host, or the host cannot be observed.
async fn observe_files(
    live: &Live,
    member: &Member,
    authorities: &Authorities,
) -> Result<Option<Vec<TlsFile>>, SessionError> {
    let name = &member.name;
    let inventory = &live.observation.inventory;
    let (Some(facts), Some(Ok(host))) = (facts_of(inventory, name), live.hosts.get(name)) else { return Ok(None) };
    let mut files = tls_files(&as_reached(member, facts));
    let paths: Vec<&str> = files.iter().map(|file| file.path.as_str()).collect();
    let read = read_certificate_files(host, &paths).await.map_err(ExecuteError::from)?;
    let on_host = inventory.member(name).and_then(|view| view.host.known());
    let is_running = on_host.is_some_and(|host| host.processes.iter().any(|process| process.is_declared_member));
    let client = live.observation.clients.get(name).and_then(|client| client.tls());
    let mut handshakes = BTreeMap::new();
    for (file, read) in files.iter_mut().zip(read) {
        file.content = Certificate::all_in(&read.text);
        file.real_path = read.real_path;
        if !is_running {
            continue;
        }
        let Some(listener) = file.listener.as_ref() else { continue };
        if !handshakes.contains_key(listener) {
            let identity = file.side.identity(authorities, client, authorities.client.clock.now());
            handshakes.insert(listener.clone(), handshake(host, listener, identity.as_ref()).await);
        }
        file.handshake = handshakes.get(listener).cloned().flatten();
        // A firewall usually keeps the controller from the peer port. What the member has loaded is then unknown.
        if host.dials_directly() && file.side == Side::Peer && file.handshake.is_none() {
            file.listener = None;
        }
    }
    Ok(Some(files))
}

/// Returns `None` unless kubeadm has set up the member. Its `ca.key` is compared with `declared` on the host.
async fn observe_kubeadm(
    live: &Live,
    name: &MemberName,
    declared: Option<&Authority>,
) -> Result<Option<KubeadmFiles>, ExecuteError> {
    let paths = live.observation.inventory.member(name).and_then(|view| KubeadmPaths::of(view.host.known()?));
    let (Some(paths), Some(Ok(host))) = (paths, live.hosts.get(name)) else { return Ok(None) };
    let read = read_certificate_files(host, &paths.clients.each_ref().map(String::as_str)).await?;
    let clients = paths.clients.iter().zip(read).map(|(path, file)| (path.clone(), Certificate::all_in(&file.text)));
    let clients = clients.filter(|(_, chain)| !chain.is_empty()).collect();
    let mut has_other_key = false;
    if let Some(authority) = declared {
        has_other_key = inspect_key(host, &paths.ca_key).await?.is_some_and(|key| authority.is_other_key(key));
    }
    Ok(Some(KubeadmFiles { paths, has_other_key, clients }))
}

fn unusable_ca(problem: impl ToString) -> SessionError {
    SessionError::Refused(certificates::unusable_ca(problem.to_string()))
}
