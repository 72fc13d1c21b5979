//! Combines the records of the setup into the one that a rebuild starts from.

use crate::facts::setup::{ClusterSetup, FileContent, FileRole, HostFile, MemberSetup};
use crate::spec::model::Cluster;
use crate::units::MemberName;

/// Whether the keys to decrypt the records have been given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Secrets {
    /// What is still sealed cannot be installed.
    Needed,
    /// The rebuild is only planned, so what is sealed counts as present.
    Assumed,
}

/// Whether no older record is needed. `records` has the newest first.
pub(crate) fn are_enough(cluster: &Cluster, records: &[ClusterSetup], secrets: Secrets) -> bool {
    let has_record = |name| usable(records, name, secrets).any(|setup| setup.suits_version(&cluster.version));
    cluster.members.iter().all(|member| has_record(&member.name))
}

/// Gives each member the newest files that suit the declared version, with the newest certificates and CAs in any case.
pub(crate) fn combine(cluster: &Cluster, records: &[ClusterSetup], secrets: Secrets) -> ClusterSetup {
    let mut combined = ClusterSetup::new();
    for name in records.iter().flat_map(ClusterSetup::keys) {
        let suitable = usable(records, name, secrets).find(|setup| setup.suits_version(&cluster.version));
        let Some(mut setup) = suitable.or_else(|| usable(records, name, secrets).next()).cloned() else { continue };
        if let Some(newest) = records.iter().find_map(|record| record.get(name)) {
            renew_certificates(&mut setup, newest, secrets);
        }
        renew_trust(name, &mut setup, records);
        for other in usable(records, name, secrets) {
            add_missing_secrets(&mut setup, other);
        }
        combined.insert(name.clone(), setup);
    }
    combined
}

fn usable<'r>(
    records: &'r [ClusterSetup],
    name: &'r MemberName,
    secrets: Secrets,
) -> impl Iterator<Item = &'r MemberSetup> {
    let recorded = records.iter().filter_map(move |record| record.get(name));
    recorded.filter(move |setup| secrets == Secrets::Assumed || !setup.is_sealed())
}

fn renew_certificates(setup: &mut MemberSetup, newest: &MemberSetup, secrets: Secrets) {
    for (path, key_path) in setup.keys.clone() {
        let Some(certificate) = newest.file(&path).filter(|file| !file.certificates().is_empty()) else { continue };
        if has_same_certificate(setup, newest, &path) {
            continue;
        }
        let key = match newest.file(&key_path).map(|key| &key.content) {
            Some(FileContent::Sealed) if secrets == Secrets::Needed => FileContent::Omitted,
            key => key.cloned().unwrap_or(FileContent::Omitted),
        };
        setup.set_content(&key_path, &key);
        setup.set_content(&path, &certificate.content);
    }
}

/// A member that the newest record lacks gets the CAs of the others, so that it brings no retired one back.
fn renew_trust(name: &MemberName, setup: &mut MemberSetup, records: &[ClusterSetup]) {
    for file in setup.files.iter_mut().filter(|file| file.role == FileRole::TrustedCa) {
        let members = records.iter().flat_map(|record| record.get(name).into_iter().chain(record.values()));
        let mut versions = members.filter_map(|member| member.file(&file.path));
        if let Some(newest) = versions.find(|version| !version.certificates().is_empty())
            && newest.certificates() != file.certificates()
        {
            file.content = newest.content.clone();
        }
    }
}

/// A newer record may have been made without `include_keys` or `encrypt_to`. A key still holds if its certificate is the same.
fn add_missing_secrets(setup: &mut MemberSetup, other: &MemberSetup) {
    let has_any_secret = setup.files.iter().any(|file| file.role == FileRole::Extra);
    for file in other.files.iter().filter(|file| file.content != FileContent::Omitted) {
        let certificate = other.keys.iter().find(|(_, key)| **key == file.path).map(|(certificate, _)| certificate);
        let is_outdated = |path: &String| setup.file(path).is_some() && !has_same_certificate(setup, other, path);
        if setup.has_content(&file.path) || certificate.is_some_and(is_outdated) {
            continue;
        }
        match (file.role, setup.file(&file.path)) {
            (FileRole::Key | FileRole::Extra, Some(_)) => setup.set_content(&file.path, &file.content),
            (FileRole::Extra | FileRole::Directory, None) if !has_any_secret => setup.files.push(file.clone()),
            _ => continue,
        }
        setup.keys.extend(certificate.map(|certificate| (certificate.clone(), file.path.clone())));
    }
}

fn has_same_certificate(one: &MemberSetup, other: &MemberSetup, path: &str) -> bool {
    one.file(path).map(HostFile::certificates) == other.file(path).map(HostFile::certificates)
}
