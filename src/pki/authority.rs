//! The declared CA: validates it, and issues and renews certificates with it.

use std::net::IpAddr;
use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod,
    KeyPair, KeyUsagePurpose, SanType, SerialNumber, SigningKey as _,
};
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject as _;
use time::OffsetDateTime;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::public_key::PublicKey;

use super::certificate::{ip_address, pem_block};
use super::{Certificate, PkiError, der, to_pem};
use crate::units::Sha256;

/// Certificates are valid from this long ago, for hosts whose clocks are behind.
const BACKDATE: Duration = Duration::from_secs(3600);

/// Positions in a TBSCertificate (RFC 5280, section 4.1).
const ISSUER: usize = 3;
const SUBJECT: usize = 5;
const PUBLIC_KEY: usize = 6;

/// A valid CA with its key, and the other CAs that members accept.
pub(crate) struct Authority {
    pub certificate: Certificate,
    key: KeyPair,
    /// What follows an issued certificate in its file: the CA and its issuers, without the root.
    intermediates: Vec<Certificate>,
    /// The CA, then the other accepted CAs, each with its issuers.
    pub declared: Vec<Certificate>,
    /// Those that are declared for their own sake, and not just as the issuer of another.
    anchors: Vec<Certificate>,
    validity: Duration,
}

/// The CAs of a cluster.
pub(crate) struct Authorities {
    /// Signs server and client certificates, and peer certificates unless they have their own CA.
    pub client: Authority,
    pub peer: Option<Authority>,
}

impl Authorities {
    /// Identifies the CAs and everything that is trusted.
    pub fn digest(&self) -> Sha256 {
        let all = [&self.client].into_iter().chain(&self.peer);
        Sha256::of(all.map(|it| to_pem(&it.declared)).collect::<Vec<_>>().join("peer\n").as_bytes())
    }
}

/// A new key and its certificate, as PEM.
pub(crate) struct KeyAndCertificate {
    pub key: String,
    pub certificate: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Usage {
    /// Both server and client, because a member also dials its peers and its own gRPC gateway.
    Member,
    Client,
}

impl Authority {
    /// The first certificate in `ca_cert` is the CA. Of the others, only its issuers are used.
    pub fn new(
        (ca_cert, ca_key): (&str, &str),
        trust: &[String],
        validity: Duration,
        now: OffsetDateTime,
    ) -> Result<Self, PkiError> {
        let given = Certificate::all_in(ca_cert);
        let certificate = given.first().cloned().ok_or(PkiError::NoCertificate("ca_cert"))?;
        let key = checked_key(&certificate, ca_key, now)?;
        let mut declared = chain(&given);
        let intermediates = declared.iter().filter(|it| !it.is_signed_by(it)).cloned().collect();
        let mut anchors = vec![certificate.clone()];
        for pem in trust {
            let mut others = Certificate::all_in(pem);
            let chain = chain(&others);
            let (_, issuers) = chain.split_first().ok_or(PkiError::NoCertificate("an element of trust"))?;
            anchors.extend(others.iter().filter(|other| !issuers.contains(other)).cloned());
            others.retain(|other| !declared.contains(other));
            declared.extend(others);
        }
        Ok(Self { certificate, key, intermediates, declared, anchors, validity })
    }

    /// Returns the content for a CA file that now has `present`. The CA comes first. An issuer is kept but never added,
    /// because the member would then accept everything else that it has signed.
    pub fn bundle(&self, present: &[Certificate]) -> Vec<Certificate> {
        self.declared.iter().filter(|ca| self.anchors.contains(ca) || present.contains(ca)).cloned().collect()
    }

    /// Returns whether the bundle depends on what a file has now.
    pub fn has_issuers(&self) -> bool {
        self.declared.iter().any(|ca| !self.anchors.contains(ca))
    }

    /// Returns whether a PEM text has this CA's key, in any format.
    pub fn has_key(&self, pem: &str) -> bool {
        parse_key(pem).is_some_and(|key| key.public_key_raw() == self.key.public_key_raw())
    }

    /// Returns the CA's key. rcgen keeps the encoding that it was given, but would label each as PKCS#8.
    pub fn key_pem(&self) -> Result<String, PkiError> {
        let der = self.key.serialized_der();
        let label = match PrivateKeyDer::try_from(der).map_err(|_| PkiError::BadKey)? {
            PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
            PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
            _ => "PRIVATE KEY",
        };
        Ok(pem_block(label, der))
    }

    /// Issues a certificate for a new ECDSA P-256 key. It has the subject of `like`, or else only the common name.
    pub fn issue(
        &self,
        (common_name, like): (&str, Option<&Certificate>),
        usage: Usage,
        hosts: &[String],
        now: OffsetDateTime,
    ) -> Result<KeyAndCertificate, PkiError> {
        let key = KeyPair::generate()?;
        let mut params = params(common_name, now, self.expiry(now))?;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages.extend((usage == Usage::Member).then_some(ExtendedKeyUsagePurpose::ServerAuth));
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth);
        add_hosts(&mut params, hosts.iter())?;
        let subject = like.map(|like| (SUBJECT, like.subject_der.as_slice()));
        Ok(KeyAndCertificate { certificate: self.sign(params, &key, subject.as_slice())?, key: key.serialize_pem() })
    }

    /// Issues a client certificate that has `name` as its organization. etcd's gateway rejects one with a common name while
    /// authentication is enabled.
    pub(crate) fn issue_without_common_name(
        &self,
        name: &str,
        now: OffsetDateTime,
    ) -> Result<KeyAndCertificate, PkiError> {
        let key = KeyPair::generate()?;
        let mut params = params(name, now, self.expiry(now))?;
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, name);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        Ok(KeyAndCertificate { certificate: self.sign(params, &key, &[])?, key: key.serialize_pem() })
    }

    /// Issues a certificate with the public key, subject, names and usages of `old`, and any missing `hosts`. Keeping
    /// the key means that only one file changes, so etcd can never read a pair that does not match.
    pub fn renew(&self, old: &Certificate, hosts: &[String], now: OffsetDateTime) -> Result<String, PkiError> {
        let parsed = old.parsed();
        let mut params = params("replaced", now, self.expiry(now))?;
        if parsed.subject().iter().next().is_none() {
            params.distinguished_name = DistinguishedName::new();
        }
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        if matches!(parsed.public_key().parsed(), Ok(PublicKey::RSA(_))) {
            params.key_usages.push(KeyUsagePurpose::KeyEncipherment);
        }
        // A certificate without this extension may be used for anything.
        let usage = parsed.extended_key_usage().ok().flatten().map(|usage| usage.value).filter(|usage| !usage.any);
        let (is_server, is_client) = usage.map_or((true, true), |usage| (usage.server_auth, usage.client_auth));
        params.extended_key_usages.extend(is_server.then_some(ExtendedKeyUsagePurpose::ServerAuth));
        params.extended_key_usages.extend(is_client.then_some(ExtendedKeyUsagePurpose::ClientAuth));
        let names = parsed.subject_alternative_name().map_err(|_| PkiError::UnsupportedName)?;
        for name in names.iter().flat_map(|names| &names.value.general_names) {
            params.subject_alt_names.push(match name {
                GeneralName::DNSName(name) => SanType::DnsName((*name).try_into()?),
                GeneralName::RFC822Name(name) => SanType::Rfc822Name((*name).try_into()?),
                GeneralName::URI(name) => SanType::URI((*name).try_into()?),
                GeneralName::IPAddress(ip) => SanType::IpAddress(ip_address(ip).ok_or(PkiError::UnsupportedName)?),
                _ => return Err(PkiError::UnsupportedName),
            });
        }
        add_hosts(&mut params, hosts.iter().filter(|host| !old.covers(host)))?;
        self.sign(params, &self.key, &[(SUBJECT, old.subject_der.as_slice()), (PUBLIC_KEY, parsed.public_key().raw)])
    }

    /// No certificate outlives its CA.
    fn expiry(&self, now: OffsetDateTime) -> OffsetDateTime {
        (now + self.validity).min(self.certificate.not_after)
    }

    /// Signs a certificate, with the issuer and the `verbatim` fields copied byte for byte. rcgen's names cannot
    /// repeat an attribute, as in `DC=example, DC=com`, and verifiers compare the encoded names.
    fn sign(
        &self,
        mut params: CertificateParams,
        key: &KeyPair,
        verbatim: &[(usize, &[u8])],
    ) -> Result<String, PkiError> {
        let mut issuer = CertificateParams::default();
        let ca = self.certificate.parsed();
        for extension in ca.extensions() {
            if let ParsedExtension::SubjectKeyIdentifier(id) = extension.parsed_extension() {
                issuer.key_identifier_method = KeyIdMethod::PreSpecified(id.0.to_vec());
                params.use_authority_key_identifier_extension = true;
            }
        }
        let draft = params.signed_by(key, &Issuer::new(issuer, &self.key))?;
        let malformed = || PkiError::Signing(rcgen::Error::CouldNotParseCertificate);
        let parts = der::elements(draft.der()).ok_or_else(malformed)?;
        let &[content, algorithm, _] = parts.as_slice() else { return Err(malformed()) };
        let mut fields = der::elements(content).filter(|fields| fields.len() > PUBLIC_KEY).ok_or_else(malformed)?;
        fields[ISSUER] = self.certificate.subject_der.as_slice();
        for &(position, field) in verbatim {
            fields[position] = field;
        }
        let content = der::encode(der::SEQUENCE, &fields);
        let signature = der::encode(der::BIT_STRING, &[[0].as_slice(), self.key.sign(&content)?.as_slice()]);
        let signed = der::encode(der::SEQUENCE, &[content.as_slice(), algorithm, signature.as_slice()]);
        Ok(to_pem(&[Certificate::from_der(&signed).ok_or_else(malformed)?]) + &to_pem(&self.intermediates))
    }
}

/// Returns the first certificate, followed by its issuers among the others.
fn chain(given: &[Certificate]) -> Vec<Certificate> {
    let mut chain = Vec::from_iter(given.first().cloned());
    while let Some(last) = chain.last().filter(|last| !last.is_signed_by(last))
        && let Some(issuer) = given.iter().find(|it| !chain.contains(it) && last.is_signed_by(it))
    {
        chain.push(issuer.clone());
    }
    chain
}

fn parse_key(pem: &str) -> Option<KeyPair> {
    KeyPair::try_from(&PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()?).ok()
}

fn checked_key(ca: &Certificate, pem: &str, now: OffsetDateTime) -> Result<KeyPair, PkiError> {
    let (parsed, subject) = (ca.parsed(), ca.subject.clone());
    let may_sign = parsed.key_usage().ok().flatten().is_none_or(|usage| usage.value.key_cert_sign());
    if !parsed.is_ca() || !may_sign {
        return Err(PkiError::NotCa(subject));
    }
    if !ca.is_valid_at(now) {
        return Err(PkiError::NotValid { subject, from: ca.not_before.date(), until: ca.not_after.date() });
    }
    let key = parse_key(pem).ok_or(PkiError::BadKey)?;
    if key.public_key_raw() != &*parsed.public_key().subject_public_key.data {
        return Err(PkiError::KeyMismatch(subject));
    }
    Ok(key)
}

fn params(common_name: &str, now: OffsetDateTime, not_after: OffsetDateTime) -> Result<CertificateParams, PkiError> {
    let mut serial = [0; 16];
    getrandom::fill(&mut serial).map_err(PkiError::Random)?;
    let mut params = CertificateParams::default();
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    (params.not_before, params.not_after) = (now - BACKDATE, not_after);
    params.distinguished_name.push(DnType::CommonName, common_name);
    Ok(params)
}

fn add_hosts<'a>(params: &mut CertificateParams, hosts: impl Iterator<Item = &'a String>) -> Result<(), PkiError> {
    for host in hosts {
        let name = match host.parse::<IpAddr>() {
            Ok(address) => SanType::IpAddress(address),
            Err(_) => SanType::DnsName(host.as_str().try_into()?),
        };
        if !params.subject_alt_names.contains(&name) {
            params.subject_alt_names.push(name);
        }
    }
    Ok(())
}

/// Creates a self-signed CA with an ECDSA P-256 key.
pub(crate) fn new_ca(name: &str, validity: Duration, now: OffsetDateTime) -> Result<KeyAndCertificate, PkiError> {
    let key = KeyPair::generate()?;
    let mut params = params(name, now, now + validity)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(KeyAndCertificate { certificate: params.self_signed(&key)?.pem(), key: key.serialize_pem() })
}
