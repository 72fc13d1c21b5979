//! Exported items that only earlier releases need.

crate::units::renamed!(super: VarArgument as GivenOnLine, is_reserved_option as is_said_elsewhere);
