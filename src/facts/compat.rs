//! Exported items that only earlier releases need.

use crate::facts::settings::{FileEdit, SettingsFile};
use crate::units::renamed_methods;

renamed_methods! {
    impl FileEdit {
        fn of(file: &SettingsFile, text: &str) -> Result<Self, String> => Self::between(file, text);
    }
}
