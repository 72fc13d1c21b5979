//! Rules with stable names. Each module defines its own rules, using [`rules!`] for those that errors refer to.

use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use super::ConstFix;

/// A rule or gate, as shown by `quorate explain NAME`.
#[derive(Debug, Clone, Copy, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Rule {
    pub name: &'static str,
    pub kind: RuleKind,
    /// What the rule requires, or what the warning means.
    pub what: &'static str,
    pub why: &'static str,
    /// How to fix a violation. Empty if no action is needed.
    #[serde(skip_serializing_if = "is_empty", serialize_with = "serialize_fix")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub fix: ConstFix,
    /// What a violation does to a plan. Absent if plans do not have the rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grade: Option<Grade>,
    /// Why its warning does no harm if it is not read. Absent if it never warns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub harmless: Option<&'static str>,
    /// What `apply` does about a finding. Absent if `drift` does not have the rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub apply: Option<&'static str>,
    /// Set for a decision that `accept` in a spec can make.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(test, schemars(default))]
    pub standing: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Grade {
    /// Nothing runs until the cause is removed. In the cases that `harmless` describes, it only warns.
    Refusal,
    /// Nothing runs until it is accepted by name.
    Decision,
    Warning,
    /// It only names checks that have passed.
    Info,
    /// A run waits for it, and fails at a timeout.
    Gate,
}

impl Grade {
    pub const fn kind(self) -> RuleKind {
        match self {
            Self::Refusal | Self::Warning | Self::Info => RuleKind::Check,
            Self::Decision => RuleKind::Decision,
            Self::Gate => RuleKind::Gate,
        }
    }
}

fn is_empty(fix: &ConstFix) -> bool {
    fix().is_empty()
}

fn serialize_fix<S: Serializer>(fix: &ConstFix, serializer: S) -> Result<S::Ok, S::Error> {
    fix().serialize(serializer)
}

/// The name of any rule that `explain` knows. It is open, because a user's `modules` may add facts, and a stored plan may name
/// a rule that no longer exists.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline, description = ""))]
#[serde(transparent)]
pub struct RuleId(String);

impl RuleId {
    pub fn named(name: &str) -> Self {
        Self(name.to_owned())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for RuleId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(any(test, feature = "sim"))]
impl PartialEq<&str> for RuleId {
    fn eq(&self, name: &&str) -> bool {
        self.0 == *name
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum RuleKind {
    /// A plan check, which passes, warns or refuses.
    Check,
    /// A harm that only a person can rule out. The plan changes nothing until it is accepted by name.
    Decision,
    /// A condition that a run waits for, up to a timeout.
    Gate,
    /// A check used only by `drift` and `status`.
    Drift,
    /// A rule for a spec and its variable values.
    Spec,
    /// An error from a command that failed.
    Command,
    /// A check used only by `doctor`.
    Doctor,
}

/// Defines an enum of rules together with their descriptions, so that every rule has one. Generates the enum, its
/// `name()`, and the `RULES` table that `explain` uses.
macro_rules! rules {
    (
        $(#[$doc:meta])* $list:ident of $kind:expr;
        $($variant:ident: $name:literal, $what:literal, $why:literal, $fix:tt;)+
    ) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum $list {
            $(#[doc = $what] $variant,)+
        }

        impl $list {
            /// All rules, in the order of [`RULES`].
            #[cfg(test)]
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the stable name, as accepted by `quorate explain`.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }


            /// Returns the fix for errors that have none of their own.
            #[allow(dead_code, reason = "every error in a spec has its own")]
            pub(crate) fn fix(self) -> $crate::units::Fix {
                (RULES[self as usize].fix)().into_clause()
            }
        }

        impl From<$list> for $crate::units::RuleId {
            fn from(rule: $list) -> Self {
                Self::named(rule.name())
            }
        }

        impl serde::Serialize for $list {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.name())
            }
        }

        /// The description of each rule, for `explain`.
        pub const RULES: &[$crate::units::Rule] = &[
            $($crate::units::Rule {
                name: $name,
                kind: $kind,
                what: $what,
                why: $why,
                fix: $crate::units::const_fix!($fix),
                grade: None,
                harmless: None,
                apply: None,
                standing: false,
            },)+
        ];
    };
}

pub(crate) use rules;
