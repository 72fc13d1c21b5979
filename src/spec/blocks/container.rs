//! The `runtime "container"` block.

use super::super::model::{Container, store_dir};
use super::{paths, runtime};
use crate::spec::prelude::*;

const SCHEMA: Schema = Schema { attributes: &["unit", "compose_file", "service", "store_dir"], blocks: &[] };

pub fn read(section: &Section, cx: &mut Cx) -> Runtime {
    let section = &section.checked_against(&SCHEMA, cx);
    let compose_file = paths::on_host(section, "compose_file", cx);
    let unit = runtime::unit(section, cx).map(|unit| unit.value);
    let unit = unit.or_else(|| compose_file.is_none().then(|| runtime::UNIT.to_owned()));
    let service = section.text("service", cx).and_then(|service| check_service(service, cx));
    if service.is_some() && !section.has("compose_file") {
        let detail =
            "service names a service of a Compose file. Set compose_file too, or use unit for a systemd service.";
        cx.reports.error(SpecRule::Missing, section.site_of_attribute("service"), "Missing compose_file", detail);
    }
    let store_dir = paths::on_host(section, "store_dir", cx).unwrap_or_else(store_dir);
    Runtime::Container(Container { unit, compose_file, service, store_dir })
}

fn check_service(Placed { value, site }: Placed<String>, cx: &mut Cx) -> Option<String> {
    let is_plain = value.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
    if is_plain && value.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_') {
        return Some(value);
    }
    let detail =
        format!("{} is not a valid service name. Use letters, digits, \"-\", \"_\" and \".\".", text::quoted(&value));
    cx.reports.error(SpecRule::Name, site, "Invalid service name", detail);
    None
}
