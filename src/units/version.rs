//! etcd versions: `MAJOR.MINOR.PATCH` for a release, and `MAJOR.MINOR` for a cluster version.

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::units::stored_as_text;

/// An etcd release, such as `3.2.32`. Pre-release suffixes are kept so that errors can name them.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Version {
    minor: Minor,
    patch: u32,
    /// The pre-release suffix. Empty for a final release.
    pre: String,
}

/// A minor version such as `3.2`. Cluster versions and the targets of rungs are minor versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Minor {
    major: u16,
    minor: u16,
}

/// The reason that a version is invalid. Each case has its own message because each has a different fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VersionError {
    #[error("\"{seen}\" is a minor version, not a release: specify all three numbers, using its latest patch release")]
    MinorOnly { seen: String },
    #[error("\"{seen}\" must not start with a v: use \"{rest}\"")]
    LeadingV { seen: String, rest: String },
    #[error("\"{seen}\" is not an exact version: specify the release to install, such as \"3.5.33\"")]
    Symbolic { seen: String },
    #[error("\"{seen}\" contains a number with a leading zero")]
    LeadingZero { seen: String },
    #[error("\"{seen}\" has more than three numbers: expected MAJOR.MINOR.PATCH")]
    TooManyParts { seen: String },
    #[error("\"{seen}\" is not a valid version: expected MAJOR.MINOR.PATCH, such as \"3.5.33\"")]
    NotAVersion { seen: String },
}

impl Version {
    pub const fn new(major: u16, minor: u16, patch: u32) -> Self {
        Self { minor: Minor { major, minor }, patch, pre: String::new() }
    }

    pub const fn minor(&self) -> Minor {
        self.minor
    }

    pub const fn patch(&self) -> u32 {
        self.patch
    }

    /// Returns the pre-release suffix, such as `rc.1` for `3.2.0-rc.1`, or `None` for a final release.
    pub fn pre_release(&self) -> Option<&str> {
        (!self.pre.is_empty()).then_some(self.pre.as_str())
    }
}

impl Minor {
    pub const fn new(major: u16, minor: u16) -> Self {
        Self { major, minor }
    }

    pub const fn major(self) -> u16 {
        self.major
    }

    pub const fn number(self) -> u16 {
        self.minor
    }
}

/// One dot-separated part of a pre-release suffix, in semver order: numbers compare by value and sort before words.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum PrePart<'a> {
    Number(u64),
    Word(&'a str),
}

/// A pre-release sorts before its final release.
impl Ord for Version {
    fn cmp(&self, other: &Self) -> Ordering {
        let part = |part| str::parse(part).map_or(PrePart::Word(part), PrePart::Number);
        let release = (self.minor, self.patch).cmp(&(other.minor, other.patch));
        release.then_with(|| match (self.pre_release(), other.pre_release()) {
            (Some(own), Some(others)) => own.split('.').map(part).cmp(others.split('.').map(part)),
            (own, others) => own.is_none().cmp(&others.is_none()),
        })
    }
}

impl PartialOrd for Version {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl FromStr for Version {
    type Err = VersionError;

    fn from_str(text: &str) -> Result<Self, VersionError> {
        let seen = || text.chars().take(64).collect::<String>();
        if let Some(rest) = text.strip_prefix(['v', 'V'])
            && rest.starts_with(|c: char| c.is_ascii_digit())
        {
            // Report any error in the rest first, so that the suggested version is valid.
            let rest: Self = rest.parse()?;
            return Err(VersionError::LeadingV { seen: seen(), rest: rest.to_string() });
        }
        if matches!(text, "latest" | "stable" | "newest" | "main") {
            return Err(VersionError::Symbolic { seen: seen() });
        }
        let (numbers, pre) = match text.split_once('-') {
            Some((numbers, pre)) => (numbers, Some(pre)),
            None => (text, None),
        };
        // Development builds of etcd report versions such as "2.1.2+git". The build suffix does not affect ordering.
        let (numbers, build) = match numbers.split_once('+') {
            Some((numbers, build)) => (numbers, Some(build)),
            None => (numbers, None),
        };
        let tag_is_plain = |tag: &str| {
            !tag.is_empty() && tag.len() <= 32 && tag.chars().all(|c| c.is_ascii_alphanumeric() || c == '.' || c == '-')
        };
        if !pre.is_none_or(tag_is_plain) || !build.is_none_or(tag_is_plain) {
            return Err(VersionError::NotAVersion { seen: seen() });
        }
        let parts: Vec<&str> = numbers.split('.').collect();
        let all_digits = |part: &&str| !part.is_empty() && part.len() <= 9 && part.bytes().all(|b| b.is_ascii_digit());
        if !parts.iter().all(all_digits) {
            return Err(VersionError::NotAVersion { seen: seen() });
        }
        if parts.iter().any(|part| part.len() > 1 && part.starts_with('0')) {
            return Err(VersionError::LeadingZero { seen: seen() });
        }
        let number = |part: &str| part.parse::<u32>().map_err(|_| VersionError::NotAVersion { seen: seen() });
        match parts.as_slice() {
            [major, minor, patch] => {
                let small = |n: u32| u16::try_from(n).map_err(|_| VersionError::NotAVersion { seen: seen() });
                Ok(Self {
                    minor: Minor::new(small(number(major)?)?, small(number(minor)?)?),
                    patch: number(patch)?,
                    pre: pre.unwrap_or_default().to_owned(),
                })
            }
            [_, _] => Err(VersionError::MinorOnly { seen: seen() }),
            [_, _, _, ..] => Err(VersionError::TooManyParts { seen: seen() }),
            _ => Err(VersionError::NotAVersion { seen: seen() }),
        }
    }
}

impl FromStr for Minor {
    type Err = VersionError;

    /// Parses `3.2`, and also `3.2.0`, which is how etcd reports its cluster version.
    fn from_str(text: &str) -> Result<Self, VersionError> {
        match format!("{text}.0").parse::<Version>() {
            Ok(version) => Ok(version.minor),
            Err(VersionError::TooManyParts { .. }) => text.parse::<Version>().map(|version| version.minor),
            Err(_) => Err(VersionError::NotAVersion { seen: text.chars().take(64).collect() }),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.minor, self.patch)?;
        if !self.pre.is_empty() {
            write!(f, "-{}", self.pre)?;
        }
        Ok(())
    }
}

impl fmt::Display for Minor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

stored_as_text!(Version, Minor);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_what_etcd_prints() {
        assert_eq!("3.2.32".parse(), Ok(Version::new(3, 2, 32)));
        assert_eq!("2.1.2+git".parse(), Ok(Version::new(2, 1, 2)));
        assert_eq!("3.2.0".parse(), Ok(Minor::new(3, 2)));
        assert_eq!("3.2".parse(), Ok(Minor::new(3, 2)));
        assert_eq!("3.2.0-rc.1".parse::<Version>().unwrap().pre_release(), Some("rc.1"));
    }

    #[test]
    fn each_invalid_form_has_its_own_error() {
        let error = |text: &str| text.parse::<Version>().unwrap_err();
        assert!(matches!(error("3.2"), VersionError::MinorOnly { .. }));
        assert!(matches!(error("v3.2.32"), VersionError::LeadingV { .. }));
        assert!(matches!(error("v3.2"), VersionError::MinorOnly { .. }));
        assert!(matches!(error("latest"), VersionError::Symbolic { .. }));
        assert!(matches!(error("03.2.1"), VersionError::LeadingZero { .. }));
        assert!(matches!(error("3.2.0.1"), VersionError::TooManyParts { .. }));
        for text in ["", "x", "3..1", "3.2.x", "99999999999.1.1", "3.2.1-", "3.2.1-\u{1b}[1m", "70000.1.1"] {
            assert!(matches!(error(text), VersionError::NotAVersion { .. }), "{text:?}");
        }
    }

    #[test]
    fn orders_by_number() {
        assert!(Version::new(3, 2, 9) < Version::new(3, 2, 32));
        assert!(Minor::new(2, 3) < Minor::new(3, 0));
        let ascending =
            ["3.7.1", "3.8.0-alpha.0", "3.8.0-alpha.2", "3.8.0-alpha.10", "3.8.0-rc.0", "3.8.0", "3.8.1-rc.0"];
        let versions: Vec<Version> = ascending.iter().map(|text| text.parse().unwrap()).collect();
        assert!(versions.windows(2).all(|pair| pair[0] < pair[1]), "a pre-release must sort before its final release");
    }
}
