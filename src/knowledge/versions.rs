//! The set of versions that a fact applies to. This is the only place where versions are compared for a fact.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::units::{Minor, Version, stored_as_text};

/// A set of versions, written as ascending, comma-separated ranges:
///
/// | text | meaning |
/// |---|---|
/// | `all` | every version |
/// | `3.2` | the whole minor version |
/// | `3.2.5` | this release only |
/// | `3.2+`, `3.2.10+` | this version and all later ones, including later minor versions |
/// | `2.0..3.2` | an inclusive range, in which a minor version includes all of its patch releases |
/// | `3.4.25..3.4, 3.5.8+` | from a patch release to the end of its minor version, and again from a later release |
///
/// A pre-release counts as the release that it precedes, so a fact about 3.8 applies to 3.8.0-alpha.0.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(try_from = "String", into = "String")]
pub struct Versions {
    text: String,
    parts: Vec<Part>,
}

/// A release, as its minor version and patch number.
type Point = (Minor, u32);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Part {
    first: Point,
    /// `None` if the range is open-ended.
    last: Option<Point>,
}

/// A patch number that stands for the last patch release of a minor version.
const END_OF_MINOR: u32 = u32::MAX;

/// Why a string is not a valid set of versions.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum VersionsError {
    #[error(
        "\"{0}\" is not a range of versions: write \"3.2\", \"3.2.5\", \"3.2.10+\", \"2.0..3.2\", \"all\", or \
         several ranges separated by commas"
    )]
    Form(String),
    #[error("the range \"{0}\" is inverted: its end is before its start")]
    Inverted(String),
    #[error("the ranges in \"{0}\" overlap or are not in ascending order")]
    Order(String),
}

impl Versions {
    pub fn contains(&self, version: &Version) -> bool {
        self.contains_point((version.minor(), version.patch()))
    }

    /// Returns whether the set contains any release of this minor version.
    pub fn touches(&self, minor: Minor) -> bool {
        self.parts
            .iter()
            .any(|part| part.first <= (minor, END_OF_MINOR) && part.last.is_none_or(|last| last >= (minor, 0)))
    }

    /// Returns the start of the range that contains `version`, as text such as `3.4.25` or `3.2`.
    pub fn since(&self, version: &Version) -> Option<String> {
        let point = (version.minor(), version.patch());
        self.parts.iter().find(|part| part.contains(point)).map(|part| show(part.first))
    }

    /// Returns the minor version in which the last range before `version` ends.
    pub fn ended_before(&self, version: &Version) -> Option<Minor> {
        let point = (version.minor(), version.patch());
        self.parts.iter().rev().filter_map(|part| part.last).find(|last| *last < point).map(|last| last.0)
    }

    /// Returns the start of the first range after `version`.
    pub fn begins_after(&self, version: &Version) -> Option<String> {
        let point = (version.minor(), version.patch());
        self.parts.iter().map(|part| part.first).find(|first| *first > point).map(show)
    }

    /// Returns the minor version at each end of each range, so that the loader can check that they exist.
    pub(super) fn minors_named(&self) -> impl Iterator<Item = Minor> {
        self.parts.iter().flat_map(|part| std::iter::once(part.first.0).chain(part.last.map(|last| last.0)))
    }

    /// Returns whether the text is `all`, which refers to no particular minor version.
    pub fn is_all(&self) -> bool {
        self.text == "all"
    }

    fn contains_point(&self, point: Point) -> bool {
        self.parts.iter().any(|part| part.contains(point))
    }
}

impl Part {
    fn contains(&self, point: Point) -> bool {
        self.first <= point && self.last.is_none_or(|last| point <= last)
    }
}

fn show((minor, patch): Point) -> String {
    if patch == 0 { minor.to_string() } else { format!("{minor}.{patch}") }
}

/// Parses one end of a range, such as `3.2` or `3.2.5`. A minor version stands for its first patch release, or for its
/// last one at the end of a range.
fn point(text: &str, default_patch: u32) -> Option<Point> {
    if let Ok(version) = text.parse::<Version>() {
        return version.pre_release().is_none().then_some((version.minor(), version.patch()));
    }
    text.parse::<Minor>().ok().map(|minor| (minor, default_patch))
}

fn part(text: &str) -> Option<Part> {
    if let Some(first) = text.strip_suffix('+') {
        return Some(Part { first: point(first, 0)?, last: None });
    }
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    Some(Part { first: point(first, 0)?, last: Some(point(last, END_OF_MINOR)?) })
}

impl FromStr for Versions {
    type Err = VersionsError;

    fn from_str(text: &str) -> Result<Self, VersionsError> {
        let short = || text.chars().take(80).collect::<String>();
        if text == "all" {
            let parts = vec![Part { first: (Minor::new(0, 0), 0), last: None }];
            return Ok(Self { text: text.to_owned(), parts });
        }
        let parts: Vec<Part> = text
            .split(',')
            .map(|piece| part(piece.trim()))
            .collect::<Option<_>>()
            .ok_or_else(|| VersionsError::Form(short()))?;
        if parts.iter().any(|part| part.last.is_some_and(|last| last < part.first)) {
            return Err(VersionsError::Inverted(short()));
        }
        let ascending = parts.windows(2).all(|pair| pair[0].last.is_some_and(|last| last < pair[1].first));
        if !ascending {
            return Err(VersionsError::Order(short()));
        }
        Ok(Self { text: text.to_owned(), parts })
    }
}

stored_as_text!(Versions);

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contains(range: &str, version: &str) -> bool {
        range.parse::<Versions>().unwrap().contains(&version.parse().unwrap())
    }

    #[test]
    fn a_range_contains_the_versions_in_its_text() {
        for (range, inside, outside) in [
            ("all", &["2.0.0", "3.8.0-alpha.0"][..], &[][..]),
            ("3.2", &["3.2.0", "3.2.32"], &["3.1.20", "3.3.0"]),
            ("3.2.5", &["3.2.5"], &["3.2.4", "3.2.6"]),
            ("3.2.10+", &["3.2.10", "3.3.0", "3.8.0-alpha.0"], &["3.2.9"]),
            ("2.0..3.2", &["2.0.13", "2.3.8", "3.2.99"], &["3.3.0"]),
            ("3.4.0..3.4.3", &["3.4.0", "3.4.3"], &["3.4.4", "3.3.27"]),
            ("3.4.25..3.4, 3.5.8+", &["3.4.45", "3.5.8", "3.6.0"], &["3.4.24", "3.5.7"]),
        ] {
            for version in inside {
                assert!(contains(range, version), "{version} is in {range}");
            }
            for version in outside {
                assert!(!contains(range, version), "{version} is not in {range}");
            }
        }
    }

    #[test]
    fn reports_the_start_and_end_of_a_range() {
        let range: Versions = "3.4.25..3.4, 3.5.8..3.6".parse().unwrap();
        assert_eq!(range.since(&Version::new(3, 4, 30)).as_deref(), Some("3.4.25"));
        assert_eq!(range.since(&Version::new(3, 5, 7)), None);
        assert_eq!(range.begins_after(&Version::new(3, 5, 7)).as_deref(), Some("3.5.8"));
        assert_eq!(range.ended_before(&Version::new(3, 7, 1)), Some(Minor::new(3, 6)));
        assert!(range.touches(Minor::new(3, 4)) && !range.touches(Minor::new(3, 7)));
    }

    #[test]
    fn rejects_invalid_ranges() {
        let error = |text: &str| text.parse::<Versions>().unwrap_err();
        for text in ["", "3", "x", ">= 3.2", "3.2..", "3.2,,3.3", "3.2.0-rc.1", "3.2-3.4", "99999.1+"] {
            assert!(matches!(error(text), VersionsError::Form(_)), "{text:?}");
        }
        assert!(matches!(error("3.4..3.2"), VersionsError::Inverted(_)));
        assert!(matches!(error("3.4.9..3.4.3"), VersionsError::Inverted(_)));
        assert!(matches!(error("3.4, 3.2"), VersionsError::Order(_)));
        assert!(matches!(error("3.2+, 3.4"), VersionsError::Order(_)));
        assert!(matches!(error("3.2..3.4, 3.4.5+"), VersionsError::Order(_)));
    }
}
