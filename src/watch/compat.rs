//! Exported items that only earlier releases need.

crate::units::renamed!(super: CheckResult as Look);
