//! Parses etcd's YAML config file into options. Each value keeps its YAML type, because quoting changes how etcd reads
//! it.

use std::ops::Range;

use crate::facts::inventory::{OptionFact, OptionSource};
use crate::knowledge::{Flag, FlagKind, Knowledge};
use crate::units::{GoDuration, Version};
use crate::yaml::{Node, NodeKind, Tag};

/// The maximum number of entries that are read from a config file.
const MAX_ENTRIES: usize = 2000;
/// One value of a config file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The path of the key, joined with dots: `client-transport-security.cert-file`.
    pub key: String,
    pub value: String,
    /// `string`, `int`, `float`, `bool`, `null`, `list`, `map`.
    pub yaml_type: &'static str,
}

impl Entry {
    /// Whether the key has no value, in which case etcd keeps its default.
    pub fn is_null(&self) -> bool {
        self.yaml_type == "null"
    }

    /// Returns the value as it would be written on the command line.
    fn value_for(&self, flag: &Flag) -> String {
        match (flag.kind, self.yaml_type, self.value.parse()) {
            (FlagKind::Duration, "int", Ok(nanoseconds)) => GoDuration(nanoseconds).to_string(),
            (FlagKind::Bool, "bool", _) => {
                ["true", "yes", "on"].iter().any(|word| self.value.eq_ignore_ascii_case(word)).to_string()
            }
            _ => self.value.clone(),
        }
    }
}

/// Returns one option for each entry, with its command-line name and value. An option is not effective if `version`
/// ignores it: a key without a value, a key that is repeated later, or a key that it does not read there, such as
/// `client-cert-auth` outside its section.
pub fn options(entries: &[Entry], version: Option<&Version>, knowledge: &Knowledge) -> Vec<OptionFact> {
    let option = |(index, entry): (usize, &Entry)| {
        let flag = knowledge.flags().iter().find(|flag| flag.key() == entry.key);
        let is_read = match flag {
            Some(flag) => version.is_none_or(|version| flag.is_read_from_config(version)),
            // A custom build may have additional options.
            None => knowledge.flag(&entry.key).is_none(),
        };
        OptionFact {
            name: flag.map_or(&entry.key, |flag| &flag.name).clone(),
            value: flag.map_or_else(|| entry.value.clone(), |flag| entry.value_for(flag)),
            source: OptionSource::ConfigFile { key: entry.key.clone(), yaml_type: entry.yaml_type.to_owned() },
            effective: is_read && !entry.is_null() && entries[index + 1..].iter().all(|later| later.key != entry.key),
        }
    };
    entries.iter().enumerate().map(option).collect()
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigFileError {
    #[error("line {line}: {problem}")]
    Syntax { line: usize, problem: String },
    #[error("line {line}: quorate does not support {what} in an etcd config file")]
    Unread { line: usize, what: &'static str },
    #[error("it does not consist of `key: value` lines")]
    NotAMap,
    #[error("it contains more than {MAX_ENTRIES} values")]
    TooMany,
}

/// The location of an entry's key and value, as half-open ranges of characters from the start of the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    pub key: Range<usize>,
    pub value: Range<usize>,
}

/// Parses a config file.
pub fn parse(text: &str) -> Result<Vec<Entry>, ConfigFileError> {
    Ok(parse_with_locations(text)?.into_iter().map(|(entry, _)| entry).collect())
}

/// Like [`parse`], but also returns the location of each entry. A leading byte order mark is not counted.
pub fn parse_with_locations(text: &str) -> Result<Vec<(Entry, Location)>, ConfigFileError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let root =
        Node::parse(text).map_err(|error| ConfigFileError::Syntax { line: error.line, problem: error.reason })?;
    let mut entries = Vec::new();
    match &root.kind {
        NodeKind::Map(_) => collect("", &root, &mut entries)?,
        // An empty file has no document, or one with a single null.
        _ if root.is_null() || !root.is_known() => {}
        _ => return Err(ConfigFileError::NotAMap),
    }
    if entries.len() > MAX_ENTRIES { Err(ConfigFileError::TooMany) } else { Ok(entries) }
}

/// Adds the values of a map, and of the maps in it. `prefix` is the path of the map, with a final dot.
fn collect(prefix: &str, map: &Node, entries: &mut Vec<(Entry, Location)>) -> Result<(), ConfigFileError> {
    let NodeKind::Map(pairs) = &map.kind else { return Ok(()) };
    let unread = |node: &Node, what| Err(ConfigFileError::Unread { line: node.line, what });
    for (key, node) in pairs {
        if let Some(alias) = [&**key, node].into_iter().chain(node.items()).find(|it| !it.is_known()) {
            return unread(alias, "an alias (*name)");
        }
        let Some(name) = key.text() else { return unread(key, "a list or map as a key") };
        let (value, yaml_type) = match &node.kind {
            NodeKind::Scalar(scalar) => {
                let is_string = matches!(&node.tag, Some(Tag::Core(tag) | Tag::Custom(tag)) if tag == "str");
                let yaml_type = if scalar.is_plain && !is_string { plain_type(&scalar.text) } else { "string" };
                (if yaml_type == "null" { String::new() } else { scalar.text.clone() }, yaml_type)
            }
            // etcd reads no lists or maps inside lists, so their contents are not options.
            NodeKind::List(_) => (node.items().filter_map(Node::text).collect::<Vec<_>>().join(","), "list"),
            NodeKind::Map(_) | NodeKind::Unknown => {
                collect(&format!("{prefix}{name}."), node, entries)?;
                continue;
            }
        };
        let location = Location { key: key.chars.clone(), value: node.chars.clone() };
        entries.push((Entry { key: format!("{prefix}{name}"), value, yaml_type }, location));
    }
    Ok(())
}

/// The type of an unquoted value, by the rules of etcd's YAML library (YAML 1.1: `yes` and `on` are booleans).
fn plain_type(text: &str) -> &'static str {
    let digits = text.strip_prefix(['-', '+']).unwrap_or(text);
    let all = |allowed: &dyn Fn(char) -> bool| !digits.is_empty() && digits.chars().all(allowed);
    match text {
        "" | "~" | "null" | "Null" | "NULL" => "null",
        "true" | "True" | "TRUE" | "false" | "False" | "FALSE" | "yes" | "Yes" | "YES" | "no" | "No" | "NO" | "on"
        | "On" | "ON" | "off" | "Off" | "OFF" => "bool",
        _ if all(&|c| c.is_ascii_digit() || c == '_') => "int",
        _ if digits.strip_prefix("0x").is_some_and(|hex| hex.chars().all(|c| c.is_ascii_hexdigit())) => "int",
        _ if all(&|c| c.is_ascii_digit() || "._eE+-".contains(c)) && text.parse::<f64>().is_ok() => "float",
        _ => "string",
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::{KNOWLEDGE, version};

    fn entry(key: &str, value: &str, yaml_type: &'static str) -> Entry {
        Entry { key: key.to_owned(), value: value.to_owned(), yaml_type }
    }

    #[test]
    fn types_are_those_that_etcd_sees() {
        let text = "# etcd\nname: m1\nquota-backend-bytes: 8589934592\nauto-compaction-retention: \"1\"\nenable-v2: yes\n\
                    log-outputs: [stderr, /var/log/etcd.log]\ninitial-cluster:\n\
                    client-transport-security:\n  cert-file: /a.crt\n  client-cert-auth: true\n\
                    peer-transport-security:\n  cert-file: '/p.crt'\n  allowed-cn: x\nelection-timeout: 1.5\n";
        assert_eq!(
            parse(text).unwrap(),
            [
                entry("name", "m1", "string"),
                entry("quota-backend-bytes", "8589934592", "int"),
                entry("auto-compaction-retention", "1", "string"),
                entry("enable-v2", "yes", "bool"),
                entry("log-outputs", "stderr,/var/log/etcd.log", "list"),
                entry("initial-cluster", "", "null"),
                entry("client-transport-security.cert-file", "/a.crt", "string"),
                entry("client-transport-security.client-cert-auth", "true", "bool"),
                entry("peer-transport-security.cert-file", "/p.crt", "string"),
                entry("peer-transport-security.allowed-cn", "x", "string"),
                entry("election-timeout", "1.5", "float"),
            ]
        );
    }

    #[test]
    fn file_keys_map_to_flag_names() {
        let option = |key: &str| options(&[entry(key, "", "string")], None, &KNOWLEDGE).remove(0).name;
        assert_eq!(option("client-transport-security.cert-file"), "cert-file");
        assert_eq!(option("peer-transport-security.cert-file"), "peer-cert-file");
        assert_eq!(option("peer-transport-security.client-cert-auth"), "peer-client-cert-auth");
        assert_eq!(option("peer-transport-security.allowed-cn"), "peer-cert-allowed-cn");
        assert_eq!(option("listen-client-urls"), "listen-client-urls");
    }

    #[test]
    fn only_options_that_the_version_reads_are_effective() {
        let text = "name: a\nname: b\nclient-cert-auth: true\nclient-crl-file: /crl\nwal-dir: null\nenable-v2: yes\n\
                    grpc-keepalive-timeout: 30000000000\npeer-transport-security:\n  allowed-cn: [x]\n";
        let effective_options = |release: &str| -> Vec<String> {
            let all = options(&parse(text).unwrap(), Some(&version(release)), &KNOWLEDGE);
            all.iter().filter(|set| set.effective).map(|set| format!("{}={}", set.name, set.value)).collect()
        };
        let all = ["name=b", "enable-v2=true", "grpc-keepalive-timeout=30s", "peer-cert-allowed-cn=x"];
        assert_eq!(effective_options("3.5.33"), all);
        assert_eq!(effective_options("3.4.23"), all[..3]);
    }

    #[test]
    fn rejects_unsupported_yaml() {
        assert!(matches!(parse("a: &x 1\nb: *x\n"), Err(ConfigFileError::Unread { line: 2, .. })));
        assert!(matches!(parse("just words"), Err(ConfigFileError::NotAMap)));
        assert!(matches!(parse("- a\n- b\n"), Err(ConfigFileError::NotAMap)));
        assert!(matches!(parse("a: [1, 2\n"), Err(ConfigFileError::Syntax { .. })));
        assert!(parse(&"[".repeat(100_000)).is_err());
        assert!(parse(&"a: ".repeat(10_000)).is_err());
        assert!(parse(&"a: {b: [".repeat(100)).is_err());
        assert_eq!(parse("").unwrap(), []);
        assert_eq!(parse("# nothing set\n").unwrap(), []);
    }

    #[test]
    fn json_is_yaml() {
        assert_eq!(
            parse("{\"name\": \"m1\", \"data-dir\": \"/d\"}").unwrap(),
            [entry("name", "m1", "string"), entry("data-dir", "/d", "string")]
        );
    }

    proptest! {
        #[test]
        fn never_panics(text in "\\PC{0,300}") {
            let _ = parse(&text);
        }

        #[test]
        fn never_panics_on_yaml_like_input(text in "([a-c]: |[-\\[\\]{},&*!\"'#|>\n ]|1){0,80}") {
            let _ = parse(&text);
        }
    }
}
