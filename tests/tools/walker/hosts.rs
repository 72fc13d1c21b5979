//! Where the members run: as plain processes on loopback addresses, or on the hosts of a lab. Each host has two addresses.

use std::ffi::OsStr;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use crate::spec::{FIRST_QUOTA, SNAPSHOT_COUNT};
use crate::{Checked, FailureKind, shell};

pub const SLOTS: usize = 5;
const HOSTS: usize = SLOTS + 2;

/// A host, and the name of the member that it may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Slot(usize);

impl Slot {
    pub const FIRST: Self = Self(0);
    /// The host of the second cluster, which [`Self::all`] leaves out.
    pub const NEIGHBOR: Self = Self(SLOTS);
    /// The host of drills and of rebuilds at another site, which is empty between steps.
    pub const SPARE: Self = Self(SLOTS + 1);

    pub fn all() -> impl Iterator<Item = Self> {
        (0..SLOTS).map(Self)
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|slot| slot.to_string() == name)
    }

    pub fn index(self) -> usize {
        self.0
    }
}

impl fmt::Display for Slot {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "h{}", self.0 + 1)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Port {
    Client,
    Peer,
}

/// Where a member may listen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Place {
    pub address: Ipv4Addr,
    client_port: u16,
    peer_port: u16,
}

impl Place {
    pub fn socket(self, port: Port) -> SocketAddrV4 {
        SocketAddrV4::new(self.address, if port == Port::Client { self.client_port } else { self.peer_port })
    }

    pub fn url(self, scheme: &str, port: Port) -> String {
        format!("{scheme}://{}", self.socket(port))
    }
}

/// Quorate creates the plain processes. It adopts the others, which are systemd layouts of the fault matrix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Layout {
    Processes,
    Flags,
    Env,
    File,
    FileVars,
    NonRoot,
}

impl fmt::Display for Layout {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

impl Layout {
    fn install_options(self) -> &'static str {
        match self {
            Self::Processes | Self::Flags => "--config flags",
            Self::Env => "--config env",
            Self::NonRoot => "--config env --user etcd",
            Self::File => "--config file --set enable-grpc-gateway=true",
            Self::FileVars => {
                "--config file --set enable-grpc-gateway=true --unit-line Environment=ETCD_NAME=%H \
                 --unit-line Environment=ETCD_DATA_DIR=/var/lib/etcd/default"
            }
        }
    }
}

pub struct Hosts {
    tests: PathBuf,
    /// The walk's own directory.
    dir: PathBuf,
    /// Two for each plain process, which all share this machine.
    ports: Vec<u16>,
    /// A process in the lab's network. `None` for plain processes.
    in_lab: Option<Child>,
}

impl Hosts {
    /// On a lab, this also installs the first three members, and the second cluster.
    pub fn start(tests: &Path, dir: &Path, layout: Layout, version: &str) -> Checked<Self> {
        let ports = shell::output(Command::new(tests.join("tools/free-ports")).arg((2 * HOSTS).to_string()))?;
        let ports = ports
            .lines()
            .map(str::parse)
            .collect::<Result<_, _>>()
            .map_err(|error| FailureKind::Setup.because(error))?;
        let mut hosts = Self { tests: tests.to_owned(), dir: dir.to_owned(), ports, in_lab: None };
        if layout != Layout::Processes {
            hosts.boot_lab(layout, version)?;
        }
        Ok(hosts)
    }

    fn boot_lab(&mut self, layout: Layout, version: &str) -> Checked {
        shell::output(self.lab("up").arg(HOSTS.to_string()))?;
        self.in_lab = Some(self.lab("net").args(["sleep", "infinity"]).stdin(Stdio::null()).spawn()?);
        let known_hosts = self.dir.join("lab/known_hosts");
        let mut keys = std::fs::read_to_string(&known_hosts)?;
        for slot in Slot::all() {
            let first = self.place(slot, false).address;
            let second = self.place(slot, true).address;
            // A unit adds the address, so that it is there again after a reboot.
            let unit = format!(
                "[Unit]\nAfter=network-online.target\nBefore=etcd.service\n[Service]\nType=oneshot\n\
                 ExecStart=ip address add {second}/24 dev host0\n[Install]\nWantedBy=multi-user.target"
            );
            self.run(
                slot,
                &format!("echo '{unit}' >/etc/systemd/system/second.service && systemctl -q enable --now second"),
            )?;
            keys = keys.replace(&format!("{first},"), &format!("{first},{second},"));
        }
        std::fs::write(known_hosts, keys)?;
        let quota = format!("quota-backend-bytes={FIRST_QUOTA}");
        let snapshots = format!("snapshot-count={SNAPSHOT_COUNT}");
        let options = [version, "--set", &quota, "--set", &snapshots, "--set", "bcrypt-cost=4"];
        for hosts in ["h1 h2 h3", &Slot::NEIGHBOR.to_string()] {
            let mut install = self.lab("install-etcd");
            shell::output(
                install.args(options).args(["--hosts", hosts]).args(layout.install_options().split_whitespace()),
            )?;
        }
        Ok(())
    }

    fn lab(&self, script: &str) -> Command {
        let mut command = Command::new(self.tests.join("lab").join(script));
        command.env("LAB_DIR", self.dir.join("lab"));
        command
    }

    /// Waits for a host that an interrupted run has left rebooting.
    pub fn await_boots(&self) -> Checked {
        for slot in Slot::all() {
            shell::retry(120, || self.run(slot, "systemctl is-system-running | grep -qE 'running|degraded'"))?;
        }
        Ok(())
    }

    pub fn is_adopted(&self) -> bool {
        self.in_lab.is_some()
    }

    pub fn place(&self, slot: Slot, is_second: bool) -> Place {
        let last = (if is_second { 21 } else { 11 }) + slot.0 as u8;
        if self.is_adopted() {
            return Place { address: Ipv4Addr::new(10, 77, 0, last), client_port: 2379, peer_port: 2380 };
        }
        Place {
            address: Ipv4Addr::new(127, 0, 0, last),
            client_port: self.ports[2 * slot.0],
            peer_port: self.ports[2 * slot.0 + 1],
        }
    }

    /// Returns the host whose address the text has, and whether that is its second one.
    pub fn find_address(&self, text: &str) -> Option<(Slot, bool)> {
        let mut all = Slot::all().flat_map(|slot| [(slot, false), (slot, true)]);
        all.find(|(slot, is_second)| text.contains(&self.place(*slot, *is_second).address.to_string()))
    }

    /// Returns the directory in which both clusters may keep their backups.
    pub fn shared_store(&self) -> PathBuf {
        self.dir.join("store")
    }

    fn members_dir(&self, slot: Slot) -> PathBuf {
        self.dir.join(match slot {
            Slot::NEIGHBOR => "others",
            Slot::SPARE => "spare",
            _ => "members",
        })
    }

    /// Returns the connection and the runtime of the cluster that has this slot.
    pub fn spec_blocks(&self, slot: Slot) -> String {
        if self.is_adopted() {
            let config = self.dir.join("lab/ssh_config");
            format!("  connection \"ssh\" {{ config_file = {config:?} }}\n  runtime \"systemd\" {{ adopt = true }}")
        } else {
            format!("  connection \"local\" {{}}\n  runtime \"process\" {{ dir = {:?} }}", self.members_dir(slot))
        }
    }

    /// Returns a command that runs on this machine, and reaches the members.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let Some(in_lab) = &self.in_lab else { return Command::new(program) };
        let mut command = Command::new("nsenter");
        command.args(["--net", "--target", &in_lab.id().to_string()]).arg(program);
        command
    }

    pub fn first_data_dir(&self, slot: Slot) -> String {
        match self.is_adopted() {
            true => "/var/lib/etcd".to_owned(),
            false => format!("{}/{slot}/data", self.members_dir(slot).display()),
        }
    }

    /// Runs a script on a host. `$data` is the member's data directory, `$files` are those with its options, and `$pid` is its
    /// process, if it has one.
    pub fn run(&self, slot: Slot, script: &str) -> Checked<String> {
        let script = format!("! grep -qs -e \"$data-second\" /dev/null $files || data=$data-second\n{script}");
        if self.is_adopted() {
            let variables = r#"data=/var/lib/etcd pid=$(pidof etcd)
                files=$(ls /etc/systemd/system/etcd.service /etc/default/etcd /etc/etcd/*.yml 2>/dev/null)"#;
            return shell::output(self.lab("exec").arg(slot.to_string()).arg(format!("{variables}\n{script}")));
        }
        let variables = r#"home=$0 data=$0/data files=$0/args
            pid=$(find /proc -maxdepth 2 -path '/proc/[0-9]*/exe' -lname "$home/etcd*" 2>/dev/null | cut -d/ -f3)"#;
        let home = self.members_dir(slot).join(slot.to_string());
        shell::output(Command::new("bash").arg("-c").arg(format!("{variables}\n{script}")).arg(home))
    }

    /// Drops the frames above 1,400 bytes between this host and the others. Those of this machine take another path.
    pub fn drop_large_packets(&self, slot: Slot) -> Checked {
        let addresses = [false, true].map(|is_second| self.place(slot, is_second).address.to_string()).join(", ");
        let rules = format!(
            "add table bridge mtu; add chain bridge mtu path {{ type filter hook forward priority 0; }}; \
             add rule bridge mtu path ip saddr {{ {addresses} }} meta length > 1400 drop; \
             add rule bridge mtu path ip daddr {{ {addresses} }} meta length > 1400 drop"
        );
        shell::output(self.command("nft").arg(rules)).map(drop)
    }

    /// Drops this machine's SSH packets for so long, beginning just before `act`. Clients still reach the members.
    pub fn without_link(&self, duration: Duration, act: impl FnOnce() -> Checked) -> Checked {
        let rules = "add table inet link; add chain inet link output { type filter hook output priority 0; }; \
                     add rule inet link output tcp dport 22 drop";
        shell::output(self.command("nft").arg(rules))?;
        act()?;
        std::thread::sleep(duration);
        shell::output(self.command("nft").arg("delete table inet link")).map(drop)
    }

    /// Returns whether any link dropped packets.
    pub fn repair_links(&self) -> bool {
        self.is_adopted() && shell::output(self.command("nft").arg("delete table bridge mtu")).is_ok()
    }

    /// Kills the member, so that nothing restarts it.
    pub fn kill(&self, slot: Slot) -> Checked {
        let script = match self.is_adopted() {
            true => "systemctl --no-block stop etcd; systemctl kill --signal=KILL etcd; systemctl stop etcd",
            false => "[ -z \"$pid\" ] || { kill -9 $pid; while [ -e /proc/$pid/exe ]; do sleep 0.05; done; }",
        };
        self.run(slot, script).map(drop)
    }

    /// Removes the member's data, options and binary.
    pub fn erase(&self, slot: Slot) -> Checked {
        let script = match self.is_adopted() {
            true => r#"systemctl disable etcd; rm -rf "$data" $files /usr/local/bin/etcd; systemctl daemon-reload"#,
            false => r#"rm -rf "$home""#,
        };
        self.run(slot, script).map(drop)
    }

    /// Stops and removes whatever runs on the spare host. Its member has the name of another host.
    pub fn erase_spare(&self) -> Checked {
        if self.is_adopted() {
            self.kill(Slot::SPARE)?;
            self.run(Slot::SPARE, "rm -rf /etc/etcd /etc/systemd/system/etcd.service.d /var/lib/etcd.*")?;
            return self.erase(Slot::SPARE);
        }
        let dir = self.members_dir(Slot::SPARE);
        shell::output(Command::new(self.tests.join("cluster/stop")).arg(&dir))?;
        Ok(std::fs::remove_dir_all(dir)?)
    }

    pub fn start_member(&self, slot: Slot) -> Checked {
        let script = match self.is_adopted() {
            true => "systemctl daemon-reload; systemctl reset-failed etcd; systemctl --no-block start etcd",
            false => {
                r#"cd "$home" && mapfile -t args <args && setsid --fork "$home/etcd" "${args[@]}" >>log 2>&1 </dev/null"#
            }
        };
        self.run(slot, script).map(drop)
    }

    /// Returns the link to the binary of the member's process, or `None` if it has none.
    pub fn running_binary(&self, slot: Slot) -> Option<String> {
        self.run(slot, "[ -n \"$pid\" ] && readlink /proc/$pid/exe").ok()
    }

    pub fn log(&self, slot: Slot) -> String {
        let script = if self.is_adopted() {
            "journalctl --no-pager -o cat -u etcd -n 2000"
        } else {
            "tail -n 2000 \"$home/log\""
        };
        self.run(slot, script).unwrap_or_default()
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        if let Some(mut in_lab) = self.in_lab.take() {
            let _ = in_lab.kill();
            let _ = in_lab.wait();
        }
        if self.dir.join("lab").exists() {
            let _ = shell::output(&mut self.lab("down"));
        }
        for slot in [Slot::FIRST, Slot::NEIGHBOR, Slot::SPARE] {
            let _ = shell::output(Command::new(self.tests.join("cluster/stop")).arg(self.members_dir(slot)));
        }
    }
}
