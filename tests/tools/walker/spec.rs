//! What the team has declared, and its text.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::hosts::{Hosts, Place, Port, SLOTS, Slot};
use crate::steps::Edit;

pub const VERSIONS: [&str; 4] = ["3.4.23", "3.5.37", "3.6.18", "3.7.5"];
pub const GIB: u64 = 1 << 30;
pub const FIRST_QUOTA: u64 = 2 * GIB;
/// With the default, an upgrade from 3.4 spends most of its time on raft no-ops.
pub const SNAPSHOT_COUNT: u64 = 2000;

/// The user with the root role that quorate, the checker and the writing client log in as.
pub const ADMIN: &str = "admin";
pub const ADMIN_PASSWORD: &str = "admin-password";
pub const APP: &str = "app";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Tls {
    Optional,
    Required,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Users {
    pub is_enabled: bool,
    /// Which of its passwords the user [`APP`] has.
    pub password: usize,
}

impl Users {
    pub fn app_password(self) -> String {
        format!("app-password-{}", self.password)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    Undeclared,
    Present,
    Absent,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Member {
    pub presence: Presence,
    /// It has the second address of its host.
    pub is_moved: bool,
    /// Whether it has its second data directory, if the spec declares one.
    pub has_moved_data: Option<bool>,
}

/// A block for a member that never started, under the name that quorate has suggested.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stray {
    pub slot: Slot,
    pub block: String,
}

/// Where the spec has the second cluster's address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Typo {
    Member(Slot),
    AllMembers,
}

pub fn member_block<'a>(name: &str, attributes: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let lines: Vec<String> =
        attributes.into_iter().map(|(name, value)| format!("    {name} = \"{value}\"\n")).collect();
    format!("  member \"{name}\" {{\n{}  }}\n", lines.concat())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spec {
    /// An index into [`VERSIONS`].
    pub version: usize,
    pub quota: u64,
    pub has_lenient_clients: bool,
    pub are_users_frozen: bool,
    pub members: [Member; SLOTS],
    pub strays: Vec<Stray>,
    pub tls: Option<Tls>,
    /// Which of the two CAs signs.
    pub ca: usize,
    pub trusts_other_ca: bool,
    pub users: Option<Users>,
    pub is_store_shared: bool,
    pub pin: Option<String>,
    pub typo: Option<Typo>,
    /// The spec has only its first member, on the spare host, and its backups in this store.
    pub on_spare_host: Option<PathBuf>,
}

impl Spec {
    pub fn new(version: usize) -> Self {
        let member = |index| Member {
            presence: if index < 3 { Presence::Present } else { Presence::Undeclared },
            is_moved: false,
            has_moved_data: None,
        };
        Self {
            version,
            quota: FIRST_QUOTA,
            has_lenient_clients: false,
            are_users_frozen: false,
            members: std::array::from_fn(member),
            strays: Vec::new(),
            tls: None,
            ca: 0,
            trusts_other_ca: false,
            users: None,
            is_store_shared: false,
            pin: None,
            typo: None,
            on_spare_host: None,
        }
    }

    /// For its own team, the second cluster's address is the right one.
    pub fn of_neighbor(version: usize) -> Self {
        Self { is_store_shared: true, typo: Some(Typo::AllMembers), ..Self::new(version) }
    }

    pub fn member(&mut self, slot: Slot) -> &mut Member {
        &mut self.members[slot.index()]
    }

    pub fn with_presence(&self, presence: Presence) -> Vec<Slot> {
        Slot::all().filter(|slot| self.members[slot.index()].presence == presence).collect()
    }

    pub fn place(&self, hosts: &Hosts, slot: Slot) -> Place {
        hosts.place(slot, self.members[slot.index()].is_moved)
    }

    pub fn data_dir(&self, hosts: &Hosts, slot: Slot) -> Option<String> {
        let suffix = if self.members[slot.index()].has_moved_data? { "-second" } else { "" };
        Some(format!("{}{suffix}", hosts.first_data_dir(slot)))
    }

    pub fn edit(&mut self, edit: Edit) {
        let present = self.with_presence(Presence::Present);
        let nth = |number: usize| present[number % present.len()];
        match edit {
            Edit::Upgrade(minors) => self.version = (self.version + minors).min(VERSIONS.len() - 1),
            Edit::Downgrade => self.version = self.version.saturating_sub(1),
            Edit::Quota(gibibytes) => self.quota = gibibytes * GIB,
            Edit::LenientClients => self.has_lenient_clients = true,
            Edit::AddMember => {
                if let Some(slot) = Slot::all().find(|slot| !present.contains(slot)) {
                    self.member(slot).presence = Presence::Present;
                }
            }
            Edit::RemoveMember(number) => {
                self.member(nth(number)).presence = Presence::Absent;
                // With fewer than three members, every restart would be an outage.
                if let Some(spare) = Slot::all().find(|slot| !present.contains(slot))
                    && present.len() <= 3
                {
                    self.member(spare).presence = Presence::Present;
                }
            }
            Edit::Move(number) => self.member(nth(number)).is_moved ^= true,
            Edit::MoveData(number) => {
                let member = self.member(nth(number));
                member.has_moved_data = Some(member.has_moved_data != Some(true));
            }
            Edit::Tls(tls) => self.tls = Some(tls),
            Edit::RotateCa { trusts_old } => (self.ca, self.trusts_other_ca) = (1 - self.ca, trusts_old),
            Edit::Users(users) => self.users = Some(users),
        }
    }

    pub fn text(&self, hosts: &Hosts, releases: &Path) -> String {
        let version = VERSIONS[self.version];
        let quota = self.quota;
        let releases = releases.display();
        let lenient = if self.has_lenient_clients { ", client-cert-auth = false" } else { "" };
        let users_policy = if self.are_users_frozen { "frozen" } else { "may-change" };
        let unlisted = if self.typo.is_some() { "remove" } else { "refuse" };
        let mut text = format!(
            r#"cluster "walk" {{
  version  = "{version}"
  settings = {{ quota-backend-bytes = {quota}, snapshot-count = {SNAPSHOT_COUNT}, bcrypt-cost = 4{lenient} }}
{runtime}
  release {{
    url        = "file://{releases}/etcd-v${{version}}-linux-${{arch}}.tar.gz"
    sha256sums = "file://{releases}/SHA256SUMS"
  }}
  rollout {{
    users         = "{users_policy}"
    settings      = "rewrite"
    soak          = "0s"
    v2_settle     = "0s"
    ready_timeout = "45s"
    gate_timeout  = "30s"

    unlisted_members = "{unlisted}"
  }}
  hook "while_stopped" {{
    command = ["true"]
    during  = ["settings", "restart", "reboot", "rollback"]
  }}
  hook "after_start" {{
    command = ["true"]
    during  = ["reboot", "defrag"]
  }}
  maintenance {{
    replace_damaged = true
    defrag {{
      free     = "0%"
      min_gain = "1KB"
    }}
  }}
  client {{
    user     = "{ADMIN}"
    password = "{ADMIN_PASSWORD}"
  }}
"#,
            runtime = hosts.spec_blocks(self.first_host())
        );
        if let Some(identity) = &self.pin {
            text += &format!("  identity = \"{identity}\"\n");
        }
        if let Some(store) = &self.on_spare_host {
            text += &format!("  backup {{\n    to   = {store:?}\n    keep = 1\n  }}\n");
        } else if self.is_store_shared {
            text += &format!("  backup {{\n    to   = {:?}\n    keep = 2\n  }}\n", hosts.shared_store());
        }
        text + &self.member_blocks(hosts) + &self.certificates_block() + &self.auth_block() + "}\n"
    }

    fn first_host(&self) -> Slot {
        match self.typo {
            Some(Typo::AllMembers) => Slot::NEIGHBOR,
            _ if self.on_spare_host.is_some() => Slot::SPARE,
            _ => Slot::FIRST,
        }
    }

    fn member_blocks(&self, hosts: &Hosts) -> String {
        let block = |name: Slot, place: Place, state: &str| {
            let mut attributes = vec![("address", place.address.to_string()), ("state", state.to_owned())];
            if !hosts.is_adopted() {
                attributes.extend([
                    ("client_url", place.url("http", Port::Client)),
                    ("peer_url", place.url("http", Port::Peer)),
                ]);
            }
            if self.on_spare_host.is_none() && self.typo.is_none() {
                attributes.extend(self.data_dir(hosts, name).map(|path| ("data_dir", path)));
            }
            member_block(&name.to_string(), attributes)
        };
        if self.on_spare_host.is_some() {
            return block(self.with_presence(Presence::Present)[0], hosts.place(Slot::SPARE, false), "present");
        }
        let mistyped = |slot| block(slot, hosts.place(Slot::NEIGHBOR, false), "present");
        if self.typo == Some(Typo::AllMembers) {
            return mistyped(Slot::NEIGHBOR);
        }
        let mut text = String::new();
        for slot in Slot::all() {
            text += &match self.members[slot.index()].presence {
                _ if self.typo == Some(Typo::Member(slot)) => mistyped(slot),
                Presence::Undeclared => continue,
                Presence::Present => block(slot, self.place(hosts, slot), "present"),
                Presence::Absent => block(slot, self.place(hosts, slot), "absent"),
            };
        }
        for stray in
            self.strays.iter().filter(|stray| self.members[stray.slot.index()].presence == Presence::Undeclared)
        {
            text += &stray.block;
        }
        text
    }

    fn certificates_block(&self) -> String {
        let mode = match self.tls {
            None => return String::new(),
            Some(Tls::Optional) => "optional",
            Some(Tls::Required) => "required",
        };
        let ca = self.ca;
        let trust = if self.trusts_other_ca { format!("file(\"ca{}.pem\")", 1 - ca) } else { String::new() };
        format!(
            r#"  certificates {{
    ca_cert = file("ca{ca}.pem")
    ca_key  = file("ca{ca}-key.pem")
    trust   = [{trust}]
    tls     = "{mode}"
  }}
"#
        )
    }

    fn auth_block(&self) -> String {
        let Some(users) = self.users else { return String::new() };
        let is_enabled = users.is_enabled;
        let password = users.app_password();
        format!(
            r#"  auth {{
    enabled = {is_enabled}
    role "{APP}" {{
      permission "readwrite" {{ prefix = "/app/" }}
    }}
    user "{APP}" {{
      password = "{password}"
      roles    = ["{APP}"]
    }}
  }}
"#
        )
    }
}
