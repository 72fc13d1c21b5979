//! Turns the table of checks into an enum for each command, so that a command can name only the checks that it makes.

macro_rules! catalogue {
    ($(
        $check:ident: $name:literal,
        $(plan $kind:ident,)?
        $(drift $severity:ident $nature:ident,)?
        $(doctor $doctor:ident,)?
        $(symptom $symptom:ident,)?
        $(test $test:expr,)?
        $(required $required:expr,)?
        $(harmless $harmless:literal,)?
        $what:literal, $why:literal, $fix:tt;
    )+) => {
        /// The position of each check in [`DEFINITIONS`].
        enum Position {
            $($check,)+
        }

        pub(super) const DEFINITIONS: &[Definition] = &[$(Definition {
            rule: Rule {
                name: $name,
                // A check is listed under the first command that makes it.
                kind: [$(Grade::$kind.kind(),)? $(catalogue!(@if $severity, RuleKind::Drift),)? RuleKind::Doctor][0],
                what: $what,
                why: $why,
                fix: const_fix!($fix),
                grade: catalogue!(@option $(Grade::$kind)?),
                harmless: catalogue!(@option $($harmless)?),
                apply: catalogue!(@option $(catalogue!(@if $severity, Check::$check.remedy().text()))?),
                standing: StandingDecision::has_name($name),
            },
            drift: catalogue!(@option $(catalogue!(@if $severity, Check::$check))?),
            symptom: catalogue!(@option $(Symptom::$symptom)?),
            test: catalogue!(@option $($test)?),
            required: catalogue!(@option $($required)?),
        },)+];

        /// A check of the planner, or a gate of a run.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum PlanRule {
            $($(#[doc = concat!(stringify!($kind), ": ", $what)] $check,)?)+
        }

        impl PlanRule {
            pub(crate) const ALL: &[Self] = &[$($(catalogue!(@if $kind, Self::$check),)?)+];

            pub(crate) const fn definition(self) -> &'static Definition {
                match self {
                    $($(Self::$check => catalogue!(@if $kind, &DEFINITIONS[Position::$check as usize]),)?)+
                }
            }
        }

        /// A drift check. `quorate explain NAME` describes each one.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Check {
            $($(#[doc = concat!(stringify!($severity), ": ", $what)] $check,)?)+
        }

        impl Check {
            pub const ALL: [Self; [$($(Severity::$severity,)?)+].len()] = [$($(catalogue!(@if $severity, Self::$check),)?)+];

            pub(crate) const fn definition(self) -> &'static Definition {
                match self {
                    $($(Self::$check => catalogue!(@if $severity, &DEFINITIONS[Position::$check as usize]),)?)+
                }
            }

            pub const fn severity(self) -> Severity {
                match self {
                    $($(Self::$check => Severity::$severity,)?)+
                }
            }

            pub const fn nature(self) -> Nature {
                match self {
                    $($(Self::$check => Nature::$nature,)?)+
                }
            }
        }

        #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        pub(crate) enum DoctorCheck {
            $($(#[cfg_attr(doc, doc = stringify!($doctor))] #[serde(rename = $name)] $check,)?)+
        }

        impl DoctorCheck {
            pub const fn name(self) -> &'static str {
                match self {
                    $($(Self::$check => catalogue!(@if $doctor, DEFINITIONS[Position::$check as usize].rule.name),)?)+
                }
            }

            pub const fn severity(self) -> DoctorSeverity {
                match self {
                    $($(Self::$check => DoctorSeverity::$doctor,)?)+
                }
            }
        }
    };
    // An optional part of an expansion must mention the key on which it depends.
    (@if $key:ident, $value:expr) => { $value };
    (@option) => { None };
    (@option $value:expr) => { Some($value) };
}

pub(super) use catalogue;
