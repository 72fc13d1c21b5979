//! Plans and journals with hostile text in every free-text field, for view tests.

use serde_json::Value;

use crate::plan::model::{Foreseen, Plan};
use crate::units::Span;
use crate::view::testing::fixtures::upgrade;

/// Strings that are special to a terminal, HTML, Markdown, Mermaid or Graphviz.
pub const HOSTILE: &[&str] = &[
    "a|b||c\\|d",
    "`` ` ``` code `",
    "</details><script>alert(1)</script>",
    "<!-- x --> --> ]]> <img src=x onerror=alert(1)>",
    "one\ntwo\r\n# three\n\n| a | b |\n|---|---|",
    "3.2\u{202e}23.2 \u{2066}x\u{200b}",
    "\u{1b}[2J\u{1b}[31mred\u{9b}0m",
    "\"quoted\" 'and' \\\"more\\\" \\",
    "&lt;b&gt; &amp; &#60;i&#62; #60;i#62; #quot;",
    "# heading",
    "- item",
    "1. item",
    "* item * _x_ __y__ ~~z~~ $x$ $$y$$",
    "[link](javascript:alert(1)) ![image](http://x/y.png) [ref][1] [^1] [ ] [x]",
    "@acme/all #12 acme/x#3",
    "{{ 7 * 7 }} {% raw %} {# c #}",
    "end\nsubgraph x\nclick s1 \"javascript:alert(1)\" %%{init: {}}%%",
    "x\"]; s1 --> s2[\"y",
    "</style></title></textarea><svg/onload=alert(1)>",
    "***",
    "> quote",
    "    four spaces",
];

/// Fields whose text comes from users, hosts or etcd, and is not validated.
const FREE_TEXT_FIELDS: &[&str] = &[
    "why",
    "text",
    "rule",
    "host",
    "path",
    "kept",
    "staged",
    "folder",
    "source",
    "up_to_there",
    "after",
    "made_by",
    "from_text",
    "clients",
    "programs",
    "arch",
    "reason",
    "reasons",
    "todo",
    "log",
    "who",
    "controller",
    "dir",
    "checks_text",
    "signal",
    "binary_path",
];

/// Returns the upgrade fixture with this text in every free-text field.
pub fn hostile_everywhere(text: &str) -> Plan {
    let mut plan = serde_json::to_value(upgrade()).unwrap();
    inject(&mut plan, false, text);
    serde_json::from_value(plan).unwrap()
}

/// Recursively writes the text into every free-text field.
pub fn inject(value: &mut Value, is_free: bool, text: &str) {
    match value {
        Value::String(old) if is_free => *old = text.to_owned(),
        Value::Array(items) => items.iter_mut().for_each(|item| inject(item, is_free, text)),
        Value::Object(fields) => {
            for (key, field) in fields.iter_mut().filter(|(key, _)| *key != "declared") {
                inject(field, FREE_TEXT_FIELDS.contains(&key.as_str()), text);
            }
        }
        _ => {}
    }
}

/// Returns the upgrade fixture with a second, forecast rung.
pub fn two_rung_upgrade() -> Plan {
    let mut plan = upgrade();
    let mut rung = plan.rungs[0].clone();
    rung.from = Some("3.2".parse().unwrap());
    rung.to = "3.3".parse().unwrap();
    let from = "3.2.32".parse().unwrap();
    let to = "3.3.27".parse().unwrap();
    plan.later = vec![Foreseen { from, to, rung, estimate: Span::from_secs(54) }];
    plan
}
