//! Parses the Markdown to check that untrusted text renders literally.

use insta::assert_snapshot;
use proptest::prelude::*;
use pulldown_cmark::{Event, Options, Parser, Tag};

use super::*;
use crate::units::escape::is_hidden;
use crate::view::fleet::Row;
use crate::view::testing::fixtures;
use crate::view::testing::hostile::{HOSTILE, hostile_everywhere, two_rung_upgrade};

fn parsed(markdown: &str) -> Vec<Event<'_>> {
    let options = Options::ENABLE_TABLES
        | Options::ENABLE_STRIKETHROUGH
        | Options::ENABLE_TASKLISTS
        | Options::ENABLE_GFM
        | Options::ENABLE_MATH
        | Options::ENABLE_FOOTNOTES;
    Parser::new_ext(markdown, options).collect()
}

/// Returns the rendered text, and fails if the Markdown produces anything but text.
fn shown(markdown: &str) -> String {
    let mut shown = String::new();
    for event in parsed(markdown) {
        match event {
            Event::Text(text) => shown.push_str(&text),
            Event::InlineHtml(html) if &*html == "<!-- -->" => {}
            Event::Start(Tag::Paragraph) | Event::End(_) => {}
            other => panic!("{markdown:?} becomes {other:?}"),
        }
    }
    shown
}

/// Checks the page's tags and table widths, and returns the rendered text.
fn check(markdown: &str) -> String {
    let mut open = Vec::new();
    let mut width = 0;
    let mut cells = 0;
    let mut shown = String::new();
    for event in parsed(markdown) {
        match event {
            Event::Html(html) | Event::InlineHtml(html) => match html.trim() {
                "<details>" => open.push("details"),
                "</details>" => assert_eq!(open.pop(), Some("details")),
                "<!-- -->" => {}
                line => assert!(line.starts_with("<summary>") && line.ends_with("</summary>"), "{line}"),
            },
            Event::Start(Tag::Table(columns)) => width = columns.len(),
            Event::Start(Tag::TableRow | Tag::TableHead) => cells = 0,
            Event::Start(Tag::TableCell) => cells += 1,
            Event::End(pulldown_cmark::TagEnd::TableRow) => assert_eq!(cells, width),
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => panic!("a link to {dest_url}"),
            Event::Start(Tag::Strikethrough | Tag::Emphasis) | Event::InlineMath(_) | Event::DisplayMath(_) => {
                panic!("unexpected formatting")
            }
            Event::Text(text) | Event::Code(text) => shown.push_str(&text),
            Event::End(_) => shown.push('\n'),
            _ => {}
        }
    }
    assert!(open.is_empty());
    assert!(!markdown.chars().any(|c| c != '\n' && is_hidden(c)));
    // The parser pads and cuts rows, so the cells are also counted in the source.
    for line in markdown.lines().filter(|line| line.starts_with("| ")) {
        let bars = line.replace("\\\\", "").replace("\\|", "").matches('|').count();
        assert!([4, 6].contains(&bars), "{line}");
    }
    shown
}

#[test]
fn an_upgrade_for_a_pull_request() {
    assert_snapshot!(plan_markdown(&fixtures::upgrade(), None));
}

#[test]
fn a_creation_for_a_pull_request() {
    assert_snapshot!(plan_markdown(&fixtures::creation(), None));
}

#[test]
fn a_rollback_for_a_pull_request() {
    assert_snapshot!(plan_markdown(&fixtures::whole_rollback(), None));
}

#[test]
fn nothing_to_do_for_a_pull_request() {
    assert_snapshot!(plan_markdown(&fixtures::nothing_to_do(), None));
}

#[test]
fn every_plan_is_well_formed_and_lists_its_steps_in_order() {
    use fixtures::{creation, mixed, paused_upgrade, upgrade, upgrade_with_settle, whole_rollback};
    for plan in [upgrade(), paused_upgrade(), upgrade_with_settle(), mixed(), creation(), whole_rollback()] {
        let shown = check(&plan_markdown(&plan, None));
        let mut rest = shown.as_str();
        for step in plan.steps() {
            let head = describe(&plan, &step.action).headline;
            let (_, after) = rest.split_once(&head).unwrap_or_else(|| panic!("{head}\nis not in\n{rest}"));
            rest = after;
        }
        for check in &plan.checks {
            assert!(shown.contains(&check.text), "{}", check.text);
        }
        for rung in &plan.rungs {
            assert!(rung.advisories.iter().all(|note| shown.contains(&note.observed)));
            if let Some(no_return) = &rung.no_return {
                assert!(shown.contains("Point of no return:") && shown.contains(&no_return.after));
            }
        }
    }
}

#[test]
fn later_rungs_are_marked_as_a_forecast() {
    let shown = check(&plan_markdown(&two_rung_upgrade(), None));
    assert!(shown.contains("stage 2 of 2: version 3.2.32 -> 3.3.27") && shown.contains(FORECAST_NOTE), "{shown}");
}

#[test]
fn a_long_upgrade_path_is_shortened_to_fit() {
    let mut plan = two_rung_upgrade();
    let rungs = plan.later.clone();
    for (times, kept, left_out) in [(3, "Client impact", "Step details"), (5, "Step details", "")] {
        while render(&plan, Detail::All).chars().count() <= MAX_CHARACTERS * times / 3 {
            plan.later.extend(rungs.clone());
        }
        let text = plan_markdown(&plan, None);
        let (now, later) = text.split_once("\n### ").unwrap();
        assert!(text.chars().count() <= MAX_CHARACTERS && now.contains("Step details"), "{}", text.chars().count());
        assert!(text.contains("GitHub's limit of 65,536 characters, so this is shortened"));
        assert!(times == 5 || (later.contains(kept) && !later.contains(left_out)), "{later}");
        check(&text);
    }
}

#[test]
fn the_diff_comes_before_the_fold_and_stays_when_many_plans_share_a_comment() {
    let plan = fixtures::upgrade();
    let alone = plan_markdown(&plan, None);
    let (visible, folded) = alone.split_once("<details>").unwrap();
    assert!(visible.contains("~ version") && !visible.contains("| # |") && folded.contains("| # |"), "{alone}");
    assert!(comment_on(&vec![plan; 20]).starts_with(visible));
}

fn comment_on(plans: &[Plan]) -> String {
    let rows: Vec<Row> = plans.iter().map(Row::of_plan).collect();
    let comment = fleet_plan_markdown(&plans.iter().collect::<Vec<_>>(), &rows);
    assert!(comment.chars().count() <= MAX_CHARACTERS);
    comment
}

#[test]
fn a_large_fleet_keeps_each_distinct_warning_or_says_that_some_are_missing() {
    let mut plans = vec![fixtures::upgrade(); 1000];
    let warn = |plan: &mut Plan, text: String| {
        plan.checks[0].outcome = CheckOutcome::Warning;
        plan.checks[0].text = text;
    };
    warn(&mut plans[999], "only in the last".to_owned());
    let comment = comment_on(&plans);
    for expected in ["only in the last", "~ version", "[!CAUTION]", "this is shortened"] {
        assert_eq!(comment.matches(expected).count(), 1, "{expected} in {comment}");
    }
    assert!(comment.contains("and 995 more") && !comment.contains("do not fit"), "{comment}");

    for (index, plan) in plans.iter_mut().enumerate() {
        warn(plan, format!("{index:0100}"));
    }
    assert!(comment_on(&plans).contains("do not fit"));
}

#[test]
fn hostile_texts_stay_texts() {
    for hostile in HOSTILE {
        let shown = shown(&text(hostile));
        assert_eq!(shown, escape(hostile).trim(), "{}", text(hostile));
        let page = plan_markdown(&hostile_everywhere(hostile), None);
        assert!(check(&page).contains(escape(hostile).trim()), "{page}");
    }
}

#[test]
fn mentions_and_references_are_not_linked() {
    assert_eq!(text("@acme/all: see #12, GH-1 and a@b.c"), "@<!-- -->acme/all: see #<!-- -->12, GH-1 and a@b.c");
    assert_eq!(text("hold_before, _x_ 1. a"), "hold_before, \\_x\\_ 1. a");
}

#[test]
fn a_unit_file_cannot_end_its_fence() {
    let mut page = Markdown::default();
    page.verbatim("[Unit]\n````\n</details>\n");
    assert_eq!(page.out, "`````text\n[Unit]\n````\n</details>\n`````\n\n");
}

proptest! {
    #[test]
    fn any_text_is_shown_as_it_is(any in "[ -~\\t\\n\u{1b}\u{202e}é]{0,40}") {
        let visible = escape(&any).trim().to_owned();
        // Markdown collapses runs of spaces.
        let words = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        prop_assert_eq!(words(&shown(&text(&any))), words(&visible));
        let row = format!("| a | b |\n| --- | --- |\n| {} | x |\n", text(&any));
        let cells = parsed(&row).iter().filter(|event| matches!(event, Event::Start(Tag::TableCell))).count();
        prop_assert_eq!(cells, 4);
    }
}
