//! Finds the manual changes of a member's unit and drop-ins, or of its manifest.

use super::{Compared, REVERT_OR_ACCEPT, Subject};
use crate::drift::Check;
use crate::drift::baseline::Outline;
use crate::facts::inventory::MemberFacts;
use crate::facts::kubeadm::is_stacked;
use crate::facts::reverts::{DefinitionSource, Reverts};
use crate::facts::settings::SettingsKind;
use crate::health::member::host;
use crate::health::{Judged, NotMade, one};
use crate::knowledge::Knowledge;
use crate::plan::preconditions::preparation::settings::at_start;
use crate::settings::revert::change_between;
use crate::units::{HIDDEN, Problem, fix, quorate};

pub(super) fn check(subject: &Subject<'_>, compared: &Result<Compared, NotMade>, reverts: &mut Reverts) -> Judged {
    let host = host(subject.member)?;
    let (check, name) = match (&host.pod, &host.unit) {
        (Some(pod), _) => (Check::ManifestUnchanged, &pod.manifest),
        (None, Some(unit)) => (Check::UnitUnchanged, &unit.name),
        (None, None) => return Err(NotMade::unknown("its unit or manifest was not observed")),
    };
    let changed = if host.pod.is_some() { "the manifest" } else { "the unit or one of its drop-ins" };
    let is_accepted =
        |Compared { then, now }: &Compared| !then.is_unreviewed && then.has_other_definition(now) == Some(false);
    if !compared.as_ref().is_ok_and(is_accepted)
        && let Some(diff) = against_template(subject, check, reverts)
    {
        let problem = Problem::new(format!("{name} as quorate writes it"), format!("{changed} has changed"));
        let fix =
            fix!("run ", quorate!("apply"), " to revert it, or ", quorate!("apply", "-refresh-only"), " to keep it");
        return one(Some(Problem { diff, ..problem.fix(fix) }));
    }

    let Compared { then, now } = compared.as_ref().map_err(Clone::clone)?;
    if !then.has_other_definition(now).ok_or_else(|| NotMade::unknown(format!("{name} cannot be read")))? {
        return one(None);
    }
    reverts.leaves_changes = true;
    let diff = then.outline.clone().unwrap_or_default().diff(&now.outline.clone().unwrap_or_default());
    let found = match &then.outline {
        None => format!("{changed} has changed, and its earlier text was not recorded"),
        Some(_) if diff.is_empty() => format!("{changed} has changed, perhaps in a line that is hidden"),
        Some(_) => format!("{changed} has changed"),
    };
    let fix = match host.pod.is_some() && is_stacked(host) {
        true => fix!(
            "if kubeadm rewrote it, make etcd.local in the ConfigMap kubeadm-config match the spec; ",
            REVERT_OR_ACCEPT()
        ),
        false => REVERT_OR_ACCEPT(),
    };
    let problem = Problem::new(format!("{name} as of {}", then.seen_at.whole_second()), found);
    one(Some(Problem { diff, ..problem.fix(fix) }))
}

/// Returns how a created member's files differ from its template, if they do and `apply` can write them again.
fn against_template(subject: &Subject<'_>, check: Check, reverts: &mut Reverts) -> Option<Vec<String>> {
    let reverter = subject.owner_for(check)?;
    let knowledge = subject.input.knowledge;
    let source = match subject.input.unit_template {
        Some(text) => DefinitionSource::Template(text.to_owned()),
        None => DefinitionSource::BuiltIn,
    };
    let current = at_start(subject.member.facts()?);
    let restored = reverter.restore_definition(&current, &source)?;
    let diff = outline(&restored, knowledge).diff(&outline(&current, knowledge));
    // Without its options, such a drop-in would be an empty shell.
    let has_added_drop_in = current.files.iter().any(|file| reverter.is_added_drop_in(&file.path));
    if diff.is_empty() && (!has_added_drop_in || reverts.options.is_empty()) {
        return None;
    }
    // A plan has the lines that it removes. Without its dependency on a mount, the member could start without its disk.
    let must_stay = |line: &str| line.contains(HIDDEN) || line.starts_with("RequiresMountsFor=");
    if diff.iter().filter_map(|line| line.strip_prefix('+')).any(must_stay)
        || change_between(&current, &restored).is_err()
    {
        return None;
    }
    reverts.definition = Some(source);
    (!diff.is_empty()).then_some(diff)
}

fn outline(facts: &MemberFacts, knowledge: &Knowledge) -> Outline {
    // A container has the mounts of its template, or it is not restored. A move of data may have changed their order.
    const OF_MOUNTS: [&str; 8] = [
        "--volume ",
        "ExecStartPre=mkdir ",
        "- name: ",
        "mountPath:",
        "readOnly:",
        "hostPath:",
        "path:",
        "type: Directory",
    ];
    let is_mount = |line: &str| !facts.sees_host_paths() && OF_MOUNTS.iter().any(|start| line.starts_with(start));
    let files = facts.files.iter().filter(|file| file.kind != SettingsKind::Environment);
    Outline::of(files.map(|file| (&file.path, &file.text)), knowledge).keeping(|line| !is_mount(line))
}
