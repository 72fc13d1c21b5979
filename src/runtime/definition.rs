//! Reads and edits the file that names a member's image: a manifest, a unit or a Compose file.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::Refusal;
use super::member_runtime::orchestrator;
use super::settings::apply_edit;
use crate::facts::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};
use crate::site::check_path;
use crate::units::host_text::sanitize_line;
use crate::units::{Sha256, image};

/// The image that a binary in the store was copied from.
pub(super) struct ImageRecord {
    pub binary: String,
    pub sha256: Sha256,
    pub image: String,
}

pub(super) struct Definition<'a> {
    host: &'a Host,
    /// Its path is where the file is now, which for a stopped static pod is outside the kubelet's folder.
    pub file: SettingsFile,
    pub records: Vec<ImageRecord>,
}

impl<'a> Definition<'a> {
    /// Reads the file, and the records in `store` unless that is empty.
    pub async fn read(host: &'a Host, path: &str, kind: SettingsKind, store: &str) -> Result<Self, RuntimeError> {
        let path = check_path("file", path)?;
        if let Some(bare) = super::bare::Bare::at(host, &path) {
            bare.write_definition().await?;
        }
        let on_host = if orchestrator(host).is_some() { "" } else { &path };
        let response = run_script(host, scripts::READ_DEFINITION, &[on_host, store], MARGIN).await?;
        let text = STANDARD.decode(response.all("text").concat()).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let text = text.ok_or_else(|| response.malformed("the file is not text", ""))?;
        let record = |line: &str| {
            let mut words = line.splitn(3, ' ');
            let sha256 = words.next()?.parse().ok()?;
            let name = words.next().filter(|name| image::is_valid(name))?;
            Some(ImageRecord { sha256, image: name.to_owned(), binary: words.next()?.to_owned() })
        };
        let records = response.all("image").into_iter().filter_map(record).collect();
        let file = match orchestrator(host) {
            Some(orchestrator) => orchestrator.read_file(host, path, kind).await?,
            None => SettingsFile { path: response.require("path")?.to_owned(), kind, text },
        };
        Ok(Self { host, file, records })
    }

    pub fn refuse(&self, refusal: Refusal, seen: &str) -> RuntimeError {
        let host = self.host.label().to_owned();
        let seen = sanitize_line(seen);
        RuntimeError::Refused { host, operation: "change the member's files", refusal, seen }
    }

    /// The words of the file that could name an image.
    pub fn words(&self) -> impl Iterator<Item = &str> {
        image::words(&self.file.text).into_iter().map(|word| &self.file.text[word])
    }

    /// The image that the staged or saved `binary` came from.
    pub fn image_of(&self, binary: &str, sha256: Sha256) -> Result<&str, RuntimeError> {
        let record = self.records.iter().find(|record| record.binary == binary && record.sha256 == sha256);
        let missing =
            || self.refuse(Refusal::Missing, &format!("{binary}.image does not name the image of that binary"));
        record.map(|record| record.image.as_str()).ok_or_else(missing)
    }

    pub fn edit_to(&self, text: &str) -> Result<FileEdit, RuntimeError> {
        FileEdit::unredacted(&self.file, text).map_err(|why| self.refuse(Refusal::Failed, &why))
    }

    /// Replaces the file with one rename, unless it has changed since it was read.
    pub async fn write(&self, text: &str) -> Result<(), RuntimeError> {
        apply_edit(self.host, &self.edit_to(text)?, "place", None, None).await.map(drop)
    }

    /// Translates an edit of the options to the file as it is now.
    pub fn unmasked(&self, edit: &FileEdit) -> Result<FileEdit, RuntimeError> {
        let changed =
            || self.refuse(Refusal::Digest, &format!("{} has changed since the plan was made", self.file.path));
        self.edit_to(&crate::formats::definition::edited(&self.file.text, edit).ok_or_else(changed)?)
    }
}
