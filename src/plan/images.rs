//! Chooses the image of a release.

use crate::facts::inventory::{Inventory, MemberView};
use crate::spec::model::{Cluster, ReleaseSource, UrlSource};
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
    let serving = inventory.members.iter().filter(|view| view.etcd.known().is_some()).filter_map(image_of);
    let mut names: Vec<String> =
        serving.filter(|image| image.version == Some(version)).map(|image| image.name.to_owned()).take(1).collect();
    let declared = declared_images(cluster, version);
    let all = || inventory.members.iter().filter_map(image_of);
    let installed = all().filter(|image| image.version == Some(version)).map(|image| image.name.to_owned());
    let mut retagged = Vec::new();
    if declared.is_empty() {
        retagged.extend(all().flat_map(|installed| image::retagged(installed.name, version)));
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

pub(in crate::plan) fn declared_images(cluster: &Cluster, version: &Version) -> Vec<String> {
    let expand = |source: &ReleaseSource| match source {
        // The spec allows only ${version} in an image's name.
        ReleaseSource::Image(source) => Some(UrlSource::expand(&source.image, version, "", "")),
        ReleaseSource::Upstream | ReleaseSource::Url(_) => None,
    };
    cluster.releases.iter().filter_map(expand).collect()
}
