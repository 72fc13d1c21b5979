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
    fn only_whole_names_outside_comments_are_replaced() {
        let text = "# was a/etcd:1\nimage: \"a/etcd:1\" # a/etcd:1\nother: a/etcd:10\nImage=a/etcd:1";
        let expected = "# was a/etcd:1\nimage: \"b\" # a/etcd:1\nother: a/etcd:10\nImage=b";
        assert_eq!(replace(text, "a/etcd:1", "b"), expected);
    }
}
