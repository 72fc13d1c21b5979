//! Reports the programs that a plan has to trust without proof: those from a cache that cannot be checked, and those from a
//! host that would run on the controller outside a sandbox.

use std::collections::{BTreeMap, BTreeSet};

use crate::plan::base::draft::edit_steps;
use crate::plan::base::findings::Findings;
use crate::plan::base::releases::test_restore_versions;
use crate::plan::model::{Action, ClusterOp};
use crate::plan::model::{Note, Plan, Refusal};
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::spec::model::Verify;
use crate::units::{Problem, Version};

/// What is doubtful about the releases that were gathered.
#[derive(Debug, Default)]
pub(crate) struct Provenance {
    /// The cached releases that could not be checked against their declared checksums, by version and architecture.
    pub unproved: BTreeSet<(Version, String)>,
    /// The versions that only a host has supplied for the controller, and that have no complete sandbox there.
    pub exposed: BTreeMap<Version, SandboxGap>,
}

/// Why a sandbox is not complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SandboxGap {
    Unavailable,
    /// The release cannot listen on Unix sockets.
    NeedsLoopback,
    /// A clone needs a root directory of its own.
    NoMounts,
}

impl SandboxGap {
    fn describe(self) -> &'static str {
        match self {
            Self::Unavailable => {
                "with your files and network, because neither namespaces nor the Landlock of Linux 6.2 are available"
            }

            Self::NeedsLoopback => "with access to its network, because that version cannot listen on Unix sockets",
            Self::NoMounts => "with your files, because the clone cannot get a root directory of its own",
        }
    }
}

impl Provenance {
    /// Adds the warnings about the plan's releases and test restores.
    pub fn review(&self, cluster: &Cluster, plan: &mut Plan) -> Result<(), Vec<Refusal>> {
        let mut warnings = match self.check_runs(cluster, test_restore_versions(plan)) {
            // A backup that is verified by its hash is better than none.
            Err(refusals) if plan.kind.only_reads() && !cluster.requires_sandbox => skip_test_restore(plan, &refusals),
            checked => checked?,
        };
        let unproved =
            plan.releases.iter().filter(|pin| self.unproved.contains(&(pin.version.clone(), pin.arch.clone())));
        warnings.extend(unproved.map(|pin| warn_unproved(&pin.version)));
        add_warnings(plan, warnings);
        Ok(())
    }

    /// Returns the warnings about running these versions on the controller, or refuses if the spec forbids that.
    pub fn check_runs<'a>(
        &self,
        cluster: &Cluster,
        versions: impl IntoIterator<Item = &'a Version>,
    ) -> Result<Vec<Note>, Vec<Refusal>> {
        let mut findings = Findings::default();
        for version in versions {
            let Some(gap) = self.exposed.get(version) else { continue };
            let text = format!("etcd {version} from a host's image runs on this machine {}", gap.describe());
            let violation = findings.rule(PlanRule::HostPrograms);
            if cluster.requires_sandbox {
                violation.refuse(Problem::observed(text).expected("the spec sets require_sandbox = true"));
            } else if !cluster.allows_no_sandbox {
                violation.refuse(
                    Problem::observed(text).expected("a program from a host must not reach your files or services"),
                );
            } else {
                violation.warn(text);
            }
        }
        findings.stop_if_refused()?;
        Ok(findings.warnings)
    }
}

fn skip_test_restore(plan: &mut Plan, refusals: &[Refusal]) -> Vec<Note> {
    edit_steps(plan, |step| {
        if let Action::Cluster(ClusterOp::Backup(backup)) = &mut step.action {
            backup.verify = Verify::Hash;
        }
        true
    });
    let warning = |refusal: &Refusal| {
        let text = format!("the backup is only verified by its hash. In a test restore, {}", refusal.observed);
        Note::warning(PlanRule::HostPrograms, Problem::observed(text).fix(refusal.joined_fix()))
    };
    refusals.iter().map(warning).collect()
}

pub(crate) fn warn_unproved(version: &Version) -> Note {
    let text = format!(
        "etcd {version} is taken from the cache on trust, because its source cannot be reached to check it against its \
         checksum"
    );
    Note::warning(PlanRule::ReleaseChecksum, text)
}

/// Adds those that the plan does not have yet.
pub(crate) fn add_warnings(plan: &mut Plan, warnings: Vec<Note>) {
    for warning in warnings {
        if !plan.warnings.contains(&warning) {
            plan.warnings.push(warning);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::tests::builders::{healthy, version};

    #[test]
    fn a_test_restore_without_a_sandbox_is_refused_unless_the_spec_allows_it() {
        let mut situation = healthy("3.5.33").to("3.5.37");
        let mut plan = situation.plan().unwrap();
        let count = |plan: &Plan| plan.warnings.iter().filter(|note| note.is(PlanRule::HostPrograms)).count();
        let exposed = |release| Provenance {
            exposed: [(version(release), SandboxGap::Unavailable)].into(),
            ..Provenance::default()
        };
        exposed("3.6.14").review(&situation.cluster, &mut plan).unwrap();
        assert_eq!(count(&plan), 0);
        assert!(exposed("3.5.37").review(&situation.cluster, &mut plan).is_err());

        situation.cluster.allows_no_sandbox = true;
        exposed("3.5.37").review(&situation.cluster, &mut plan).unwrap();
        exposed("3.5.37").review(&situation.cluster, &mut plan).unwrap();
        assert_eq!(count(&plan), 1);

        situation.cluster.requires_sandbox = true;
        let refusals = exposed("3.5.37").review(&situation.cluster, &mut plan).unwrap_err();
        assert!(refusals[0].is(PlanRule::HostPrograms) && refusals[0].observed.contains("neither"), "{refusals:?}");
        assert!(exposed("3.6.14").review(&situation.cluster, &mut plan).is_ok());
    }
}
