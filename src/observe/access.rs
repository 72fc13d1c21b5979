//! Decides how to reach a member's etcd and with which certificates, from the member's options and the spec. No I/O.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::erased::Order as _;
use crate::etcd::Login;
use crate::facts::inventory::MemberFacts;
use crate::facts::tls_files::{Purpose, Side, TLS_OPTIONS, TlsFile};
use crate::knowledge::{Knowledge, Replacement, may_lose_plain_listener};
use crate::spec::model::{ClientAccess, Cluster, Member, Password, Pem, TlsMode, bracketed};
use crate::units::absolute;

/// The member's client endpoint, as seen from its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// The URL that is dialed, for messages.
    pub url: String,
    pub address: String,
    pub port: u16,
    /// The name that the server's TLS certificate must be valid for.
    pub tls_server_name: Option<String>,
    /// The data directory that identifies a container with no published port. Its current address replaces `address`.
    pub container_data: Option<String>,
    /// Where the run moves that data.
    pub moved_data: Option<String>,
}

/// The source of a PEM text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Material {
    /// A path on the member's host.
    OnHost(String),
    Inline(String),
}

/// The certificates a TLS connection to etcd needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Materials {
    pub ca: Option<Material>,
    pub cert: Option<Material>,
    pub key: Option<Material>,
    /// The certificate that the member presents to clients.
    pub shown: Option<Material>,
    /// The CA of the peer port, if there is no `ca`. A member that asks for no client certificate has no CA for its client
    /// port, and one CA usually signs for both.
    pub peer_ca: Option<Material>,
}

impl Materials {
    /// Returns the paths on the host that must be read.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        // The member's own certificate often serves as both client and server certificate.
        let shown = Some(&self.shown).filter(|shown| **shown != self.cert);
        [&self.ca, &self.peer_ca, &self.cert, &self.key].into_iter().chain(shown).filter_map(
            |material| match material {
                Some(Material::OnHost(path)) => Some(path.as_str()),
                _ => None,
            },
        )
    }
}

/// The scheme, host and port of an etcd URL.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Url {
    tls: bool,
    host: String,
    port: u16,
}

/// etcd's default when `listen-client-urls` is not set.
const DEFAULT_CLIENT_URL: &str = "http://localhost:2379";

/// Returns the endpoint to dial: one of the member's listen URLs, or the declared URL if nothing is known about the
/// member.
pub fn target(
    facts: Option<&MemberFacts>,
    declared: &str,
    member: &Member,
    knowledge: &Knowledge,
) -> Result<Target, String> {
    const OPTION: &str = "listen-client-urls";
    let Some(facts) = facts else { return declared_target(declared) };
    let option = |name: &str| facts.option(name).map(|option| option.value.as_str()).filter(|value| !value.is_empty());
    // Before 3.0, an address option may set the URL.
    let mut from_addresses = facts.options.iter().filter(|set| set.effective).flat_map(|set| {
        match knowledge.flag(&set.name).and_then(|flag| flag.replacement.as_ref()) {
            Some(Replacement::Url(url)) => url.options(&set.value, |name| option(name).is_some()),
            _ => Vec::new(),
        }
    });
    let from_address = from_addresses.find_map(|(name, url)| (name == OPTION).then_some(url));
    let listen = option(OPTION).or(from_address.as_deref()).unwrap_or(DEFAULT_CLIENT_URL);
    let name = server_name(Some(facts), member);
    if let Some(url) = reachable(Some(facts), listen) {
        return Ok(dial_target(&url, name));
    }
    let is_open = |url: &Url| url.host != "localhost" && !url.host.starts_with("127.") && url.host != "::1";
    let is_isolated = facts.container.as_ref().is_some_and(|container| container.ports.is_some());
    // Only its host reaches the address of a container.
    let is_isolated = is_isolated && !member.ssh().is_some_and(|ssh| ssh.dials_directly);
    match listen.split(',').filter_map(|url| parse(url.trim())).find(is_open) {
        Some(url) if is_isolated => Ok(Target {
            url: format!("port {} of its container", url.port),
            container_data: Some(facts.data_dir.path.clone()),
            ..dial_target(&url, name)
        }),
        _ => Err(format!("none of the member's listen-client-urls can be dialed from its host: {listen:?}")),
    }
}

/// Puts the HTTPS listeners first if the spec has `tls`, because a run may add or drop the others. Where HTTP stays and
/// etcd may lose it at a start, it comes first instead, so that the gates notice.
pub fn as_dialed<'f>(cluster: &Cluster, member: &Member, facts: &'f MemberFacts) -> Cow<'f, MemberFacts> {
    let facts = as_reached(member, facts);
    if cluster.tls().is_none() {
        return facts;
    }
    let watches_plain = cluster.tls() == Some(TlsMode::Optional)
        && facts.binary.version.as_ref().is_some_and(may_lose_plain_listener)
        && facts.option("client-cert-auth").is_none_or(|option| option.value == "false");
    let first = if watches_plain { "http:" } else { "https:" };
    let mut facts = facts.into_owned();
    for option in facts.options.iter_mut().filter(|option| option.name.starts_with("listen-client-")) {
        let mut urls: Vec<&str> = option.value.split(',').collect();
        urls.order_by_key(|url| !url.trim().starts_with(first));
        option.value = urls.join(",");
    }
    Cow::Owned(facts)
}

/// With `forward = false`, returns the listeners as the controller reaches them: a wildcard becomes the member's address, and
/// loopback is left out if there is anything else.
pub(crate) fn as_reached<'f>(member: &Member, facts: &'f MemberFacts) -> Cow<'f, MemberFacts> {
    if !member.ssh().is_some_and(|ssh| ssh.dials_directly) {
        return Cow::Borrowed(facts);
    }
    let is_wildcard = |host: &str| matches!(host, "" | "0.0.0.0" | "::");
    let from_outside = |url: Url| {
        let host = if is_wildcard(&url.host) { &member.address } else { &url.host };
        let scheme = if url.tls { "https" } else { "http" };
        (!crate::host::is_loopback(host)).then(|| format!("{scheme}://{}:{}", bracketed(host), url.port))
    };
    let mut facts = facts.clone();
    for option in facts.options.iter_mut().filter(|option| option.name.starts_with("listen-")) {
        let urls: Vec<String> = option.value.split(',').filter_map(|url| from_outside(parse(url.trim())?)).collect();
        if !urls.is_empty() {
            option.value = urls.join(",");
        }
    }
    for published in facts.container.iter_mut().flat_map(|container| container.ports.iter_mut().flatten()) {
        if is_wildcard(&published.address) {
            published.address.clone_from(&member.address);
        }
    }
    Cow::Owned(facts)
}

pub fn declared_target(declared: &str) -> Result<Target, String> {
    let url = parse(declared).ok_or_else(|| format!("{declared:?} is not a client URL"))?;
    Ok(dial_target(&url, url.host.clone()))
}

/// Returns the endpoints where the member may serve HTTP, most likely first, or nothing if `target` is the only
/// candidate. A restart may add the option that the spec declares or remove the current one, and older patch releases
/// do not support it.
pub fn http_targets(
    facts: Option<&MemberFacts>,
    settings: &BTreeMap<String, String>,
    target: &Target,
    member: &Member,
) -> Vec<Target> {
    const OPTION: &str = "listen-client-http-urls";
    let endpoint = |urls: &str| {
        let url = reachable(facts, urls)?;
        Some(dial_target(&url, server_name(facts, member)))
    };
    let current = facts.and_then(|facts| facts.option(OPTION)).and_then(|option| endpoint(&option.value));
    let declared = settings.get(OPTION).and_then(|urls| endpoint(urls));
    let mut endpoints: Vec<Target> = Vec::new();
    for endpoint in current.into_iter().chain([target.clone()]).chain(declared) {
        if !endpoints.contains(&endpoint) {
            endpoints.push(endpoint);
        }
    }
    if endpoints.len() > 1 { endpoints } else { Vec::new() }
}

/// Returns the address and port of the first `https` URL in a listen option, as the member's host dials it.
pub fn tls_listener(facts: &MemberFacts, option: &str) -> Option<(String, u16)> {
    let urls = facts.option(option)?.value.split(',').filter(|url| url.trim().starts_with("https://"));
    let target = dial_target(&reachable(Some(facts), &urls.collect::<Vec<_>>().join(","))?, String::new());
    Some((target.address, target.port))
}

/// Returns the first listen URL that the member's host can dial, which for a container with its own network is a published port.
fn reachable(facts: Option<&MemberFacts>, listen: &str) -> Option<Url> {
    let mut urls = listen.split(',').filter_map(|url| parse(url.trim()));
    let Some(ports) = facts.and_then(|facts| facts.container.as_ref()?.ports.as_ref()) else { return urls.next() };
    urls.find_map(|url| {
        let published = ports.iter().find(|published| published.inner == url.port)?;
        let host = if published.address.is_empty() { "0.0.0.0" } else { &published.address };
        Some(Url { tls: url.tls, host: host.to_owned(), port: published.port })
    })
}

/// Returns the name that the member's server certificate should be valid for.
fn server_name(facts: Option<&MemberFacts>, member: &Member) -> String {
    let advertised = || {
        let urls = &facts?.option("advertise-client-urls")?.value;
        urls.split(',').find_map(|url| parse(url.trim()))
    };
    let certificate = facts.and_then(|facts| facts.certificates.iter().find(|it| it.option == "cert-file"));
    let is_certified = |url: &Url| {
        certificate.is_some_and(|it| it.dns_names.contains(&url.host) || it.ip_addresses.contains(&url.host))
    };
    // The spec may have an address to which the member has yet to move.
    let declared = member.client_url.as_deref().and_then(parse);
    let declared = declared.filter(|url| is_certified(url) || !advertised().is_some_and(|own| is_certified(&own)));
    declared.or_else(advertised).map_or_else(|| member.address.clone(), |url| url.host)
}

fn dial_target(url: &Url, server_name: String) -> Target {
    // A wildcard listen address is dialed on the loopback address of the member's host.
    let address = match url.host.as_str() {
        "0.0.0.0" | "localhost" => "127.0.0.1",
        "::" => "::1",
        host => host,
    };
    let scheme = if url.tls { "https" } else { "http" };
    Target {
        url: format!("{scheme}://{}:{}", bracketed(address), url.port),
        address: address.to_owned(),
        port: url.port,
        tls_server_name: url.tls.then_some(server_name),
        container_data: None,
        moved_data: None,
    }
}

/// Parses `http://HOST:PORT` or `https://[V6]:PORT`. Rejects Unix sockets, and port 0, for which the kernel picks a
/// port.
fn parse(text: &str) -> Option<Url> {
    let (scheme, rest) = text.split_once("://")?;
    let tls = match scheme {
        "http" => false,
        "https" => true,
        _ => return None,
    };
    let authority = rest.split('/').next()?;
    let (host, port) = authority.rsplit_once(':')?;
    let host = match host.strip_prefix('[') {
        Some(inner) => inner.strip_suffix(']')?,
        None if host.contains(':') => return None,
        None => host,
    };
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-._:%".contains(c);
    // `:2379` without a host means all addresses.
    let host = if host.is_empty() { "0.0.0.0" } else { host };
    (host.chars().all(is_safe) && !host.starts_with('-')).then_some(())?;
    Some(Url { tls, host: host.to_owned(), port: port.parse().ok().filter(|port| *port != 0)? })
}

/// Returns the certificates for the connection: the declared ones, otherwise the member's own. For a member that does
/// not exist yet, these are the ones that it will have.
pub fn materials(
    facts: Option<&MemberFacts>,
    (client, settings): (&ClientAccess, &BTreeMap<String, String>),
    base: &str,
) -> Result<Materials, String> {
    let own = |name: &str| {
        let value = match facts {
            Some(facts) => &facts.option(name)?.value,
            None => settings.get(name)?,
        };
        let path = absolute(value, base);
        let mounted = facts.and_then(|facts| facts.container.as_ref()?.host_path(&path));
        (!value.is_empty()).then(|| Material::OnHost(mounted.unwrap_or(path)))
    };
    let own_ca = || own("trusted-ca-file").or_else(|| own("ca-file"));
    let peer_ca = if client.ca.is_none() && own_ca().is_none() { own("peer-trusted-ca-file") } else { None };
    let shown = own("cert-file").or_else(|| auto_tls_certificate(facts?, base));
    if client.ca.is_some() || client.cert.is_some() || client.key.is_some() {
        let material = |pem: &Option<Pem>| match pem {
            None => Ok(None),
            Some(Pem::OnHost(path)) => Ok(Some(Material::OnHost(path.clone()))),
            Some(Pem::Inline(text)) => Ok(Some(Material::Inline(text.clone()))),
            Some(Pem::Absent(_) | Pem::Sealed(_) | Pem::SignCommand(_)) => {
                Err("a saved plan does not contain client certificates: they come from the spec".to_owned())
            }
        };
        // A declared client certificate does not tell which CA signed the server's certificate.
        let ca = material(&client.ca)?.or_else(own_ca);
        return Ok(Materials { ca, cert: material(&client.cert)?, key: material(&client.key)?, shown, peer_ca });
    }
    let (cert, key) =
        if must_use_peer_certificate(facts) { ("peer-cert-file", "peer-key-file") } else { ("cert-file", "key-file") };
    Ok(Materials { ca: own_ca(), cert: own(cert), key: own(key), shown, peer_ca })
}

/// Returns the self-signed certificate that etcd generates at its first start with `--auto-tls` (server/embed/etcd.go).
fn auto_tls_certificate(facts: &MemberFacts, base: &str) -> Option<Material> {
    let is_on = facts.option("auto-tls").is_some_and(|option| matches!(option.value.as_str(), "true" | "1" | ""));
    is_on.then(|| Material::OnHost(absolute(&format!("{}/fixtures/client/cert.pem", facts.data_dir.path), base)))
}

/// Whether the member's client-facing certificate is for server authentication only, as is common, while its peer
/// certificate is not.
fn must_use_peer_certificate(facts: Option<&MemberFacts>) -> bool {
    let is_server_only = |option: &str| {
        let certificate = facts?.certificates.iter().find(|certificate| certificate.option == option)?;
        certificate.problem.is_none().then_some(certificate.server_only)
    };
    is_server_only("cert-file") == Some(true) && is_server_only("peer-cert-file") == Some(false)
}

/// Returns the login for etcd authentication. Returns `None` for a saved plan, which stores no password: its spec is
/// read again.
pub fn login(client: &ClientAccess) -> Option<Login> {
    let login = client.login.as_ref()?;
    match &login.password {
        Password::Inline(password) => {
            Some(Login { user: login.user.clone(), password: password.clone(), new_password: None })
        }
        Password::Absent(_) | Password::Sealed => None,
    }
}

/// Like [`login`], and also with the password that the `auth` block declares for that user, if it is another.
pub(crate) fn declared_login(cluster: &Cluster) -> Option<Login> {
    let login = login(&cluster.client)?;
    let new_password =
        cluster.password_of(&login.user).filter(|declared| *declared != login.password).map(str::to_owned);
    Some(Login { new_password, ..login })
}

/// Returns the member's files, still without their real paths, content and handshakes.
pub(crate) fn tls_files(facts: &MemberFacts) -> Vec<TlsFile> {
    let file = |(option, side, purpose): (&'static str, Side, Purpose)| {
        let value = &facts.option(option).filter(|set| !set.value.is_empty())?.value;
        let resolved = facts.certificates.iter().find(|it| it.option == option).map(|it| it.path.clone());
        let mounted = || facts.container.as_ref()?.host_path(value);
        let is_on_port = !matches!(purpose, Purpose::Dial { .. });
        Some(TlsFile {
            option,
            side,
            purpose,
            path: resolved.or_else(mounted).unwrap_or_else(|| value.clone()),
            listener: if is_on_port { tls_listener(facts, side.listen_option()) } else { None },
            real_path: String::new(),
            content: Vec::new(),
            handshake: None,
        })
    };
    TLS_OPTIONS.into_iter().filter_map(file).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::facts::inventory::{CertificateFacts, OptionFact, OptionSource};

    #[test]
    fn parses_etcd_urls() {
        let url = |text: &str| parse(text).map(|url| (url.tls, url.host, url.port));
        assert_eq!(url("http://10.0.0.1:2379"), Some((false, "10.0.0.1".to_owned(), 2379)));
        assert_eq!(url("https://[::1]:2379/"), Some((true, "::1".to_owned(), 2379)));
        assert_eq!(url("http://:2379"), Some((false, "0.0.0.0".to_owned(), 2379)));
        for invalid in [
            "unix://x:1",
            "http://a",
            "http://a:0",
            "http://a:99999",
            "http://a b:1",
            "http://-o:1",
            "http://::1:2379",
            "http://a;b:1",
        ] {
            assert_eq!(url(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn wildcard_address_is_dialed_on_loopback() {
        let dialed = |text: &str| dial_target(&parse(text).unwrap(), "m1".to_owned());
        assert_eq!(dialed("https://0.0.0.0:2379").url, "https://127.0.0.1:2379");
        assert_eq!(dialed("https://0.0.0.0:2379").tls_server_name.as_deref(), Some("m1"));
        assert_eq!(dialed("http://[::]:2379").url, "http://[::1]:2379");
        assert_eq!(dialed("http://[::]:2379").tls_server_name, None);
    }

    #[test]
    fn http_may_have_a_dedicated_port() {
        let cluster = crate::testing::cluster("3.5.33", &["m1".to_owned()]);
        let member = &cluster.members[0];
        let target = dial_target(&parse("http://10.0.0.1:2379").unwrap(), "m1".to_owned());
        let endpoints = |urls: &[(&str, &str)]| {
            let settings = urls.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
            http_targets(None, &settings, &target, member).into_iter().map(|endpoint| endpoint.url).collect::<Vec<_>>()
        };
        assert_eq!(endpoints(&[]), Vec::<String>::new());
        assert_eq!(
            endpoints(&[("listen-client-http-urls", "http://0.0.0.0:2381")]),
            ["http://10.0.0.1:2379", "http://127.0.0.1:2381"]
        );
    }

    #[test]
    fn declared_certificates_replace_the_members_own() {
        let client = ClientAccess { ca: Some(Pem::OnHost("/ca".to_owned())), ..ClientAccess::default() };
        let materials = materials(None, (&client, &BTreeMap::new()), "/").unwrap();
        assert_eq!(materials.paths().collect::<Vec<_>>(), ["/ca"]);
        assert_eq!(materials.cert, None);
    }

    #[test]
    fn peer_certificate_is_used_instead_of_a_server_only_one() {
        use crate::plan::tests::builders::certificate;

        let certificate_for = |option: &str, server_only| CertificateFacts { server_only, ..certificate(option, &[]) };
        let paths_used = |peers_server_only| {
            let mut facts = crate::testing::member_facts(1, "3.1.20");
            for option in ["cert-file", "key-file", "peer-cert-file", "peer-key-file"] {
                let name = option.to_owned();
                let value = format!("/pki/{option}");
                facts.options.push(OptionFact { name, value, source: OptionSource::Argument, effective: true });
            }
            facts.certificates =
                vec![certificate_for("cert-file", true), certificate_for("peer-cert-file", peers_server_only)];
            let materials = materials(Some(&facts), (&ClientAccess::default(), &BTreeMap::new()), "/").unwrap();
            materials.paths().map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(paths_used(false), ["/pki/peer-cert-file", "/pki/peer-key-file", "/pki/cert-file"]);
        assert_eq!(paths_used(true), ["/pki/cert-file", "/pki/key-file"]);
    }

    #[test]
    fn new_member_uses_its_declared_certificates() {
        let settings = [("cert-file", "/pki/m.crt"), ("key-file", "/pki/m.key"), ("trusted-ca-file", "/pki/ca.crt")];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let materials = materials(None, (&ClientAccess::default(), &settings), "/").unwrap();
        assert_eq!(materials.paths().collect::<Vec<_>>(), ["/pki/ca.crt", "/pki/m.crt", "/pki/m.key"]);
    }

    proptest! {
        #[test]
        fn never_panics(text in "(https?|unix)://\\PC{0,30}") {
            let _ = parse(&text);
        }
    }
}
