//! The `runtime "statefulset"` block.

use super::member::DecodedMember;
use super::store::checked;
use crate::spec::eval::Cx;
use crate::spec::model::{Runtime, StatefulSet};
use crate::spec::rule::SpecRule;
use crate::spec::section::{Schema, Section};

const SCHEMA: Schema =
    Schema { attributes: &["namespace", "name", "context", "container", "uid", "helper_image"], blocks: &[] };

pub fn read(section: &Section, cx: &mut Cx) -> Runtime {
    let section = &section.checked_against(&SCHEMA, cx);
    section.require("namespace", "namespace = \"default\"", cx);
    section.require("name", "name = \"etcd\"", cx);
    Runtime::StatefulSet(StatefulSet {
        namespace: checked(section, "namespace", cx, StatefulSet::parse_name).unwrap_or_default(),
        name: checked(section, "name", cx, StatefulSet::parse_name).unwrap_or_default(),
        container: checked(section, "container", cx, StatefulSet::parse_name),
        uid: section.text("uid", cx).map(|uid| uid.value),
        helper_image: checked(section, "helper_image", cx, parse_image),
        context: section.text("context", cx).map(|context| context.value),
    })
}

fn parse_image(name: &str) -> Result<String, &'static str> {
    let is_valid = crate::units::image::is_valid(name);
    is_valid.then(|| name.to_owned()).ok_or("Write an image's name like \"registry.example/debian:13-slim\".")
}

pub fn check_members(runtime: &Runtime, members: &[DecodedMember], cx: &mut Cx) {
    let Runtime::StatefulSet(set) = runtime else { return };
    let prefix = format!("{}-", set.name);
    if !set.name.is_empty() {
        for decoded in members {
            let ordinal = StatefulSet::pod_of(&decoded.member).strip_prefix(&prefix);
            if ordinal.is_none_or(|ordinal| ordinal.parse::<u32>().is_err()) {
                let detail =
                    format!("The address must be a pod of the StatefulSet, such as \"{prefix}0\", or its DNS name.");
                cx.reports.error(SpecRule::Value, decoded.client_site, "Invalid address", detail);
            }
        }
    }
}
