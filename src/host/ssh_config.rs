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
    fn ciphers_are_only_reordered() {
        let faster = |list: &str| SshConfig(format!("user root\nciphers {list}\n")).faster_ciphers();
        assert_eq!(faster(&format!("{CHACHA},aes128-ctr,{AES_GCM}")), Some(format!("{AES_GCM},{CHACHA},aes128-ctr")));
        assert_eq!(faster(CHACHA).as_deref(), Some(CHACHA));
        assert_eq!(faster(&format!("aes128-ctr,{AES_GCM}")), None);
    }
}
