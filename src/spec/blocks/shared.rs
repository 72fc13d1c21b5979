//! Checks for conflicts between members of different clusters. Conflicts within a cluster are checked in `cluster`.

use std::collections::BTreeMap;

use super::super::eval::Cx;
use super::super::model::{Connection, Ownership, Runtime};
use super::super::rule::SpecRule;
use super::super::source::Site;
use super::member;
use crate::units::{ClusterName, MemberName};

/// The client endpoint that a member uses.
pub struct Taken {
    member: MemberName,
    endpoint: String,
    /// Whether the port is known, because the spec sets it or quorate creates the member.
    is_certain: bool,
    /// The member's systemd unit. Empty for the process runtime.
    unit: String,
    /// The connection to its host. The same address can refer to different hosts behind different gateways.
    connection: Connection,
    site: Site,
}

impl Taken {
    pub fn by(read: &member::Read, runtime: &Runtime) -> Self {
        let (unit, is_adopted) = match runtime {
            Runtime::Systemd(systemd) => {
                let unit = read.member.unit.as_ref().unwrap_or(&systemd.unit).clone();
                (unit, systemd.ownership == Ownership::Adopted)
            }
            Runtime::Process(_) => (String::new(), false),
        };
        Self {
            member: read.member.name.clone(),
            endpoint: read.client_endpoint.clone(),
            is_certain: read.member.client_url.is_some() || !is_adopted,
            unit,
            connection: read.member.connection.clone(),
            site: read.client_site,
        }
    }

    /// Returns whether both use the same port on the same host. Adopted units with different names may listen on
    /// different ports that the spec does not set.
    fn is_same(&self, other: &Self) -> bool {
        let host = |connection: &Connection| match connection {
            Connection::Local { .. } => None,
            Connection::Ssh(ssh) => Some((ssh.destination.clone(), ssh.port, ssh.config_file.clone())),
        };
        let is_one_port = self.unit == other.unit || (self.is_certain && other.is_certain);
        is_one_port && host(&self.connection) == host(&other.connection)
    }
}

/// Reports endpoints that two clusters share. This happens when a cluster block is copied with its addresses, and the
/// copy's plan would then change the original.
pub fn compare(clusters: &[(ClusterName, Vec<Taken>)], cx: &mut Cx) {
    let mut seen: BTreeMap<&str, Vec<(&ClusterName, &Taken)>> = BTreeMap::new();
    for (cluster, members) in clusters {
        for taken in members {
            let others = seen.entry(&taken.endpoint).or_default();
            if let Some((other, first)) = others.iter().find(|(other, first)| *other != cluster && first.is_same(taken))
            {
                let detail = format!(
                    "Member {} of cluster {other} ({}) and member {} of cluster {cluster} would both use {}. Each \
                     cluster needs its own addresses.",
                    first.member,
                    cx.sources.line_seen_from(taken.site.file, first.site),
                    taken.member,
                    taken.endpoint
                );
                cx.reports.error(SpecRule::Hosts, taken.site, "Address used by another cluster", detail);
            }
            others.push((cluster, taken));
        }
    }
}
