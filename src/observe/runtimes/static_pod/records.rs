//! The records of this runtime's `probe.sh`.

use crate::facts::inventory::PodFacts;
use crate::formats::manifest::Manifest;
use crate::observe::records::Record;
use crate::units::Sha256;

/// The probe's records about a static pod.
#[derive(Debug, Clone, Default)]
pub struct PodRecords {
    pub(super) facts: PodFacts,
    pub(super) text: Option<Vec<u8>>,
    is_unreadable: bool,
    pub(super) is_control_plane: bool,
}

impl PodRecords {
    pub fn apply(&mut self, record: &Record) {
        match record.key.as_str() {
            "manifest" => {
                self.facts.sha256 = Some(Sha256::of(&record.blob));
                self.text = Some(record.blob.clone());
            }
            "manifest-path" => self.facts.manifest.clone_from(&record.text),
            "manifest-kubelet" => self.facts.kubelet_runs = true,
            "manifest-kubeadm" => self.facts.kubeadm = record.text.trim_start_matches('v').parse().ok(),
            "manifest-parked" => self.facts.parked = Some(record.text.clone()),
            "manifest-control-plane" => self.is_control_plane = true,
            "manifest-stray" => self.facts.strays.push(record.text.clone()),
            "manifest-unreadable" => self.is_unreadable = true,
            _ => {}
        }
    }

    pub fn is_by_kubeadm(&self) -> bool {
        self.manifest().is_ok_and(|manifest| manifest.is_by_kubeadm())
    }

    /// The error completes a sentence that starts with the manifest's path.
    pub(super) fn manifest(&self) -> Result<Manifest<'_>, String> {
        let missing =
            if self.is_unreadable { "can be read only by root: set become = \"sudo\"" } else { "does not exist" };
        Manifest::parse(std::str::from_utf8(self.text.as_ref().ok_or(missing)?).map_err(|_| "is not UTF-8")?)
    }
}
