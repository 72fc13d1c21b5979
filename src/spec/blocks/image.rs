//! The `image` attribute of a `release` block.

use super::super::model::{ImageSource, ReleaseSource, UrlSource};
use super::super::section::wrong_type;
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Section};
use crate::spec::text;
use crate::units::{Version, image};

/// Reads the attribute, with the template's names bound to their placeholders.
pub fn read(section: &Section, runtime: &Runtime, cx: &mut Cx) -> Option<ReleaseSource> {
    for name in ["url", "sha256", "sha256sums"].into_iter().filter(|name| section.has(name)) {
        let detail = format!("{name} applies to an archive. To pin an image, append @sha256:DIGEST to its name.");
        cx.reports.error(SpecRule::Release, section.site_of_attribute(name), "Both an image and an archive", detail);
    }
    let Placed { value, site } = section.plain_value("image", cx)?;
    let Some(template) = value.to_text() else {
        wrong_type(site, "image", "a string", &value, cx);
        return None;
    };
    if !runtime.uses_images() {
        let detail = "Members of this runtime run a binary. Use url, or declare a runtime for containers.";
        cx.reports.error(SpecRule::Release, site, "This runtime does not use images", detail);
        return None;
    }
    let example = UrlSource::expand(&template, &Version::new(3, 6, 0), "${arch}", "${os}");
    if !image::is_valid(&example) || (image::tag(&example).is_none() && !example.contains('@')) {
        let detail = format!(
            "{} is not an image name with a tag, in which only the version varies. Write it like \"registry.k8s.io/etcd:${{version}}-0\".",
            text::quoted(&example)
        );
        cx.reports.error(SpecRule::Value, site, "Invalid image", detail);
        return None;
    }
    Some(ReleaseSource::Image(ImageSource { image: template }))
}
