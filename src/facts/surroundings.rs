//! What starts a member, and what it passes on to the process.

use hyper_util::client::proxy::matcher::Matcher;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Surroundings {
    /// Only looked up while the member does not run.
    pub runner_fault: Option<RunnerFault>,
    /// Directories with member data, beside or inside the member's empty one. The newest comes first.
    pub data_nearby: Vec<NearbyData>,
    /// The variables and limits that the next start would get and the process lacks, each with its source.
    pub inherited: Vec<String>,
    pub proxies: Proxies,
    pub next_proxies: Proxies,
    /// The file system of /run/quorate, where the lock and the restart timer are kept, is full or read-only.
    pub is_run_unwritable: bool,
    /// The host lacks `ss`, or its kernel is not known to destroy sockets.
    pub may_lack_socket_reset: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct NearbyData {
    /// The date and time of its WAL, in UTC.
    pub written: String,
    pub path: String,
}

/// Why the kubelet, a container engine or systemd does not start the member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RunnerFault {
    pub unit: String,
    pub state: RunnerState,
    /// In that program's words.
    pub error: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunnerState {
    Failed,
    Stopped,
    Masked,
    /// It works, but cannot start this member.
    Refusing,
    /// It runs, and systemd never runs it together with the member.
    Conflicting,
}

impl RunnerFault {
    pub fn is_mount(&self) -> bool {
        self.unit.ends_with(".mount")
    }
}

/// The variables by which Go chooses a proxy. etcd also uses it between members.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Proxies {
    for_http: String,
    for_https: String,
    exceptions: String,
}

impl Proxies {
    pub fn set(&mut self, name: &str, value: &str) {
        match name.to_ascii_uppercase().as_str() {
            "HTTP_PROXY" => value.clone_into(&mut self.for_http),
            "HTTPS_PROXY" => value.clone_into(&mut self.for_https),
            "NO_PROXY" => value.clone_into(&mut self.exceptions),
            _ => {}
        }
    }

    /// Returns the variable's value without its login, whether or not the URL is an exception.
    pub fn proxy_for(&self, url: &str) -> &str {
        if url.starts_with("https:") { &self.for_https } else { &self.for_http }
    }

    pub fn divert(&self, url: &str) -> bool {
        let Ok(uri) = url.parse::<http::Uri>() else { return false };
        if self.proxy_for(url).is_empty() || self.exceptions.trim() == "*" {
            return false;
        }
        // Go also allows a port and `*.`, and always exempts the loopback addresses.
        let port = format!(":{}", uri.port_u16().unwrap_or_default());
        let exceptions = format!("{},localhost,127.0.0.0/8,::1", self.exceptions.replace("*.", ".").replace(&port, ""));
        Matcher::builder().all("http://proxy.invalid").no(exceptions).build_lossy().intercept(&uri).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_applies_to_its_scheme_unless_the_peer_is_exempt() {
        let mut proxies = Proxies::default();
        proxies.set("https_proxy", "proxy:3128");
        proxies.set("NO_PROXY", "10.1.0.0/16,*.example,10.2.0.1:2380");
        assert!(proxies.divert("https://10.2.0.2:2380"));
        for direct in
            ["http://10.2.0.2", "https://10.1.2.3", "https://a.example", "https://10.2.0.1", "https://127.0.0.2"]
        {
            assert!(!proxies.divert(&format!("{direct}:2380")), "{direct}");
        }
    }
}
