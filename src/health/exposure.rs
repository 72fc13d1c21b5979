//! Finds the known flaws of a cluster's releases that apply to the way it is set up.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::NotMade;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::{Flaw, FlawCondition, FlawKind, Knowledge, Support};
use crate::units::{Minor, Problem, Timestamp, Version, listed};

const MAX_AGE_OF_FACTS: jiff::SignedDuration = jiff::SignedDuration::from_hours(183 * 24);

/// What the members' releases expose the cluster to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Exposure {
    /// The security advisories and data-loss defects that apply.
    pub flaws: Vec<ApplicableFlaw>,
    /// The lowest minor version of a member, if it no longer gets fixes.
    pub end_of_life: Option<Minor>,
    /// The patch to declare, if the latest one of the declared minor version fixes any of the flaws.
    pub patch: Option<Version>,
    /// The nearest supported release, if the minor version is end-of-life.
    pub supported: Option<Version>,
    /// The flaws that apply, and that the advised release has too. They are not in `flaws`, and never count as drift.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unfixed: Vec<UnfixedFlaw>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct UnfixedFlaw {
    #[serde(flatten)]
    pub flaw: ApplicableFlaw,
    /// The first later minor version without it, if there is one.
    pub fixed_in: Option<Minor>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ApplicableFlaw {
    /// Its name for `quorate explain`.
    pub name: String,
    pub kind: FlawKind,
    pub what: String,
    /// False if its condition could not be checked, as with the options of an external cluster.
    pub certain: bool,
}

impl Exposure {
    pub fn find(declared: &Version, survey: &Survey<'_>, knowledge: &Knowledge) -> Result<Self, NotMade> {
        let versions: BTreeSet<&Version> = survey.members.iter().filter_map(version_of).collect();
        let (Some(oldest), Some(newest)) = (versions.first(), versions.last()) else {
            return Err(NotMade::unknown("no member's version is known"));
        };
        let line_of = |version: &Version| {
            let line = knowledge.line(version.minor()).filter(|line| line.support != Support::PreRelease);
            line.ok_or_else(|| NotMade::unknown(format!("quorate knows no release of etcd {}", version.minor())))
        };
        // The advice must not lead to an older release than a member runs, or than the spec already declares.
        let newest = if line_of(declared).is_ok() { declared.max(newest) } else { newest };
        let oldest_line = line_of(oldest)?;
        let newest_line = line_of(newest)?;
        let patch = (&newest_line.latest).max(newest);
        let supported = knowledge.supported_lines().find(|line| line.minor >= newest_line.minor);
        let is_end_of_life = oldest_line.support == Support::EndOfLife;
        let supported = if is_end_of_life { supported.map(|line| (&line.latest).max(newest).clone()) } else { None };
        let advised = supported.as_ref().unwrap_or(patch);
        let mut flaws = Vec::new();
        let mut unfixed = Vec::new();
        for known in knowledge.flaws() {
            let Some(flaw) = applicable(known, survey) else { continue };
            if known.versions.contains(advised) {
                let mut later = knowledge.supported_lines().filter(|line| line.minor > advised.minor());
                let fixed_in = later.find(|line| !known.versions.contains(&line.latest)).map(|line| line.minor);
                unfixed.push(UnfixedFlaw { flaw, fixed_in });
            } else {
                flaws.push(flaw);
            }
        }
        Ok(Self {
            flaws,
            end_of_life: is_end_of_life.then_some(oldest_line.minor),
            patch: (!fixed_by(patch, survey, knowledge).is_empty()).then(|| patch.clone()),
            supported,
            unfixed,
        })
    }

    pub fn is_none(&self) -> bool {
        self.flaws.is_empty() && self.end_of_life.is_none()
    }

    pub fn count(&self, kind: FlawKind) -> usize {
        self.flaws.iter().filter(|flaw| flaw.kind == kind).count()
    }

    /// Describes all of it as one problem, or returns `None` if the cluster is not exposed.
    pub fn problem(&self) -> Option<Problem> {
        if self.is_none() {
            return None;
        }
        let mut parts = Vec::from_iter(self.end_of_life.map(|minor| format!("etcd {minor} is end-of-life")));
        for (kind, title) in [(FlawKind::Security, "security advisories"), (FlawKind::DataLoss, "data-loss defects")] {
            let labels: Vec<String> =
                self.flaws.iter().filter(|flaw| flaw.kind == kind).map(ApplicableFlaw::label).collect();
            if !labels.is_empty() {
                parts.push(format!("{title}: {}", listed(labels.iter())));
            }
        }
        let expected = "a supported release without security advisories or data-loss defects";
        Some(Problem::new(expected, parts.join("; ")).fix(self.hint()))
    }

    pub fn hint(&self) -> String {
        match (&self.supported, &self.patch) {
            (Some(supported), Some(patch)) if supported != patch => format!(
                "declare version = \"{supported}\" and apply. Until then, {patch} has the last fixes of {}",
                patch.minor()
            ),
            (Some(version), _) | (None, Some(version)) => format!("declare version = \"{version}\" and apply"),
            (None, None) => "no release of this minor version has a fix yet".to_owned(),
        }
    }
}

impl ApplicableFlaw {
    pub fn label(&self) -> String {
        if self.certain { self.name.clone() } else { format!("{} (may apply)", self.name) }
    }
}

/// Finds why the known flaws may not be all. The facts are as old as the newest release that they list.
pub(crate) fn outdated_facts(survey: &Survey<'_>, knowledge: &Knowledge, now: Timestamp) -> Option<Problem> {
    let is_unknown = |version: &&Version| knowledge.latest(version.minor()).is_none_or(|latest| *version > latest);
    let observed = match survey.members.iter().filter_map(version_of).find(is_unknown) {
        Some(version) => format!("a member runs etcd {version}, whose flaws this version of quorate does not know"),
        None => {
            let date =
                knowledge.newest_release_date().filter(|date| now.date().duration_since(*date) > MAX_AGE_OF_FACTS)?;
            format!("quorate knows no release or flaw of etcd after {date}")
        }
    };
    Some(
        Problem::new("current facts about etcd's releases", observed)
            .fix("update quorate, or read etcd's security advisories"),
    )
}

/// Returns the flaws that apply now, and that `release` does not have.
pub(crate) fn fixed_by(release: &Version, survey: &Survey<'_>, knowledge: &Knowledge) -> Vec<ApplicableFlaw> {
    let absent = knowledge.flaws().iter().filter(|flaw| !flaw.versions.contains(release));
    absent.filter_map(|flaw| applicable(flaw, survey)).collect()
}

/// A member that is down counts with the release that it would start on.
pub fn version_of<'a>(member: &SurveyedMember<'a>) -> Option<&'a Version> {
    member.etcd().map(|etcd| &etcd.server_version).or_else(|| member.facts()?.binary.version.as_ref())
}

fn applicable(flaw: &Flaw, survey: &Survey<'_>) -> Option<ApplicableFlaw> {
    let has_flaw = |member: &&SurveyedMember<'_>| version_of(member).is_some_and(|own| flaw.versions.contains(own));
    let affected = survey.members.iter().filter(has_flaw);
    let met: Vec<Option<bool>> = affected.map(|member| is_met(&flaw.condition, member, survey)).collect();
    met.iter().any(|is_met| *is_met != Some(false)).then(|| ApplicableFlaw {
        name: flaw.fact.name.clone(),
        kind: flaw.kind,
        what: flaw.fact.what.clone(),
        certain: met.contains(&Some(true)),
    })
}

/// Returns `None` if the observation does not show it.
pub(crate) fn is_met(condition: &FlawCondition, member: &SurveyedMember<'_>, survey: &Survey<'_>) -> Option<bool> {
    let member_list = || survey.serving().next().map(|(_, etcd)| &etcd.members);
    let value_of = |name: &str| Some(member.facts()?.option(name)?.value.as_str());
    match condition {
        FlawCondition::Always => Some(true),
        // The users of the v2 API are others.
        FlawCondition::Auth if version_of(member).is_some_and(|version| version.minor().major() < 3) => Some(false),
        FlawCondition::Auth => survey.serving().find_map(|(_, etcd)| etcd.auth_enabled),
        FlawCondition::OneMember => Some(member_list()?.iter().filter(|entry| !entry.is_learner).count() == 1),
        FlawCondition::Tls => {
            let listening = ["listen-client-urls", "listen-peer-urls"].into_iter().filter_map(value_of);
            let entries = member_list().into_iter().flat_map(|list| list.iter());
            let advertised = entries.flat_map(|entry| entry.peer_urls.iter().chain(&entry.client_urls));
            Some(listening.chain(advertised.map(String::as_str)).any(|urls| urls.contains("https://")))
        }
        FlawCondition::DefaultCiphers => {
            Some(is_met(&FlawCondition::Tls, member, survey)? && value_of("cipher-suites").is_none_or(str::is_empty))
        }
        FlawCondition::Options(names) => {
            let is_set = |name: &String| value_of(name).is_some_and(|value| !value.is_empty());
            member.facts().map(|_| names.iter().all(is_set))
        }
    }
}
