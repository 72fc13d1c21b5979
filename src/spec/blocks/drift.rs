//! The `drift` block: what counts as drift besides differences from the spec, and where to send notifications.

use std::collections::BTreeSet;

use hcl_edit::structure::Block;

use super::super::model::{DriftPolicy, ExposurePolicy, NoticeUrl};
use super::super::section::wrong_type;
use super::policies::toggle;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::FileId;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{Age, quorate};

pub const SCHEMA: Schema = Schema {
    attributes: &[
        "certificates",
        "backup",
        "compare_hashes",
        "ignore",
        "ignore_unknown",
        "releases",
        "webhook",
        "alertmanager",
    ],
    blocks: &[],
};

pub fn read(file: FileId, block: &Block, cx: &mut Cx) -> DriftPolicy {
    let section = Section::from_block(file, block, "drift block", cx).checked_against(&SCHEMA, cx);
    let default = DriftPolicy::default();
    let compare_hashes = toggle(&section, "compare_hashes", cx);
    let releases =
        section.choice("releases", &[("advise", ExposurePolicy::Advise), ("warn", ExposurePolicy::Warn)], cx);
    DriftPolicy {
        certificates: age(&section, "certificates", cx).unwrap_or(default.certificates),
        backup: age(&section, "backup", cx),
        expects_backups: default.expects_backups,
        compare_hashes: compare_hashes.unwrap_or(default.compare_hashes),
        compare_harmlessly: compare_hashes.unwrap_or(default.compare_harmlessly),
        ignore: check_names(&section, "ignore", &cx.names.checks.clone(), cx),
        ignore_unknown: check_names(&section, "ignore_unknown", &cx.names.all_checks.clone(), cx),
        releases: releases.unwrap_or(default.releases),
        webhook: url(&section, "webhook", cx),
        alertmanager: url(&section, "alertmanager", cx),
    }
}

fn check_names(section: &Section, attribute: &str, known: &[&'static str], cx: &mut Cx) -> BTreeSet<String> {
    let Some(Placed { value, site }) = section.plain_value(attribute, cx) else { return BTreeSet::new() };
    let (Value::List(items, _) | Value::Set(items)) = &value else {
        wrong_type(site, attribute, "a list of check names", &value, cx);
        return BTreeSet::new();
    };
    let mut names = BTreeSet::new();
    for item in items {
        match item {
            Value::String(name) if known.is_empty() || known.contains(&name.as_str()) => {
                names.insert(name.clone());
            }
            Value::String(name) => {
                let hint = text::did_you_mean(name, known.iter().copied()).map_or_else(
                    || {
                        format!(
                            "{} shows the name of each check. Critical checks cannot be ignored.",
                            quorate!("drift")
                        )
                    },
                    |near| format!("Did you mean \"{near}\"?"),
                );
                let detail = format!("{} is not a check that can be ignored. {hint}", text::quoted(name));
                cx.reports.error(SpecRule::Value, site, "Unknown check", detail);
            }
            other => {
                wrong_type(site, attribute, "a list of check names", other, cx);
            }
        }
    }
    names
}

fn age(section: &Section, name: &str, cx: &mut Cx) -> Option<Age> {
    section.parsed(name, SpecRule::Value, "Invalid age", cx).map(|age| age.value)
}

/// Reads a notification URL. It may contain a token, so messages never quote it.
fn url(section: &Section, name: &str, cx: &mut Cx) -> Option<NoticeUrl> {
    let Placed { value, site } = section.secret_text(name, cx)?;
    cx.secrets.push(value.clone());
    let rest = value.strip_prefix("https://").or_else(|| value.strip_prefix("http://"));
    let host = rest.and_then(|rest| rest.split(['/', '?', '#']).next()).unwrap_or_default();
    let problem = if rest.is_none() {
        Some("The URL must start with https:// or http://.")
    } else if host.is_empty() {
        Some("The URL has no host.")
    } else if value.contains(|c: char| c.is_whitespace() || c.is_control()) {
        Some(
            "The URL contains whitespace or a control character. If it comes from a file, remove the trailing \
             newline with chomp(file(…)).",
        )
    } else {
        None
    };
    match problem {
        None => Some(NoticeUrl(value)),
        Some(problem) => {
            cx.reports.error(SpecRule::Value, site, "Invalid URL", problem.to_owned());
            None
        }
    }
}
