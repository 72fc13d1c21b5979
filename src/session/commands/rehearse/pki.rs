//! Throwaway certificates for a clone of a cluster that uses TLS. No live key is ever copied.

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};

pub(super) const CA: &str = "ca.crt";
pub(super) const MEMBER: [&str; 2] = ["member.crt", "member.key"];
pub(super) const CLIENT: [&str; 2] = ["client.crt", "client.key"];

/// The names that the live cluster's options and users expect in certificates.
pub(super) struct Names {
    pub member: String,
    pub client: String,
    pub hosts: Vec<String>,
}

/// Returns the names and contents of the files. The CA's key is discarded.
pub(super) fn issue(names: &Names) -> Result<Vec<(&'static str, String)>, rcgen::Error> {
    let params = |common_name: &str, hosts: Vec<String>| {
        let mut params = CertificateParams::new(hosts)?;
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, common_name);
        Ok::<_, rcgen::Error>(params)
    };
    let mut ca = params("quorate rehearsal CA", Vec::new())?;
    let ca_key = KeyPair::generate()?;
    ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    ca.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let mut files = vec![(CA, ca.self_signed(&ca_key)?.pem())];
    let issuer = Issuer::new(ca, ca_key);
    for ([cert_file, key_file], common_name) in [(MEMBER, &names.member), (CLIENT, &names.client)] {
        let mut leaf = params(common_name.as_str(), names.hosts.clone())?;
        let key = KeyPair::generate()?;
        leaf.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        files.extend([(cert_file, leaf.signed_by(&key, &issuer)?.pem()), (key_file, key.serialize_pem())]);
    }
    Ok(files)
}
