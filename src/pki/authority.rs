//! The declared CA: validates it, and issues and renews certificates with it.

use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, SerialNumber,
    SigningKey as _,
};
use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject as _;
use x509_parser::extensions::ParsedExtension;

use super::KeyFacts;
use super::certificate::pem_block;
use super::request::{KeyType, SigningRequest, named, renewal_params};
use super::{Certificate, PkiError, der, to_pem};
use crate::clock::HostClock;
use crate::units::{Absent, Sha256, Timestamp};

/// Certificates are valid from this long ago, for clients whose clocks are behind.
const BACKDATE: Duration = Duration::from_secs(3600);

/// A signing command is asked for certificates that end this long before their CA. The CA counts from its own clock, and
/// from the moment at which the request arrives.
const SIGNER_MARGIN: Duration = Duration::from_mins(10);

/// Positions in a TBSCertificate (RFC 5280, section 4.1).
const ISSUER: usize = 3;
const SUBJECT: usize = 5;
const PUBLIC_KEY: usize = 6;

/// A valid CA with its key or its signing command, and the other CAs that members accept.
pub(crate) struct Authority {
    pub certificate: Certificate,
    signer: Signer,
    pub key_type: KeyType,
    /// What follows an issued certificate in its file: the CA and its issuers, without the root.
    pub(super) intermediates: Vec<Certificate>,
    /// The CA, then the other accepted CAs, each with its issuers.
    pub declared: Vec<Certificate>,
    /// Those that are declared for their own sake, and not just as the issuer of another.
    anchors: Vec<Certificate>,
    pub validity: Duration,
    /// The clock of the hosts that must accept what it issues.
    pub clock: HostClock,
}

enum Signer {
    Key(Box<KeyPair>),
    /// The CA keeps its key, and signs through this command.
    Command(Vec<String>),
    /// This machine does not have the key, so nothing can be signed.
    Absent(Absent),
    /// The key is on a host, from which only a run that signs takes it.
    OnHost,
}

/// The CAs of a cluster.
pub(crate) struct Authorities {
    /// Signs server and client certificates, and peer certificates unless they have their own CA.
    pub client: Authority,
    pub peer: Option<Authority>,
}

impl Authorities {
    pub fn has_sign_command(&self) -> bool {
        [&self.client].into_iter().chain(&self.peer).any(|authority| authority.sign_command().is_some())
    }

    /// Identifies the CAs and everything that is trusted.
    pub fn digest(&self) -> Sha256 {
        let all = [&self.client].into_iter().chain(&self.peer);
        Sha256::of(all.map(|it| to_pem(&it.declared)).collect::<Vec<_>>().join("peer\n").as_bytes())
    }
}

/// A new key and its certificate, as PEM.
#[derive(Clone)]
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
        now: Timestamp,
    ) -> Result<Self, PkiError> {
        let authority = Self::with_command(ca_cert, Vec::new(), trust, validity, now)?;
        let key = parse_key(ca_key).ok_or(PkiError::BadKey)?;
        if !is_key_of(&key, &authority.certificate) {
            return Err(PkiError::KeyMismatch(authority.certificate.subject));
        }
        Ok(Self { signer: Signer::Key(Box::new(key)), ..authority })
    }

    pub fn without_key(
        (ca_cert, absent): (&str, &Absent),
        trust: &[String],
        validity: Duration,
        now: Timestamp,
    ) -> Result<Self, PkiError> {
        let authority = Self::with_command(ca_cert, Vec::new(), trust, validity, now)?;
        Ok(Self { signer: Signer::Absent(absent.clone()), ..authority })
    }

    /// Returns an authority that cannot sign, for an observation. `key` is what the host reports of its key.
    pub fn with_key_on_host(
        (ca_cert, key): (&str, KeyFacts),
        trust: &[String],
        validity: Duration,
        now: Timestamp,
    ) -> Result<Self, PkiError> {
        let authority = Self::with_command(ca_cert, Vec::new(), trust, validity, now)?;
        if authority.is_other_key(key) {
            return Err(PkiError::KeyMismatch(authority.certificate.subject));
        }
        Ok(Self { signer: Signer::OnHost, ..authority })
    }

    pub fn with_command(
        ca_cert: &str,
        command: Vec<String>,
        trust: &[String],
        validity: Duration,
        now: Timestamp,
    ) -> Result<Self, PkiError> {
        let given = Certificate::all_in(ca_cert);
        let certificate = given.first().cloned().ok_or(PkiError::NoCertificate("ca_cert"))?;
        check_ca(&certificate, now)?;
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
        let signer = Signer::Command(command);
        let key_type = KeyType::default();
        Ok(Self {
            certificate,
            signer,
            key_type,
            intermediates,
            declared,
            anchors,
            validity,
            clock: HostClock::default(),
        })
    }

    pub fn sign_command(&self) -> Option<&[String]> {
        match &self.signer {
            Signer::Key(_) | Signer::Absent(_) | Signer::OnHost => None,
            Signer::Command(words) => Some(words),
        }
    }

    fn key(&self) -> Result<&KeyPair, PkiError> {
        match &self.signer {
            Signer::Key(key) => Ok(key),
            Signer::Command(_) | Signer::OnHost => Err(PkiError::NoKey),
            Signer::Absent(absent) => Err(PkiError::AbsentKey(absent.clone())),
        }
    }

    /// Returns the lifetime to ask of the signing command. Vault rejects a request that would outlive the CA.
    pub fn requested_validity(&self, now: Timestamp) -> Duration {
        let remaining = (self.certificate.not_after - SIGNER_MARGIN).since(now);
        // Vault takes zero for its default.
        self.validity.min(remaining.max(Duration::from_secs(1)))
    }

    /// Returns whether a renewal could last longer than this certificate. None outlives its CA.
    pub fn can_extend(&self, certificate: &Certificate) -> bool {
        // The clocks may differ in either direction.
        let slack = if self.sign_command().is_some() { SIGNER_MARGIN * 2 } else { Duration::ZERO };
        certificate.not_after + slack < self.certificate.not_after
    }

    /// Returns how long before its expiry a certificate is renewed. A CA that keeps its key may grant less than `validity`, and
    /// then even a new certificate could be within `renew_before`.
    pub fn renewal_margin(&self, certificate: &Certificate, renew_before: Duration) -> Duration {
        let lifetime = certificate.not_after.since(certificate.not_before);
        let is_shortened = self.sign_command().is_some() && lifetime + BACKDATE < self.validity;
        if is_shortened { renew_before.min(lifetime / 3) } else { renew_before }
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

    /// Returns whether a key on a host is known not to be this CA's.
    pub fn is_other_key(&self, key: KeyFacts) -> bool {
        key.public_digest().is_some_and(|digest| digest != self.certificate.key_digest())
    }

    /// Returns the CA's key. rcgen keeps the encoding that it was given, but would label each as PKCS#8.
    pub fn key_pem(&self) -> Result<String, PkiError> {
        let der = self.key()?.serialized_der();
        let label = match PrivateKeyDer::try_from(der).map_err(|_| PkiError::BadKey)? {
            PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
            PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
            _ => "PRIVATE KEY",
        };
        Ok(pem_block(label, der))
    }

    /// Issues a certificate for a new key, with the CA's own key.
    pub fn issue(
        &self,
        (common_name, like): (&str, Option<&Certificate>),
        usage: Usage,
        hosts: &[String],
        now: Timestamp,
    ) -> Result<KeyAndCertificate, PkiError> {
        self.sign_request(&SigningRequest::new(common_name, like, usage, hosts, self.key_type)?, now)
    }

    pub fn sign_request(&self, request: &SigningRequest, now: Timestamp) -> Result<KeyAndCertificate, PkiError> {
        let subject = request.subject_der.as_deref().map(|subject| (SUBJECT, subject));
        let certificate = self.sign(
            dated(request.params.clone(), now - self.clock.lag(), self.expiry(now))?,
            &request.key,
            subject.as_slice(),
        )?;
        Ok(KeyAndCertificate { certificate, key: request.key_pem.clone() })
    }

    /// Issues a certificate with the public key, subject, names and usages of `old`, and any missing `hosts`. Keeping
    /// the key means that only one file changes, so etcd can never read a pair that does not match.
    pub fn renew(&self, old: &Certificate, hosts: &[String], now: Timestamp) -> Result<String, PkiError> {
        let params = dated(renewal_params(old, hosts)?, now - self.clock.lag(), self.expiry(now))?;
        self.sign(
            params,
            self.key()?,
            &[(SUBJECT, old.subject_der.as_slice()), (PUBLIC_KEY, old.parsed().public_key().raw)],
        )
    }

    /// No certificate outlives its CA.
    fn expiry(&self, now: Timestamp) -> Timestamp {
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
        let draft = params.signed_by(key, &Issuer::new(issuer, self.key()?))?;
        let malformed = || PkiError::Signing(rcgen::Error::CouldNotParseCertificate);
        let parts = der::elements(draft.der()).ok_or_else(malformed)?;
        let &[content, algorithm, _] = parts.as_slice() else { return Err(malformed()) };
        let mut fields = der::elements(content).filter(|fields| fields.len() > PUBLIC_KEY).ok_or_else(malformed)?;
        fields[ISSUER] = self.certificate.subject_der.as_slice();
        for &(position, field) in verbatim {
            fields[position] = field;
        }
        let content = der::encode(der::SEQUENCE, &fields);
        let signature = der::encode(der::BIT_STRING, &[[0].as_slice(), self.key()?.sign(&content)?.as_slice()]);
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

pub(super) fn parse_key(pem: &str) -> Option<KeyPair> {
    KeyPair::try_from(&PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()?).ok()
}

pub(super) fn is_key_of(key: &KeyPair, certificate: &Certificate) -> bool {
    key.public_key_raw() == &*certificate.parsed().public_key().subject_public_key.data
}

fn for_rcgen(time: Timestamp) -> time::OffsetDateTime {
    // Both types end with the year 9999.
    time::OffsetDateTime::from_unix_timestamp(time.unix_seconds()).expect("the time is in range")
}

fn check_ca(ca: &Certificate, now: Timestamp) -> Result<(), PkiError> {
    let parsed = ca.parsed();
    let subject = ca.subject.clone();
    let may_sign = parsed.key_usage().ok().flatten().is_none_or(|usage| usage.value.key_cert_sign());
    if !parsed.is_ca() || !may_sign {
        return Err(PkiError::NotCa(subject));
    }
    if !ca.is_valid_at(now) {
        return Err(PkiError::NotValid { subject, from: ca.not_before, until: ca.not_after, now: now.whole_second() });
    }
    Ok(())
}

/// Adds a serial number and the period of validity.
fn dated(mut params: CertificateParams, now: Timestamp, not_after: Timestamp) -> Result<CertificateParams, PkiError> {
    let mut serial = [0; 16];
    getrandom::fill(&mut serial).map_err(PkiError::Random)?;
    params.serial_number = Some(SerialNumber::from_slice(&serial));
    params.not_before = for_rcgen(now - BACKDATE);
    params.not_after = for_rcgen(not_after);
    Ok(params)
}

/// A certificate for both ends of a connection on loopback, and its CA, in PEM.
pub(crate) struct LocalUser {
    pub ca: String,
    pub certificate: String,
    pub key: String,
}

/// The CA's key is discarded. The oldest releases of etcd accept no self-signed certificate in place of a CA.
pub(crate) fn for_local_user(user: &str) -> Result<LocalUser, PkiError> {
    let ca_key = KeyPair::generate()?;
    let mut ca_params = named("quorate temporary CA");
    ca_params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    ca_params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let ca = ca_params.self_signed(&ca_key)?.pem();

    let key = KeyPair::generate()?;
    let mut params = named(user);
    params.subject_alt_names = vec![
        rcgen::SanType::DnsName("localhost".try_into()?),
        rcgen::SanType::IpAddress(std::net::Ipv4Addr::LOCALHOST.into()),
    ];
    params.extended_key_usages =
        vec![rcgen::ExtendedKeyUsagePurpose::ServerAuth, rcgen::ExtendedKeyUsagePurpose::ClientAuth];
    let certificate = params.signed_by(&key, &Issuer::new(ca_params, ca_key))?.pem();
    Ok(LocalUser { ca, certificate, key: key.serialize_pem() })
}

/// Creates a self-signed CA with an ECDSA P-256 key.
pub(crate) fn new_ca(name: &str, validity: Duration, now: Timestamp) -> Result<KeyAndCertificate, PkiError> {
    let key = KeyPair::generate()?;
    let mut params = dated(named(name), now, now + validity)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(KeyAndCertificate { certificate: params.self_signed(&key)?.pem(), key: key.serialize_pem() })
}
