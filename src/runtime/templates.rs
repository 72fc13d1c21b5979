//! Loads the user's templates.

use std::path::Path;

use super::RuntimeError;
use crate::site::{Templates, UNIT_TEMPLATE_FILE};

/// The maximum size of a template.
const MAX_TEMPLATE_BYTES: u64 = 1024 * 1024;

impl Templates {
    /// Loads the templates in `dir`, which is laid out like `modules/runtime`. Any that are missing default to the
    /// built-in ones.
    pub fn from_dir(dir: &Path) -> Result<Self, RuntimeError> {
        let file = dir.join(UNIT_TEMPLATE_FILE);
        let name = file.display().to_string();
        let failed = |reason: String| RuntimeError::Template { name: name.clone(), reason };
        match std::fs::metadata(&file) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => return Err(failed(error.to_string())),
            Ok(facts) if facts.len() > MAX_TEMPLATE_BYTES => return Err(failed("it is larger than 1 MB".to_owned())),
            Ok(_) => {}
        }
        let unit = std::fs::read_to_string(&file).map_err(|error| failed(error.to_string()))?;
        Ok(Self { name, unit })
    }
}
