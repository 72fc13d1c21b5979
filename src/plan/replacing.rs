//! Replacing: is the data of the whole cluster being replaced? The notes beside the data directories say so. Only what
//! began it may go on.

use crate::observe::inventory::{Inventory, MemberView, RollbackPointFacts};
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::{Action, Plan, REPLACEMENT_FORMAT, Refusal, Replacement, ReplacementKind, ReplacementPhase};
use crate::plan::rollback::has_process;
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::units::MemberName;

/// What the notes on the hosts say, together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notes {
    None,
    /// With the phase that all hosts have reached at least.
    One(Box<Replacement>),
    /// Notes that cannot be acted on: one sentence each.
    Wrong(Vec<String>),
}

/// Reads the notes. They came from hosts: whatever does not fit is told, and nothing is guessed.
pub fn notes(inventory: &Inventory) -> Notes {
    let mut found: Vec<(&MemberView, Replacement)> = Vec::new();
    let mut wrong = Vec::new();
    for view in &inventory.members {
        let Some(text) = text(view) else { continue };
        match serde_json::from_str::<Replacement>(text) {
            Ok(note) if note.format == REPLACEMENT_FORMAT && note.id.is_some() => found.push((view, note)),
            Ok(note) => wrong.push(format!("the note on {} has format {}", view.name, note.format)),
            Err(error) => wrong.push(format!("the note on {} cannot be read: {error}", view.name)),
        }
    }
    let Some((first, note)) = found.first() else {
        return if wrong.is_empty() { Notes::None } else { Notes::Wrong(wrong) };
    };
    // A phase is told to all hosts before anything of it is done.
    let phase = found.iter().map(|(_, note)| note.phase).min().unwrap_or(note.phase);
    for (view, other) in &found {
        if (Replacement { phase, ..other.clone() }) != (Replacement { phase, ..note.clone() }) {
            wrong.push(format!("the notes on {} and {} speak of two different replacements", first.name, view.name));
        }
    }
    if wrong.is_empty() { Notes::One(Box::new(Replacement { phase, ..note.clone() })) } else { Notes::Wrong(wrong) }
}

fn text(view: &MemberView) -> Option<&str> {
    let host = view.host.known()?;
    let data = host.member.as_ref().map(|facts| &facts.data_dir).or(host.data_without_member.as_ref())?;
    data.replacing.as_deref()
}

/// Whether the member was started since the note was written, also where it is down again.
pub fn has_run_since(survey: &Survey<'_>, name: &MemberName) -> bool {
    let ran = |member: &Surveyed<'_>| member.facts().is_some_and(|facts| facts.data_dir.ran_since);
    has_process(survey, name) || survey.member(name).is_some_and(ran)
}

/// Whether so many have run since that they may have held a quorum, and acknowledged what clients wrote.
pub fn may_have_served(survey: &Survey<'_>) -> bool {
    survey.members.iter().filter(|member| has_run_since(survey, &member.view.name)).count() >= survey.quorum()
}

/// Why members may not have the data any more that they had before; `None`: no data was moved, and no rollback point given up.
pub fn why_touched(survey: &Survey<'_>, note: &Replacement) -> Option<String> {
    let id = note.id.as_deref().unwrap_or("?");
    if note.phase != ReplacementPhase::Replacing {
        return Some(format!("run {id} has replaced the data of all members"));
    }
    if let Some(over) = &note.over {
        return Some(format!("run {over} had replaced data of members already when run {id} was begun in its stead"));
    }
    note.members.iter().find_map(|(name, planned)| {
        let member = survey.member(name)?;
        if let Standing::HostUnknown { why } = member.standing {
            return Some(format!("{name} cannot be looked at: {why}"));
        }
        let data = member.facts().map(|facts| &facts.data_dir);
        if !planned.was_empty && !data.is_some_and(|data| data.has_member) {
            return Some(format!("the data of {name} is not there (is its disk mounted?): {}", planned.data_dir));
        }
        let given_up = data?.rollback_points.iter().filter_map(|point| point.given_up.as_deref());
        let is_replaced = data?.set_aside.iter().map(String::as_str).chain(given_up).any(|run| run == id);
        is_replaced.then(|| format!("run {id} has replaced data of members already"))
    })
}

/// Why nothing else may be done to this cluster, if so.
pub fn refusals(inventory: &Inventory) -> Vec<Refusal> {
    let mut findings = Findings::default();
    match notes(inventory) {
        Notes::None => {}
        Notes::One(note) => refuse_under_way(inventory, &note, &mut findings),
        Notes::Wrong(why) => refuse_wrong(&why, &mut findings),
    }
    findings.refusals
}

/// For a saved plan: what is under way on the hosts that it was not made to finish.
pub fn differs(saved: &Plan, inventory: &Inventory) -> Option<String> {
    let begun = saved.replacement().or_else(|| saved.readding()).and_then(|replacement| replacement.id.as_ref());
    let given_up = saved.steps().find_map(|step| match &step.action {
        Action::EndReplacement { gives_up, .. } => gives_up.as_ref(),
        _ => None,
    });
    let finishes = begun.or(given_up);
    if let Some(differs) = saved
        .replacement()
        .filter(|replacement| replacement.id.is_none())
        .and_then(|replacement| points_differ(replacement, inventory))
    {
        return Some(differs);
    }
    match notes(inventory) {
        Notes::None => finishes.map(|id| format!("the replacement {id}, which it finishes, is no longer under way")),
        // What they may have taken in since was not known when that was made.
        Notes::One(note) if note.id.as_ref() == finishes => {
            let survey = Survey::of(inventory);
            if given_up.is_some()
                && let Some(touched) = why_touched(&survey, &note)
            {
                return Some(touched);
            }
            let is_told = saved.warnings.iter().any(|note| note.is(PlanRule::WritesLost));
            let loses = saved.steps().any(|step| matches!(step.action, Action::ReplaceData(_)));
            let is_unknown = note.kind == ReplacementKind::Rollback && loses && !is_told;
            (is_unknown && may_have_served(&survey))
                .then(|| "members were started since, and may have taken in writes".to_owned())
        }
        Notes::One(note) => Some(format!("{} is under way", called(&note))),
        Notes::Wrong(why) => Some(why.join("; ")),
    }
}

/// Points that were taken since hold more than those that it would put back; and those of a history that was given up are of no use
/// any more.
fn points_differ(planned: &Replacement, inventory: &Inventory) -> Option<String> {
    planned.members.iter().find_map(|(name, member)| {
        let copy = member.copy_of.as_ref()?;
        let data = &inventory.member(name)?.host.known()?.member.as_ref()?.data_dir;
        let Some(point) = data.rollback_points.iter().find(|point| point.path == copy.data) else {
            return Some(format!("the rollback point {} of {name} is not there any more", copy.data));
        };
        if let Some(run) = &point.given_up {
            return Some(format!("the rollback point {} of {name} is of what run {run} gave up", copy.data));
        }
        let is_new =
            |other: &&RollbackPointFacts| other.taken_at > point.taken_at && !member.given_up.contains(&other.path);
        let newer = data.rollback_points.iter().find(is_new)?;
        Some(format!("{name} has a newer rollback point, {}", newer.path))
    })
}

fn refuse_under_way(inventory: &Inventory, note: &Replacement, findings: &mut Findings) {
    let marked: Vec<&str> =
        inventory.members.iter().filter(|view| text(view).is_some()).map(|view| view.name.as_str()).collect();
    findings.refuse(
        PlanRule::ReplacementUnderWay,
        None,
        Words {
            seen: format!(
                "{} is under way, begun by run {}: there is a note beside the data of {}",
                called(note),
                note.id.as_deref().unwrap_or("?"),
                marked.join(", ")
            ),
            must: match note.kind {
                ReplacementKind::Rollback | ReplacementKind::Restore => {
                    "the data of all members is replaced before anything else is done: some have their new data, some may \
                     still have their old"
                }
                ReplacementKind::Readd => {
                    "the member has left the cluster, and joined it again, before anything else is done"
                }
            }
            .to_owned(),
            fix: format!("`{}` looks at what is there, and finishes it{}", note.command(), what_that_takes(note)),
        },
        None,
    );
}

fn what_that_takes(note: &Replacement) -> String {
    if note.kind != ReplacementKind::Restore {
        return String::new();
    }
    let without = match note.phase {
        ReplacementPhase::Replacing => "",
        ReplacementPhase::Starting | ReplacementPhase::Joining => {
            ". Where the backup is gone: the data of all members is in place, so remove the notes (the files that end in \
             .quorate-replacing) by hand, and `quorate apply` starts them"
        }
    };
    format!(", as long as version = \"{}\" is declared{without}", note.to)
}

/// For those that could finish one and cannot act on what they found.
pub fn refuse_wrong(why: &[String], findings: &mut Findings) {
    findings.refuse(
        PlanRule::ReplacementNote,
        None,
        Words {
            seen: why.join("; "),
            must: "the notes beside the data directories say, all alike, what is under way".to_owned(),
            // Notes differ where a restore was begun anew, and cut off while the hosts were told of it.
            fix:
                "use the quorate that began it; the notes are the files that end in .quorate-replacing. Or give it up: \
                  `quorate restore -anew BACKUP` moves aside whatever is there"
                    .to_owned(),
        },
        None,
    );
}

/// `a rollback to 3.1.20`.
pub fn called(note: &Replacement) -> String {
    match note.kind {
        ReplacementKind::Rollback | ReplacementKind::Restore => format!("{} to {}", noun(note), note.to),
        ReplacementKind::Readd => {
            let member = note.members.keys().next().map_or("a member", |name| name.as_str());
            format!("the re-adding of {member}, back to {},", note.to)
        }
    }
}

/// `a rollback`, `a restore`.
pub fn noun(note: &Replacement) -> &'static str {
    match note.kind {
        ReplacementKind::Rollback => "a rollback",
        ReplacementKind::Restore => "a restore",
        ReplacementKind::Readd => "the re-adding of a member",
    }
}
