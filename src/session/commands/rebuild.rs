//! Gathers what a restore onto empty hosts needs: the recorded setup, what the hosts have, and new certificates.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::backup::Opened;
use crate::clock::HostClock;
use crate::erased::CollectMap as _;
use crate::execute::{ExecuteError, sign};
use crate::facts::inventory::HostAddresses;
use crate::facts::origin::Doubts;
use crate::facts::setup::{ClusterSetup, FileContent, FileRole, HostFile, MemberSetup};
use crate::facts::urls::host_of;
use crate::observe::addresses;
use crate::pki::{Authorities, Authority, PkiError, SigningRequest, new_ca};
use crate::plan::base::findings::Findings;
use crate::plan::commands::rebuild::{self, Installations, NewHost, RebuildInput, Reissue, Signer, attempt};
use crate::plan::commands::restore::Begin;
use crate::plan::preconditions::origin;
use crate::plan::rules::PlanRule;
use crate::runtime::installation::MemberInstallation;
use crate::runtime::setup::{WantedFiles, read_files};
use crate::session::base::SessionError;
use crate::session::observation::{Live, clock_of};
use crate::session::planning::authorities;
use crate::session::stored::{BackupStore, StoreRole, StoredSetup, stored_setup};
use crate::spec::model::{Certificates, Cluster, Member, Pem};
use crate::units::{Hinted, MemberName, Timestamp};

/// The installations, and what their preparation has found.
pub(in crate::session) struct Rebuild {
    pub installations: Installations,
    pub findings: Findings,
    /// About the records that the files come from.
    pub doubts: Doubts,
}

/// Returns `None` if no host needs anything from the backup. `owner` is the cluster whose records are installed: this one,
/// or the source of a copy.
pub(super) async fn prepare_rebuild(
    cluster: &Cluster,
    opened: &Opened,
    owner: &BackupStore<'_>,
    begin: Begin,
    live: &mut Live,
) -> Result<Option<Rebuild>, SessionError> {
    let members = attempt::members_to_install(cluster, &live.observation.inventory, begin);
    if members.is_empty() {
        return Ok(None);
    }
    let mut findings = Findings::default();
    let (recorded, doubts) = setup_to_install(owner, opened, &members, &mut findings)?;
    let mut hosts = BTreeMap::new();
    for declared in cluster.members.iter().filter(|declared| members.contains(&declared.name)) {
        hosts.insert(declared.name.clone(), new_host(cluster, live, declared, recorded.get(&declared.name)).await?);
    }
    let authorities = match &cluster.certificates {
        Some(policy) => Some(authorities_for_rebuild(cluster, policy, &recorded, live).await),
        None => None,
    };
    let declared = authorities.as_ref().and_then(|result| result.as_ref().ok());
    let clock = clock_of(&live.hosts);
    let input = RebuildInput {
        cluster,
        recorded: &recorded,
        hosts: &hosts,
        has_declared_ca: declared.is_some(),
        authorities: declared,
        is_copy: owner.role == StoreRole::CopySource,
        now: clock.now(),
    };
    let mut installations = rebuild::prepare(&input, &mut findings);
    if matches!(authorities, Some(Err(_))) {
        let text =
            "the CA of the `certificates` block cannot be loaded, so the members trust the CAs that are on record";
        findings.rule(PlanRule::BackupRebuilds).warn(text);
    }
    if findings.refusals.is_empty() {
        reissue_all(&mut installations, &recorded, declared, clock, &mut findings).await?;
    } else if let Some(Err(SessionError::Refused(refusals))) = authorities {
        findings.refusals.extend(refusals);
    }
    live.installations = installations.iter().map(|(name, one)| (name.clone(), one.setup.clone())).collect_map();
    let is_needed = !installations.is_empty() || !findings.refusals.is_empty();
    Ok(is_needed.then_some(Rebuild { installations, findings, doubts }))
}

fn setup_to_install(
    store: &BackupStore<'_>,
    opened: &Opened,
    members: &[MemberName],
    findings: &mut Findings,
) -> Result<(ClusterSetup, Doubts), SessionError> {
    let is_managed = store.cluster.runtime.is_managed();
    // Another cluster's data may seed this one, but its keys and addresses must not.
    let own_backup = opened.stored().filter(|backup| store.backup_scope().may_own(&backup.manifest));
    if is_managed && own_backup.is_none() && !opened.is_snapshot_file() {
        return Ok(Default::default());
    }
    let StoredSetup { recorded, unread, doubts } = stored_setup(store, own_backup)?;
    let lacks_member = !is_managed && !members.iter().all(|name| recorded.contains_key(name));
    if lacks_member && let Some(doubt) = doubts.ignored.first() {
        return Err(SessionError::Refused(origin::refusal(doubt)));
    }
    let Some(error) = unread else { return Ok((recorded, doubts)) };
    if lacks_member {
        return Err(SessionError::NotRestorable(error));
    }
    let text = format!(
        "the members' files may be outdated, because a record of them is unreadable: {}",
        error.problem().observed
    );
    findings.rule(PlanRule::BackupRebuilds).warn(text);
    Ok((recorded, doubts))
}

/// A CA that was on the lost hosts cannot be read there, but the record may have it.
async fn authorities_for_rebuild(
    cluster: &Cluster,
    policy: &Certificates,
    recorded: &ClusterSetup,
    live: &Live,
) -> Result<Authorities, SessionError> {
    if let Ok(authorities) = Box::pin(authorities(cluster, policy, &live.hosts)).await {
        return Ok(authorities);
    }
    let mut policy = policy.clone();
    let mut pems = vec![&mut policy.ca_cert, &mut policy.ca_key];
    pems.extend(&mut policy.trust);
    if let Some(peer) = &mut policy.peer {
        pems.extend([&mut peer.ca_cert, &mut peer.ca_key]);
        pems.extend(&mut peer.trust);
    }
    for pem in pems {
        let Pem::OnHost(path) = &*pem else { continue };
        if let Some(text) = recorded.values().find_map(|setup| setup.file(path)?.text()) {
            *pem = Pem::Inline(text.to_owned());
        }
    }
    Box::pin(authorities(cluster, &policy, &live.hosts)).await
}

async fn new_host(
    cluster: &Cluster,
    live: &Live,
    declared: &Member,
    setup: Option<&MemberSetup>,
) -> Result<NewHost, ExecuteError> {
    let name = &declared.name;
    let view = live.observation.inventory.member(name);
    let (Some(Ok(host)), Some(facts)) = (live.hosts.get(name), view.and_then(|view| view.host.known())) else {
        return Ok(NewHost::default());
    };
    let is_replacing = view.and_then(|view| view.data_dir()).is_some_and(|data| data.replacing.is_some());
    let has_earlier_member = facts.member.is_some() || facts.managed.is_some() || is_replacing;
    let mut new = NewHost { hostname: facts.hostname.clone(), has_earlier_member, ..NewHost::default() };
    let Some(setup) = setup else { return Ok(new) };

    // An earlier attempt has checked that, and the data and the process may be its own.
    let has_other_data = facts.elsewhere.data.iter().any(|path| !path.contains(".quorate-"));
    new.is_shared = !has_earlier_member && (has_other_data || !facts.processes.is_empty());
    let earlier = MemberInstallation::on(host, cluster, name).earlier_files().await?;
    let may_be_supplied = |file: &HostFile| file.role.is_tls() || file.content == FileContent::Omitted;
    let wanted = setup.files.iter().filter(|file| new.is_shared || may_be_supplied(file));
    let paths =
        wanted.filter(|file| !earlier.contains(&file.path)).map(|file| (file.role, file.path.clone())).collect();
    new.files = read_files(host, &WantedFiles { paths, ..WantedFiles::default() }).await?;

    let named = [&declared.client_url, &declared.peer_url].into_iter().filter_map(|url| host_of(url.as_deref()?));
    for address in named.filter(|address| *address != declared.address) {
        if addresses::on_host(host, address, &declared.address).await == HostAddresses::OnlyDeclared {
            new.missing_addresses.push(address.to_owned());
        }
    }
    Ok(new)
}

async fn reissue_all(
    installations: &mut Installations,
    recorded: &ClusterSetup,
    declared: Option<&Authorities>,
    clock: HostClock,
    findings: &mut Findings,
) -> Result<(), SessionError> {
    let mut new_cas = Vec::new();
    for (member, installation) in installations.iter_mut() {
        add_auto_tls_certificate(member, &mut installation.setup, clock.now())?;
        for reissue in &installation.reissues {
            let failure = |error: PkiError| ExecuteError::Certificate {
                member: member.clone(),
                path: reissue.path.clone(),
                problem: error.to_string(),
            };
            let mut own;
            let authority = match (&reissue.signer, declared) {
                (Signer::Recorded { member, path, key_path }, _) => {
                    let text = |path| recorded[member].file(path).and_then(HostFile::text).unwrap_or_default();
                    let validity = reissue.old.not_after.since(reissue.old.not_before);
                    own = Authority::new((text(path), text(key_path)), &[], validity, clock.now()).map_err(failure)?;
                    own.clock = clock;
                    &own
                }
                (Signer::Declared(side), Some(declared)) => side.authority(declared),
                (Signer::Declared(_), None) => continue,
            };
            sign_again(authority, reissue, &mut installation.setup).await.map_err(failure)?;
            if !reissue.old.is_signed_by(&authority.certificate) && !new_cas.contains(&authority.certificate) {
                new_cas.push(authority.certificate.clone());
            }
        }
    }
    for ca in new_cas {
        findings.rule(PlanRule::BackupRebuilds).warn(format!(
            "the certificates come from another CA than those on record, which clients must trust: {}",
            ca.label()
        ));
    }
    Ok(())
}

/// The recorded key is kept if there is one, because several certificates may share it.
async fn sign_again(authority: &Authority, reissue: &Reissue, setup: &mut MemberSetup) -> Result<(), PkiError> {
    let Reissue { path, key_path, old, new_hosts, .. } = reissue;
    let key = if path == key_path { None } else { setup.file(key_path).and_then(HostFile::text) };
    let request = SigningRequest::successor(old, key.map(str::to_owned), new_hosts, authority.key_type)?;
    let signed = sign(authority, &request).await?;
    if path == key_path {
        setup.set_text(path, &format!("{}{}", signed.certificate, signed.key));
    } else {
        setup.set_text(path, &signed.certificate);
        setup.set_text(key_path, &signed.key);
    }
    Ok(())
}

/// etcd would generate one at its first start, but quorate must know it before that, to recognize the member.
fn add_auto_tls_certificate(member: &MemberName, setup: &mut MemberSetup, now: Timestamp) -> Result<(), ExecuteError> {
    const VALIDITY: Duration = Duration::from_secs(365 * 24 * 3600);
    let is_set = |option: &str| setup.options.get(option).is_some_and(|value| value != "false");
    let Some(data_dir) = setup.file(&setup.data_dir).cloned() else { return Ok(()) };
    if !is_set("auto-tls") || is_set("cert-file") {
        return Ok(());
    }
    let failure = |error: PkiError| ExecuteError::Certificate {
        member: member.clone(),
        path: data_dir.path.clone(),
        problem: error.to_string(),
    };
    let pair = new_ca("etcd", VALIDITY, now).map_err(failure)?;
    for (role, name, mode, text) in [
        (FileRole::Directory, "", "700", String::new()),
        (FileRole::Directory, "/client", "700", String::new()),
        (FileRole::Key, "/client/key.pem", "600", pair.key),
        (FileRole::Certificate, "/client/cert.pem", "644", pair.certificate),
    ] {
        let path = format!("{}/fixtures{name}", data_dir.path);
        setup.files.push(HostFile {
            role,
            path,
            mode: mode.to_owned(),
            content: FileContent::Text(text),
            ..data_dir.clone()
        });
    }
    Ok(())
}
