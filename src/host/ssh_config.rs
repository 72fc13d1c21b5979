//! Reads what `ssh -G` prints: the user's configuration for one host.

/// OpenSSH's first choice, which takes several times the processor time of AES on a server.
const CHACHA: &str = "chacha20-poly1305@openssh.com";
const AES_GCM: &str = "aes256-gcm@openssh.com";

#[derive(Default)]
pub(super) struct SshConfig(pub String);

impl SshConfig {
    fn value(&self, option: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(option)?.strip_prefix(' ')).map(str::trim)
    }

    pub fn control_path(&self) -> Option<&str> {
        self.value("controlpath")
    }

    pub fn proxy_jump(&self) -> Option<&str> {
        self.value("proxyjump")
    }

    pub fn proxy_command(&self) -> Option<&str> {
        self.value("proxycommand")
    }

    /// Returns a key that is the same for hosts whose logins begin at the same sshd or proxy.
    pub fn first_hop(&self) -> String {
        let first_jump = self.proxy_jump().and_then(|hops| hops.split(',').next());
        if let Some(proxy) = first_jump.or(self.proxy_command()) {
            return proxy.to_owned();
        }
        format!("{}:{}", self.value("hostname").unwrap_or_default(), self.value("port").unwrap_or_default())
    }

    /// Returns `StrictHostKeyChecking`, if it accepts unknown keys.
    pub fn lenient_host_key_policy(&self) -> Option<&'static str> {
        match self.value("stricthostkeychecking")? {
            "accept-new" => Some("accept-new"),
            "false" | "no" | "off" => Some("no"),
            _ => None,
        }
    }

    /// Returns the allowed ciphers with AES-GCM first, unless the user has made another first choice than OpenSSH.
    pub fn faster_ciphers(&self) -> Option<String> {
        let mut ciphers: Vec<&str> = self.value("ciphers")?.split(',').collect();
        if ciphers.first() != Some(&CHACHA) {
            return None;
        }
        ciphers.sort_by_key(|cipher| *cipher != AES_GCM);
        Some(ciphers.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_behind_one_jump_host_have_the_same_first_hop() {
        let first_hop = |rest: &str| SshConfig(format!("hostname m1\nport 22\n{rest}")).first_hop();
        assert_eq!(first_hop(""), "m1:22");
        assert_eq!(first_hop("proxyjump gate,inner\n"), "gate");
        assert_eq!(first_hop("proxycommand ssh -W %h:%p gate\n"), "ssh -W %h:%p gate");
    }

    #[test]
    fn ciphers_are_only_reordered() {
        let faster = |list: &str| SshConfig(format!("user root\nciphers {list}\n")).faster_ciphers();
        assert_eq!(faster(&format!("{CHACHA},aes128-ctr,{AES_GCM}")), Some(format!("{AES_GCM},{CHACHA},aes128-ctr")));
        assert_eq!(faster(CHACHA).as_deref(), Some(CHACHA));
        assert_eq!(faster(&format!("aes128-ctr,{AES_GCM}")), None);
    }
}
