//! `member` blocks. With `for_each`, one block declares several members. Its label then names the group, and each
//! member is named after its key unless `name` is set.

use std::collections::BTreeMap;

use hcl_edit::structure::Block;

use super::super::eval::Each;
use super::super::model::Member;
use super::super::section::sentence;
use super::address::{self, EndpointUrl};
use super::connection::{self, ConnectionConfig};
use super::for_each::{self, Repeated};
use super::{container, paths, runtime};
use crate::spec::dynamic;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::{FileId, Site};
use crate::spec::text;
use crate::units::MemberName;

pub const SCHEMA: Schema = Schema {
    attributes: &[
        "address",
        "name",
        "for_each",
        "client_url",
        "peer_url",
        "data_dir",
        "paths",
        "unit",
        "container",
        "state",
    ],
    blocks: &["connection"],
};
/// More members than this indicates a mistake in `for_each`. etcd recommends at most seven.
pub const MEMBERS: Repeated = Repeated { plural: "members", example: "{ name = address }", max: 100 };
const CLIENT_PORT: u16 = 2379;
const PEER_PORT: u16 = 2380;

/// A decoded member and the locations of its attributes, for checks across members.
pub struct DecodedMember {
    pub member: Member,
    pub address_site: Site,
    pub client_site: Site,
    pub peer_site: Site,
    /// The location of `unit`, if it is set.
    pub unit_site: Option<Site>,
    pub container_site: Option<Site>,
    pub paths_site: Option<Site>,
    /// The `host:port` of the client and peer URLs, declared or default.
    pub client_endpoint: String,
    pub peer_endpoint: String,
    pub is_local: bool,
    pub is_absent: bool,
}

/// The members that one block declares.
pub struct Group {
    pub members: Vec<DecodedMember>,
    /// The names of all members, including those with errors.
    pub names: Vec<Placed<MemberName>>,
    /// Whether some members had errors, which were already reported.
    pub is_broken: bool,
}

/// Decodes one block into a single member, or one member per `for_each` element.
pub fn read(file: FileId, block: &Block, base: &ConnectionConfig, cx: &mut Cx) -> Group {
    let failed_group = |names| Group { members: Vec::new(), names, is_broken: true };
    let mut names = Vec::new();
    let section = Section::from_block(file, block, "member block", cx).with_schema(&SCHEMA);
    let example = "member \"m1\" { address = \"10.0.0.11\" }";
    // After an error in the label or in for_each, the body may have more.
    let check_body = |label: &str, cx: &mut Cx| {
        section.expect(cx);
        member(&section, label, base, &mut Vec::new(), cx);
    };
    let Some(label) = section.name_label(block, "Member", example, cx) else {
        if section.has("for_each") {
            for_each::with(Each::Unknown, cx, |cx| check_body("member", cx));
        } else {
            check_body("member", cx);
        }
        return failed_group(names);
    };
    if !section.has("for_each") {
        section.expect(cx);
        return match member(&section, label, base, &mut names, cx) {
            Some(one) => Group { members: vec![one], names, is_broken: false },
            None => failed_group(names),
        };
    }
    let Some(elements) = for_each::elements(&section, &MEMBERS, cx) else {
        for_each::with(Each::Unknown, cx, |cx| check_body(label, cx));
        return failed_group(names);
    };
    let first = elements.first().cloned().map_or(Each::Unknown, |(key, value)| Each::Element { key, value });
    for_each::with(first, cx, |cx| section.expect(cx));
    let members = for_each::repeat(&elements, cx, |key, cx| member(&section, key, base, &mut names, cx));
    let is_broken = members.iter().any(Option::is_none);
    Group { members: members.into_iter().flatten().collect(), names, is_broken }
}

/// Decodes one member. Its name is added to `names` even if it has other errors.
fn member(
    section: &Section,
    default_name: &str,
    base: &ConnectionConfig,
    names: &mut Vec<Placed<MemberName>>,
    cx: &mut Cx,
) -> Option<DecodedMember> {
    section.require("address", "address = \"10.0.0.11\"", cx);
    let name = name(section, default_name, cx);
    names.extend(name.clone());
    let address = section.text("address", cx).and_then(|Placed { value, site }| {
        let host = address::host(&value).map_err(|why| cx.reports.error(SpecRule::Value, site, "Invalid address", why));
        Some(Placed { value: host.ok()?, site })
    });
    // An invalid address has been reported, and must not make the URLs invalid too.
    let host = address.as_ref().map_or("localhost", |address| &address.value);
    let client = url(section, "client_url", Some(host), cx);
    let peer = url(section, "peer_url", Some(host), cx);
    let data_dir = paths::on_host(section, "data_dir", cx);
    let paths = own_paths(section, cx);
    let unit = runtime::unit(section, cx);
    let container = container::plain_name(section, "container", cx);
    let is_absent = is_absent(section, cx);
    let connection = dynamic::expanded(section, cx, |section, cx| match section.block("connection", cx) {
        Some(block) => connection::read(section.file, block, cx).merged_over(base),
        None => base.clone(),
    });
    let name = name?;
    let address = address?;
    let mut endpoint = |attribute: &str, url: &Option<Placed<EndpointUrl>>, port| match url {
        Some(url) => (url.value.endpoint.clone(), url.site),
        None if section.is_null(attribute, cx) => (address::with_port(&address.value, port), address.site),
        // The declared URL is invalid, so use a unique placeholder that cannot conflict with another member.
        None => (format!("{attribute} of {}", name.value), address.site),
    };
    let (client_endpoint, client_site) = endpoint("client_url", &client, CLIENT_PORT);
    let (peer_endpoint, peer_site) = endpoint("peer_url", &peer, PEER_PORT);
    Some(DecodedMember {
        is_local: connection.is_local(),
        is_absent,
        unit_site: unit.as_ref().map(|unit| unit.site),
        paths_site: (!paths.is_empty()).then(|| section.site_of_attribute("paths")),
        container_site: container.as_ref().map(|container| container.site),
        member: Member {
            name: name.value,
            connection: connection.into_connection(&address.value),
            address: address.value,
            client_url: client.map(|url| url.value.text),
            peer_url: peer.map(|url| url.value.text),
            data_dir,
            unit: unit.map(|unit| unit.value),
            container: container.map(|container| container.value),
            paths,
            unlisted: None,
        },
        address_site: address.site,
        client_site,
        peer_site,
        client_endpoint,
        peer_endpoint,
    })
}

fn own_paths(section: &Section, cx: &mut Cx) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for (option, Placed { value, site }) in section.map("paths", cx).unwrap_or_default() {
        let takes_path =
            (option.ends_with("-file") && option != "config-file") || matches!(&*option, "wal-dir" | "log-outputs");
        let text = if takes_path && !value.contains_secret() { value.to_text() } else { None };
        let Some(path) = text else {
            let detail = "Each entry must be an option of etcd that names a file, with its path, as in { cert-file = \"/etc/etcd/m4.crt\" }.";
            cx.reports.error(SpecRule::Value, site, "Invalid paths", detail);
            continue;
        };
        let _ = paths::report_host_path(&path, site, cx);
        found.insert(option, path);
    }
    found
}

pub(super) fn is_absent(section: &Section, cx: &mut Cx) -> bool {
    let Some(Placed { value, site }) = section.text("state", cx) else { return false };
    if value != "present" && value != "absent" {
        let detail = format!("{} is not a state. Use \"present\" or \"absent\".", text::quoted(&value));
        cx.reports.error(SpecRule::Value, site, "Invalid state", detail);
    }
    value == "absent"
}

fn name(section: &Section, default: &str, cx: &mut Cx) -> Option<Placed<MemberName>> {
    let errors = cx.reports.count();
    let declared = section.parsed("name", SpecRule::Name, "Invalid member name", cx);
    if declared.is_some() || cx.reports.count() > errors {
        return declared;
    }
    match default.parse() {
        Ok(value) => Some(Placed { value, site: section.site }),
        Err(error) => {
            let detail =
                format!("{}: {}", text::quoted(default), sentence(&crate::units::NameError::to_string(&error)));
            cx.reports.error(SpecRule::Name, section.site, "Invalid member name", detail);
            None
        }
    }
}

/// A URL without a host, such as `https://:2379`, has `default_host`.
pub(super) fn url(
    section: &Section,
    name: &str,
    default_host: Option<&str>,
    cx: &mut Cx,
) -> Option<Placed<EndpointUrl>> {
    let Placed { mut value, site } = section.text(name, cx)?;
    if let Some(((scheme, port), host)) = value.split_once("://:").zip(default_host)
        && let Ok(port) = port.parse()
    {
        value = format!("{scheme}://{}", address::with_port(host, port));
    }
    let url = address::endpoint_url(&value, if name == "peer_url" { PEER_PORT } else { CLIENT_PORT });
    let value = url.map_err(|why| cx.reports.error(SpecRule::Value, site, format!("Invalid {name}"), why)).ok()?;
    Some(Placed { value, site })
}
