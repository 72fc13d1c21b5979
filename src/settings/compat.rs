//! Exported items that only earlier releases need.

crate::units::renamed!(super: RequiredOptions as Wanted, UnrewritableOption as Unfit);
