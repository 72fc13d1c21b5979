//! Compares a member's files, and what its process has loaded, with the declared CAs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::DiffInput;
use crate::erased::Order as _;
use crate::facts::inventory::MemberFacts;
use crate::facts::kubeadm::KubeadmPaths;
use crate::facts::survey::{MemberState, SurveyedMember};
use crate::facts::tls_files::{Purpose, Side, TlsFile};
use crate::facts::url_list;
use crate::facts::urls::host_of;
use crate::health::member::facts;
use crate::health::{Judged, NotMade};
use crate::knowledge::Feature;
use crate::pki::{Authorities, Authority, Certificate};
use crate::spec::model::Certificates;
use crate::units::{MemberName, Problem, Timestamp};

const WILDCARDS: [&str; 3] = ["", "0.0.0.0", "::"];

/// The declared CAs, and the members' files.
pub(crate) struct Observed {
    pub policy: Certificates,
    pub authorities: Authorities,
    pub files: BTreeMap<MemberName, Vec<TlsFile>>,
    /// Only for the members that kubeadm has set up.
    pub kubeadm: BTreeMap<MemberName, KubeadmFiles>,
    /// The certificate chain of the `client` block, if it has one.
    pub client: Vec<Certificate>,
    /// By the hosts' clocks.
    pub now: Timestamp,
}

impl Observed {
    pub fn authority(&self, side: Side) -> &Authority {
        side.authority(&self.authorities)
    }

    /// Returns what a CA file should contain.
    pub fn bundle(&self, file: &TlsFile) -> Vec<Certificate> {
        self.authority(file.side).bundle(&file.content)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CertificateFile {
    pub member: MemberName,
    pub path: String,
    /// What changes in the file, or why it is renewed. Informational only.
    pub why: String,
    /// The host names and addresses to add to the certificate.
    pub names: Vec<String>,
    /// The addresses and ports to check, as seen from the member's host.
    pub listeners: Vec<(String, u16)>,
}

pub(super) fn compare(input: &DiffInput<'_>, observed: &Observed, member: &SurveyedMember<'_>) -> Judged {
    facts(member)?;
    let needs =
        Needs::find(input, observed, *member).ok_or_else(|| NotMade::not_applicable("it is about to be replaced"))?;
    let expected = "the `certificates` block";
    let kubeadm = needs.kubeadm.key.iter().chain(&needs.kubeadm.clients);
    let files = needs.trust.iter().chain(&needs.renewals).chain(kubeadm);
    let mut problems: Vec<Problem> =
        files.map(|file| Problem::new(expected, format!("{}: {}", file.path, file.why)).about(&file.path)).collect();
    if problems.is_empty() && (needs.has_stale_trust || needs.needs_restart_to_serve) {
        problems.push(Problem::new(expected, "its process has not loaded the certificates or CAs in its files"));
    }
    if needs.own_files().next().is_none() && observed.policy.tls.is_none() {
        let hint = "set tls = \"optional\" or \"required\" in the `certificates` block, or remove that block";
        problems.push(Problem::new(expected, "it has no cert-file and no peer-cert-file").fix(hint));
    }
    match needs.files.iter().find(|file| file.content.is_empty()) {
        Some(file)
            if problems.is_empty()
                || file.purpose == Purpose::Trust && member.host().is_some_and(|host| host.unprivileged) =>
        {
            Err(NotMade::unknown(format!("{} cannot be read", file.path)))
        }
        _ => Ok(problems),
    }
}

/// What one member needs.
pub struct Needs<'a> {
    pub member: SurveyedMember<'a>,
    pub files: &'a [TlsFile],
    pub is_running: bool,
    /// The CA files to write.
    pub trust: Vec<CertificateFile>,
    /// The certificates to renew.
    pub renewals: Vec<CertificateFile>,
    pub kubeadm: KubeadmNeeds,
    /// A certificate is from another CA than the declared one.
    pub changes_ca: bool,
    /// The same for a certificate that clients see.
    pub changes_client_ca: bool,
    /// The process has loaded other CAs than the declared ones, or will have once the files are written.
    pub has_stale_trust: bool,
    /// The process does not show which CAs it has loaded.
    pub has_unknown_trust: bool,
    /// The process presents the right certificates only after a restart.
    pub needs_restart_to_serve: bool,
    /// A certificate that it has or presents has expired or is not valid yet, or the CA behind it has expired.
    pub is_out_of_date: bool,
}

impl<'a> Needs<'a> {
    pub fn find(input: &DiffInput<'_>, observed: &'a Observed, member: SurveyedMember<'a>) -> Option<Self> {
        let facts = member.facts()?;
        let name = &member.view.name;
        let files = observed.files.get(name)?.as_slice();
        let is_running = matches!(member.status, MemberState::Serving { .. } | MemberState::Silent { .. });
        let version = member.etcd().map(|etcd| &etcd.server_version).or(facts.binary.version.as_ref());
        let reloads =
            version.is_some_and(|version| input.knowledge.features(version).has(Feature::ReloadsCertificates));
        let mut needs = Self {
            member,
            files,
            is_running,
            trust: Vec::new(),
            renewals: Vec::new(),
            kubeadm: KubeadmNeeds::find(observed, name),
            changes_ca: false,
            changes_client_ca: false,
            has_stale_trust: false,
            has_unknown_trust: false,
            needs_restart_to_serve: false,
            is_out_of_date: false,
        };
        for file in files {
            if file.purpose == Purpose::Trust {
                let bundle = observed.bundle(file);
                let changes = trust_changes(&file.content, &bundle);
                let loaded = file.handshake.as_ref().and_then(|handshake| handshake.has_loaded(&bundle));
                needs.has_stale_trust |= is_running && (!changes.is_empty() || loaded == Some(false));
                needs.has_unknown_trust |= is_running && loaded.is_none();
                if !changes.is_empty() {
                    add(&mut needs.trust, name, file, changes.join("; "), Vec::new());
                } else if managed(observed, name).is_some_and(|files| files.paths.ca_cert == file.path)
                    && let Some(ca) = bundle.first().filter(|ca| file.content.first() != Some(ca))
                {
                    add(&mut needs.trust, name, file, format!("put {} first, for kubeadm", ca.label()), Vec::new());
                }
                continue;
            }
            let Some(certificate) = file.content.first() else { continue };
            let presented = file.handshake.as_ref().and_then(|handshake| handshake.presented.first());
            let mut missing = required_names(input, observed, name, facts, file);
            missing.retain(|host| !certificate.covers(host));
            let why = renewal_reason(observed, file.side, certificate, &missing);
            // A container keeps seeing the old file if the file itself is mounted.
            let is_pinned =
                facts.container.iter().flat_map(|container| &container.mounts).any(|mount| mount.host == file.path);
            let is_stale = presented.is_some_and(|presented| presented != certificate);
            needs.needs_restart_to_serve |= is_running && (is_stale || why.is_some() && (!reloads || is_pinned));
            let is_foreign = !certificate.is_signed_by(&observed.authority(file.side).certificate);
            needs.changes_ca |= is_foreign;
            needs.changes_client_ca |= is_foreign && file.side == Side::Client;
            needs.is_out_of_date |=
                [certificate].into_iter().chain(presented).any(|leaf| !leaf.is_valid_at(observed.now))
                    || needs.has_only_expired_anchors(file, observed);
            if let Some(why) = why {
                add(&mut needs.renewals, name, file, why, missing);
            }
        }
        Some(needs)
    }

    pub fn name(&self) -> &'a MemberName {
        &self.member.view.name
    }

    /// Whether the member needs anything besides a later expiry date for certificates that are still valid.
    pub fn is_more_than_renewal(&self) -> bool {
        let changes_trust =
            self.changes_ca || self.has_stale_trust || !self.trust.is_empty() || self.kubeadm.key.is_some();
        changes_trust || self.is_out_of_date || self.renewals.iter().any(|file| !file.names.is_empty())
    }

    pub fn ca_files(&self) -> impl Iterator<Item = &'a TlsFile> + use<'a> {
        self.files.iter().filter(|file| file.purpose == Purpose::Trust)
    }

    pub fn own_files(&self) -> impl Iterator<Item = &'a TlsFile> + use<'a> {
        self.files.iter().filter(|file| file.purpose != Purpose::Trust)
    }

    pub fn has_only_expired_anchors(&self, file: &TlsFile, observed: &Observed) -> bool {
        let trusted = self.ca_files().flat_map(|file| &file.content);
        let expiry = trusted.filter(|ca| ca.anchors(&file.content)).map(|ca| ca.not_after).max();
        expiry.is_some_and(|expiry| expiry < observed.now)
    }

    /// Returns the files with their listeners, for a step that checks them.
    pub fn to_check(&self, files: impl Iterator<Item = &'a TlsFile>) -> Vec<CertificateFile> {
        let mut all = Vec::new();
        files.for_each(|file| add(&mut all, self.name(), file, String::new(), Vec::new()));
        all
    }
}

/// Adds a file, or merges it with the entry of another option that has the same path.
fn add(all: &mut Vec<CertificateFile>, member: &MemberName, file: &TlsFile, why: String, names: Vec<String>) {
    let listeners = Vec::from_iter(file.listener.clone());
    match all.iter_mut().find(|other| other.path == file.path) {
        Some(other) => {
            other.names.extend(names);
            other.listeners.extend(listeners);
        }
        None => all.push(CertificateFile { member: member.clone(), path: file.path.clone(), why, names, listeners }),
    }
}

fn trust_changes(present: &[Certificate], declared: &[Certificate]) -> Vec<String> {
    let added = declared.iter().filter(|ca| !present.contains(ca)).map(|ca| format!("add {}", ca.label()));
    added.chain(present.iter().filter(|ca| !declared.contains(ca)).map(|ca| format!("remove {}", ca.label()))).collect()
}

pub fn renewal_reason(
    observed: &Observed,
    side: Side,
    certificate: &Certificate,
    missing: &[String],
) -> Option<String> {
    let authority = observed.authority(side);
    let expiry = certificate.not_after;
    if expiry < observed.now {
        Some(format!("expired on {}", expiry.date()))
    } else if observed.now < certificate.not_before {
        Some(format!("is not valid before {}", certificate.not_before))
    } else if !certificate.is_signed_by(&authority.certificate) {
        Some("is from another CA".to_owned())
    } else if !missing.is_empty() {
        Some(format!("lacks {}", missing.join(", ")))
    } else {
        let margin = authority.renewal_margin(certificate, observed.policy.renew_before.duration());
        let is_due = expiry <= observed.now + margin && authority.can_extend(certificate);
        is_due.then(|| format!("expires on {}", expiry.date()))
    }
}

/// Returns the hosts by which others reach the member on the file's port.
fn required_names(
    input: &DiffInput<'_>,
    observed: &Observed,
    name: &MemberName,
    facts: &MemberFacts,
    file: &TlsFile,
) -> Vec<String> {
    if !matches!(file.purpose, Purpose::Serve { .. }) {
        return Vec::new();
    }
    let declared = input.cluster.members.iter().find(|member| member.name == *name);
    let (url, extra) = match file.side {
        Side::Client => (declared.and_then(|member| member.client_url.as_deref()), observed.policy.names.as_slice()),
        Side::Peer => (declared.and_then(|member| member.peer_url.as_deref()), [].as_slice()),
    };
    let mut names = hosts_with_tls(facts, file.side);
    names.extend(url.into_iter().flat_map(tls_hosts));
    names.extend_from_slice(extra);
    names.order();
    names.dedup();
    names
}

/// Returns the advertised hosts at which the member serves TLS. A member that serves both schemes advertises only HTTP.
pub(crate) fn hosts_with_tls(facts: &MemberFacts, side: Side) -> Vec<String> {
    let listeners = url_list::urls(facts, side.listen_option());
    let has_tls_listener = |host: &str| {
        let tls = listeners.iter().filter(|url| url.starts_with("https://"));
        tls.filter_map(|url| host_of(url)).any(|own| WILDCARDS.contains(&own) || url_list::is_same_host(own, host))
    };
    let host_with_tls = |url: &String| {
        let host = host_of(url).filter(|host| !WILDCARDS.contains(host))?;
        (url.starts_with("https://") || has_tls_listener(host)).then(|| host.to_owned())
    };
    url_list::urls(facts, side.advertise_option()).iter().filter_map(host_with_tls).collect()
}

/// Returns the hosts of the `https` URLs in a list, except for wildcard addresses.
pub(crate) fn tls_hosts(urls: &str) -> Vec<String> {
    let hosts = urls.split(',').map(str::trim).filter(|url| url.starts_with("https://")).filter_map(host_of);
    hosts.filter(|host| !WILDCARDS.contains(host)).map(str::to_owned).collect()
}

/// kubeadm's files on one member's host.
pub(crate) struct KubeadmFiles {
    pub paths: KubeadmPaths,
    /// `ca.key` has another key than the declared one. It is only read if the spec sets `update_kubeadm`. A missing
    /// key stays missing, because that is how kubeadm is set up for an external CA.
    pub has_other_key: bool,
    /// The client certificates that exist, with their chains.
    pub clients: Vec<(String, Vec<Certificate>)>,
}

/// The files of kubeadm to write for one member.
#[derive(Default)]
pub struct KubeadmNeeds {
    pub key: Option<CertificateFile>,
    pub clients: Vec<CertificateFile>,
}

/// Returns the member's files if the spec asks to update them.
fn managed<'a>(observed: &'a Observed, member: &MemberName) -> Option<&'a KubeadmFiles> {
    if !observed.policy.update_kubeadm {
        return None;
    }
    observed.kubeadm.get(member)
}

impl KubeadmNeeds {
    pub fn find(observed: &Observed, member: &MemberName) -> Self {
        let Some(files) = managed(observed, member) else { return Self::default() };
        let file = |path: &str, why: String| CertificateFile {
            member: member.clone(),
            path: path.to_owned(),
            why,
            names: Vec::new(),
            listeners: Vec::new(),
        };
        let renewal = |(path, chain): &(String, Vec<Certificate>)| {
            Some(file(path, renewal_reason(observed, Side::Client, chain.first()?, &[])?))
        };
        Self {
            key: files.has_other_key.then(|| file(&files.paths.ca_key, "is replaced with ca_key".to_owned())),
            clients: files.clients.iter().filter_map(renewal).collect(),
        }
    }
}
