//! A rung with its words: where the point of no return is, what clients notice, what the advisories say.

use crate::knowledge::{MixedRollback, Rung as KnownRung, WayBack};
use crate::plan::Input;
use crate::plan::checks::findings::whom;
use crate::plan::checks::{hosts, requirements};
use crate::plan::model::{NoReturn, Note, Rung, Step};
use crate::plan::path::target::{Direction, Way};
use crate::plan::rules::PlanRule;
use crate::plan::summary::{clients, hold};
use crate::plan::survey::{Survey, Surveyed};
use crate::spec::model::{HoldPoint, Toggle};
use crate::units::{MemberName, Version};

/// The rung with its words: where the point of no return is, what clients notice, what the advisories say.
pub fn of(input: &Input<'_>, survey: &Survey<'_>, way: &Way, steps: Vec<Step>) -> Rung {
    let known = way.rung(input.knowledge).filter(|_| way.is_rung());
    let from = way.live_minor();
    // What a rung brings to clients, it takes away again on the way down.
    let mut advisories = known.filter(|_| !way.goes_down()).map_or_else(Vec::new, |rung| {
        rung.advisories_for(&way.to)
            .map(|advisory| Note {
                rule: advisory.fact.name.clone(),
                member: None,
                text: advisory.fact.what.clone(),
                source: advisory.fact.sources.first().map(ToString::to_string),
            })
            .chain(requirements::general_changes(rung, way, survey))
            .collect()
    });
    if known.is_none() && !way.left.is_empty() && input.cluster.rollout.hold_before.is_some() {
        advisories.push(Note {
            rule: PlanRule::NothingToHoldBefore.name().to_owned(),
            member: None,
            text: format!(
                "hold_before stops nothing here: within {from} there is no point of no return, so the run goes on to its end"
            ),
            source: None,
        });
    }
    let no_return = known.filter(|_| !way.left.is_empty()).map(|rung| NoReturn {
        before_last_member: true,
        up_to_there: match rung.rollback.mixed {
            MixedRollback::SwapBinary if way.goes_down() => {
                let cancels = match rung.borne_by() {
                    Some(_) => "",
                    None => "that cancels the downgrade (etcd's `downgrade cancel`), and ",
                };
                format!(
                    "declare version = \"{}\" and apply: {cancels}the {from} binaries, which are kept on their hosts, are put \
                     back one by one; nothing is lost",
                    way.from
                )
            }
            MixedRollback::SwapBinary => format!(
                "each member can be put back on its {from} binary, which is kept on its host; nothing is lost"
            ),
            MixedRollback::RemoveAndReadd => format!(
                "a member that has run {} goes back to {from} without its data: it leaves the cluster, its data directory is \
                 moved aside, and it joins again, empty, with its {from} binary, under a new id; it copies everything from \
                 the others. `quorate rollback` does that, one by one, with all others well; nothing is lost. The last \
                 member has no such way: with it taken off the list, all others run {}, and the cluster version moves",
                way.to.minor(),
                way.to.minor()
            ),
        },
        after: match way.direction {
            Direction::Up => after_completion(
                &rung.rollback.after_completion,
                hosts::takes_rollback_points(input.cluster, survey, way),
                &without_point(survey, way),
            ),
            Direction::Down => format!("an ordinary upgrade to {from}: nothing is lost"),
        },
        source: source_of_way_back(rung, way),
        hold: input.cluster.rollout.hold_before,
        goes_on: input
            .cluster
            .rollout
            .hold_before
            .and_then(|HoldPoint::NoReturn| hold::goes_on(input.held, survey, way, &steps)),
    });
    let mut clients = clients_of(input, &way.from, &steps);
    if way.goes_down() {
        clients.push(format!("what {from} brought is not there any more from the moment when etcd is told to go down"));
    }
    Rung { from: Some(from), to: way.to.minor(), steps, no_return, clients, advisories }
}

fn source_of_way_back(rung: &KnownRung, way: &Way) -> String {
    let fact =
        rung.downgrade.as_ref().filter(|_| way.goes_down()).map_or(&rung.rollback.fact, |downgrade| &downgrade.fact);
    fact.sources.first().map(ToString::to_string).unwrap_or_default()
}

/// Members that are done and have no copy of their data from before: somebody else upgraded them.
fn without_point(survey: &Survey<'_>, way: &Way) -> Vec<MemberName> {
    let done = survey.members.iter().filter(|member| !way.left.contains(&member.view.name));
    let has_point = |member: &&Surveyed<'_>| {
        let points = member.facts().map(|facts| facts.data_dir.rollback_points.as_slice()).unwrap_or_default();
        points.iter().any(|point| point.version == way.from && point.given_up.is_none())
    };
    done.filter(|member| !has_point(member)).map(|member| member.view.name.clone()).collect()
}

fn after_completion(ways: &[WayBack], rollback_points: Toggle, without_point: &[MemberName]) -> String {
    let has_points = rollback_points == Toggle::On && without_point.is_empty();
    let none_of = if rollback_points == Toggle::On && !without_point.is_empty() {
        format!(
            ". There is no way back by rollback points, which would have to be of all members: {} upgraded without one",
            whom(without_point, "was", "were")
        )
    } else {
        String::new()
    };
    let ways: Vec<&str> = ways
        .iter()
        .filter(|way| has_points || !matches!(way, WayBack::RollbackPoints))
        .map(|way| match way {
            WayBack::DowngradeApi => "the downgrade API",
            WayBack::NextVersionCompatible => "older binaries that accept the newer cluster version",
            WayBack::RollbackPoints => "the rollback points of all members together (writes since are lost)",
            WayBack::Restore => "a restore of the backup (writes since are lost)",
        })
        .collect();
    format!("only {}{none_of}", ways.join("; or "))
}

/// What clients notice when members that run `from` are stopped one by one.
pub fn clients_of(input: &Input<'_>, from: &Version, steps: &[Step]) -> Vec<String> {
    clients::notes(input, from, steps)
}
