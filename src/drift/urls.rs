//! Records whether a member's URLs match the spec, the member list and the other members.

use crate::diff::{Aspect, Diff, UrlChange};
use crate::drift::Check;
use crate::drift::judge::Judge;
use crate::facts::survey::SurveyedMember;

pub fn check(member: &SurveyedMember<'_>, diff: &Diff, judge: &mut Judge) {
    let compared = |aspect| diff.judged(aspect, Some(&member.view.name));
    judge.record(Check::PeerUrlListed, Some(member.view), compared(Aspect::ListedUrls));
    let problems = |aspect| compared(aspect).unwrap_or_default();
    // The values of a later change depend on the earlier ones.
    let mut changes = UrlChange::ALL.into_iter().map(|change| problems(Aspect::Urls(change)));
    let mut found = changes.find(|found| !found.is_empty()).unwrap_or_default();
    found.extend([Aspect::FixedUrls, Aspect::TlsAgreement, Aspect::UnusedAddress].into_iter().flat_map(problems));
    let judged = if found.is_empty() { compared(Aspect::FixedUrls) } else { Ok(found) };
    judge.record(Check::UrlsAsDeclared, Some(member.view), judged);
}
