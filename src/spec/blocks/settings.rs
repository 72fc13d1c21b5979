//! `settings`: options of etcd that are declared, as etcd reads them.

use std::collections::BTreeMap;

use super::super::eval::Cx;
use super::super::load::UnfitSetting;
use super::super::model::SettingsPolicy;
use super::super::rule::SpecRule;
use super::super::section::{Placed, Section, check_characters};
use super::super::source::Site;
use super::super::takes::Takes;
use super::super::text;
use super::super::value::Value;
use crate::units::Version;

/// What the spec says elsewhere, or what must not be said: with which words to put it.
const ELSEWHERE: &[(&str, &str)] = &[
    ("name", "The name of a member block is the member's name."),
    ("data-dir", "Set data_dir in the member block."),
    ("listen-client-urls", "Set client_url in the member block."),
    ("advertise-client-urls", "Set client_url in the member block."),
    ("listen-peer-urls", "Set peer_url in the member block."),
    ("initial-advertise-peer-urls", "Set peer_url in the member block."),
    ("initial-cluster", "It follows from the member blocks."),
    ("initial-cluster-state", "Quorate knows whether a member is new."),
    ("initial-cluster-token", "Quorate makes one for each cluster that it creates."),
    ("config-file", "Declare the options themselves here; a member that is adopted keeps its file."),
    ("discovery", "The member blocks say who is in the cluster."),
    ("discovery-srv", "The member blocks say who is in the cluster."),
    ("force-new-cluster", "It makes a new cluster of one member out of an old one: never in a spec."),
    ("proxy", "Quorate manages members, not proxies."),
    ("version", "Set version in the cluster block."),
];
const LONGEST_VALUE: usize = 4096;

/// Whether an option of etcd is none that `settings` may hold: the spec says it elsewhere, or must not say it.
#[must_use]
pub fn is_said_elsewhere(option: &str) -> bool {
    said_elsewhere(option).is_some()
}

/// How the spec says what such an option would.
pub fn said_elsewhere(option: &str) -> Option<&'static str> {
    ELSEWHERE.iter().find(|(name, _)| *name == option).map(|(_, instead)| *instead)
}

/// `version`: the declared one. `is_managed`: quorate makes the members.
pub fn read(
    section: &Section,
    version: Option<&Version>,
    (is_managed, policy): (bool, SettingsPolicy),
    cx: &mut Cx,
) -> BTreeMap<String, String> {
    let (mut settings, mut sites) = (BTreeMap::new(), BTreeMap::new());
    for (key, Placed { value, site }) in section.map("settings", cx).unwrap_or_default() {
        if let Err((summary, why)) = check_key(&key) {
            cx.reports.error(SpecRule::Value, site, summary, why);
            continue;
        }
        let known = cx.names.options.iter().find(|option| option.name == key).map(|option| option.takes);
        if known.is_none() && !cx.names.options.is_empty() && !may_be_unknown(&key, site, is_managed, cx) {
            continue;
        }
        match flag_text(&value) {
            Ok(None) => {}
            Ok(Some(text)) if text.len() > LONGEST_VALUE => {
                let detail = format!("{key} has {} bytes; {LONGEST_VALUE} are allowed.", text.len());
                cx.reports.error(SpecRule::Limits, site, "Value too long", detail);
            }
            Ok(Some(text)) => {
                let text = known.unwrap_or(Takes::Text).normalize(&key, text);
                if let Some(needed) = known.and_then(|takes| takes.refuses(&text)) {
                    let detail =
                        format!("{key} is {needed}; this is {}. Etcd would not start with it.", text::quoted(&text));
                    cx.reports.error(SpecRule::Type, site, "Wrong type", detail);
                    continue;
                }
                if check_characters(site, &key, &text, cx).is_ok() {
                    sites.insert(key.clone(), site);
                    settings.insert(key, text);
                }
            }
            Err(why) => {
                cx.reports.error(SpecRule::Type, site, "Wrong type", format!("{key}: {why}"));
            }
        }
    }
    let unfit = version.zip(cx.names.unfit).map(|(version, unfit)| unfit(&settings, version));
    for UnfitSetting { option, is_value, is_obsolete, detail } in unfit.unwrap_or_default() {
        let (rule, summary) = match is_value {
            true => (SpecRule::Value, "Value that etcd refuses"),
            false => (SpecRule::UnknownSetting, "Option of another version"),
        };
        let Some(site) = sites.get(&option) else { continue };
        // A plan ignores it for members that exist, but cannot create a member with it.
        if is_obsolete && !is_managed && policy == SettingsPolicy::Rewrite {
            cx.reports.warning(rule, Some(*site), summary, detail);
        } else {
            cx.reports.error(rule, *site, summary, detail);
        }
    }
    settings
}

/// Whether an option that no version of etcd has may stand. Members of somebody else may run a build of its own: a plan looks whether they
/// have it.
fn may_be_unknown(key: &str, site: Site, is_managed: bool, cx: &mut Cx) -> bool {
    let said = format!("No version of etcd has an option {}.", text::quoted(key));
    let near = text::did_you_mean(key, cx.names.options.iter().map(|option| option.name.as_str()));
    let summary = "Unknown option of etcd";
    if let Some(near) = near {
        cx.reports.error(SpecRule::UnknownSetting, site, summary, format!("{said} Did you mean {near}?"));
    } else if is_managed {
        let detail = format!("{said} A member that is made with it does not start: correct its name, or take it out.");
        cx.reports.error(SpecRule::UnknownSetting, site, summary, detail);
    } else if cx.names.unfit.is_some() {
        let detail = format!("{said} A plan takes it only where members run with it already.");
        cx.reports.warning(SpecRule::UnknownSetting, Some(site), summary, detail);
        return true;
    } else {
        return true;
    }
    false
}

fn check_key(key: &str) -> Result<(), (&'static str, String)> {
    if let Some(instead) = said_elsewhere(key) {
        return Err(("Not a setting", format!("{key} is not declared in settings. {instead}")));
    }
    let plain = |key: &str| {
        key.starts_with(|c: char| c.is_ascii_lowercase())
            && key.len() <= 64
            && key.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
    };
    if plain(key) {
        return Ok(());
    }
    let shown = text::quoted(key);
    if key.to_ascii_uppercase().starts_with("ETCDCTL_") {
        return Err(("Not a setting", format!("{shown} is a variable of etcdctl, and not of members: take it out.")));
    }
    let lower = in_dashes(key);
    let without = lower.trim_start_matches('-').strip_prefix("etcd-").unwrap_or(lower.trim_start_matches('-'));
    let hint = match said_elsewhere(without) {
        Some(instead) => format!(" {instead}"),
        None if plain(without) => format!(" Write {}.", text::quoted(without)),
        None => String::new(),
    };
    Err(("Bad name of a setting", format!("{shown} is no option of etcd: lower case letters, digits and \"-\".{hint}")))
}

/// `quotaBackendBytes`, `QUOTA_BACKEND_BYTES` and others as etcd has them.
fn in_dashes(key: &str) -> String {
    let mut name = String::new();
    let mut is_behind_small = false;
    for c in key.chars() {
        if is_behind_small && c.is_ascii_uppercase() {
            name.push('-');
        }
        is_behind_small = c.is_ascii_lowercase() || c.is_ascii_digit();
        name.push(if c == '_' { '-' } else { c.to_ascii_lowercase() });
    }
    name
}

/// A value as etcd reads it; null for "not declared".
fn flag_text(value: &Value) -> Result<Option<String>, String> {
    match value {
        Value::Null => Ok(None),
        Value::List(items, _) | Value::Set(items) => {
            let mut texts = Vec::new();
            for item in items {
                let text =
                    item.to_text().ok_or_else(|| format!("a list here holds strings; this is {}.", item.show()))?;
                if text.contains(',') {
                    return Err(format!(
                        "{} holds a comma, which separates the elements of a list.",
                        text::quoted(&text)
                    ));
                }
                texts.push(text);
            }
            Ok(Some(texts.join(",")))
        }
        other => other
            .to_text()
            .map(Some)
            .ok_or_else(|| format!("a string, number, bool or list is needed; this is {}.", other.show())),
    }
}
