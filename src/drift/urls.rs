//! Compares a member's URLs with the spec and with the member list.

use crate::drift::judge::Judge;
use crate::drift::{Check, Input};
use crate::facts::survey::SurveyedMember;
use crate::health::member::facts;
use crate::health::{Judged, NotMade, Problem, one};
use crate::plan::urls::{Locator, Stage, list};

pub fn check(input: &Input<'_>, member: &SurveyedMember<'_>, judge: &mut Judge) {
    let locator = Locator { cluster: input.cluster, inventory: input.inventory };
    judge.record(Check::PeerUrlListed, Some(member.view), listed(locator, member));
    let declared = facts(member).map(|facts| {
        let options = Stage::due(locator, member).take(1).flat_map(|stage| stage.options(locator, member));
        let finding = |(option, value): (String, String)| {
            let found = list::value(facts, &option)
                .map_or_else(|| format!("{option} is not set"), |own| format!("{option} = \"{own}\""));
            Problem::new(format!("{option} = \"{value}\""), found).about(option)
        };
        options.map(finding).collect()
    });
    judge.record(Check::UrlsAsDeclared, Some(member.view), declared);
}

fn listed(locator: Locator<'_>, member: &SurveyedMember<'_>) -> Judged {
    let entry = locator.entry(member).ok_or_else(|| NotMade::unknown("its entry in the member list is unknown"))?;
    let found = format!("the member list has {}", entry.peer_urls.join(", "));
    if !entry.peer_urls.is_empty() && entry.peer_urls.iter().all(|url| locator.is_unreachable(url)) {
        return one(Some(Problem::new("a peer URL that the other hosts can reach", found)));
    }
    let facts = facts(member)?;
    if facts.is_guessed(list::ADVERTISE_PEER) {
        return Err(NotMade::unknown("its options are unknown"));
    }
    let own = list::value(facts, list::ADVERTISE_PEER).map(|_| list::urls(facts, list::ADVERTISE_PEER));
    let differing = own.filter(|own| !list::are_same(own, &entry.peer_urls));
    one(differing.map(|own| Problem::new(format!("{}, as in its options", own.join(", ")), found)))
}
