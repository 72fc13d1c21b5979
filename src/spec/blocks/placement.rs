//! The `labels` and `wave` attributes of a cluster, which place it in a fleet.

use std::collections::BTreeMap;

use super::super::model::Placement;
use super::super::section::{check_characters, wrong_type};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Section};
use crate::spec::text;
use crate::spec::value::Value;

const MAX_WAVE: u64 = 1_000_000;

pub fn read(section: &Section, cx: &mut Cx) -> Placement {
    let wave = section.whole_number("wave", 0..=MAX_WAVE, cx).and_then(|wave| u32::try_from(wave.value).ok());
    Placement { labels: labels(section, cx), wave }
}

fn labels(section: &Section, cx: &mut Cx) -> BTreeMap<String, String> {
    let mut labels = BTreeMap::new();
    for (key, Placed { value, site }) in section.map("labels", cx).unwrap_or_default() {
        // An inventory may leave a column empty.
        if matches!(value, Value::Null) {
            continue;
        }
        if key.is_empty() || key.contains(|c: char| c == '=' || c.is_control()) {
            let detail = format!(
                "{} cannot be used in -select=KEY=VALUE. A key must not be empty, or contain \"=\" or a control \
                 character.",
                text::quoted(&key)
            );
            cx.reports.error(SpecRule::Value, site, "Invalid label key", detail);
            continue;
        }
        let Some(label) = value.to_text() else {
            wrong_type(site, "A label", "a string, such as \"prod\"", &value, cx);
            continue;
        };
        if label.is_empty() || check_characters(site, "A label", &label, cx).is_ok() {
            labels.insert(key, label);
        }
    }
    labels
}
