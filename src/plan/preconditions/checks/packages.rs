//! Warns when a plan replaces a binary that a system package owns.

use std::collections::BTreeMap;

use crate::facts::inventory::{OwningPackage, PackageManager};
use crate::facts::survey::SurveyedMember;
use crate::plan::base::findings::{Findings, names_with_verb};
use crate::plan::rules::PlanRule;
use crate::units::MemberName;
use crate::units::{Problem, Version};

/// Warns once for each package that owns a binary of `members`, whose binaries are about to be replaced. `to` is the
/// new version, or `None` for a repair.
pub fn warn_package_owned<'s, 'a: 's>(
    members: impl Iterator<Item = &'s SurveyedMember<'a>>,
    to: Option<&Version>,
    findings: &mut Findings,
) {
    let mut changes_minor = false;
    let mut groups: BTreeMap<(&str, &str, String), Vec<MemberName>> = BTreeMap::new();
    for member in members {
        let Some(binary) = member.facts().map(|facts| &facts.binary) else { continue };
        let Some(package) = binary.package.as_ref().filter(|package| !package.is_protected) else { continue };
        changes_minor |= binary.version.as_ref().zip(to).is_some_and(|(from, to)| from.minor() != to.minor());
        groups
            .entry((&binary.path, &package.name, protection_hint(package)))
            .or_default()
            .push(member.view.name.clone());
    }
    for ((path, package, protection), names) in groups {
        let text = format!(
            "{} {path}, which belongs to the package {package}. Updating or reinstalling the package restores its \
             binary, and an older etcd cannot start in an upgraded cluster",
            names_with_verb(&names, "runs", "run"),
        );
        let rule = if changes_minor { PlanRule::UndoneByOwner } else { PlanRule::BinaryOfPackage };
        findings.rule(rule).warn(Problem::observed(text).fix(format!("To prevent that, {protection}")));
    }
}

fn protection_hint(package: &OwningPackage) -> String {
    match package.manager {
        // `apt-mark hold` does not stop a reinstall.
        PackageManager::Dpkg => {
            let is_plain =
                package.path.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-+".contains(letter));
            let path =
                if is_plain { package.path.clone() } else { format!("'{}'", package.path.replace('\'', r"'\''")) };
            format!("run as root on each host: `dpkg-divert --local --no-rename --add {path}`")
        }
        PackageManager::Rpm => {
            format!("add {} to `exclude=` in /etc/dnf/dnf.conf (/etc/yum.conf on RHEL 7) on each host", package.name)
        }
    }
}
