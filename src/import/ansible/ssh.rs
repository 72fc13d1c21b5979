//! Turns a host's Ansible variables into the settings of an SSH connection.

use super::{InventoryError, Variable, Variables, ini};
use crate::import::Target;
use crate::spec::quoted;
use crate::units::quorate;

/// How many variables can refer to each other in a chain. It also ends a cycle.
const MAX_REFERENCES: usize = 16;
/// Longer values are not host names, users or paths.
const MAX_VALUE_LEN: usize = 4096;

/// Which settings the command line has too. They replace a value that only Ansible can evaluate.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Overrides {
    pub user: bool,
    pub identity: bool,
    pub sudo: bool,
    pub ssh_config: bool,
}

/// How Ansible would connect to a host. Paths are as the inventory has them.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SshHost {
    pub target: Target,
    /// The file that `-F` names in the arguments for ssh.
    pub config_file: Option<String>,
    /// The variables that are set but have no equivalent in a spec.
    pub ignored: Vec<&'static str>,
}

struct Host<'a> {
    name: &'a str,
    variables: &'a Variables,
}

impl SshHost {
    pub fn new(name: &str, variables: &Variables, overrides: Overrides) -> Result<Self, InventoryError> {
        let host = Host { name, variables };
        host.ssh(overrides).map_err(|reason| InventoryError::new(format!("host {}: {reason}", quoted(name))))
    }
}

impl Host<'_> {
    fn ssh(&self, overrides: Overrides) -> Result<SshHost, String> {
        let connection = self.get(&["ansible_connection"])?.unwrap_or_else(|| "ssh".to_owned());
        match connection.rsplit('.').next() {
            Some("ssh" | "smart" | "paramiko" | "paramiko_ssh" | "libssh") => {}
            Some("local") => {
                return Err(format!("ansible_connection is local; use {} instead", quorate!("import", "-local")));
            }
            _ => return Err("ansible_connection is not ssh, and quorate reaches hosts only over SSH".to_owned()),
        }
        let destination = self.get(&["ansible_ssh_host", "ansible_host"])?.unwrap_or_else(|| self.name.to_owned());
        let target = destination.parse::<Target>().ok().filter(|target| target.destination == destination);
        let mut target = target.ok_or("its name or ansible_host is not a host name or an IP address")?;
        let port = self.get(&["ansible_ssh_port", "ansible_port"])?;
        let port = port.map(|port| port.parse().ok().filter(|port| *port > 0).ok_or("ansible_port is not a port"));
        target.port = port.transpose()?;
        target.user = self.get_or_flag(&["ansible_ssh_user", "ansible_user"], "-user", overrides.user)?;
        let keys = ["ansible_ssh_private_key_file", "ansible_private_key_file"];
        target.identity_file = self.get_or_flag(&keys, "-ssh-key", overrides.identity)?;
        target.sudo = !overrides.sudo && self.uses_sudo()?;
        let is_set = |name: &&str| self.variables.get(*name).is_some_and(|value| *value != Variable::Null);
        let passwords = ["ansible_password", "ansible_ssh_pass", "ansible_become_password", "ansible_become_pass"];
        let mut ignored = passwords.into_iter().filter(is_set).collect::<Vec<_>>();
        let mut config_file = None;
        for name in ["ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args"].into_iter().filter(is_set)
        {
            match self.get(&[name]).ok().flatten().and_then(|text| ini::words(&text)).as_deref() {
                _ if overrides.ssh_config => {}
                Some([option, file]) if option == "-F" => config_file = Some(file.clone()),
                _ => ignored.push(name),
            }
        }
        Ok(SshHost { target, config_file, ignored })
    }

    fn uses_sudo(&self) -> Result<bool, String> {
        let given = self.get_or_flag(&["ansible_become"], "-sudo", false)?.unwrap_or_default();
        match given.to_ascii_lowercase().as_str() {
            "true" | "yes" | "on" | "y" | "t" | "1" => {}
            "false" | "no" | "off" | "n" | "f" | "0" | "" => return Ok(false),
            _ => return Err("ansible_become is neither true nor false".to_owned()),
        }
        for (name, supported) in [("ansible_become_method", "sudo"), ("ansible_become_user", "root")] {
            if self.get(&[name])?.is_some_and(|value| value.rsplit('.').next() != Some(supported)) {
                return Err(format!(
                    "{name} is not {supported}; pass -sudo if the account can use sudo to become root"
                ));
            }
        }
        Ok(true)
    }

    fn get_or_flag(&self, names: &[&str], flag: &str, has_flag: bool) -> Result<Option<String>, String> {
        self.get(names).or_else(|reason| if has_flag { Ok(None) } else { Err(format!("{reason}, or pass {flag}")) })
    }

    /// Returns the value of the first of these variables that is set.
    fn get(&self, names: &[&str]) -> Result<Option<String>, String> {
        let is_set = |name: &&&str| self.variables.get(**name).is_some_and(|value| *value != Variable::Null);
        let Some(name) = names.iter().find(is_set) else { return Ok(None) };
        let reason = || format!("{name} is encrypted or needs Ansible to evaluate it; write its plain value");
        let mut lookups = MAX_REFERENCES;
        self.resolve(name, &mut lookups).map(|text| Some(text).filter(|text| !text.is_empty())).ok_or_else(reason)
    }

    /// Returns a variable with each `{{ other }}` replaced. Any other use of Jinja fails.
    fn resolve(&self, name: &str, lookups: &mut usize) -> Option<String> {
        *lookups = lookups.checked_sub(1)?;
        let mut rest = match (name, self.variables.get(name)) {
            ("inventory_hostname", _) => return Some(self.name.to_owned()),
            ("inventory_hostname_short", _) => return self.name.split('.').next().map(str::to_owned),
            (_, Some(Variable::Text(text))) if !text.contains("{%") => text.as_str(),
            _ => return None,
        };
        let mut text = String::new();
        while let Some((before, after)) = rest.split_once("{{") {
            let (reference, tail) = after.split_once("}}")?;
            text = text + before + &self.resolve(reference.trim(), lookups)?;
            rest = tail;
        }
        Some(text + rest).filter(|text| text.len() <= MAX_VALUE_LEN)
    }
}
