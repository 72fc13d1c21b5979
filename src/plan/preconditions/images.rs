//! Chooses the image of a release, and moves a pod to another image of the same version.

use crate::diff::images::{declared_images, wanted_instead};
use crate::facts::inventory::{Inventory, MemberFacts, MemberView};
use crate::facts::settings::{FileEdit, SettingsChange, SettingsFile, SettingsKind};
use crate::facts::survey::SurveyedMember;
use crate::plan::model::{Action, Plan, ReleasePin};
use crate::spec::model::Cluster;
use crate::units::{Version, image};

struct InstalledImage<'a> {
    name: &'a str,
    version: Option<&'a Version>,
}

fn image_of(view: &MemberView) -> Option<InstalledImage<'_>> {
    let facts = view.host.known()?.member.as_ref()?;
    Some(InstalledImage { name: &facts.container.as_ref()?.image, version: facts.binary.version.as_ref() })
}

/// The images to try for a version, in order: one that a member already serves from, then the declared ones or, if there are none,
/// the members' image with the new tag.
pub(crate) fn images_for(cluster: &Cluster, inventory: &Inventory, version: &Version) -> Vec<String> {
    if *version == cluster.version
        && let Some(wanted) = inventory.members.iter().find_map(|view| wanted_instead(cluster, view))
    {
        return wanted;
    }
    let serving = inventory.members.iter().filter(|view| view.etcd.known().is_some()).filter_map(image_of);
    let mut names: Vec<String> =
        serving.filter(|image| image.version == Some(version)).map(|image| image.name.to_owned()).take(1).collect();
    let declared = declared_images(cluster, version);
    let all = || inventory.members.iter().filter_map(image_of);
    let installed = all().filter(|image| image.version == Some(version)).map(|image| image.name.to_owned());
    let mut retagged = Vec::new();
    if declared.is_empty() {
        retagged.extend(all().flat_map(|installed| image::retagged(installed.name, version)));
        retagged.extend(all().flat_map(|installed| image::other_tags(installed.name, version)));
    }
    for name in declared.iter().cloned().chain(installed).chain(retagged) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    if names.is_empty() && cluster.runtime.is_managed() {
        names.push(format!("gcr.io/etcd-development/etcd:v{version}"));
    }
    names
}

/// Returns the edit that gives a pod the image of `pin`, if it is to move there. Both images may have the same binary, so a swap
/// could not tell them apart.
pub(in crate::plan) fn move_edit(cluster: &Cluster, member: &SurveyedMember<'_>, pin: &ReleasePin) -> Option<FileEdit> {
    wanted_instead(cluster, member.view)?;
    let text = format!("{}\n", image_of(member.view)?.name);
    // In a manifest, the image would be masked.
    let file = SettingsFile { path: member.facts()?.binary.path.clone(), kind: SettingsKind::Arguments, text };
    FileEdit::between(&file, &format!("{}\n", pin.image()?)).ok()
}

pub(in crate::plan) fn with_edit(
    change: Option<SettingsChange>,
    edit: FileEdit,
    facts: &MemberFacts,
) -> SettingsChange {
    let args = facts.next_start.as_ref().map_or(&facts.args, |next| &next.args).clone();
    let mut change = change.unwrap_or(SettingsChange { files: Vec::new(), args_before: args.clone(), args });
    change.files.push(edit);
    change
}

/// Predicts the images of the pods that a rolling pass restarts.
pub(in crate::plan) fn project_moves(cluster: &Cluster, plan: &Plan, after: &mut Inventory) {
    for view in &mut after.members {
        let is_restarted = plan.steps_of_all_stages().any(|step| matches!(&step.action, Action::Member(action) if action.member == view.name && !action.only_starts()));
        if is_restarted
            && let Some(mut wanted) = wanted_instead(cluster, view)
            && let Some(pod) = &mut view.pod
        {
            pod.image = wanted.swap_remove(0);
        }
    }
}
