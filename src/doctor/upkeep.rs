//! Findings about what will hurt later: no compaction, a release with a defect, and no recent backup.

use std::collections::BTreeSet;

use super::{DoctorFinding, DoctorInput};
use crate::diff::tls;
use crate::drift::memory::format_duration;
use crate::facts::inventory::KeyUsage;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::catalogue::{DoctorCheck, DoctorSeverity};
use crate::health::causes::{Cure, CureStep};
use crate::health::exposure::Exposure;
use crate::health::pods::crowded_node;
use crate::knowledge::{Defect, Weight};
use crate::spec::model::ExposurePolicy;
use crate::units::{Age, HostAction, Problem, SpecEdit, Version, quorate};

const RETENTION: &str = "auto-compaction-retention";
const DEFAULT_BACKUP_AGE: Age = Age::from_days(1);

pub(super) fn findings(input: &DoctorInput<'_>, survey: &Survey<'_>, keys: Option<&KeyUsage>) -> Vec<DoctorFinding> {
    let versions: BTreeSet<&Version> = survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).collect();
    // The finding about exposure lists those that lose data, unless they rule the release out.
    let has_own_finding = |defect: &&Defect| {
        defect.weight == Weight::Refuse || !input.knowledge.flaws().iter().any(|flaw| flaw.fact == defect.fact)
    };
    let defects = versions.into_iter().flat_map(|version| {
        input.knowledge.defects(version).filter(has_own_finding).map(move |found| defect(input, version, found))
    });
    let compaction = auto_compaction(input, keys).map(|cure| {
        DoctorFinding::new(
            DoctorCheck::AutoCompaction,
            "the history is never compacted, unless a client does it",
            format!("{RETENTION} is not set"),
            "set, or the database grows until it reaches its quota",
            vec![cure],
        )
    });
    defects.chain(compaction).chain(backup(input)).chain(placement(survey)).collect()
}

/// Finds the members whose own certificate names a user.
pub(super) fn gateway_users(input: &DoctorInput<'_>, survey: &Survey<'_>) -> Option<DoctorFinding> {
    let users = &input.after.auth.as_ref()?.known()?.accounts.users;
    let user_of = |member: &SurveyedMember<'_>| {
        let (facts, etcd) = member.facts().zip(member.etcd())?;
        let is_exposed =
            tls::is_on(facts, "client-cert-auth") && input.knowledge.lends_certificate_to_gateway(&etcd.server_version);
        let certificate =
            facts.certificates.iter().find(|certificate| is_exposed && certificate.option == "cert-file")?;
        let name = certificate.subject.split(", ").find_map(|part| part.strip_prefix("CN="))?;
        users.contains_key(name).then(|| name.to_owned())
    };
    let names: BTreeSet<String> = survey.members.iter().filter_map(user_of).collect();
    let members = survey.names_where(|member| user_of(member).is_some());
    let text = "give the member a certificate with another common name, or delete that user";
    let finding = DoctorFinding::new(
        DoctorCheck::GatewayUser,
        "any client of the JSON gateway can act as the user that a member's certificate names",
        format!("there is a user {}", crate::units::listed(&names)),
        "no user has the common name of a member's certificate",
        vec![Cure::of([CureStep::on_hosts(HostAction::UseOwnTool, &members, text)])],
    );
    (!members.is_empty()).then_some(DoctorFinding { members, ..finding })
}

fn placement(survey: &Survey<'_>) -> Option<DoctorFinding> {
    let node = crowded_node(survey)?;
    let text = "add a pod anti-affinity on kubernetes.io/hostname, and move one pod at a time, with its volume";
    Some(DoctorFinding {
        check: DoctorCheck::NodesSpread,
        severity: DoctorCheck::NodesSpread.severity(),
        summary: format!("the cluster loses its quorum if node {} fails", node.name),
        measured: format!("{} of {} voters are on it", node.members.len(), survey.voters()),
        threshold: format!("at least {} on other nodes", survey.quorum()),
        cures: vec![Cure::of([CureStep::on_hosts(HostAction::UseOwnTool, &node.members, text)])],
        members: node.members,
    })
}

/// Returns the cure that turns compaction on, unless it is on, or Kubernetes does it.
pub(super) fn auto_compaction(input: &DoctorInput<'_>, keys: Option<&KeyUsage>) -> Option<Cure> {
    let is_off = |member: &SurveyedMember<'_>| {
        let Some((facts, etcd)) = member.facts().zip(member.etcd()) else { return false };
        let is_zero = facts.option(RETENTION).is_none_or(|it| !it.value.contains(|c: char| ('1'..='9').contains(&c)));
        is_zero && !facts.is_guessed(RETENTION) && input.knowledge.has_flag(RETENTION, &etcd.server_version)
    };
    let is_needed =
        Survey::from_inventory(input.after).members.iter().any(is_off) && !keys.is_some_and(|it| it.is_kubernetes);
    // A bare number means hours in every version.
    let steps = [CureStep::settings(input.cluster, &[(RETENTION, "1")]), CureStep::apply([])];
    is_needed.then(|| Cure::of(steps).when("to keep one hour of history"))
}

fn upgrade_to(version: &Version) -> Cure {
    let text = format!("set version = \"{version}\"");
    Cure::of([
        CureStep::edit(SpecEdit::SetVersion, None, &[("version", &version.to_string())], text),
        CureStep::apply([]),
    ])
}

pub(super) fn exposure(input: &DoctorInput<'_>, exposure: &Exposure) -> Option<DoctorFinding> {
    let check = DoctorCheck::ReleaseExposure;
    if input.policy.ignore.contains(check.name()) {
        return None;
    }
    let Problem { observed, expected, .. } = exposure.problem()?;
    let severity = match input.policy.releases {
        ExposurePolicy::Advise => check.severity(),
        ExposurePolicy::Warn => DoctorSeverity::Warning,
    };
    let summary = "the release exposes the cluster to known flaws";
    let cures = exposure.supported.as_ref().or(exposure.patch.as_ref()).map(upgrade_to).into_iter().collect();
    Some(DoctorFinding { severity, ..DoctorFinding::new(check, summary, observed, expected, cures) })
}

fn defect(input: &DoctorInput<'_>, version: &Version, defect: &Defect) -> DoctorFinding {
    let fixed = input.knowledge.latest(version.minor()).unwrap_or(&defect.use_instead);
    let check = DoctorCheck::KnownDefect;
    let severity = if defect.weight == Weight::Refuse { DoctorSeverity::Warning } else { check.severity() };
    let summary = format!("etcd {version} has a known defect ({})", defect.fact.name);
    let threshold = format!("{} or later", defect.use_instead);
    let finding = DoctorFinding::new(check, summary, defect.fact.what.clone(), threshold, vec![upgrade_to(fixed)]);
    DoctorFinding { severity, ..finding }
}

/// It is only advice, unless the spec requires backups: another tool may take them.
fn backup(input: &DoctorInput<'_>) -> Option<DoctorFinding> {
    let max_age = input.policy.backup.unwrap_or(DEFAULT_BACKUP_AGE);
    let check = DoctorCheck::BackupRecent;
    if input.policy.ignore.contains(check.name()) {
        return None;
    }
    let measured = match input.newest_backup.as_ref().ok()? {
        None => "Quorate has none of this cluster".to_owned(),
        Some(backup) => match backup.age(input.now) {
            Some(age) if age <= max_age.duration() => return None,
            Some(age) => format!("the newest, {}, is {} old", backup.id, format_duration(age)),
            None => format!("the newest, {}, is dated in the future", backup.id),
        },
    };
    let severity = if input.policy.backup.is_some() { DoctorSeverity::Warning } else { check.severity() };
    let threshold = format!("at most {max_age} old");
    let cures = vec![Cure::of([CureStep::command(quorate!("backup"))])];
    Some(DoctorFinding {
        severity,
        ..DoctorFinding::new(check, "there is no recent backup", measured, threshold, cures)
    })
}
