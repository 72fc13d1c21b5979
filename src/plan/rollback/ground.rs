//! Ground: what each member runs, or would be started with, and the old binary that is kept for it.

use std::collections::BTreeSet;

use crate::plan::checks::findings::{Findings, Words};
use crate::plan::checks::options;
use crate::plan::layout;
use crate::plan::model::{BinaryChange, ReleasePin};
use crate::plan::rollback::RollbackInput;
use crate::plan::rules::PlanRule;
use crate::plan::steps::settings;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::units::{Sha256, Version};

/// The rule that is broken where no old binary is kept, or another one than was there.
#[doc(hidden)]
#[deprecated(note = "use `PlanRule::OldBinaryKept`")]
pub const NOT_KEPT: &str = PlanRule::OldBinaryKept.name();

/// What is known of all members' versions.
pub struct Ground {
    pub newest: Version,
    pub oldest: Version,
    /// How many different ones.
    pub different: usize,
    /// All members answer, and run the newest.
    pub all_serve_newest: bool,
    /// All members answer.
    pub all_serve: bool,
    /// `m1 runs 3.2.32, m2 is down on 3.2.32`.
    pub each: String,
}

impl Ground {
    /// `None`: a host or a binary could not be seen, or there are other refusals already; they say which.
    pub fn of(survey: &Survey<'_>, findings: &mut Findings) -> Option<Self> {
        let mut versions = BTreeSet::new();
        let mut each = Vec::new();
        for member in &survey.members {
            match (member.facts(), version(member)) {
                (Some(_), Some(version)) => {
                    let how = if member.etcd().is_some() { "runs" } else { "does not answer, its binary is" };
                    each.push(format!("{} {how} {version}", member.view.name));
                    versions.insert(version.clone());
                }
                _ => refuse_unseen(member, findings),
            }
        }
        if !findings.refusals.is_empty() {
            return None;
        }
        let (newest, oldest) = (versions.last()?.clone(), versions.first()?.clone());
        let all_serve = survey.members.iter().all(|member| member.etcd().is_some());
        Some(Self {
            different: versions.len(),
            all_serve_newest: all_serve && oldest.minor() == newest.minor(),
            all_serve,
            newest,
            oldest,
            each: each.join(", "),
        })
    }

    pub fn all_run(&self, version: &Version) -> bool {
        self.different == 1 && self.newest == *version
    }
}

/// What a member runs, or, if it does not answer, what its file is.
pub fn version<'a>(member: &Surveyed<'a>) -> Option<&'a Version> {
    member.etcd().map(|etcd| &etcd.server_version).or_else(|| member.facts()?.binary.version.as_ref())
}

fn refuse_unseen(member: &Surveyed<'_>, findings: &mut Findings) {
    let (rule, seen, fix) = match member.standing {
        Standing::HostUnknown { why } => (
            PlanRule::HostReachable,
            why.to_owned(),
            "make the host reachable by `ssh` as the spec says, then run it again",
        ),
        Standing::Absent { .. } => (
            PlanRule::MemberFound,
            "no unit, no process and no data directory of this member".to_owned(),
            "check the member's address, and the `runtime` block (unit name, folder)",
        ),
        _ => (
            PlanRule::MemberBinary,
            format!("{} does not answer, and its binary is not there or does not say its version", member.view.name),
            "put the release there that the other members run, then run it again",
        ),
    };
    findings.refuse(
        rule,
        Some(member.view),
        Words {
            seen,
            must: "of every member it is known what it runs: going back is for all of them".to_owned(),
            fix: fix.to_owned(),
        }
        .with_hints(if member.host().is_none() { &member.view.failure.hints } else { &[] }),
        None,
    );
}

/// Whether the member's binary is to be changed: neither what runs nor its file is the old one yet.
pub fn is_on(member: &Surveyed<'_>, to: &Version) -> bool {
    let file = member.facts().and_then(|facts| facts.binary.version.as_ref());
    version(member) == Some(to) && (file == Some(to) || file.is_none())
}

/// What a member gets where none is kept for it: somebody has upgraded it by hand. `None` where one is, or no release is at hand.
pub fn release_for<'a>(from: &RollbackInput<'a>, member: &Surveyed<'_>, to: &Version) -> Option<&'a ReleasePin> {
    let host = member.host().filter(|host| !host.staged.contains_key(to))?;
    let is_it = |pin: &&ReleasePin| pin.version == *to && pin.arch == host.arch && pin.binaries.contains_key("etcd");
    from.input.releases.iter().find(is_it)
}

/// The change of one member's binary back to the kept one. Refused where none is kept, and no release has come in its place.
pub fn back(
    from: &RollbackInput<'_>,
    survey: &Survey<'_>,
    member: &Surveyed<'_>,
    to: &Version,
    findings: &mut Findings,
) -> Option<BinaryChange> {
    let (facts, host) = (member.facts()?, member.host()?);
    let runtime = &from.input.cluster.runtime;
    let staged = layout::staged(runtime, to, "etcd");
    let remembered = from.left(to).and_then(|run| run.binaries.get(&member.view.name));
    let here = host.staged.get(to);
    let (new_sha256, source) = match (remembered, here) {
        (Some(old), Some(here)) if old == here => (*old, staged),
        // Another build of that version lies at the usual place: then it was kept beside that, under its own digest.
        (Some(old), Some(_)) => (*old, format!("{staged}.{}", digest_ending(*old))),
        // No run in this state tells what was kept: the note beside it does, or what others run.
        (None, Some(here)) => match host.kept_as.get(to) {
            Some(kept) if kept != here => {
                refuse_changed(member, (to, &staged), (*kept, *here), findings);
                return None;
            }
            Some(_) => (*here, staged),
            None => {
                warn_not_vouched_for(survey, member, (to, *here), findings);
                (*here, staged)
            }
        },
        (remembered, None) => {
            let release = release_for(from, member, to).and_then(|pin| pin.binaries.get("etcd"));
            let Some(release) = release else {
                refuse_not_kept(from, member, (to, &staged), findings);
                return None;
            };
            if remembered != Some(&release.sha256) {
                let text = format!(
                    "no etcd {to} is kept on {}: {} gets that of the release, which may be another build than it had",
                    member.view.host_label, member.view.name
                );
                findings.warn(PlanRule::OldBinaryKept, Some(&member.view.name), text, None);
            }
            (release.sha256, staged)
        }
    };
    if settings::back(member, to).is_none() {
        options::check_file(member, to, from.input.knowledge, findings);
    }
    let (runs, file) = (version(member)?, facts.binary.version.as_ref());
    Some(BinaryChange {
        path: facts.binary.path.clone(),
        // Its file may be a newer one already, while the process runs the one that is gone back to.
        old_sha256: [facts.binary.sha256, member.running_sha256()].into_iter().flatten().find(|now| *now != new_sha256),
        new_sha256,
        staged: source,
        kept: layout::staged(runtime, if runs == to { file.unwrap_or(runs) } else { runs }, "etcd"),
    })
}

fn warn_not_vouched_for(
    survey: &Survey<'_>,
    member: &Surveyed<'_>,
    (to, kept): (&Version, Sha256),
    findings: &mut Findings,
) {
    if survey.members.iter().any(|other| other.running_sha256() == Some(kept)) {
        return;
    }
    let text = format!(
        "no run in this state tells which etcd {to} {} had, and no member runs the one that is kept on {} (sha256 {}): it is \
         taken as it is",
        member.view.name,
        member.view.host_label,
        kept.short()
    );
    findings.warn(PlanRule::OldBinaryKept, Some(&member.view.name), text, None);
}

/// As the script that keeps a second build of one version names it.
fn digest_ending(digest: Sha256) -> String {
    digest.to_string().chars().take(8).collect()
}

fn refuse_changed(
    member: &Surveyed<'_>,
    (to, path): (&Version, &str),
    (kept, here): (Sha256, Sha256),
    findings: &mut Findings,
) {
    findings.refuse(
        PlanRule::OldBinaryKept,
        Some(member.view),
        Words {
            seen: format!(
                "the etcd {to} that is kept on {} was changed since: sha256 {}; {} when it was kept",
                member.view.host_label,
                here.short(),
                kept.short()
            ),
            must: format!("{path} is what {} ran before", member.view.name),
            fix: format!("put that etcd {to} there again (mode 0755), and remove {path}.sha256 if it is another build"),
        },
        None,
    );
}

fn refuse_not_kept(
    from: &RollbackInput<'_>,
    member: &Surveyed<'_>,
    (to, staged): (&Version, &str),
    findings: &mut Findings,
) {
    let mut seen = format!("no etcd {to} is kept on {}", member.view.host_label);
    for missing in from.input.missing_releases {
        seen.push_str(&format!(", and its release cannot be had: {missing}"));
    }
    findings.refuse(
        PlanRule::OldBinaryKept,
        Some(member.view),
        Words {
            seen,
            must: format!("the binary that {} had before is there, at {staged}", member.view.name),
            fix: format!("put the etcd of {to} there (mode 0755), or say which version to go back to: -to VERSION"),
        },
        None,
    );
}
