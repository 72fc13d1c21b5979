//! The `runtime "static_pod"` block.

use super::super::model::{StaticPod, store_dir};
use super::paths;
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Schema, Section};
use crate::spec::text;

const SCHEMA: Schema = Schema { attributes: &["manifest", "adopt", "store_dir", "update_kubeadm"], blocks: &[] };

pub fn read(section: &Section, cx: &mut Cx) -> Runtime {
    let section = &section.checked_against(&SCHEMA, cx);
    let manifest = paths::on_host(section, "manifest", cx).unwrap_or_else(|| StaticPod::KUBEADM_MANIFEST.to_owned());
    let (dir, name) = manifest.rsplit_once('/').unwrap_or_default();
    if dir.is_empty() || name.starts_with('.') {
        let detail = format!(
            "{} cannot be a static pod. Name a file in the kubelet's staticPodPath that is not hidden, such as \"{}\".",
            text::quoted(&manifest),
            StaticPod::KUBEADM_MANIFEST
        );
        cx.reports.error(SpecRule::Value, section.site_of_attribute("manifest"), "Invalid manifest path", detail);
    }
    let store_dir = paths::on_host(section, "store_dir", cx).unwrap_or_else(store_dir);
    let managed = section.flag("adopt", cx).is_some_and(|flag| !flag.value);
    Runtime::StaticPod(StaticPod { managed, manifest, store_dir })
}
