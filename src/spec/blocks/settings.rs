//! `settings`: the declared etcd options, in the form that etcd reads.

use std::collections::BTreeMap;

use super::super::load::UnfitSetting;
use super::super::model::SettingsPolicy;
use super::super::section::check_characters;
use super::super::takes::Takes;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Section};
use crate::spec::source::Site;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::Version;

/// The options that are not allowed in `settings`, because the spec sets them elsewhere or must never set them, each
/// with a hint.
const RESERVED_OPTIONS: &[(&str, &str)] = &[
    ("name", "The label of a member block sets the member's name."),
    ("data-dir", "Set data_dir in the member block."),
    ("listen-client-urls", "Set client_url in the member block."),
    ("advertise-client-urls", "Set client_url in the member block."),
    ("listen-peer-urls", "Set peer_url in the member block."),
    ("initial-advertise-peer-urls", "Set peer_url in the member block."),
    ("initial-cluster", "Quorate derives it from the member blocks."),
    ("initial-cluster-state", "Quorate sets it according to whether the member is new."),
    ("initial-cluster-token", "Quorate generates a token for each cluster that it creates."),
    ("config-file", "Set the individual options in settings. An adopted member keeps its config file."),
    ("discovery", "The member blocks define the cluster's membership."),
    ("discovery-srv", "The member blocks define the cluster's membership."),
    ("force-new-cluster", "It turns an existing member into a new single-member cluster, so a spec must never set it."),
    ("proxy", "Quorate manages members, not proxies."),
    ("version", "Set version in the cluster block."),
];
const MAX_VALUE_LEN: usize = 4096;

/// Several times the number of options that etcd has.
const MAX_SETTINGS: usize = 500;

/// Returns whether an etcd option is not allowed in `settings`, because the spec sets it elsewhere or must never set
/// it.
pub fn is_reserved_option(option: &str) -> bool {
    reserved_option_hint(option).is_some()
}

/// Returns the hint for an option that is not allowed in `settings`.
pub fn reserved_option_hint(option: &str) -> Option<&'static str> {
    RESERVED_OPTIONS.iter().find(|(name, _)| *name == option).map(|(_, hint)| *hint)
}

/// Reads and validates `settings`. `version` is the declared version, and `is_managed` is whether quorate creates the
/// members.
pub fn read(
    section: &Section,
    version: Option<&Version>,
    (is_managed, policy): (bool, SettingsPolicy),
    cx: &mut Cx,
) -> BTreeMap<String, String> {
    let mut settings = BTreeMap::new();
    let mut sites = BTreeMap::new();
    let declared = section.map("settings", cx).unwrap_or_default();
    if declared.len() > MAX_SETTINGS {
        let detail = format!("settings has {} entries, but the limit is {MAX_SETTINGS}.", declared.len());
        cx.reports.error(SpecRule::Limits, section.site_of_attribute("settings"), "Too many settings", detail);
        return settings;
    }
    for (key, Placed { value, site }) in declared {
        if let Err((summary, reason)) = check_key(&key) {
            cx.reports.error(SpecRule::Value, site, summary, reason);
            continue;
        }
        let known = cx.names.options.iter().find(|option| option.name == key).map(|option| option.takes);
        if known.is_none() && !cx.names.options.is_empty() && !allow_unknown_option(&key, site, is_managed, cx) {
            continue;
        }
        match flag_text(&value) {
            Ok(None) => {}
            Ok(Some(text)) if text.len() > MAX_VALUE_LEN => {
                let detail = format!("{key} is {} bytes long, but the limit is {MAX_VALUE_LEN}.", text.len());
                cx.reports.error(SpecRule::Limits, site, "Value too long", detail);
            }
            Ok(Some(text)) => {
                let text = known.unwrap_or(Takes::Text).normalize(&key, text);
                // An empty value removes an option of any type.
                if !text.is_empty()
                    && let Some(expected) = known.and_then(|takes| takes.refuses(&text))
                {
                    let detail = format!(
                        "{key} must be {expected}, but got {}. etcd would not start with this value.",
                        text::quoted(&text)
                    );
                    cx.reports.error(SpecRule::Type, site, "Incorrect value type", detail);
                    continue;
                }
                if check_characters(site, &key, &text, cx).is_ok() {
                    sites.insert(key.clone(), site);
                    settings.insert(key, text);
                }
            }
            Err(reason) => {
                cx.reports.error(SpecRule::Type, site, "Incorrect value type", format!("{key}: {reason}"));
            }
        }
    }
    let unfit = version.zip(cx.names.unfit).map(|(version, unfit)| unfit(&settings, version));
    for UnfitSetting { option, is_value, is_obsolete, assumes_default, detail } in unfit.unwrap_or_default() {
        // Adopted members may have set the other option, so only a plan can tell.
        if assumes_default && !is_managed {
            continue;
        }
        let (rule, summary) = match is_value {
            true => (SpecRule::Value, "Invalid value for etcd option"),
            false => (SpecRule::UnknownSetting, "Option not supported by this etcd version"),
        };
        let Some(site) = sites.get(&option) else { continue };
        // A plan ignores it for existing members, but cannot create a member with it.
        if is_obsolete && !is_managed && policy == SettingsPolicy::Rewrite {
            cx.reports.warning(rule, Some(*site), summary, detail);
        } else {
            cx.reports.error(rule, *site, summary, detail);
        }
    }
    settings
}

/// Reports an option that no etcd version has, and returns whether to keep it. Adopted members may run a custom build,
/// so the plan checks whether they have it.
fn allow_unknown_option(key: &str, site: Site, is_managed: bool, cx: &mut Cx) -> bool {
    let message = format!("No version of etcd has an option named {}.", text::quoted(key));
    let near = text::did_you_mean(key, cx.names.options.iter().map(|option| option.name.as_str()));
    let summary = "Unknown etcd option";
    if let Some(near) = near {
        cx.reports.error(SpecRule::UnknownSetting, site, summary, format!("{message} Did you mean {near}?"));
    } else if is_managed {
        let detail = format!("{message} A member created with it would not start. Correct the name or remove it.");
        cx.reports.error(SpecRule::UnknownSetting, site, summary, detail);
    } else if cx.names.unfit.is_some() {
        let detail = format!("{message} A plan accepts it only if the members already run with it.");
        cx.reports.warning(SpecRule::UnknownSetting, Some(site), summary, detail);
        return true;
    } else {
        return true;
    }
    false
}

fn check_key(key: &str) -> Result<(), (&'static str, String)> {
    if let Some(advice) = reserved_option_hint(key) {
        return Err(("Unsupported setting", format!("{key} is not allowed in settings. {advice}")));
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
        return Err((
            "Unsupported setting",
            format!("{shown} is an environment variable of etcdctl, not an etcd option. Remove it."),
        ));
    }
    let lower = to_kebab_case(key);
    let stripped = lower.trim_start_matches('-').strip_prefix("etcd-").unwrap_or(lower.trim_start_matches('-'));
    let hint = match reserved_option_hint(stripped) {
        Some(advice) => format!(" {advice}"),
        None if plain(stripped) => format!(" Write {}.", text::quoted(stripped)),
        None => String::new(),
    };
    Err((
        "Invalid setting name",
        format!(
            "{shown} is not a valid option name. Option names consist of lowercase letters, digits and \"-\".{hint}"
        ),
    ))
}

/// Converts names such as `quotaBackendBytes` and `QUOTA_BACKEND_BYTES` to etcd's kebab case.
fn to_kebab_case(key: &str) -> String {
    let mut name = String::new();
    let mut after_lowercase = false;
    for c in key.chars() {
        if after_lowercase && c.is_ascii_uppercase() {
            name.push('-');
        }
        after_lowercase = c.is_ascii_lowercase() || c.is_ascii_digit();
        name.push(if c == '_' { '-' } else { c.to_ascii_lowercase() });
    }
    name
}

/// Formats a value as etcd reads it. Returns `None` for null, which means unset.
fn flag_text(value: &Value) -> Result<Option<String>, String> {
    match value {
        Value::Null => Ok(None),
        Value::List(items, _) | Value::Set(items) => {
            let mut texts = Vec::new();
            for item in items {
                let text = item
                    .to_text()
                    .ok_or_else(|| format!("every element must be a string, but got {}.", item.describe()))?;
                if text.contains(',') {
                    return Err(format!("{} contains a comma, which is the list separator.", text::quoted(&text)));
                }
                texts.push(text);
            }
            Ok(Some(texts.join(",")))
        }
        other => other
            .to_text()
            .map(Some)
            .ok_or_else(|| format!("expected a string, number, bool or list, but got {}.", other.describe())),
    }
}
