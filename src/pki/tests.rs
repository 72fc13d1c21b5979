use std::time::Duration;

use super::*;
use crate::units::Timestamp;

const DAY: Duration = Duration::from_secs(24 * 3600);
const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2030, 1, 1, 0, 0, 0, 0));

fn open(certificate: &str, key: &str, now: Timestamp) -> Result<Authority, PkiError> {
    Authority::new((certificate, key), &[], 10 * DAY, now)
}

fn authority() -> Authority {
    let ca = new_ca("same name", 100 * DAY, NOW).unwrap();
    open(&ca.certificate, &ca.key, NOW).unwrap()
}

#[test]
fn renewal_keeps_the_key_subject_and_names() {
    let first = authority();
    let second = authority();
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
fn a_signing_command_is_asked_for_no_more_than_its_ca_has_left() {
    let ca = new_ca("company", 100 * DAY, NOW).unwrap();
    let company = Authority::with_command(&ca.certificate, vec!["sign".to_owned()], &[], 10 * DAY, NOW).unwrap();
    let granted_at = |now| {
        let signer = Authority::new((&ca.certificate, &ca.key), &[], company.requested_validity(now), now).unwrap();
        Certificate::all_in(&signer.issue(("m1", None), Usage::Member, &[], now).unwrap().certificate).remove(0)
    };
    let early = granted_at(NOW);
    assert_eq!(early.not_after, NOW + 10 * DAY);
    assert!(company.can_extend(&early));

    let last = granted_at(NOW + 95 * DAY);
    assert!(last.not_after < company.certificate.not_after);
    assert!(!company.can_extend(&last), "it would be renewed again and again");
}

#[test]
fn an_unusable_ca_is_refused() {
    let ca = new_ca("a", DAY, NOW).unwrap();
    let other = new_ca("b", DAY, NOW).unwrap();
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

#[test]
fn issuers_are_kept_in_a_bundle_but_never_added() {
    let root = new_ca("root", 100 * DAY, NOW).unwrap();
    let [old, new] = ["old", "new"].map(|name| intermediate(name, &root));
    let with_root = |ca: &KeyAndCertificate| format!("{}{}", ca.certificate, root.certificate);
    let bundle = |trust: &[String], present: &str| {
        let authority = Authority::new((&with_root(&new), &new.key), trust, DAY, NOW).unwrap();
        authority.bundle(&Certificate::all_in(present)).into_iter().map(|ca| ca.subject).collect::<Vec<_>>()
    };
    assert_eq!(bundle(&[], ""), ["CN=new"]);
    assert_eq!(bundle(&[], &root.certificate), ["CN=new", "CN=root"]);
    // A rotation moves the previous ca_cert to `trust`, with its chain.
    assert_eq!(bundle(&[with_root(&old)], &old.certificate), ["CN=new", "CN=old"]);
    assert_eq!(bundle(std::slice::from_ref(&root.certificate), ""), ["CN=new", "CN=root"]);
}

fn intermediate(name: &str, root: &KeyAndCertificate) -> KeyAndCertificate {
    let params = |name: &str| {
        let mut params = rcgen::CertificateParams::default();
        params.distinguished_name.push(rcgen::DnType::CommonName, name);
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params
    };
    let key = rcgen::KeyPair::generate().unwrap();
    let issuer = rcgen::Issuer::new(params("root"), rcgen::KeyPair::from_pem(&root.key).unwrap());
    KeyAndCertificate { certificate: params(name).signed_by(&key, &issuer).unwrap().pem(), key: key.serialize_pem() }
}

#[test]
fn only_the_certificate_that_was_asked_for_is_accepted() {
    use super::request::Unfit;

    let own = authority();
    let hosts = ["10.0.0.1".to_owned()];
    let new_request = || SigningRequest::new("m1", None, Usage::Member, &hosts, KeyType::Ecdsa).unwrap();
    let judge = |signer: &Authority, signed_at, alter: fn(&mut rcgen::CertificateParams)| {
        let mut request = new_request();
        let asked = request.params.clone();
        alter(&mut request.params);
        let answer = signer.sign_request(&request, signed_at).unwrap().certificate;
        request.params = asked;
        match request.accept(&answer, &own, NOW) {
            Ok(_) => None,
            Err(PkiError::Unfit(unfit)) => Some(unfit),
            Err(other) => panic!("{other}"),
        }
    };
    assert_eq!(judge(&own, NOW, |_| ()), None);
    assert_eq!(judge(&own, NOW, |params| params.subject_alt_names.clear()), Some(Unfit::LacksName(hosts[0].clone())));
    assert_eq!(judge(&own, NOW, |params| params.extended_key_usages.truncate(1)), Some(Unfit::NotForClients));
    assert_eq!(judge(&own, NOW, |params| drop(params.extended_key_usages.remove(0))), Some(Unfit::NotForServers));
    let renamed = judge(&own, NOW, |params| params.distinguished_name.push(rcgen::DnType::CommonName, "root"));
    assert_eq!(renamed, Some(Unfit::OtherCommonName("m1".to_owned())));
    assert!(matches!(judge(&authority(), NOW, |_| ()), Some(Unfit::OtherIssuer(_))));
    assert!(matches!(judge(&own, NOW + DAY, |_| ()), Some(Unfit::Lifetime { .. })));
    assert!(matches!(judge(&own, NOW - 10 * DAY, |_| ()), Some(Unfit::Lifetime { .. })));
    let for_another = own.sign_request(&new_request(), NOW).unwrap().certificate;
    assert!(matches!(new_request().accept(&for_another, &own, NOW), Err(PkiError::Unfit(Unfit::OtherKey))));
}
