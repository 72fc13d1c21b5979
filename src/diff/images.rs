//! Compares the repository of a pod's image. Under other runtimes, a `release` block only says where a new version comes from.

use crate::facts::inventory::MemberView;
use crate::spec::model::{Cluster, ReleaseSource, UrlSource};
use crate::units::{Version, image};

pub(crate) fn declared_images(cluster: &Cluster, version: &Version) -> Vec<String> {
    let expand = |source: &ReleaseSource| match source {
        // The spec allows only ${version} in an image's name.
        ReleaseSource::Image(source) => Some(UrlSource::expand(&source.image, version, "", "")),
        ReleaseSource::Upstream | ReleaseSource::Url(_) => None,
    };
    cluster.releases.iter().filter_map(expand).collect()
}

/// Returns the images of which the member must get one, or `None` if its own is from the right repository. If the spec names no
/// image, a move that is unfinished is reverted.
pub(crate) fn wanted_instead(cluster: &Cluster, view: &MemberView) -> Option<Vec<String>> {
    let pod = view.pod.as_ref()?;
    let mut wanted = declared_images(cluster, &cluster.version);
    let original = &pod.set.original_image;
    if wanted.is_empty() && image::version(original).is_none_or(|version| version == cluster.version) {
        wanted.push(original.clone());
    }
    let is_right = wanted.is_empty() || wanted.iter().any(|name| image::has_same_repository(name, &pod.image));
    (!is_right).then_some(wanted)
}
