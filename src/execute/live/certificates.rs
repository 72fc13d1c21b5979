//! Installs certificates, and checks by connecting that members have loaded them.

use std::time::Duration;

use async_trait::async_trait;

use super::issuing::Issued;
use crate::etcd::{Handshake, TlsAccess, handshake};
use crate::execute::interfaces::environment::Certificates;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::{MemberWorld, World};
use crate::facts::tls_files::{Purpose, Side, TLS_OPTIONS};
use crate::observe::tls_files;
use crate::pki::{Authority, Certificate, to_pem};
use crate::plan::model::{CertificateAction, CertificateChange, CertificateFile, Certification, CreateAction};
use crate::runtime::{PemTarget, read_certificates, write_certificates, write_key};
use crate::units::MemberName;

/// How often a port that does not complete a handshake is tried, and the pause between the attempts.
const MAX_HANDSHAKES: u32 = 5;
const HANDSHAKE_PAUSE: Duration = Duration::from_millis(500);

#[async_trait(?Send)]
impl Certificates for World {
    async fn apply(&self, run: &str, action: &CertificateAction) -> Result<(), ExecuteError> {
        let authorities = self.authority.as_ref().filter(|authorities| authorities.digest() == action.authority);
        let authorities = authorities.ok_or(ExecuteError::CaChanged)?;
        for file in &action.files {
            let MemberWorld { host, client, .. } = self.member(&file.member)?;
            let target = PemTarget { path: &file.path, run, account: None };
            let side = self.side_of(action, file)?;
            let authority = side.authority(authorities);
            let identity = side.identity(authorities, client.tls(), authority.clock.now());
            match action.change {
                CertificateChange::Trust => {
                    write_certificates(host, target, &to_pem(&self.bundle(authority, file).await?)).await?;
                }
                CertificateChange::CheckTrust => {
                    let bundle = self.bundle(authority, file).await?;
                    let has_loaded = |handshake: &Handshake| handshake.has_loaded(&bundle) != Some(false);
                    self.check_listeners(file, identity.as_ref(), &has_loaded).await?;
                }
                CertificateChange::InstallKey => {
                    let key = authority.key_pem().map_err(|error| failure(&file.member, &file.path, error))?;
                    write_key(host, target, &key).await?;
                }
                CertificateChange::Renew | CertificateChange::RenewClients => {
                    let new = self.renewed(authority, side, file).await?.certificate;
                    write_certificates(host, target, &new).await?;
                    let new = Certificate::all_in(&new);
                    self.check_listeners(file, identity.as_ref(), &|handshake| {
                        handshake.presented.first() == new.first()
                    })
                    .await?;
                }
                CertificateChange::CheckServed => {
                    let own = self.read_certificate(&file.member, &file.path).await?;
                    self.check_listeners(file, identity.as_ref(), &|handshake| {
                        handshake.presented.first() == own.as_ref()
                    })
                    .await?;
                }
            }
        }
        Ok(())
    }

    async fn certify(&self, run: &str, name: &MemberName, wanted: &Certification) -> Result<(), ExecuteError> {
        self.issue(run, name, &self.member(name)?.site.data_dir, wanted).await
    }

    async fn provision(&self, run: &str, action: &CreateAction) -> Result<(), ExecuteError> {
        self.issue(run, &action.member, &action.data_dir, &self.certification_of(action)).await
    }
}

impl World {
    /// Writes the wanted CA files, and renews or issues the certificates. `home` is for an account that has to be created.
    async fn issue(
        &self,
        run: &str,
        name: &MemberName,
        home: &str,
        wanted: &Certification,
    ) -> Result<(), ExecuteError> {
        let Some(authorities) = &self.authority else { return Ok(()) };
        let host = &self.member(name)?.host;
        let account = wanted.user.as_deref().map(|user| (user, home));
        let issued = self.issued_for(authorities, name, wanted).await?;
        let mut written = Vec::new();
        for (option, side, purpose) in TLS_OPTIONS {
            if let Some(path) =
                wanted.files.get(option).filter(|path| purpose == Purpose::Trust && !written.contains(path))
            {
                let bundle = self.new_bundle(side.authority(authorities), option).await;
                write_certificates(host, PemTarget { path, run, account }, &to_pem(&bundle)).await?;
                written.push(path);
            }
        }
        for Issued { path, key_path, key, certificate, .. } in &issued {
            // The key comes first, so that a certificate on the host always has its key.
            if let Some((path, key)) = key_path.as_ref().zip(key.as_ref()) {
                write_key(host, PemTarget { path, run, account }, key).await?;
            }
            write_certificates(host, PemTarget { path, run, account }, certificate).await?;
        }
        Ok(())
    }

    /// Returns the port that uses a file. The planner refuses a file that both use with different CAs.
    pub(super) fn side_of(&self, action: &CertificateAction, file: &CertificateFile) -> Result<Side, ExecuteError> {
        if matches!(action.change, CertificateChange::InstallKey | CertificateChange::RenewClients) {
            return Ok(Side::Client);
        }
        let mut files = self.member(&file.member)?.facts.iter().flat_map(tls_files);
        let side = files.find(|other| other.path == file.path).map(|other| other.side);
        side.ok_or_else(|| failure(&file.member, &file.path, "no option of the member names it any more"))
    }

    async fn read_all(&self, name: &MemberName, path: &str) -> Result<Vec<Certificate>, ExecuteError> {
        Ok(Certificate::all_in(&read_certificates(&self.member(name)?.host, path).await?))
    }

    pub(super) async fn read_certificate(
        &self,
        name: &MemberName,
        path: &str,
    ) -> Result<Option<Certificate>, ExecuteError> {
        Ok(self.read_all(name, path).await?.into_iter().next())
    }

    async fn bundle(&self, authority: &Authority, file: &CertificateFile) -> Result<Vec<Certificate>, ExecuteError> {
        let present = if authority.has_issuers() { self.read_all(&file.member, &file.path).await? } else { Vec::new() };
        Ok(authority.bundle(&present))
    }

    /// Returns the CAs for a new member. It gets the issuers that all readable files of the same option have.
    async fn new_bundle(&self, authority: &Authority, option: &str) -> Vec<Certificate> {
        let mut files = Vec::new();
        if authority.has_issuers() {
            for (name, member) in &self.members {
                if let Some(file) = member.facts.iter().flat_map(tls_files).find(|file| file.option == option)
                    && let Ok(content) = self.read_all(name, &file.path).await
                    && !content.is_empty()
                {
                    files.push(content);
                }
            }
        }
        let mut common = files.pop().unwrap_or_default();
        common.retain(|ca| files.iter().all(|content| content.contains(ca)));
        authority.bundle(&common)
    }

    async fn check_listeners(
        &self,
        file: &CertificateFile,
        identity: Option<&TlsAccess>,
        has_loaded: &(dyn Fn(&Handshake) -> bool + Sync),
    ) -> Result<(), ExecuteError> {
        let member = self.member(&file.member)?;
        for listener in &file.listeners {
            let mut observed = None;
            for _ in 0..MAX_HANDSHAKES {
                observed = handshake(&member.host, listener, identity).await;
                if observed.is_some() {
                    break;
                }
                tokio::time::sleep(HANDSHAKE_PAUSE).await;
            }
            let problem = match observed {
                Some(observed) if has_loaded(&observed) => continue,
                Some(_) => "still uses the previous content, so the next apply restarts the member",
                None => "does not complete a TLS handshake",
            };
            return Err(failure(&file.member, &file.path, format!("port {} {problem}", listener.1)));
        }
        Ok(())
    }
}

pub(super) fn failure(member: &MemberName, path: &str, problem: impl ToString) -> ExecuteError {
    ExecuteError::Certificate { member: member.clone(), path: path.to_owned(), problem: problem.to_string() }
}
