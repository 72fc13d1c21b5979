//! `member` blocks. With `for_each`, one block declares several members. Its label then names the group, and each
//! member is named after its key unless `name` is set.

use hcl_edit::structure::Block;

use super::super::eval::{Cx, Each};
use super::super::model::Member;
use super::super::rule::SpecRule;
use super::super::section::{Placed, Schema, Section, sentence, wrong_type};
use super::super::source::{FileId, Site};
use super::super::text;
use super::super::value::Value;
use super::address::{self, EndpointUrl};
use super::connection::{self, ConnectionConfig};
use super::{paths, runtime};
use crate::units::MemberName;

pub const SCHEMA: Schema = Schema {
    attributes: &["address", "name", "for_each", "client_url", "peer_url", "data_dir", "unit", "state"],
    blocks: &["connection"],
};
/// More members than this indicates a mistake in `for_each`. etcd recommends at most seven.
const MAX_MEMBERS: usize = 100;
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
    let Some(label) = section.name_label(block, "Member", example, cx) else {
        // Check the body too, because it may have more errors.
        cx.scope.each = section.has("for_each").then_some(Each::Unknown);
        section.expect(cx);
        let _ = member(&section, "member", base, &mut Vec::new(), cx);
        cx.scope.each = None;
        return failed_group(names);
    };
    if !section.has("for_each") {
        section.expect(cx);
        return match member(&section, label, base, &mut names, cx) {
            Some(one) => Group { members: vec![one], names, is_broken: false },
            None => failed_group(names),
        };
    }
    let Some(elements) = elements(&section, cx) else {
        // Check the rest of the body too, because it may have more errors.
        cx.scope.each = Some(Each::Unknown);
        section.expect(cx);
        let _ = member(&section, label, base, &mut Vec::new(), cx);
        cx.scope.each = None;
        return failed_group(names);
    };
    let wanted = elements.len();
    let element = |(key, value): &(String, Value)| Some(Each::Element { key: key.clone(), value: value.clone() });
    cx.scope.each = elements.first().and_then(element);
    section.expect(cx);
    let (mut members, mut reports_by_key) = (Vec::new(), Vec::new());
    for each in &elements {
        let before = cx.reports.count();
        cx.scope.each = element(each);
        members.extend(member(&section, &each.0, base, &mut names, cx));
        reports_by_key.push((each.0.as_str(), cx.reports.take_after(before)));
    }
    cx.scope.each = None;
    cx.reports.add_per_element(reports_by_key);
    let has_errors = members.len() < wanted;
    Group { members, names, is_broken: has_errors }
}

/// Evaluates `for_each`, which must be a map or a set of strings.
fn elements(section: &Section, cx: &mut Cx) -> Option<Vec<(String, Value)>> {
    let errors = cx.reports.count();
    let Some(Placed { value, site }) = section.plain_value("for_each", cx) else {
        // Evaluation errors were already reported.
        let is_null = |cx: &mut Cx| {
            section.expression("for_each").is_some_and(|given| cx.eval(section.file, given) == Ok(Value::Null))
        };
        if cx.reports.count() == errors && is_null(cx) {
            wrong_type(
                section.site_of_attribute("for_each"),
                "for_each",
                "a map or a set of strings",
                &Value::Null,
                cx,
            );
        }
        return None;
    };
    let elements: Option<Vec<(String, Value)>> = match &value {
        Value::Map(items, _) => Some(items.iter().map(|(key, value)| (key.clone(), value.clone())).collect()),
        Value::List(items, _) | Value::Set(items) if items.iter().any(|item| matches!(item, Value::Map(..))) => {
            let detail = format!(
                "for_each needs keys to name the members. Use {{ for m in {} : m.name => m }}.",
                reference_text(site, cx)
            );
            cx.reports.error(SpecRule::Type, site, "Invalid for_each argument", detail);
            return None;
        }
        Value::Set(items) => {
            let each = |item: &Value| item.to_text().map(|key| (key, item.clone()));
            items.iter().map(each).collect()
        }
        Value::List(..) => {
            let detail = "A list has no keys to name the members. Use toset([…]) or a map such as { name = address }.";
            cx.reports.error(SpecRule::Type, site, "Invalid for_each argument", detail);
            return None;
        }
        _ => None,
    };
    match elements {
        Some(elements) if elements.len() > MAX_MEMBERS => {
            let detail = format!("for_each has {} elements, but the limit is {MAX_MEMBERS}.", elements.len());
            cx.reports.error(SpecRule::Limits, site, "Too many members", detail);
            None
        }
        None => {
            wrong_type(site, "for_each", "a map or a set of strings", &value, cx);
            None
        }
        elements => elements,
    }
}

/// Returns the source text at `site` if it is a simple reference, and otherwise "…".
fn reference_text(site: Site, cx: &Cx) -> String {
    let written = cx.sources.text_at(site);
    let inner = written.strip_prefix("toset(").and_then(|rest| rest.strip_suffix(')')).unwrap_or(written);
    let is_name = !inner.is_empty() && inner.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c));
    if is_name { inner.to_owned() } else { "…".to_owned() }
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
    let address = section.text("address", cx).and_then(|given| match address::host(&given.value) {
        Ok(value) => Some(Placed { value, site: given.site }),
        Err(reason) => {
            cx.reports.error(SpecRule::Value, given.site, "Invalid address", reason);
            None
        }
    });
    let client = url(section, "client_url", cx);
    let peer = url(section, "peer_url", cx);
    let data_dir = paths::on_host(section, "data_dir", cx);
    let unit = runtime::unit(section, cx);
    let is_absent = is_absent(section, cx);
    let connection = match section.block("connection", cx) {
        Some(block) => connection::read(section.file, block, cx).merged_over(base),
        None => base.clone(),
    };
    let (name, address) = (name?, address?);
    let mut endpoint = |attribute: &str, url: &Option<Placed<EndpointUrl>>, port| match url {
        Some(url) => (url.value.endpoint.clone(), url.site),
        None if is_null(section, attribute, cx) => (address::with_port(&address.value, port), address.site),
        // The declared URL is invalid, so use a unique placeholder that cannot conflict with another member.
        None => (format!("{attribute} of {}", name.value), address.site),
    };
    let (client_endpoint, client_site) = endpoint("client_url", &client, CLIENT_PORT);
    let (peer_endpoint, peer_site) = endpoint("peer_url", &peer, PEER_PORT);
    Some(DecodedMember {
        is_local: connection.is_local(),
        is_absent,
        unit_site: unit.as_ref().map(|unit| unit.site),
        member: Member {
            name: name.value,
            connection: connection.into_connection(&address.value),
            address: address.value,
            client_url: client.map(|url| url.value.text),
            peer_url: peer.map(|url| url.value.text),
            data_dir,
            unit: unit.map(|unit| unit.value),
        },
        address_site: address.site,
        client_site,
        peer_site,
        client_endpoint,
        peer_endpoint,
    })
}

fn is_absent(section: &Section, cx: &mut Cx) -> bool {
    let Some(Placed { value, site }) = section.text("state", cx) else { return false };
    if value != "present" && value != "absent" {
        let detail = format!("{} is not a member state. Use \"present\" or \"absent\".", text::quoted(&value));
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

/// Returns whether an attribute is unset or null.
fn is_null(section: &Section, name: &str, cx: &mut Cx) -> bool {
    section.expression(name).is_none_or(|expression| cx.eval(section.file, expression) == Ok(Value::Null))
}

fn url(section: &Section, name: &str, cx: &mut Cx) -> Option<Placed<EndpointUrl>> {
    let Placed { value, site } = section.text(name, cx)?;
    match address::endpoint_url(&value, if name == "peer_url" { 2380 } else { 2379 }) {
        Ok(value) => Some(Placed { value, site }),
        Err(reason) => {
            cx.reports.error(SpecRule::Value, site, format!("Invalid {name}"), reason);
            None
        }
    }
}
