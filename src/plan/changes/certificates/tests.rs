//! Tests which combinations of CA files and declared CAs count as a merge. Each CA is named by one letter.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use super::{Observed, separation};
use crate::etcd::Handshake;
use crate::facts::tls_files::{TLS_OPTIONS, TlsFile};
use crate::pki::{Authorities, Authority, Certificate, KeyAndCertificate, Usage, new_ca};
use crate::plan::base::findings::Findings;
use crate::plan::tests::builders::healthy;
use crate::spec::model::{Certificates, Pem};
use crate::units::{Age, Timestamp};

const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2030, 1, 1, 0, 0, 0, 0));
const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);

/// `x` and `y` have expired.
static CAS: LazyLock<BTreeMap<char, KeyAndCertificate>> = LazyLock::new(|| {
    let ca = |name: char| (name, new_ca(&name.to_string(), YEAR, created(name)).unwrap());
    "abcpqxy".chars().map(ca).collect()
});

fn created(name: char) -> Timestamp {
    if "xy".contains(name) { NOW - 2 * YEAR } else { NOW }
}

fn cas(names: &str) -> Vec<Certificate> {
    names.chars().flat_map(|name| Certificate::all_in(&CAS[&name].certificate)).collect()
}

/// The first CA signs, and the others are in `trust`.
fn authority(names: &str) -> Authority {
    let first = names.chars().next().unwrap();
    let trust: Vec<String> = names.chars().skip(1).map(|name| CAS[&name].certificate.clone()).collect();
    Authority::new((&CAS[&first].certificate, &CAS[&first].key), &trust, YEAR, created(first)).unwrap()
}

/// The CA files of a member, as `CLIENT/PEER`, and what it has loaded if it runs. The last CA of a file has signed the
/// port's certificate. A leading `-` means that the port has only that certificate, and no CA file.
fn member(files: &str, loaded: Option<&str>) -> Vec<TlsFile> {
    let mut all = Vec::new();
    for (index, prefix) in ["", "peer-"].into_iter().enumerate() {
        let [names, loaded] = [Some(files), loaded].map(|text| text.and_then(|text| text.split('/').nth(index)));
        let names = names.unwrap();
        let signer = names.chars().last().unwrap();
        let own = authority(&signer.to_string()).issue(("m", None), Usage::Member, &[], created(signer)).unwrap();
        let mut add = |name: &str, content, handshake| {
            let name = format!("{prefix}{name}");
            let (option, side, purpose) = TLS_OPTIONS.into_iter().find(|(option, ..)| *option == name).unwrap();
            let path = format!("/{option}");
            let real_path = format!("/{option}");
            all.push(TlsFile { option, side, purpose, path, real_path, listener: None, content, handshake });
        };
        add("cert-file", Certificate::all_in(&own.certificate), None);
        if !names.starts_with('-') {
            add("trusted-ca-file", cas(names), loaded.map(|names| Handshake::accepting(&cas(names))));
        }
    }
    all
}

fn running(files: &str) -> Vec<Vec<TlsFile>> {
    vec![member(files, Some(files)); 3]
}

/// `declared` is `CLIENT`, or `CLIENT/PEER` with a `peer` block.
fn observed(members: Vec<Vec<TlsFile>>, declared: &str, allow_ca_merge: bool) -> Observed {
    let (client, peer) = declared.split_once('/').map_or((declared, None), |(client, peer)| (client, Some(peer)));
    let mut policy = Certificates {
        key_type: Default::default(),
        ca_cert: Pem::OnHost("/ca.crt".to_owned()),
        ca_key: Pem::OnHost("/ca.key".to_owned()),
        validity: Age::from_days(365),
        renew_before: Age::from_days(30),
        trust: Vec::new(),
        names: Vec::new(),
        holds_before_reissue: false,
        peer: None,
        allow_ca_merge,
        update_kubeadm: false,
        tls: None,
    };
    policy.peer = peer.map(|_| policy.client_ca());
    Observed {
        policy,
        authorities: Authorities { client: authority(client), peer: peer.map(authority) },
        files: (1..).map(|number| format!("m{number}").parse().unwrap()).zip(members).collect(),
        kubeadm: BTreeMap::new(),
        client: Vec::new(),
        now: NOW,
    }
}

pub(crate) fn of_another_ca() -> Observed {
    observed(running("c/c"), "ac", false)
}

fn refused(members: Vec<Vec<TlsFile>>, declared: &str, allow_ca_merge: bool) -> Vec<String> {
    let observed = observed(members, declared, allow_ca_merge);
    let mut findings = Findings::default();
    separation::check(&healthy("3.5.37").cluster, &observed, &mut findings);
    findings.refusals.into_iter().map(|refusal| refusal.observed).collect()
}

#[test]
fn a_merge_is_refused_unless_it_is_allowed() {
    for (files, declared) in [
        ("c/p", "c"),
        ("c/p", "cp"),
        ("c/p", "p"),
        ("c/p", "a"),
        ("c/p", "c/cp"),
        ("c/p", "cp/p"),
        ("c/p", "ac/ap"),
        ("x/y", "a"),
        ("-c/p", "cp"),
        // Only the client port accepts the CA of the applications.
        ("ac/c", "ca"),
        ("ac/c", "cb"),
        ("ac/c", "ca/ca"),
    ] {
        for members in [running(files), vec![member(files, None); 3]] {
            assert_eq!(refused(members.clone(), declared, false).len(), 1, "{files} to {declared}");
            assert_eq!(refused(members, declared, true), [""; 0], "{files} to {declared}");
        }
    }
}

#[test]
fn changes_that_merge_nothing_are_accepted() {
    for (files, declared) in [
        ("c/p", "c/p"),
        ("c/p", "ac/qp"),
        ("x/y", "c/p"),
        ("c/c", "ac"),
        ("c/c", "c/pc"),
        ("c/cp", "c/p"),
        ("-c/c", "ac"),
        ("c/-c", "ac"),
        ("ac/c", "c"),
        ("ac/c", "ca/c"),
        ("ac/c", "bca/bc"),
        ("xc/c", "ac"),
    ] {
        assert_eq!(refused(running(files), declared, false), [""; 0], "{files} to {declared}");
    }
}

#[test]
fn an_interruption_between_two_ca_files_is_not_taken_for_separation() {
    for loaded in [Some("c/c"), None] {
        for others in ["c/c", "ac/ac"] {
            let members = vec![member("ac/c", loaded), member(others, loaded)];
            assert_eq!(refused(members, "ca", false), [""; 0], "{others}, {loaded:?}");
        }
    }
    assert_eq!(refused(vec![member("ac/c", Some("c/c"))], "ac", false), [""; 0]);
}

#[test]
fn separation_survives_an_interrupted_rotation_and_one_odd_member() {
    assert_eq!(refused(vec![member("ac/qp", Some("c/p")); 3], "acqp", false).len(), 1);
    assert_eq!(refused(vec![member("pc/cp", Some("pc/cp")), member("c/p", Some("c/p"))], "cp", false).len(), 1);
}

#[test]
fn one_file_cannot_hold_the_cas_of_both_ports() {
    let mut linked = member("c/c", None);
    linked[3].real_path = linked[1].real_path.clone();
    assert_eq!(
        refused(vec![linked.clone()], "c/pc", true),
        ["peer-trusted-ca-file and trusted-ca-file name the same file, but the `peer` block declares other CAs"]
    );
    assert_eq!(refused(vec![linked], "c/c", false), [""; 0]);
}
