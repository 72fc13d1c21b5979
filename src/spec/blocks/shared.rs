//! Checks for conflicts between members of different clusters. Conflicts within a cluster are checked in `cluster`.

use std::collections::BTreeMap;
use std::path::Path;

use super::super::model::Connection;
use super::member;
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::rule::SpecRule;
use crate::spec::source::Site;
use crate::units::{ClusterName, MemberName};

/// The client endpoint that a member uses.
pub struct UsedEndpoint {
    member: MemberName,
    endpoint: String,
    /// Whether the port is known, because the spec sets it or quorate creates the member.
    port_is_known: bool,
    /// The member's systemd unit or manifest. Empty for the process runtime.
    unit: String,
    /// The connection to its host. The same address can refer to different hosts behind different gateways.
    connection: Connection,
    site: Site,
}

impl UsedEndpoint {
    pub fn new(read: &member::DecodedMember, runtime: &Runtime) -> Self {
        let has_default_port = runtime.is_managed() && !runtime.uses_images();
        Self {
            member: read.member.name.clone(),
            endpoint: read.client_endpoint.clone(),
            port_is_known: runtime.has_hosts() && (read.member.client_url.is_some() || has_default_port),
            unit: runtime.service_name(&read.member),
            connection: read.member.connection.clone(),
            site: read.client_site,
        }
    }

    /// Identifies the address on its host.
    fn place(&self) -> (&str, Host<'_>) {
        let host = match &self.connection {
            Connection::Local { .. } => None,
            Connection::Ssh(ssh) => Some((ssh.destination.as_str(), ssh.port, ssh.config_file.as_deref())),
        };
        (&self.endpoint, host)
    }
}

/// The SSH destination, port and configuration file. `None` is this machine.
type Host<'a> = Option<(&'a str, Option<u16>, Option<&'a Path>)>;

/// Reports endpoints that two clusters share. This happens when a cluster block is copied with its addresses, and the
/// copy's plan would then change the original.
pub fn compare(clusters: &[(ClusterName, Vec<UsedEndpoint>)], cx: &mut Cx) {
    // Adopted units with different names may listen on different ports that the spec does not set. So members at one
    // place conflict if they have the same unit, or if both ports are known.
    let mut by_unit = BTreeMap::new();
    let mut with_known_port = BTreeMap::new();
    for (cluster, members) in clusters {
        for endpoint_use in members {
            let place = endpoint_use.place();
            let user = (cluster, endpoint_use);
            let same_unit = *by_unit.entry((place, &endpoint_use.unit)).or_insert(user);
            let same_port =
                if endpoint_use.port_is_known { *with_known_port.entry(place).or_insert(user) } else { user };
            if let Some((other, first)) = [same_unit, same_port].into_iter().find(|(other, _)| *other != cluster) {
                let detail = format!(
                    "Member {} of cluster {other} ({}) and member {} of cluster {cluster} would both use {}. Each \
                     cluster needs its own addresses.",
                    first.member,
                    cx.sources.describe_line(endpoint_use.site.file, first.site),
                    endpoint_use.member,
                    endpoint_use.endpoint
                );
                cx.reports.error(SpecRule::Hosts, endpoint_use.site, "Address used by another cluster", detail);
            }
        }
    }
}
