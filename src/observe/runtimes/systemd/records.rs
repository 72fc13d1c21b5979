//! The records of this runtime's `probe.sh`.

use crate::formats::systemd;
use crate::observe::records::Record;
use crate::units::Sha256;

#[derive(Debug, Clone, Default)]
pub struct Unit {
    pub properties: systemd::Properties,
    pub exec: Option<systemd::Exec>,
    pub variables: Vec<(String, String)>,
    pub sha256: Option<Sha256>,
    /// The path and text of the unit file and its drop-ins, in the order in which systemd reads them. Files with
    /// secrets are omitted.
    pub files: Vec<(String, Vec<u8>)>,
}

impl Unit {
    pub const KEYS: &[&str] = &["unit", "exec", "variables", "bus-variables", "unit-file", "unit-sha256"];

    pub fn apply(&mut self, record: &Record) {
        let text = String::from_utf8_lossy(&record.blob);
        match record.key.as_str() {
            "unit" => self.properties = systemd::Properties::parse(&text),
            "exec" => self.exec = systemd::parse_busctl_exec(&text),
            "variables" => self.variables = systemd::variables(&text),
            "bus-variables" => self.variables = systemd::parse_busctl_variables(&text),
            "unit-file" => self.files.push((record.text.clone(), record.blob.clone())),
            "unit-sha256" => self.sha256 = record.text.parse().ok(),
            _ => {}
        }
    }
}
