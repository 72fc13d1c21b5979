//! How fixes are written:
//!
//! ```text
//! fix!("if {name} has lost its data, run ", quorate!("apply", "-replace={name}"))
//! ```

/// Builds a [`Fix`](super::Fix) from format strings, commands and other fixes.
macro_rules! fix {
    (@steps [$($done:expr,)*]) => {
        $crate::units::Fix::join([$($crate::units::Fix::from($done)),*], "")
    };
    (@steps [$($done:expr,)*] $text:literal $(, $($rest:tt)*)?) => {
        $crate::units::fix!(@steps [$($done,)* format!($text),] $($($rest)*)?)
    };
    (@steps [$($done:expr,)*] $step:expr $(, $($rest:tt)*)?) => {
        $crate::units::fix!(@steps [$($done,)* $step,] $($($rest)*)?)
    };
    ($($steps:tt)+) => {
        $crate::units::fix!(@steps [] $($steps)+)
    };
}

/// Builds an [`Invocation`](super::Invocation). Each argument is a format string or a value. A test gives every use of this
/// macro to the argument parser.
macro_rules! quorate {
    (@args [$($done:expr,)*]) => {
        $crate::units::Invocation::new(vec![$($done),*])
    };
    (@args [$($done:expr,)*] $text:literal $(, $($rest:tt)*)?) => {
        $crate::units::quorate!(@args [$($done,)* format!($text),] $($($rest)*)?)
    };
    (@args [$($done:expr,)*] $value:expr $(, $($rest:tt)*)?) => {
        $crate::units::quorate!(@args [$($done,)* $value.to_string(),] $($($rest)*)?)
    };
    ($($args:tt)+) => {
        $crate::units::quorate!(@args [] $($args)+)
    };
}

/// Like [`quorate!`], for a command that stays in its sentence.
macro_rules! mention {
    ($($args:tt)+) => {
        $crate::units::FixStep::Mention($crate::units::quorate!($($args)+))
    };
}

/// Builds a [`ConstFix`](super::ConstFix) from plain strings, and from commands whose arguments are plain strings.
macro_rules! const_fix {
    (@step $text:literal) => { $text };
    (@step $kind:ident $args:tt) => { $crate::units::$kind! $args };
    ([$($steps:tt)+]) => { $crate::units::const_fix!($($steps)+) };
    ($($step:tt $(! $args:tt)?),+) => {
        || $crate::units::fix!($($crate::units::const_fix!(@step $step $($args)?)),+)
    };
}

pub(crate) use const_fix;
pub(crate) use fix;
pub(crate) use mention;
pub(crate) use quorate;
