use std::time::Duration;

use time::OffsetDateTime;
use time::macros::datetime;

use super::*;

const DAY: Duration = Duration::from_secs(24 * 3600);
const NOW: OffsetDateTime = datetime!(2030-01-01 0:00 UTC);

fn open(certificate: &str, key: &str, now: OffsetDateTime) -> Result<Authority, PkiError> {
    Authority::new((certificate, key), &[], 10 * DAY, now)
}

fn authority() -> Authority {
    let ca = new_ca("same name", 100 * DAY, NOW).unwrap();
    open(&ca.certificate, &ca.key, NOW).unwrap()
}

#[test]
fn renewal_keeps_the_key_subject_and_names() {
    let (first, second) = (authority(), authority());
    let issued = first.issue(("m1", None), Usage::Member, &["*.example.com".to_owned()], NOW).unwrap();
    let old = Certificate::all_in(&issued.certificate).remove(0);
    let renewed = second.renew(&old, &["::1".to_owned()], NOW + 95 * DAY).unwrap();
    let new = Certificate::all_in(&renewed).remove(0);
    assert_eq!((new.subject.as_str(), new.parsed().public_key().raw), ("CN=m1", old.parsed().public_key().raw));
    assert!(new.covers("a.example.com") && new.covers("::1") && !new.covers("a.b.example.com"));
    assert!(new.is_signed_by(&second.certificate) && !new.is_signed_by(&first.certificate));
    assert_eq!(new.not_after, second.certificate.not_after);
}

#[test]
fn an_unusable_ca_is_refused() {
    let (ca, other) = (new_ca("a", DAY, NOW).unwrap(), new_ca("b", DAY, NOW).unwrap());
    let leaf = authority().issue(("c", None), Usage::Client, &[], NOW).unwrap();
    assert!(matches!(open(&ca.certificate, &ca.key, NOW + 2 * DAY), Err(PkiError::NotValid { .. })));
    assert!(matches!(open(&ca.certificate, &other.key, NOW), Err(PkiError::KeyMismatch(_))));
    assert!(matches!(open(&leaf.certificate, &leaf.key, NOW), Err(PkiError::NotCa(_))));
    assert!(matches!(open(&ca.certificate, "", NOW), Err(PkiError::BadKey)));
}

#[test]
fn cas_with_one_subject_differ_whatever_their_kind_of_key() {
    let algorithms = [&rcgen::PKCS_ECDSA_P256_SHA256, &rcgen::PKCS_ECDSA_P521_SHA512, &rcgen::PKCS_RSA_SHA256];
    let all = algorithms.map(|algorithm| {
        let key = rcgen::KeyPair::generate_for(algorithm).unwrap();
        Certificate::all_in(&rcgen::CertificateParams::default().self_signed(&key).unwrap().pem()).remove(0)
    });
    for own in &all {
        for issuer in &all {
            assert_eq!(own.subject, issuer.subject);
            assert_eq!(own.is_signed_by(issuer), own == issuer);
        }
    }
}
