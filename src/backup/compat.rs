//! Exported items that only earlier releases need.

crate::units::renamed!(super: StoredBackup as Kept);
