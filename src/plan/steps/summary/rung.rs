//! Builds a rung with its descriptions: the point of no return, the effect on clients, and the advisories.

use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::{MixedRollback, RollbackMethod, Rung as KnownRung};
use crate::plan::base::findings::names_with_verb;
use crate::plan::base::hold;
use crate::plan::base::input::Input;
use crate::plan::base::transition::{Direction, Transition};
use crate::plan::model::{NoReturn, Note, Rung, Step};
use crate::plan::preconditions::checks::{hosts, requirements};
use crate::plan::rules::PlanRule;
use crate::plan::steps::summary::clients;
use crate::spec::model::{HoldPoint, Toggle};
use crate::units::{MemberName, quorate};

/// Builds the rung for these steps, with its point of no return, client notes and advisories.
pub fn build(input: &Input<'_>, survey: &Survey<'_>, path: &Transition, steps: Vec<Step>) -> Rung {
    let known = if path.is_rung() { path.rung(input.knowledge) } else { None };
    let from = path.live_minor();
    // Advisories describe the upgrade, so they do not apply to a downgrade, which reverts those changes.
    let upgrade = if path.is_downgrade() { None } else { known };
    let mut advisories = upgrade.map_or_else(Vec::new, |rung| {
        rung.advisories_for(&path.to)
            .map(|advisory| Note::of_fact(&advisory.fact, advisory.fact.what.as_str()))
            .chain(requirements::general_changes(rung, path, survey))
            .collect()
    });
    let hold = input.cluster.rollout.hold_before.filter(|point| *point == HoldPoint::NoReturn);
    if known.is_none() && !path.left.is_empty() && hold.is_some() {
        let text = format!(
            "hold_before has no effect here: a change within {from} has no point of no return, so the run does not \
             pause"
        );
        advisories.push(Note::warning(PlanRule::NothingToHoldBefore, text));
    }
    let no_return = if path.left.is_empty() {
        None
    } else {
        known.map(|rung| NoReturn {
        before_last_member: true,
        up_to_there: match rung.rollback.mixed {
            MixedRollback::SwapBinary if path.is_downgrade() => {
                let cancels = match rung.compatibility_option() {
                    Some(_) => "",
                    None => "this cancels the downgrade (etcd's `downgrade cancel`), and ",
                };
                format!(
                    "declare version = \"{}\" and apply: {cancels}the {from} binaries kept on the hosts are swapped \
                     back one at a time; no data is lost",
                    path.from
                )
            }
            MixedRollback::SwapBinary => {
                format!("each member can be rolled back to the {from} binary kept on its host; no data is lost")
            }
            MixedRollback::RemoveAndReadd => format!(
                "a member that has run {} must be re-added to return to {from}: it leaves the cluster, its data \
                 directory is moved aside, and it rejoins empty with its {from} binary and a new ID, then copies \
                 all data from the others. {} does this one member at a time, while all others are healthy; no \
                 data is lost. This is not possible for the last member: once it is removed, all others run {} \
                 and the cluster version advances",
                path.to.minor(),
                quorate!("rollback"),
                path.to.minor()
            ),
        },
        after: match path.direction {
            Direction::Up => after_completion(
                &rung.rollback.after_completion,
                hosts::takes_rollback_points(input.cluster, survey, path),
                &without_point(survey, path),
            ),
            Direction::Down => format!("a regular upgrade to {from}; no data is lost"),
        },
        source: rollback_source(rung, path),
        hold,
        goes_on: hold.and_then(|_| hold::skip_reason(input.held, survey, path, &steps)),
    })
    };
    let mut clients = clients::notes(input, &path.from, &steps);
    if path.is_downgrade() {
        clients.push(format!("features added in {from} are unavailable as soon as the downgrade is enabled"));
    }
    Rung { from: Some(from), to: path.to.minor(), steps, no_return, clients, advisories }
}

fn rollback_source(rung: &KnownRung, path: &Transition) -> String {
    let fact = match &rung.downgrade {
        Some(downgrade) if path.is_downgrade() => &downgrade.fact,
        _ => &rung.rollback.fact,
    };
    fact.sources.first().map(ToString::to_string).unwrap_or_default()
}

/// Returns the upgraded members that have no rollback point, because they were not upgraded by quorate.
fn without_point(survey: &Survey<'_>, path: &Transition) -> Vec<MemberName> {
    let done = survey.members.iter().filter(|member| !path.left.contains(&member.view.name));
    let has_point = |member: &&SurveyedMember<'_>| {
        let points = member.facts().map(|facts| facts.data_dir.rollback_points.as_slice()).unwrap_or_default();
        points.iter().any(|point| point.version == path.from && point.given_up.is_none())
    };
    done.filter(|member| !has_point(member)).map(|member| member.view.name.clone()).collect()
}

fn after_completion(paths: &[RollbackMethod], rollback_points: Toggle, without_point: &[MemberName]) -> String {
    let has_points = rollback_points == Toggle::On && without_point.is_empty();
    let missing_points = if rollback_points == Toggle::On && !without_point.is_empty() {
        format!(
            ". Rollback points cannot be used, because every member needs one and {} upgraded without one",
            names_with_verb(without_point, "was", "were")
        )
    } else {
        String::new()
    };
    let paths: Vec<&str> = paths
        .iter()
        .filter(|path| has_points || !matches!(path, RollbackMethod::RollbackPoints))
        .map(|path| match path {
            RollbackMethod::DowngradeApi => "a downgrade (nothing is lost)",
            RollbackMethod::NextVersionCompatible => {
                "a downgrade with rewritten options (no key is lost, but users must be deleted)"
            }
            RollbackMethod::RollbackPoints => "the rollback points of all members (later writes are lost)",
            RollbackMethod::Restore => "a restore of the backup (later writes are lost)",
        })
        .collect();
    format!("only {}{missing_points}", paths.join("; or "))
}
