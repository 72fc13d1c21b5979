//! What each version requires of a member's configuration, apart from option names.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::block::Reader;
use super::error::Problem;
use super::fact::Fact;
use super::versions::Versions;
use crate::units::Span;

/// A rule about the values, sources or files of a member's configuration, and the versions that it applies to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigRule {
    pub fact: Fact,
    pub versions: Versions,
    pub rule: ConfigRuleKind,
    pub effect: Effect,
    pub looks_at: LooksAt,
    /// The rule applies only if one of these options has its value. If there are none, it always applies.
    pub when: BTreeMap<String, Condition>,
}

/// What an option must be for a rule to apply.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(from = "String")]
pub enum Condition {
    /// `"*"`: any value that is not empty.
    IsSet,
    /// `"true"`, in any of Go's spellings.
    IsOn,
    Is(String),
}

impl From<String> for Condition {
    fn from(value: String) -> Self {
        match value.as_str() {
            "*" => Self::IsSet,
            "true" => Self::IsOn,
            _ => Self::Is(value),
        }
    }
}

impl Condition {
    pub fn is_met_by(&self, value: &str) -> bool {
        match self {
            Self::IsSet => !value.is_empty(),
            Self::IsOn => ["1", "t", "T", "true", "True", "TRUE"].contains(&value),
            Self::Is(expected) => value == expected,
        }
    }
}

/// The configuration sources in which etcd enforces a rule. A member with a config file ignores all other sources, and
/// some rules are not enforced in that file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LooksAt {
    #[default]
    Everything,
    ArgumentsAndEnvironment,
    ConfigFile,
}

impl LooksAt {
    pub fn covers(self, has_config_file: bool) -> bool {
        match self {
            Self::Everything => true,
            Self::ArgumentsAndEnvironment => !has_config_file,
            Self::ConfigFile => has_config_file,
        }
    }
}

/// What etcd does if the rule is violated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// etcd does not start, so the rule must be satisfied before a member is stopped.
    Exits,
    /// etcd starts, but peers or clients cannot connect to it.
    RefusesConnections,
    /// etcd starts, but the first write raises an alarm.
    RejectsWrites,
    /// etcd starts, but uses a value other than the configured one.
    TakesAnother,
    /// etcd starts and logs a warning.
    Warns,
}

/// The kinds of configuration rule. Their numbers and option names come from the data files.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "rule", rename_all = "kebab-case", deny_unknown_fields)]
pub enum ConfigRuleKind {
    /// Hosts in these URL options must be IP addresses or `localhost`, unless the URL is a Unix socket.
    UrlHostsAreIps { options: Vec<String> },
    /// URLs in these options must include a host.
    UrlsHaveHosts { options: Vec<String> },
    /// No option may be set both as a flag and in the environment.
    SetInOnePlace {},
    /// These config file keys must have a YAML value of this type.
    ConfigKeyType { keys: Vec<String>, yaml_type: YamlType },
    /// These config file keys must have a value if they are present.
    ConfigKeysHaveValues { keys: Vec<String> },
    /// These config file keys control who may connect, but correspond to no option. Other versions ignore them.
    ConfigKeysGuard { keys: Vec<String> },
    /// A boolean option that is otherwise on by default is off if a config file does not set it.
    OffInConfigFile { option: String },
    /// The option must not have any of these values.
    ValueRefused {
        option: String,
        values: Vec<String>,
        /// The equivalent value in that version, if there is one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        instead: Option<String>,
    },
    /// If the option is set, it must have one of these values.
    ValueOneOf {
        option: String,
        values: Vec<String>,
        /// Whether the comparison is case-insensitive.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        any_case: bool,
    },
    /// If the option is set, it must be a whole number or a duration with a unit.
    NumberOrDuration {
        option: String,
        /// Whether only a number without a unit is allowed.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        only_whole: bool,
    },
    /// If `option` is set, `needs` must be set too.
    Needs { option: String, needs: String },
    /// If `option` is a number above zero, `needs` must be set too.
    NumberNeeds { option: String, needs: String },
    /// If one of `switches` is on, one of `needs` must be on too. Each is a boolean option or a feature gate.
    SwitchNeeds { switches: Vec<String>, needs: Vec<String> },
    /// The option must not be set.
    Unset { option: String },
    /// Every entry of this list option must be one of `entries`.
    EntriesKnown { option: String, entries: Vec<String> },
    /// If this list option is set, it must have at least one of `entries`.
    HasOneOf { option: String, entries: Vec<String> },
    /// If this list option is set, it must begin with one of `entries`.
    BeginsWith { option: String, entries: Vec<String> },
    /// If this list option has `entry`, it must have no other.
    OnlyEntry { option: String, entry: String },
    /// This list option must name exactly one file. `streams` are the entries that are not files.
    OneFile { option: String, streams: Vec<String> },
    /// At most one of these options may be set.
    AtMostOneOf { options: Vec<String> },
    /// `option` must not exceed `limit`.
    AtMost { option: String, limit: u64 },
    /// If `option` is above zero, it must be above `limit`.
    Above { option: String, limit: u64 },
    /// These options must be greater than zero if they are set.
    AboveZero { options: Vec<String> },
    /// The election timeout must be at least `heartbeats` heartbeat intervals, and at most `at_most`.
    ElectionTimeout { heartbeats: u32, at_most: Span },
    /// The data directory must have this mode.
    DataDirMode { mode: String },
    /// Peer certificates must name the addresses that the peers connect from. The option `unless` disables the check.
    PeerCertificatesNameHosts { unless: String },
    /// Certificates must have a subject alternative name. The common name alone is not accepted.
    CertificatesHaveNames {},
    /// A renamed option must not be set under both its old and its new name.
    OneNameOfARenamedOption {},
    /// An option that became a feature gate must not be set together with that gate.
    OptionOrItsFeatureGate {},
    /// `feature-gates` may contain only these gates.
    FeatureGatesKnown { gates: Vec<String> },
    /// Config file keys for options that this version does not know are ignored.
    UnknownConfigKeys {},
    /// Environment variables for options that this version does not know are ignored.
    UnknownEnvironment {},
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "lowercase")]
pub enum YamlType {
    String,
    List,
    Bool,
    Int,
}

impl YamlType {
    /// Returns whether a value of the named type is acceptable. A key without a value counts as absent.
    pub fn takes(self, word: &str) -> bool {
        word == self.word() || word == "null"
    }

    /// Returns the type's name, as it is reported for config file entries.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl ConfigRule {
    pub(super) fn read(reader: &mut Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let versions = reader.required("in")?;
        let effect = reader.required("effect")?;
        let looks_at = reader.optional("looks_at")?.unwrap_or_default();
        let when = reader.optional("when")?.unwrap_or_default();
        let rule = reader.rest()?;
        Ok(Self { fact, versions, rule, effect, looks_at, when })
    }

    /// Returns whether the rule's condition is met by the options that `value` returns.
    pub fn applies<'v>(&self, value: impl Fn(&str) -> Option<&'v str>) -> bool {
        let mut conditions = self.when.iter();
        self.when.is_empty()
            || conditions.any(|(option, condition)| value(option).is_some_and(|value| condition.is_met_by(value)))
    }

    /// Returns the options that the rule refers to, so that the loader can check that they exist.
    pub(super) fn referenced_options(&self) -> Vec<&str> {
        self.when.keys().map(String::as_str).chain(self.checked_options()).collect()
    }

    fn checked_options(&self) -> Vec<&str> {
        match &self.rule {
            ConfigRuleKind::UrlHostsAreIps { options }
            | ConfigRuleKind::UrlsHaveHosts { options }
            | ConfigRuleKind::AtMostOneOf { options }
            | ConfigRuleKind::AboveZero { options } => options.iter().map(String::as_str).collect(),
            ConfigRuleKind::ValueRefused { option, .. }
            | ConfigRuleKind::ValueOneOf { option, .. }
            | ConfigRuleKind::NumberOrDuration { option, .. }
            | ConfigRuleKind::OffInConfigFile { option }
            | ConfigRuleKind::Unset { option }
            | ConfigRuleKind::EntriesKnown { option, .. }
            | ConfigRuleKind::HasOneOf { option, .. }
            | ConfigRuleKind::BeginsWith { option, .. }
            | ConfigRuleKind::OnlyEntry { option, .. }
            | ConfigRuleKind::OneFile { option, .. }
            | ConfigRuleKind::Above { option, .. }
            | ConfigRuleKind::AtMost { option, .. } => vec![option],
            ConfigRuleKind::Needs { option, needs } | ConfigRuleKind::NumberNeeds { option, needs } => {
                vec![option, needs]
            }
            ConfigRuleKind::SwitchNeeds { switches, needs } => {
                let is_gate = |name: &str| name.starts_with(char::is_uppercase);
                switches.iter().chain(needs).map(String::as_str).filter(|name| !is_gate(name)).collect()
            }
            ConfigRuleKind::PeerCertificatesNameHosts { unless } => vec![unless],
            ConfigRuleKind::SetInOnePlace {}
            | ConfigRuleKind::ConfigKeyType { .. }
            | ConfigRuleKind::ConfigKeysHaveValues { .. }
            | ConfigRuleKind::ConfigKeysGuard { .. }
            | ConfigRuleKind::ElectionTimeout { .. }
            | ConfigRuleKind::DataDirMode { .. }
            | ConfigRuleKind::CertificatesHaveNames {}
            | ConfigRuleKind::OneNameOfARenamedOption {}
            | ConfigRuleKind::OptionOrItsFeatureGate {}
            | ConfigRuleKind::FeatureGatesKnown { .. }
            | ConfigRuleKind::UnknownConfigKeys {}
            | ConfigRuleKind::UnknownEnvironment {} => Vec::new(),
        }
    }
}
