//! Checks that a member that is created from the spec can talk to the existing ones. The spec may be ahead of them, or
//! behind.

use crate::diff::tls::Usage;
use crate::facts::inventory::MemberFacts;
use crate::facts::survey::SurveyedMember;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, Member};
use crate::units::Problem;

/// With either of these options, a member can dial a peer that uses TLS.
const PEER_CERTIFICATE: [&str; 2] = ["peer-cert-file", "peer-auto-tls"];
const EXPECTED: &str = "a new member and its peers must accept each other";

/// Refuses a spec that has gone back to a time before TLS. Returns whether the check passes.
pub fn check_not_dropped(
    cluster: &Cluster,
    new: &Member,
    peers: &[SurveyedMember<'_>],
    findings: &mut Findings,
) -> bool {
    let has_certificate =
        cluster.certificates.is_some() || PEER_CERTIFICATE.iter().any(|option| cluster.settings.contains_key(*option));
    let do_peers_use_tls = peers.iter().filter_map(SurveyedMember::facts).any(|facts| Usage::of(facts).has_peer_tls);
    if has_certificate || !do_peers_use_tls {
        return true;
    }
    findings.rule(PlanRule::MemberCanJoin).member(&new.name).refuse(
        Problem::observed(format!("the spec would create {} without TLS, but its peers use it", new.name))
            .expected(EXPECTED)
            .fix(
                "quorate cannot turn TLS off: declare the `certificates` block with `tls` again, or the \
                 certificate files in `settings`",
            ),
    );
    false
}

/// Refuses a spec whose TLS the existing members have yet to get. A restore changes no options, so it cannot give it to
/// them.
pub fn check_not_pending(cluster: &Cluster, new: &Member, peers: &[SurveyedMember<'_>], findings: &mut Findings) {
    let lacks_certificate = |facts: &MemberFacts| PEER_CERTIFICATE.iter().all(|option| facts.option(option).is_none());
    if cluster.peer_url(new).starts_with("https:")
        && peers.iter().filter_map(SurveyedMember::facts).any(lacks_certificate)
    {
        findings.rule(PlanRule::MemberCanJoin).member(&new.name).refuse(
            Problem::observed(format!(
                "the spec would create {} with TLS, but its peers have no certificates yet",
                new.name
            ))
            .expected(EXPECTED)
            .fix("restore with the spec from before TLS, and turn TLS on afterwards"),
        );
    }
}
