//! Renders drift and health findings as text, JSON, Markdown and JUnit.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::drift::latest::Last;
use crate::drift::sweep::Checked;
use crate::drift::{CheckResult, Drift, Finding, Outcome, Severity};
use crate::health::causes::{Cause, CauseKind};
use crate::units::escape::escape;
use crate::units::{Fix, MemberName, Timestamp, group_pairs, listed};
use crate::view::fleet::{self, Row};
use crate::view::health::causes::write_causes;
use crate::view::health::exposure;
use crate::view::output::Output;
use crate::view::plans::step::diff_tone;
use crate::view::terminal::page::{LABEL, Page, Style, Tone, cell};
use crate::view::terminal::words;
use crate::view::terminal::words::count;

pub fn drift_json(drift: &Drift) -> Value {
    Output::Drift { count: drift.findings.len(), drift }.to_value()
}

pub fn drift_text(drift: &Drift, style: Style) -> String {
    let mut page = Page::new(style);
    let tone = match (drift.is_clear(), drift.count(Severity::Critical)) {
        (true, _) => Tone::Good,
        (false, 0) => Tone::Warn,
        (false, _) => Tone::Bad,
    };
    page.text(0, tone, &headline(drift));
    if let Some(run) = &drift.under_way {
        page.text(2, Tone::Warn, &format!("Run {run} is in progress, so some findings may be temporary."));
    }
    write_causes(&mut page, &drift.causes, true);
    let (symptoms, others): (Vec<_>, Vec<_>) = drift.findings.iter().partition(|it| it.cause(&drift.causes).is_some());
    if !symptoms.is_empty() {
        let each: Vec<String> = shared(symptoms).iter().map(|group| title(group)).collect();
        page.blank();
        page.row(2, &[cell(Tone::Faint, "symptoms", LABEL)], Tone::Faint, &each.join(" · "));
    }
    write_findings(&mut page, others, &drift.causes);
    if !drift.is_none() {
        page.blank();
    }
    page.text(0, Tone::Plain, &tally(drift));
    for (label, which) in omitted_checks(drift) {
        page.row(2, &[cell(Tone::Faint, label, LABEL)], Tone::Faint, &which);
    }
    if drift.is_none() && !drift.is_clear() {
        let hint = "give quorate the access that it lacks, or accept the gap by naming the check in `ignore_unknown` in the \
                    `drift` block";
        page.hint(2, cell(Tone::Strong, "Fix:", LABEL), hint);
    }
    if let Some(first) = drift.findings.first() {
        let several = drift.findings.iter().any(|finding| finding.rule != first.rule);
        let (noun, other) = if several { ("each", ", and so on") } else { ("it", "") };
        page.text(0, Tone::Faint, &format!("More about {noun}: quorate explain {}{other}", first.rule.name()));
    }
    for advice in &drift.advice {
        page.blank();
        page.hanging(0, Tone::Warn, "Advice:", &format!("{} ({})", advice.observed, advice.rule.name()));
        page.hint(2, cell(Tone::Strong, "Fix:", 5), advice.joined_fix());
    }
    exposure::write_advice(&mut page, drift);
    page.finish()
}

/// Summarizes the result in one line.
pub(in crate::view) fn headline(drift: &Drift) -> String {
    if drift.is_clear() {
        return format!("Cluster {} has no drift, and is at the declared version {}.", drift.cluster, drift.declared);
    } else if drift.is_none() {
        return format!("Cluster {} may have drifted: {}.", drift.cluster, unknown_count(drift.unknown().count()));
    }
    if let Some(cause) = drift.causes.iter().find(|cause| cause.kind == CauseKind::WrongCluster) {
        return format!("Cluster {} was not found: {}.", drift.cluster, cause.summary);
    }
    let critical = match drift.count(Severity::Critical) {
        0 => String::new(),
        number => format!(" ({number} critical)"),
    };
    format!("Cluster {} has drifted: {}{critical}.", drift.cluster, count(drift.findings.len(), "finding"))
}

/// `2 checks are unknown`.
pub(in crate::view) fn unknown_count(number: usize) -> String {
    format!("{} {} unknown", count(number, "check"), if number == 1 { "is" } else { "are" })
}

fn count_checks(drift: &Drift, wanted: fn(&Outcome) -> bool) -> usize {
    drift.checks.iter().filter(|result| wanted(&result.outcome)).count()
}

/// Counts the checks by outcome.
pub(in crate::view) fn tally(drift: &Drift) -> String {
    let unknown = drift.unknown().count();
    let others = [
        (count_checks(drift, |outcome| *outcome == Outcome::Found), "failed"),
        (unknown, "unknown"),
        (count_checks(drift, |outcome| *outcome == Outcome::Ignored), "ignored"),
        (count_checks(drift, |outcome| matches!(outcome, Outcome::NotMade { .. })) - unknown, "skipped"),
    ];
    let mut parts = vec![format!("{} passed", count_checks(drift, |outcome| *outcome == Outcome::Holds))];
    parts.extend(others.iter().filter(|(number, _)| *number > 0).map(|(number, word)| format!("{number} {word}")));
    format!(
        "{}: {}. Checked at {}.",
        count(drift.checks.len(), "check"),
        parts.join(", "),
        drift.looked_at.whole_second()
    )
}

/// Returns labeled lines for the checks that are unknown, that the spec ignores, and that do not apply.
pub(in crate::view) fn omitted_checks(drift: &Drift) -> Vec<(&'static str, String)> {
    let ignored = drift.checks.iter().filter(|result| result.outcome == Outcome::Ignored);
    let ignored: BTreeSet<&str> = ignored.map(|result| result.check.name()).collect();
    let ignored_line = (!ignored.is_empty()).then(|| {
        let names: Vec<&str> = ignored.into_iter().collect();
        ("ignored", format!("{} (ignored in the spec)", names.join(", ")))
    });
    let unknown = unknown_lines(drift).into_iter().map(|line| ("unknown", line));
    let skipped = by_reason(drift.checks.iter().filter(|result| !result.unknown));
    unknown.chain(ignored_line).chain(skipped.into_iter().map(|line| ("skipped", line))).collect()
}

/// A dead host leaves dozens of checks unknown, its own and the cluster's. Its cause says more than their names.
fn unknown_lines(drift: &Drift) -> Vec<String> {
    let at_fault: BTreeSet<&MemberName> = drift.causes.iter().flat_map(|cause| &cause.members).collect();
    let unseen: BTreeSet<&MemberName> =
        drift.unknown().filter_map(|result| result.member.as_ref()).filter(|name| at_fault.contains(name)).collect();
    if unseen.is_empty() {
        return by_reason(drift.unknown());
    }
    let (explained, others): (Vec<_>, Vec<_>) =
        drift.unknown().partition(|result| result.member.as_ref().is_none_or(|name| unseen.contains(name)));
    let summary = format!("{}, while {} cannot be checked", count(explained.len(), "check"), listed(unseen));
    std::iter::once(summary).chain(by_reason(others.into_iter())).collect()
}

/// Returns a line for each reason why checks were not made. Members that lack the same checks for it share the line.
pub(super) fn by_reason<'a>(results: impl Iterator<Item = &'a CheckResult>) -> Vec<String> {
    let mut checks: BTreeMap<(Option<&MemberName>, &str), Vec<&str>> = BTreeMap::new();
    for result in results {
        if let Outcome::NotMade { why } = &result.outcome {
            checks.entry((result.member.as_ref(), why)).or_default().push(result.check.name());
        }
    }
    let mut members: BTreeMap<(&str, Vec<&str>), Vec<&str>> = BTreeMap::new();
    for ((member, why), checks) in checks {
        members.entry((why, checks)).or_default().extend(member.map(MemberName::as_str));
    }
    let line = |((why, checks), members): ((&str, Vec<&str>), Vec<&str>)| match members.is_empty() {
        true => format!("{}: {why}", checks.join(", ")),
        false => format!("{}: {}: {why}", checks.join(", "), members.join(", ")),
    };
    members.into_iter().map(line).collect()
}

/// Returns the member or cluster that a finding is about.
pub(in crate::view) fn subject(finding: &Finding) -> String {
    let host = if finding.member.is_some() { finding.host.as_deref() } else { None };
    words::subject_name(finding.member.as_ref(), host)
}

/// Groups the findings that several members share: those of one check that have the same subject, fix and diff.
fn shared<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> Vec<Vec<&'a Finding>> {
    let keyed = findings.into_iter().enumerate().map(|(index, finding)| {
        let alone = finding.member.is_none().then_some(index);
        ((finding.rule, &finding.subject, &finding.fixes, &finding.diff, alone), finding)
    });
    group_pairs(keyed).into_iter().map(|(_, group)| group).collect()
}

fn title(group: &[&Finding]) -> String {
    let mut members: Vec<&str> = group.iter().filter_map(|finding| Some(finding.member.as_ref()?.as_str())).collect();
    members.dedup();
    let subject = if members.len() > 1 { members.join(", ") } else { subject(group[0]) };
    format!("{subject}: {} ({})", group[0].rule.name(), group[0].severity().word())
}

/// Writes what several members share once. The fix is left out if one of the causes has it.
pub(in crate::view) fn write_findings<'a>(
    page: &mut Page,
    findings: impl IntoIterator<Item = &'a Finding>,
    causes: &[Cause],
) {
    for (index, group) in shared(findings).iter().enumerate() {
        let first = group[0];
        let tone = match first.severity() {
            Severity::Critical => Tone::Bad,
            Severity::Warning => Tone::Warn,
        };
        page.blank();
        page.row(2, &[cell(tone, &(index + 1).to_string(), 4)], Tone::Strong, &title(group));
        write_values(page, "declared", group, |finding| &finding.expected);
        write_values(page, "found", group, |finding| &finding.observed);
        for line in &first.diff {
            page.verbatim(8, diff_tone(line), &escape(line));
        }
        let (label, text) =
            first.cause(causes).map_or(("fix", first.joined_fix()), |cause| ("cause", Fix::from(&cause.summary)));
        if !text.is_empty() {
            page.hint(6, cell(Tone::Faint, label, LABEL), text);
        }
    }
}

/// Writes the value once if all members have it, and otherwise each member's.
fn write_values(page: &mut Page, label: &str, group: &[&Finding], value: impl Fn(&Finding) -> &String) {
    if group.iter().all(|finding| value(finding) == value(group[0])) {
        return page.row(6, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, value(group[0]));
    }
    for (index, finding) in group.iter().enumerate() {
        let member = finding.member.as_ref().map_or("", MemberName::as_str);
        let label = if index == 0 { label } else { "" };
        page.row(6, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, &format!("{member}: {}", value(finding)));
    }
}

/// Renders one scheduled check for a log: a summary line, and one line per finding.
pub fn check_log_text(last: &Last, style: Style) -> String {
    let mut page = Page::new(style);
    let at = last.at.whole_second().to_string();
    let at = &[cell(Tone::Faint, &at, at.len() + 1)];
    match &last.drift {
        Err(trouble) => {
            page.row(0, at, Tone::Bad, &format!("check failed: {}", trouble.observed));
            for what in &trouble.fixes {
                page.row(2, &[cell(Tone::Strong, "Fix:", 5)], Tone::Plain, &what.to_plain_text());
            }
            page.text(2, Tone::Faint, &format!("More about it: quorate explain {}", trouble.rule));
        }
        Ok(drift) => {
            page.row(0, at, if drift.is_clear() { Tone::Good } else { Tone::Warn }, &headline(drift));
            for finding in &drift.findings {
                let text = format!("{}: {}: {}", subject(finding), finding.rule.name(), finding.observed);
                page.text(2, Tone::Plain, &text);
            }
        }
    }
    page.finish()
}

/// Renders one scheduled sweep for a log: the totals, and one line for each cluster that needs attention.
pub(crate) fn sweep_log_text(rows: &[Row], at: Timestamp, style: Style) -> String {
    let mut page = Page::new(style);
    let at = at.whole_second().to_string();
    page.row(0, &[cell(Tone::Faint, &at, at.len() + 1)], Tone::Strong, &fleet::tally(rows));
    for row in rows.iter().filter(|row| row.outcome != fleet::ClusterOutcome::NoDrift) {
        page.text(2, row.outcome.tone(), &format!("{}: {}: {}", row.cluster, row.outcome.word(), row.detail));
    }
    page.finish()
}

/// Renders a table of declared and observed values, for a pull request or a chat.
pub fn drift_markdown(drift: &Drift) -> String {
    let mut out = format!("### {}\n\n", markdown(&headline(drift)));
    if let Some(run) = &drift.under_way {
        out.push_str(&format!("Run {} is in progress.\n\n", markdown(run)));
    }
    if !drift.is_none() {
        out.push_str("| severity | where | check | declared | found | what to do |\n|---|---|---|---|---|---|\n");
        for finding in &drift.findings {
            let cells = [
                finding.severity().word(),
                &subject(finding),
                finding.rule.name(),
                &finding.expected,
                &finding.observed,
            ];
            let todo = markdown_with_code(&finding.joined_fix().to_plain_text());
            out.push_str(&format!("| {} | {todo} |\n", cells.map(markdown).join(" | ")));
        }
        out.push('\n');
    }
    out.push_str(&format!("{}\n", markdown(&tally(drift))));
    for (label, which) in omitted_checks(drift) {
        out.push_str(&format!("- {label}: {}\n", markdown(&which)));
    }
    if let Some(advice) = exposure::advice_paragraph(drift) {
        out.push_str(&format!("\n{}\n", markdown(&advice)));
    }
    out
}

/// Escapes one of quorate's own sentences, and keeps its backticked commands as code.
fn markdown_with_code(text: &str) -> String {
    let parts: Vec<&str> = text.split('`').collect();
    if parts.len().is_multiple_of(2) {
        return markdown(text);
    }
    let each = parts.iter().enumerate().map(|(place, part)| match place % 2 {
        0 => markdown(part),
        _ => format!("`{}`", escape(part).replace('|', "\\|")),
    });
    each.collect()
}

/// Escapes text as a single Markdown line that is also safe in a table.
pub(in crate::view) fn markdown(text: &str) -> String {
    let mut out = String::new();
    for c in escape(text).chars() {
        match c {
            // Markdown allows HTML, and some renderers ignore a backslash before it.
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '|' => out.push_str("&#124;"),
            // Avoid mentioning a user.
            '@' => out.push_str("&#64;"),
            '\\' | '`' | '*' | '_' | '{' | '}' | '[' | ']' | '(' | ')' | '#' | '!' | '~' | '$' => {
                out.push('\\');
                out.push(c);
            }
            c => out.push(c),
        }
    }
    out
}

/// Renders a failed check as a single JUnit test case with an error.
pub fn drift_junit_failed(cluster: &str, why: &str, at: Timestamp) -> String {
    junit(&suite_name(cluster), &[failed_suite(cluster, why, at)])
}

/// Renders JUnit XML for CI, with a test case for each check and a class for each member.
pub fn drift_junit(drift: &Drift) -> String {
    junit(&suite_name(drift.cluster.as_str()), &[suite(drift)])
}

/// Renders JUnit XML with a test suite for each cluster.
pub(crate) fn sweep_junit(checks: &[Checked]) -> String {
    let suite_of = |checked: &Checked| match &checked.drift {
        Ok(drift) => suite(drift),
        Err(error) => failed_suite(checked.cluster.as_str(), &error.observed, checked.at),
    };
    junit(&suite_name(""), &checks.iter().map(suite_of).collect::<Vec<_>>())
}

/// One cluster's test suite. Its text is escaped already.
struct Suite {
    name: String,
    timestamp: String,
    /// The numbers of tests, failures, errors and skipped tests.
    counts: [usize; 4],
    cases: String,
}

fn suite_name(cluster: &str) -> String {
    xml(format!("drift of {cluster}").trim_end_matches(" of "))
}

fn junit(name: &str, suites: &[Suite]) -> String {
    let attributes = |[tests, failures, errors, skipped]: [usize; 4]| {
        format!("tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\"")
    };
    let totals = attributes(std::array::from_fn(|kind| suites.iter().map(|suite| suite.counts[kind]).sum()));
    let mut out = format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"{name}\" {totals}>\n");
    for Suite { name, timestamp, counts, cases } in suites {
        let counts = attributes(*counts);
        out.push_str(&format!(
            "  <testsuite name=\"{name}\" {counts} timestamp=\"{timestamp}\">\n{cases}  </testsuite>\n"
        ));
    }
    out + "</testsuites>\n"
}

fn failed_suite(cluster: &str, why: &str, at: Timestamp) -> Suite {
    Suite {
        name: suite_name(cluster),
        timestamp: at.to_string(),
        counts: [1, 0, 1, 0],
        cases: format!(
            "    <testcase name=\"look\" classname=\"{}\">\n      <error message=\"{}\"/>\n    </testcase>\n",
            xml(cluster),
            xml(why)
        ),
    }
}

fn suite(drift: &Drift) -> Suite {
    let counts = [
        drift.checks.len(),
        count_checks(drift, |outcome| *outcome == Outcome::Found),
        drift.unknown().count(),
        count_checks(drift, |outcome| matches!(outcome, Outcome::Ignored | Outcome::NotMade { .. }))
            - drift.unknown().count(),
    ];
    let mut out = String::new();
    for result in &drift.checks {
        let class = match &result.member {
            Some(member) => format!("{}.{member}", drift.cluster),
            None => drift.cluster.to_string(),
        };
        let head = format!("    <testcase name=\"{}\" classname=\"{}\"", result.check.name(), xml(&class));
        match &result.outcome {
            Outcome::Holds => out.push_str(&format!("{head}/>\n")),
            Outcome::Ignored => {
                out.push_str(&format!("{head}><skipped message=\"ignored in the spec\"/></testcase>\n"))
            }
            Outcome::NotMade { why } => {
                let element = if result.unknown { "error" } else { "skipped" };
                out.push_str(&format!("{head}><{element} message=\"{}\"/></testcase>\n", xml(why)));
            }
            Outcome::Found => {
                let is_own = |finding: &&Finding| finding.rule == result.check && finding.member == result.member;
                out.push_str(&format!("{head}>\n"));
                // Merge the findings into one failure, because JUnit readers show only the first failure of a test
                // case.
                let own: Vec<&Finding> = drift.findings.iter().filter(is_own).collect();
                let message = own.iter().map(|finding| finding.observed.as_str()).collect::<Vec<_>>().join("; ");
                let severity = own.first().map_or("", |finding| finding.severity().word());
                out.push_str(&format!("      <failure message=\"{}\" type=\"{severity}\">", xml(&message)));
                let details = own.iter().map(|finding| {
                    format!(
                        "declared: {}\nfound: {}\nfix: {}\n",
                        escape(&finding.expected),
                        escape(&finding.observed),
                        escape(&finding.joined_fix().to_plain_text())
                    )
                });
                out.push_str(&xml_lines(&details.collect::<Vec<_>>().join("\n")));
                out.push_str("</failure>\n    </testcase>\n");
            }
        }
    }
    Suite { name: suite_name(drift.cluster.as_str()), timestamp: drift.looked_at.to_string(), counts, cases: out }
}

/// Escapes one line for an attribute or an element. Control characters, which XML cannot represent, are made visible.
fn xml(text: &str) -> String {
    xml_lines(&escape(text))
}

/// Escapes XML in text whose control characters are already escaped.
pub(super) fn xml_lines(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&apos;"),
            // Not valid XML characters.
            '\u{fffe}' | '\u{ffff}' => out.extend(c.escape_unicode()),
            c => out.push(c),
        }
    }
    out
}
