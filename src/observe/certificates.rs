//! Reads the public parts of members' certificates.

use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::facts::inventory::{CertificateFacts, Validity};
use crate::observe::probe_output::File;
use crate::pki::KeyFacts;
use crate::pki::ip_address;
use crate::units::{Hasher, Sha256, Timestamp};

/// The maximum number of names that are kept for one certificate.
const MAX_NAMES: usize = 200;

/// Returns the facts of a certificate file. A read or parse failure is recorded in `problem`.
pub fn facts(option: &str, path: &str, file: Option<&File>, now: Timestamp) -> CertificateFacts {
    let mut facts = CertificateFacts { option: option.to_owned(), path: path.to_owned(), ..Default::default() };
    let result = match file {
        None => Err("it was not checked".to_owned()),
        Some(file) if file.missing => Err("it does not exist".to_owned()),
        Some(file) if file.denied.is_some() => Err(denied(file)),
        Some(file) if file.unreadable => Err("the account that quorate uses cannot read it".to_owned()),
        Some(file) => fill(&mut facts, &file.content, now),
    };
    facts.problem = result.err();
    facts.sha256 = file.map(|file| digest([file, &File::default()]));
    facts
}

/// Adds what is known about the certificate's private key.
pub fn add_key_facts(facts: &mut CertificateFacts, path: &str, certificate: Option<&File>, key: Option<&File>) {
    let Some(key) = key else { return };
    let is_match = |certificate: &File| {
        certificate.public_key().zip(key.public_key()).is_none_or(|(of_certificate, of_key)| of_certificate == of_key)
    };
    let problem = if key.missing {
        Some(format!("its key {path} does not exist"))
    } else if key.denied.is_some() {
        Some(format!("its key {path}: {}", denied(key)))
    } else if key.private_key == Some(KeyFacts::Unusable) {
        Some(format!("its key {path} is encrypted, incomplete or not in PEM format"))
    } else if !certificate.is_none_or(is_match) {
        Some(format!("it does not match its key {path}: the key belongs to another certificate"))
    } else {
        None
    };
    if facts.problem.is_none() {
        facts.problem = problem;
    }
    facts.sha256 = certificate.map(|certificate| digest([certificate, key]));
}

/// Returns the facts of a CA bundle. One valid certificate is enough, so expired ones next to it do no harm.
pub fn authorities(option: &str, path: &str, file: Option<&File>, now: Timestamp) -> CertificateFacts {
    let mut first = facts(option, path, file, now);
    if first.problem.is_none()
        && !first.valid_now
        && let Some(file) = file
    {
        let mut others = x509_parser::pem::Pem::iter_from_buffer(&file.content).take(MAX_NAMES).flatten();
        first.valid_now =
            others.any(|pem| pem.parse_x509().is_ok_and(|certificate| validity_of(&certificate).includes(now)));
    }
    first
}

fn denied(file: &File) -> String {
    format!(
        "the account {} that runs the member cannot read it (owner {}, mode {}, or the permissions of a parent \
         directory)",
        file.denied.as_deref().unwrap_or("?"),
        file.owner,
        file.mode
    )
}

fn digest(files: [&File; 2]) -> Sha256 {
    let mut hash = Hasher::default();
    for file in files {
        hash.update([u8::from(file.missing), u8::from(file.denied.is_some())]);
        hash.update((file.content.len() as u64).to_be_bytes());
        hash.update(&file.content);
        hash.update(file.public_key().map_or([0; 32], |key| key.0));
    }
    hash.finish()
}

/// Reads the first certificate in the file, which is the member's own. The others are its chain.
fn fill(facts: &mut CertificateFacts, content: &[u8], now: Timestamp) -> Result<(), String> {
    let (_, pem) =
        x509_parser::pem::parse_x509_pem(content).map_err(|_| "it contains no PEM certificate".to_owned())?;
    let (_, certificate) =
        X509Certificate::from_der(&pem.contents).map_err(|_| "it contains no X.509 certificate".to_owned())?;
    let validity = validity_of(&certificate);
    facts.subject = certificate.subject().to_string();
    facts.validity = Some(validity);
    facts.valid_now = validity.includes(now);
    let usage = certificate.extended_key_usage().ok().flatten().map(|usage| usage.value);
    facts.server_only = usage.is_some_and(|usage| usage.server_auth && !usage.client_auth && !usage.any);
    let names = certificate
        .subject_alternative_name()
        .map_err(|_| "its subject alternative names cannot be read".to_owned())?;
    for name in names.iter().flat_map(|names| &names.value.general_names).take(MAX_NAMES) {
        match name {
            GeneralName::DNSName(name) => facts.dns_names.push((*name).to_owned()),
            GeneralName::IPAddress(bytes) => facts.ip_addresses.extend(ip_address(bytes).map(|ip| ip.to_string())),
            _ => {}
        }
    }
    Ok(())
}

fn validity_of(certificate: &X509Certificate<'_>) -> Validity {
    let validity = certificate.validity();
    Validity {
        not_before: Timestamp::from_unix_seconds(validity.not_before.timestamp()),
        not_after: Timestamp::from_unix_seconds(validity.not_after.timestamp()),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn facts_from(content: &[u8]) -> CertificateFacts {
        let file = File { content: content.to_vec(), ..File::default() };
        facts("cert-file", "/c", Some(&file), Timestamp::EPOCH)
    }

    #[test]
    fn invalid_certificate_is_a_problem() {
        assert_eq!(facts_from(b"").problem.as_deref(), Some("it contains no PEM certificate"));
        let not_der = b"-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n";
        assert_eq!(facts_from(not_der).problem.as_deref(), Some("it contains no X.509 certificate"));
        let unreadable = File { unreadable: true, ..File::default() };
        let facts = facts("cert-file", "/c", Some(&unreadable), Timestamp::EPOCH);
        assert!(facts.problem.unwrap().contains("cannot read"));
    }

    #[test]
    fn file_unreadable_by_the_member_is_a_problem() {
        let denied = File {
            denied: Some("etcd".to_owned()),
            mode: "600".to_owned(),
            owner: "root".to_owned(),
            ..File::default()
        };
        let facts = facts("cert-file", "/c", Some(&denied), Timestamp::EPOCH);
        let problem = facts.problem.unwrap();
        assert!(problem.contains("account etcd") && problem.contains("owner root, mode 600"), "{problem}");
    }

    #[test]
    fn key_must_match_its_certificate() {
        let [own, foreign] =
            ["own", "foreign"].map(|name| crate::pki::new_ca(name, Default::default(), Timestamp::EPOCH).unwrap());
        let certificate = File { content: own.certificate.into_bytes(), ..File::default() };
        let key_file =
            |pem: &str| File { private_key: Some(KeyFacts::of_private_key(pem.as_bytes())), ..File::default() };
        let check = |certificate: &File, key: &File| {
            let mut facts = facts_from(b"");
            facts.problem = None;
            add_key_facts(&mut facts, "/k", Some(certificate), Some(key));
            (facts.problem, facts.sha256)
        };
        let (problem, digest) = check(&certificate, &key_file(&own.key.replace('\n', " \r\n")));
        assert_eq!(problem, None);
        let (other, other_digest) = check(&certificate, &key_file(&foreign.key));
        assert!(other.unwrap().contains("does not match its key /k"));
        assert_ne!(digest, other_digest);
        for damaged in ["", &own.key[..80], &own.key.replace("PRIVATE", "ENCRYPTED PRIVATE")] {
            assert!(check(&certificate, &key_file(damaged)).0.unwrap().contains("incomplete"), "{damaged}");
        }
        let denied = File { denied: Some("etcd".to_owned()), ..key_file(&own.key) };
        assert!(check(&certificate, &denied).0.unwrap().starts_with("its key /k: the account etcd"));
    }

    proptest! {
        #[test]
        fn never_panics(body in proptest::collection::vec(any::<u8>(), 0..300)) {
            use base64::Engine as _;
            let body = base64::engine::general_purpose::STANDARD.encode(body);
            let _ = facts_from(format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n").as_bytes());
        }
    }
}
