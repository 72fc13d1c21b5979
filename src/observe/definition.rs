//! What a manual change may have touched besides a member's options: its unit or manifest, and the modes of its keys.

use std::collections::BTreeMap;

use crate::erased::CollectMap as _;
use crate::facts::inventory::{KeyFile, MemberFacts};
use crate::facts::settings::SettingsKind;
use crate::observe::member::{CERTIFICATES, Setup};
use crate::observe::probe_output::ProbeOutput;
use crate::units::image::MASK;
use crate::units::without_credentials;

/// Returns the unit and its drop-ins, or the manifest. They are stored in the state and shown, so they keep no secret.
pub(super) fn texts(output: &ProbeOutput, facts: &MemberFacts) -> BTreeMap<String, String> {
    let units = output.unit.iter().flat_map(|unit| unit.outlines.clone());
    let image = facts.container.as_ref().map_or(MASK, |container| &container.image);
    let manifests = facts.files.iter().filter(|file| file.kind == SettingsKind::Manifest);
    let manifests = manifests.map(|file| (file.path.clone(), file.text.replace(MASK, image)));
    units.chain(manifests).map(|(path, text)| (path, without_credentials(&text))).collect_map()
}

pub(super) fn key_files(output: &ProbeOutput, setup: &Setup, facts: &MemberFacts) -> Vec<KeyFile> {
    let mut files: Vec<KeyFile> = Vec::new();
    for option in CERTIFICATES.iter().filter_map(|(_, key)| facts.option(key)) {
        let path = setup.host_path(&option.value);
        let Some(file) = output.file("key", &path).filter(|file| !file.missing) else { continue };
        if files.iter().all(|known| known.path != path) {
            files.push(KeyFile { path, owner: file.owner.clone(), mode: file.mode.clone() });
        }
    }
    files
}
