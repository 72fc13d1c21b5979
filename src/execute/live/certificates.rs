//! Signs certificates on the controller, installs them, and checks by connecting that members have loaded them.

use std::time::Duration;

use time::OffsetDateTime;
use tonic::async_trait;

use crate::diff::certificates::tls_hosts;
use crate::etcd::{Handshake, TlsAccess, handshake};
use crate::execute::ExecuteError;
use crate::execute::environment::Certificates;
use crate::execute::world::{MemberWorld, World};
use crate::facts::tls_files::{Purpose, Side, TLS_OPTIONS};
use crate::facts::urls::host_of;
use crate::observe::addresses::source_addresses;
use crate::observe::tls_files;
use crate::pki::{Authority, Certificate, PkiError, Usage, to_pem};
use crate::plan::model::{CertificateAction, CertificateChange, CertificateFile, Certification, CreateAction};
use crate::runtime::{PemTarget, layout, read_certificates, write_certificates, write_key};
use crate::units::{MemberName, absolute};

/// How often a port that does not complete a handshake is tried, and the pause between the attempts.
const MAX_HANDSHAKES: u32 = 5;
const HANDSHAKE_PAUSE: Duration = Duration::from_millis(500);

/// Local tools and etcd's own gRPC gateway connect by these.
const LOOPBACK: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

#[async_trait]
impl Certificates for World {
    async fn apply(&self, run: &str, action: &CertificateAction) -> Result<(), ExecuteError> {
        let authorities = self.authority.as_ref().filter(|it| it.digest() == action.authority);
        let authorities = authorities.ok_or(ExecuteError::CaChanged)?;
        for file in &action.files {
            let MemberWorld { host, client, .. } = self.member(&file.member)?;
            let target = PemTarget { path: &file.path, run, account: None };
            let side = match action.change {
                CertificateChange::InstallKey | CertificateChange::RenewClients => Side::Client,
                _ => self.side_of(file)?,
            };
            let authority = side.authority(authorities);
            let identity = side.identity(authorities, client.tls(), OffsetDateTime::now_utc());
            match action.change {
                CertificateChange::Trust => {
                    write_certificates(host, target, &to_pem(&self.bundle(authority, file).await?)).await?;
                }
                CertificateChange::CheckTrust => {
                    let bundle = self.bundle(authority, file).await?;
                    let has_loaded = |it: &Handshake| it.has_loaded(&bundle) != Some(false);
                    self.check_listeners(file, identity.as_ref(), &has_loaded).await?;
                }
                CertificateChange::InstallKey => {
                    let key = authority.key_pem().map_err(|error| failure(&file.member, &file.path, error))?;
                    write_key(host, target, &key).await?;
                }
                CertificateChange::Renew | CertificateChange::RenewClients => {
                    let old = self.read_certificate(&file.member, &file.path).await?;
                    let old = old.ok_or_else(|| failure(&file.member, &file.path, "it contains no certificate"))?;
                    let new = authority.renew(&old, &file.names, OffsetDateTime::now_utc());
                    let new = new.map_err(|error| failure(&file.member, &file.path, error))?;
                    write_certificates(host, target, &new).await?;
                    let new = Certificate::all_in(&new);
                    self.check_listeners(file, identity.as_ref(), &|it| it.presented.first() == new.first()).await?;
                }
                CertificateChange::CheckServed => {
                    let own = self.read_certificate(&file.member, &file.path).await?;
                    self.check_listeners(file, identity.as_ref(), &|it| it.presented.first() == own.as_ref()).await?;
                }
            }
        }
        Ok(())
    }

    async fn certify(&self, run: &str, name: &MemberName, wanted: &Certification) -> Result<(), ExecuteError> {
        self.issue(run, (name, &self.member(name)?.site.data_dir), wanted).await
    }

    async fn provision(&self, run: &str, action: &CreateAction) -> Result<(), ExecuteError> {
        let options = action.spec.settings.keys().filter(|option| option.ends_with("-file"));
        let wanted = Certification {
            files: options.filter_map(|option| Some((option.clone(), self.new_path(action, option)?))).collect(),
            client_hosts: self.new_names(action, Side::Client),
            peer_hosts: self.new_names(action, Side::Peer),
            peer_name: first_value(action, "peer-cert-allowed-cn").map(str::to_owned),
            user: action.user.clone(),
            extends: false,
        };
        self.issue(run, (&action.member, &action.data_dir), &wanted).await
    }
}

impl World {
    /// Writes the wanted CA files, and renews or issues the certificates. `home` is for an account that has to be created.
    async fn issue(
        &self,
        run: &str,
        (name, home): (&MemberName, &str),
        wanted: &Certification,
    ) -> Result<(), ExecuteError> {
        let Some(authorities) = &self.authority else { return Ok(()) };
        let (host, now) = (&self.member(name)?.host, OffsetDateTime::now_utc());
        let account = wanted.user.as_deref().map(|user| (user, home));
        let mut written = Vec::new();
        for (option, side, purpose) in TLS_OPTIONS {
            let Some(path) = wanted.files.get(option) else { continue };
            let (target, authority) = (PemTarget { path, run, account }, side.authority(authorities));
            let (Purpose::Serve { key } | Purpose::Dial { key }) = purpose else {
                if !written.contains(&path) {
                    write_certificates(host, target, &to_pem(&self.new_bundle(authority, option).await)).await?;
                    written.push(path);
                }
                continue;
            };
            let mut hosts = if side == Side::Client { &wanted.client_hosts } else { &wanted.peer_hosts }.clone();
            if !wanted.extends {
                hosts.extend(LOOPBACK.map(str::to_owned));
                hosts.extend(
                    self.cluster.certificates.iter().filter(|_| side == Side::Client).flat_map(|it| it.names.clone()),
                );
            }
            if side == Side::Peer {
                hosts.extend(source_addresses(host, &self.peer_hosts_of_others(name)).await);
            }
            let failed = |error: PkiError| failure(name, path, error);
            let certificate = match (self.read_certificate(name, path).await?, wanted.files.get(key)) {
                (Some(old), _) if wanted.extends && !old.is_signed_by(&authority.certificate) => {
                    return Err(failure(
                        name,
                        path,
                        "it is not from ca_cert; change the CA and the address in separate runs",
                    ));
                }
                (Some(old), _) => authority.renew(&old, &hosts, now).map_err(failed)?,
                (None, Some(key_path)) => {
                    let like = self.shared_certificate(name, option).await?;
                    let common_name =
                        wanted.peer_name.as_deref().filter(|_| side == Side::Peer).unwrap_or(name.as_str());
                    let new =
                        authority.issue((common_name, like.as_ref()), Usage::Member, &hosts, now).map_err(failed)?;
                    // The key comes first, so that a certificate on the host always has its key.
                    write_key(host, PemTarget { path: key_path, run, account }, &new.key).await?;
                    new.certificate
                }
                (None, None) => return Err(failure(name, path, format!("{key} is not set"))),
            };
            write_certificates(host, target, &certificate).await?;
        }
        Ok(())
    }

    fn peer_hosts_of_others(&self, name: &MemberName) -> Vec<String> {
        let others = self.cluster.members.iter().filter(|member| member.name != *name);
        others.filter_map(|member| host_of(&self.cluster.peer_url(member)).map(str::to_owned)).collect()
    }

    /// Returns the port that uses a file. The planner refuses a file that both use with different CAs.
    fn side_of(&self, file: &CertificateFile) -> Result<Side, ExecuteError> {
        let mut files = self.member(&file.member)?.facts.iter().flat_map(tls_files);
        let side = files.find(|it| it.path == file.path).map(|it| it.side);
        side.ok_or_else(|| failure(&file.member, &file.path, "no option of the member names it any more"))
    }

    async fn read_all(&self, name: &MemberName, path: &str) -> Result<Vec<Certificate>, ExecuteError> {
        Ok(Certificate::all_in(&read_certificates(&self.member(name)?.host, path).await?))
    }

    async fn read_certificate(&self, name: &MemberName, path: &str) -> Result<Option<Certificate>, ExecuteError> {
        Ok(self.read_all(name, path).await?.into_iter().next())
    }

    async fn bundle(&self, authority: &Authority, file: &CertificateFile) -> Result<Vec<Certificate>, ExecuteError> {
        let present = if authority.has_issuers() { self.read_all(&file.member, &file.path).await? } else { Vec::new() };
        Ok(authority.bundle(&present))
    }

    /// Returns the CAs for a new member. It gets the issuers that all readable files of the same option have.
    async fn new_bundle(&self, authority: &Authority, option: &str) -> Vec<Certificate> {
        let mut files = Vec::new();
        for (name, member) in self.members.iter().filter(|_| authority.has_issuers()) {
            if let Some(file) = member.facts.iter().flat_map(tls_files).find(|it| it.option == option) {
                files.extend(self.read_all(name, &file.path).await.ok().filter(|content| !content.is_empty()));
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

    /// Returns where the host of a new member has the file that an option names.
    fn new_path(&self, action: &CreateAction, option: &str) -> Option<String> {
        let value = action.spec.settings.get(option).filter(|value| !value.is_empty())?;
        let path = absolute(value, &layout(&action.spec.runtime).working_dir(&action.member));
        // A new container has the same mounts as the others.
        let mounted =
            self.members.values().find_map(|other| other.facts.as_ref()?.container.as_ref()?.host_path(&path));
        Some(mounted.unwrap_or(path))
    }

    fn new_names(&self, action: &CreateAction, side: Side) -> Vec<String> {
        let spec = &action.spec;
        let urls = if side == Side::Client { &spec.advertise_client_urls } else { &spec.advertise_peer_urls };
        let mut names = tls_hosts(&urls.join(","));
        let declared = self.cluster.members.iter().find(|member| member.name == action.member);
        names.extend(declared.map(|member| member.address.trim_matches(['[', ']']).to_owned()));
        names.extend(
            first_value(action, "peer-cert-allowed-hostname").filter(|_| side == Side::Peer).map(str::to_owned),
        );
        names
    }

    /// Returns another member's certificate, if several members exist and all have the same subject. Authentication
    /// may then depend on it.
    async fn shared_certificate(&self, new: &MemberName, option: &str) -> Result<Option<Certificate>, ExecuteError> {
        let others = self.members.iter().filter(|(name, _)| *name != new).filter_map(|(name, member)| {
            Some((name, member.facts.as_ref()?.certificates.iter().find(|it| it.option == option)?))
        });
        let others: Vec<_> = others.collect();
        match others.as_slice() {
            [(name, first), _, ..] if others.iter().all(|(_, other)| other.subject == first.subject) => {
                self.read_certificate(name, &first.path).await
            }
            _ => Ok(None),
        }
    }
}

fn first_value<'a>(action: &'a CreateAction, option: &str) -> Option<&'a str> {
    action.spec.settings.get(option)?.split(',').next().filter(|value| !value.is_empty())
}

fn failure(member: &MemberName, path: &str, problem: impl ToString) -> ExecuteError {
    ExecuteError::Certificate { member: member.clone(), path: path.to_owned(), problem: problem.to_string() }
}
