//! Renders the explanation of a rule, gate, etcd fact, option or rung.

use serde::Serialize;
use serde_json::Value;

use crate::health::catalogue;
use crate::knowledge::{Explanation, Fact, FactKind, Flag, Knowledge, Replacement, Rung};
use crate::plan::preconditions::grounds::{self, Grounds};
use crate::units::Grade;
use crate::units::{Rule, RuleKind};
use crate::view::output::{NameEntry, Output};
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::{drift, session, spec};

/// The thing that a name refers to.
#[derive(Debug, Clone, Copy, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Explained<'a> {
    Rule(&'static Rule),
    Fact(&'a Explanation<'a>),
    /// A rung, with everything known about that step.
    Rung(&'a Rung),
}

/// Returns the rules of plans, drift, doctor, specs and commands.
pub fn all_rules() -> impl Iterator<Item = &'static Rule> {
    catalogue::rules().into_iter().chain(spec::RULES).chain(session::RULES).chain(drift::trouble::RULES)
}

pub fn explain_text(explained: Explained<'_>, style: Style) -> String {
    let mut page = Page::new(style);
    match explained {
        Explained::Rule(rule) => {
            let kind = match rule.kind {
                RuleKind::Check => match (rule.grade, rule.harmless) {
                    (Some(Grade::Refusal), None) => "a rule that refuses a plan",
                    (Some(Grade::Refusal), Some(_)) => "a rule that refuses a plan, or warns where that is harmless",
                    (Some(Grade::Warning), _) => "a warning of a plan",
                    _ => "a rule checked when planning",
                },
                RuleKind::Decision => "a decision, which must be accepted by name",
                RuleKind::Gate => "a gate that a run waits for, with a timeout",
                RuleKind::Drift => "a rule checked by drift and status",
                RuleKind::Doctor => "a rule checked by doctor",
                RuleKind::Spec => "a rule for specs and their variable values",
                RuleKind::Command => "a rule for commands",
            };
            head(&mut page, rule.name, kind);
            page.fact("what", rule.what);
            page.fact("why", rule.why);
            page.fact("fix", &(rule.fix)().to_plain_text());
            if let Some(apply) = rule.apply {
                page.fact("apply", apply);
            }
            if let Some(harmless) = rule.harmless {
                page.fact("harmless", harmless);
            }
            if let Some(grounds) = grounds(rule) {
                page.fact("versions", grounds.versions);
                let own = "quorate's own precaution, not required by the etcd documentation".to_owned();
                page.fact("source", &if grounds.sources.is_empty() { own } else { grounds.sources.join("; ") });
            }
        }
        Explained::Fact(found) => {
            match (found.fact, found.flag) {
                (Some(fact), _) => write_fact(&mut page, fact, kind(found.kind)),
                (None, Some(flag)) => write_flag(&mut page, flag),
                (None, None) => {}
            }
            match (found.versions, found.since) {
                _ if found.flag.is_some() => {}
                (Some(versions), _) => page.fact("versions", &versions.to_string()),
                (None, Some(since)) => page.fact("since", &since.to_string()),
                (None, None) => page.fact("versions", "all"),
            }
        }
        Explained::Rung(rung) => write_rung(&mut page, rung),
    }
    page.finish()
}

/// Returns the sources of a rule about clusters. Rules about specs and commands are quorate's own, and have none.
fn grounds(rule: &Rule) -> Option<Grounds> {
    matches!(rule.kind, RuleKind::Check | RuleKind::Decision | RuleKind::Gate | RuleKind::Drift)
        .then(|| grounds::for_rule(rule.name))
}

pub fn explain_json(explained: Explained<'_>) -> Value {
    let (name, grounds) = match explained {
        Explained::Rule(rule) => (rule.name, grounds(rule)),
        Explained::Fact(found) => (name_of(found), None),
        Explained::Rung(rung) => (rung.fact.name.as_str(), None),
    };
    Output::Explanation { name, is: explained, grounds }.to_value()
}

/// Lists every name that can be explained, with its description.
pub fn names_text(knowledge: &Knowledge, style: Style) -> String {
    let mut page = Page::new(style);
    let columns = all_names(knowledge).iter().map(|(name, _)| name.len()).max().unwrap_or_default() + 2;
    for (name, what) in all_names(knowledge) {
        page.row(0, &[cell(Tone::Name, name, columns)], Tone::Plain, what);
    }
    page.finish()
}

pub fn names_json(knowledge: &Knowledge) -> Value {
    let names = all_names(knowledge).into_iter().map(|(name, what)| NameEntry { name, what }).collect();
    Output::Names { names }.to_value()
}

fn all_names(knowledge: &Knowledge) -> Vec<(&str, &str)> {
    let rules = all_rules().map(|rule| (rule.name, rule.what));
    let facts = knowledge.names().into_iter().map(|name| {
        let found = knowledge.explain(name);
        (name, found.and_then(|found| found.fact).map_or("an etcd option", |fact| fact.what.as_str()))
    });
    rules.chain(facts).collect()
}

fn name_of<'a>(found: &Explanation<'a>) -> &'a str {
    found.fact.map(|fact| fact.name.as_str()).or(found.flag.map(|flag| flag.name.as_str())).unwrap_or_default()
}

fn kind(kind: FactKind) -> &'static str {
    match kind {
        FactKind::Rung => "a rung (the step from one minor version to the next)",
        FactKind::Requirement => "a requirement that must be met before the first member is stopped",
        FactKind::Hazard => "a hazard in the data or the cluster that can make members exit",
        FactKind::Change => "a silent change in behavior",
        FactKind::Advisory => "an advisory for the cluster's clients",
        FactKind::Proof => "a check that a rung is complete",
        FactKind::Rollback => "the rollback of a rung",
        FactKind::Downgrade => "etcd's built-in downgrade",
        FactKind::Defect => "a known defect in some releases",
        FactKind::Feature => "a feature of some versions",
        FactKind::ConfigRule => "a rule for options",
        FactKind::LogPattern => "an etcd log line",
        FactKind::Backup => "how a backup is taken",
        FactKind::Restore => "what a backup can be restored into",
        FactKind::Timing => "a typical duration",
        FactKind::Note => "a fact",
        FactKind::Option => "an etcd option",
    }
}

fn head(page: &mut Page, name: &str, kind: &str) {
    page.text(0, Tone::Strong, &format!("{name}: {kind}"));
}

fn write_fact(page: &mut Page, fact: &Fact, kind: &str) {
    head(page, &fact.name, kind);
    page.fact("what", &fact.what);
    page.fact("why", fact.why.as_deref().unwrap_or_default());
    page.fact("fix", fact.fix.as_deref().unwrap_or_default());
    page.fact("source", &fact.sources.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "));
}

fn write_flag(page: &mut Page, flag: &Flag) {
    head(page, &flag.name, kind(FactKind::Option));
    page.fact("versions", &flag.versions.to_string());
    page.fact("variable", &flag.env);
    page.fact("file key", flag.config_key.as_deref().unwrap_or_default());
    let config_note = flag.not_in_config.as_ref().map(|versions| format!("not read from a config file ({versions})"));
    page.fact("file", &config_note.unwrap_or_default());
    page.fact("ignored", &flag.ignored.as_ref().map(ToString::to_string).unwrap_or_default());
    page.fact("deprecated", &flag.deprecated.as_ref().map(ToString::to_string).unwrap_or_default());
    let defaults: Vec<String> =
        flag.defaults.iter().map(|default| format!("{:?} ({})", default.value, default.versions)).collect();
    page.fact("default", &defaults.join(" · "));
    page.fact("instead", &replacement_text(flag));
    page.fact("guards", flag.guards.as_deref().unwrap_or_default());
    page.fact("fix", flag.advice.as_deref().unwrap_or_default());
    page.fact("source", &flag.sources.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "));
}

/// Describes the replacement of a removed option.
fn replacement_text(flag: &Flag) -> String {
    match &flag.replacement {
        Some(Replacement::Renamed { to }) => format!("--{to}"),
        Some(Replacement::FeatureGate { gate }) => format!("--feature-gates={gate}=VALUE"),
        Some(Replacement::Options { set, when_value }) => {
            let set: Vec<String> = set.iter().map(|(name, value)| format!("--{name}={value}")).collect();
            let when = when_value.as_ref().map(|when| format!(" (if the value is {when})")).unwrap_or_default();
            set.join(" ") + &when
        }
        Some(Replacement::Url(url)) => format!("--{}, with a matching URL", url.option),
        Some(Replacement::Remove) => "no replacement; remove it".to_owned(),
        None => String::new(),
    }
}

fn write_rung(page: &mut Page, rung: &Rung) {
    write_fact(page, &rung.fact, kind(FactKind::Rung));
    let parts: [(&str, Vec<&Fact>); 6] = [
        ("requirements", rung.requirements.iter().map(|x| &x.fact).collect()),
        ("hazards", rung.hazards.iter().map(|x| &x.fact).collect()),
        ("changes", rung.changes.iter().map(|x| &x.fact).collect()),
        ("advisories", rung.advisories.iter().map(|x| &x.fact).collect()),
        ("rollback", vec![&rung.rollback.fact]),
        ("downgrade", rung.downgrade.iter().map(|x| &x.fact).collect()),
    ];
    for (title, facts) in parts {
        if facts.is_empty() {
            continue;
        }
        page.blank();
        page.text(2, Tone::Strong, title);
        for fact in facts {
            page.text(4, Tone::Plain, &format!("{} ({})", fact.what, fact.name));
        }
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::testing::KNOWLEDGE;

    fn style() -> Style {
        Style { color: crate::view::terminal::page::Color::Off, width: 100 }
    }

    fn fact(name: &str) -> String {
        let found = KNOWLEDGE.explain(name).unwrap();
        explain_text(Explained::Fact(&found), style())
    }

    #[test]
    fn a_rule_a_gate_a_hazard_an_option_and_a_rung() {
        let rule =
            |name: &str| explain_text(Explained::Rule(all_rules().find(|rule| rule.name == name).unwrap()), style());
        let rung = KNOWLEDGE.rungs().iter().find(|rung| rung.fact.name == "3.1-3.2").unwrap();
        let all = [
            rule("binary-on-disk"),
            rule("caught-up"),
            fact("leftover-v2-entries-3.6"),
            fact("enable-v2"),
            explain_text(Explained::Rung(rung), style()),
        ];
        assert_snapshot!(all.join("\n"));
    }

    /// Every name in a plan, a refusal or a wait has a reason, a fix and a source.
    #[test]
    fn rules_gates_hazards_and_advisories_say_why_and_what_to_do() {
        for rule in all_rules().filter(|rule| rule.kind == crate::units::RuleKind::Check) {
            assert!(!rule.what.is_empty() && !rule.why.is_empty() && !(rule.fix)().is_empty(), "{}", rule.name);
        }
        for name in KNOWLEDGE.names() {
            let found = KNOWLEDGE.explain(name).unwrap();
            let (FactKind::Requirement | FactKind::Hazard | FactKind::Advisory | FactKind::ConfigRule, Some(fact)) =
                (found.kind, found.fact)
            else {
                continue;
            };
            assert!(fact.why.is_some() && fact.fix.is_some() && !fact.sources.is_empty(), "{name}");
        }
    }

    /// Every listed name has an explanation.
    #[test]
    fn every_name_has_text_and_json() {
        for (name, what) in all_names(&KNOWLEDGE) {
            assert!(!what.is_empty(), "{name}");
            if let Some(found) = KNOWLEDGE.explain(name) {
                assert!(fact(name).lines().count() >= 2, "{name}");
                assert_eq!(explain_json(Explained::Fact(&found))["name"], name);
            }
        }
    }
}
