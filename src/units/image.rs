//! The names of container images: `REPOSITORY[:TAG][@sha256:DIGEST]`.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::Version;

/// Appended to the image, this makes the kubelet stop the container. It cannot start another, and asks no registry, because
/// the name is invalid. The pod keeps its node and its volumes.
pub(crate) const STOPPED_SUFFIX: &str = "@stopped-by-quorate";

/// Stands for the image's name in the text of a file that also sets options. Edits of the options then do not depend on the image,
/// which changes in a separate operation.
pub const MASK: &str = "__IMAGE__";

// The pattern is a constant, and the tests use it.
static VERSION: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)\.[0-9]+)?").expect("a valid pattern"));

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "._-/:@".contains(c)
}

pub fn is_valid(image: &str) -> bool {
    image.starts_with(|c: char| c.is_ascii_alphanumeric())
        && image.len() <= 512
        && image.chars().all(is_name_char)
        && !image.contains("//")
}

fn without_digest(image: &str) -> &str {
    image.split_once('@').map_or(image, |(name, _)| name)
}

/// A colon before the last slash belongs to the registry's port.
pub fn tag(image: &str) -> Option<&str> {
    without_digest(image).rsplit_once(':').map(|(_, tag)| tag).filter(|tag| !tag.is_empty() && !tag.contains('/'))
}

pub fn repository(image: &str) -> &str {
    let name = without_digest(image);
    tag(image).map_or(name, |tag| &name[..name.len() - tag.len() - 1])
}

/// Splits the repository. A name without a registry is on Docker Hub.
pub(crate) fn registry_and_path(image: &str) -> (&str, &str) {
    match repository(image).split_once('/') {
        Some((registry, path)) if registry.contains(['.', ':']) || registry == "localhost" => (registry, path),
        _ => ("docker.io", repository(image)),
    }
}

pub(crate) fn has_same_repository(one: &str, other: &str) -> bool {
    registry_and_path(one) == registry_and_path(other)
}

/// Whether `new` may lack the scripts that `old` has. A wrong yes does no harm, because etcd also runs without them.
pub(crate) fn leaves_bitnami_scripts(old: &str, new: &str) -> bool {
    !has_same_repository(old, new) && !["bitnami", "milvusdb"].iter().any(|maker| new.contains(maker))
}

/// The etcd version that the tag names.
pub fn version(image: &str) -> Option<Version> {
    VERSION.find(tag(image)?)?.as_str().parse().ok()
}

/// The likely names of the same image for another version, best first. Kubernetes appends a build number that starts at 0.
pub fn retagged(image: &str, version: &Version) -> Vec<String> {
    let Some((tag, old)) = tag(image).and_then(|tag| Some((tag, VERSION.find(tag)?))) else { return Vec::new() };
    let prefix = &tag[..old.start()];
    let suffix = &tag[old.end()..];
    let is_later_build = suffix.strip_prefix('-').and_then(|build| build.parse::<u32>().ok()).is_some_and(|n| n > 0);
    let suffixes = is_later_build.then_some("-0").into_iter().chain([suffix]);
    suffixes.map(|suffix| format!("{}:{prefix}{version}{suffix}", repository(image))).collect()
}

/// The names to try if those of [`retagged`] do not exist. Revisions such as `-r3` differ between versions, and 3.7 has no tag
/// for each architecture.
pub(crate) fn other_tags(image: &str, version: &Version) -> Vec<String> {
    let tag = tag(image).unwrap_or_default();
    let tags = match VERSION.find(tag) {
        None => vec![version.to_string(), format!("v{version}")],
        Some(old) => {
            let plain = format!("{}{version}", &tag[..old.start()]);
            match tag[old.end()..].rsplit_once('-') {
                Some((system, last)) if last.starts_with('r') => {
                    vec![plain.clone(), format!("{plain}{system}-r0"), format!("{plain}{system}-r1")]
                }
                Some((_, last)) if last.parse::<u32>().is_err() => vec![plain],
                _ => Vec::new(),
            }
        }
    };
    tags.iter().map(|tag| format!("{}:{tag}", repository(image))).collect()
}

/// The words of a file that could be an image's name, outside comments.
pub fn words(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut offset = 0;
    for line in text.split_inclusive('\n') {
        let is_comment = |at: &usize| line[..*at].chars().next_back().is_none_or(char::is_whitespace);
        let code = &line[..line.match_indices('#').map(|(at, _)| at).find(is_comment).unwrap_or(line.len())];
        let mut start = None;
        for (at, c) in code.char_indices().chain([(code.len(), ' ')]) {
            match (is_name_char(c), start) {
                (true, None) => start = Some(at),
                (false, Some(from)) => {
                    found.push(offset + from..offset + at);
                    start = None;
                }
                _ => {}
            }
        }
        offset += line.len();
    }
    found
}

/// Replaces every use of the image `old` in a file.
pub fn replace(text: &str, old: &str, new: &str) -> String {
    let mut replaced = text.to_owned();
    for word in words(text).into_iter().rev().filter(|word| text[word.clone()] == *old) {
        replaced.replace_range(word, new);
    }
    replaced
}

pub fn mask(text: &str, image: &str) -> String {
    replace(text, image, MASK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_tag_keeps_the_style_of_the_old_one() {
        let new = |image| retagged(image, &Version::new(3, 6, 4));
        assert_eq!(new("10.0.0.1:5000/etcd:3.5.21-0"), ["10.0.0.1:5000/etcd:3.6.4-0"]);
        assert_eq!(new("k8s.io/etcd:3.5.21-1"), ["k8s.io/etcd:3.6.4-0", "k8s.io/etcd:3.6.4-1"]);
        assert_eq!(new("quay.io/coreos/etcd:v3.5.21-arm64@sha256:00"), ["quay.io/coreos/etcd:v3.6.4-arm64"]);
        assert!(new("10.0.0.1:5000/etcd").is_empty() && new("etcd:latest").is_empty());
    }

    #[test]
    fn a_suffix_that_the_new_version_may_lack_has_alternatives() {
        let others = |image| other_tags(image, &Version::new(3, 7, 1));
        assert_eq!(others("e:v3.6.4-arm64"), ["e:v3.7.1"]);
        assert_eq!(others("e:3.6.4-debian-12-r3"), ["e:3.7.1", "e:3.7.1-debian-12-r0", "e:3.7.1-debian-12-r1"]);
        assert_eq!(others("e:latest"), ["e:3.7.1", "e:v3.7.1"]);
        assert!(others("e:3.6.4-0").is_empty());
    }

    #[test]
    fn only_whole_names_outside_comments_are_replaced() {
        let text = "# was a/etcd:1\nimage: \"a/etcd:1\" # a/etcd:1\nother: a/etcd:10\nImage=a/etcd:1";
        let expected = "# was a/etcd:1\nimage: \"b\" # a/etcd:1\nother: a/etcd:10\nImage=b";
        assert_eq!(replace(text, "a/etcd:1", "b"), expected);
    }
}
