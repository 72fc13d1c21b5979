//! Checks of a member's certificates, by themselves and as its peers see them.

use super::member_list;
use crate::facts::inventory::{CertificateFacts, Validity};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::units::{MemberName, Problem, listed};

/// `/etc/etcd/peer.crt (peer-cert-file)`.
pub(crate) fn describe(certificate: &CertificateFacts) -> String {
    format!("{} ({})", certificate.path, certificate.option)
}

pub(crate) fn readable(certificate: &CertificateFacts) -> Option<Problem> {
    let observed = format!("{}: {}", describe(certificate), certificate.problem.as_ref()?);
    Some(Problem::new("the member can read its certificates and keys, and they match", observed))
}

pub(crate) fn valid(certificate: &CertificateFacts) -> Option<Problem> {
    let Validity { not_before, not_after } = certificate.validity?;
    (certificate.problem.is_none() && !certificate.valid_now).then(|| {
        let observed = format!("{} is valid from {not_before} to {not_after}", describe(certificate));
        Problem::new("certificates are currently valid", observed)
    })
}

/// Why the files of a member keep it from talking to its peers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Mismatch<'a> {
    /// Its certificate does not cover the host of its peer URL.
    WrongHost { certificate: &'a CertificateFacts, host: &'a str },
    /// The CA file of this other member does not verify its certificate.
    Untrusted { certificate: &'a CertificateFacts, by: &'a MemberName, ca_file: &'a CertificateFacts },
    /// Its own CA file does not verify the certificates of most of its peers.
    TrustsNoPeer { ca_file: &'a CertificateFacts },
}

fn file<'a>(member: &SurveyedMember<'a>, option: &str) -> Option<&'a CertificateFacts> {
    member.facts()?.certificates.iter().find(|file| file.option == option && file.problem.is_none())
}

/// Returns `None` if the files do not tell.
fn trusts(verifier: &SurveyedMember<'_>, peer: &SurveyedMember<'_>) -> Option<bool> {
    let trusted = &verifier.host()?.vitals.peer_authorities;
    let chain = &peer.host()?.vitals.peer_chain;
    (!trusted.is_empty() && !chain.is_empty()).then(|| trusted.iter().any(|authority| authority.anchors(chain)))
}

/// Compares the member's peer certificate with its URL and with the other members' trust. etcd reads a CA file only when
/// it starts, so a mismatch explains a symptom, but does not prove one.
pub(crate) fn mismatch<'a>(survey: &Survey<'a>, member: &SurveyedMember<'a>) -> Option<Mismatch<'a>> {
    let certificate = file(member, "peer-cert-file")?;
    let ca_file = file(member, "peer-trusted-ca-file")?;
    let leaf = member.host()?.vitals.peer_chain.first()?;
    let urls: Vec<&str> = match member_list::newest(survey).and_then(|list| member.entry_in(list)) {
        Some(entry) => entry.peer_urls.iter().map(String::as_str).collect(),
        None => member.peer_urls(),
    };
    let host = urls.iter().find(|url| url.starts_with("https://")).and_then(|url| host_of(url))?;
    // Old versions accept the host as the common name of a certificate that has no other names.
    let has_names = !certificate.dns_names.is_empty() || !certificate.ip_addresses.is_empty();
    if has_names && !urls.iter().filter_map(|url| host_of(url)).any(|host| leaf.covers(host)) {
        return Some(Mismatch::WrongHost { certificate, host });
    }
    // The member that disagrees with most of the others is at fault.
    let others = || survey.members.iter().filter(|other| other.view.name != member.view.name);
    let is_most = |count: usize| count * 2 > others().count();
    let doubters: Vec<_> = others().filter(|other| trusts(other, member) == Some(false)).collect();
    if is_most(doubters.len()) {
        let ca_file = file(doubters[0], "peer-trusted-ca-file")?;
        return Some(Mismatch::Untrusted { certificate, by: &doubters[0].view.name, ca_file });
    }
    is_most(others().filter(|other| trusts(member, other) == Some(false)).count())
        .then_some(Mismatch::TrustsNoPeer { ca_file })
}

/// Whether all members would accept each other if they started with the files that they have now.
pub(crate) fn files_agree(survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| {
        let is_usable = file(member, "peer-cert-file").is_some() && mismatch(survey, member).is_none();
        is_usable && survey.members.iter().all(|verifier| trusts(verifier, member) == Some(true))
    })
}

/// Finds why a running member would not get back to its peers with the files that it has now.
pub(crate) fn at_next_start(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<Problem> {
    const EXPECTED: &str = "a restarted member and its running peers accept each other's certificates";
    // A member that does not respond has a finding of its own.
    member.etcd()?;
    let vitals = &member.host()?.vitals;
    if let Some(identity) = &vitals.peer_identity
        && !vitals.rejected_by.is_empty()
    {
        let peers = listed(vitals.rejected_by.iter().map(MemberName::as_str));
        let observed = format!("the CA that {peers} loaded at the start has not issued {}", identity.certificate);
        let fix =
            "restart no single member. Put the previous CA and certificates back, and then rotate the CA in steps";
        return Some(Problem::new(EXPECTED, observed).about("peer-cert-file").fix(fix));
    }
    let Mismatch::TrustsNoPeer { ca_file } = mismatch(survey, member)? else { return None };
    let observed = format!("no CA in {} has issued the certificates of its peers", ca_file.path);
    let fix = format!("add the CA of the other members to {} before the member restarts", ca_file.path);
    Some(Problem::new(EXPECTED, observed).about(&ca_file.option).fix(fix))
}
