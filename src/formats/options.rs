//! Determines a member's options and where each is set. Pure functions that combine arguments, environment and config
//! file as etcd itself does.

use crate::erased::Order as _;
use crate::facts::inventory::{OptionFact, OptionSource};
use crate::facts::redaction::{redact, redact_option};
use crate::knowledge::{Feature, FlagKind, Knowledge};
use crate::units::{Hasher, Sha256, Version, is_secret, without_secrets};

/// The arguments and environment that a member is started with.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sources {
    /// The arguments, without the program name.
    pub args: Vec<String>,
    /// `ETCD_…` variables.
    pub environment: Vec<(String, String)>,
}

/// One command-line option, with its position among the arguments and the number of arguments that it spans.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Flag {
    pub name: String,
    pub value: String,
    pub at: usize,
    pub words: usize,
}

/// Parses a command line as Go's `flag` package does: `-x` and `--x` are the same, a value follows `=` or is the next
/// argument, a boolean needs no value, and the first argument that is not an option ends the options.
pub fn flags(args: &[String], knowledge: &Knowledge) -> Vec<Flag> {
    let mut flags = Vec::new();
    let mut rest = args.iter().peekable();
    while let Some(arg) = rest.next() {
        let remaining = rest.len();
        let Some(name) = arg.strip_prefix("--").or_else(|| arg.strip_prefix('-')) else { break };
        if name.is_empty() {
            break;
        }
        let (name, value) = match name.split_once('=') {
            Some((name, value)) => (name, value.to_owned()),
            None if is_boolean(name, knowledge) => (name, "true".to_owned()),
            // Unless the option is a known boolean, the next argument is its value, provided that it is not an option
            // itself.
            None => match rest.next_if(|next| !next.starts_with("--") && !looks_like_option(next)) {
                Some(value) => (name, value.clone()),
                None => (name, "true".to_owned()),
            },
        };
        let words = 1 + remaining - rest.len();
        flags.push(Flag { name: name.to_owned(), value, at: args.len() - remaining - 1, words });
    }
    flags
}

fn looks_like_option(text: &str) -> bool {
    text.strip_prefix('-').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_alphabetic()))
}

/// Whether the option takes no value. No option has ever changed its kind between versions.
fn is_boolean(name: &str, knowledge: &Knowledge) -> bool {
    matches!(name, "help" | "h") || knowledge.flag(name).is_some_and(|flag| flag.kind == FlagKind::Bool)
}

/// Maps a variable to its option: `ETCD_LISTEN_CLIENT_URLS` becomes `listen-client-urls`.
fn option_for_variable(name: &str) -> Option<String> {
    let rest = name.strip_prefix("ETCD_").filter(|rest| !rest.is_empty())?;
    Some(rest.to_ascii_lowercase().replace('_', "-"))
}

impl Sources {
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.environment.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// Returns the config file that the version reads. Not every version reads the environment variable. An unknown
    /// version is assumed to, because inspecting an unused file is better than missing one.
    pub fn config_file(&self, version: Option<&Version>, knowledge: &Knowledge) -> Option<String> {
        let flags = flags(&self.args, knowledge);
        let from_flag = flags.into_iter().rev().find(|flag| flag.name == "config-file").map(|flag| flag.value);
        let from_variable = || {
            let is_supported = |version| knowledge.features(version).has(Feature::ConfigFileFromEnvironment);
            version.is_none_or(is_supported).then_some(())?;
            let variable = self.environment.iter().rev().find(|(name, _)| name == "ETCD_CONFIG_FILE");
            variable.map(|(_, value)| value.clone())
        };
        from_flag.filter(|path| !path.is_empty()).or_else(from_variable).filter(|path| !path.is_empty())
    }

    /// Returns all options with their sources. Within a source the last value wins. A config file overrides everything
    /// else, and an argument overrides a variable.
    pub fn options(&self, config: Option<Vec<OptionFact>>, knowledge: &Knowledge) -> Vec<OptionFact> {
        let fact = |name: String, value: &str, source, effective| {
            let value = storable_value(&name, value, knowledge);
            OptionFact { name, value, source, effective }
        };
        let mut facts = Vec::new();
        let flags = flags(&self.args, knowledge);
        for (index, flag) in flags.iter().enumerate() {
            let repeated = flags[index + 1..].iter().any(|later| later.name == flag.name);
            let effective = !repeated && (config.is_none() || flag.name == "config-file");
            facts.push(fact(flag.name.clone(), &flag.value, OptionSource::Argument, effective));
        }
        for (name, value) in &self.environment {
            let Some(option) = option_for_variable(name) else { continue };
            // etcd treats an empty variable as unset.
            let hidden = value.is_empty() || config.is_some() || flags.iter().any(|flag| flag.name == option);
            facts.push(fact(option, value, OptionSource::Environment, !hidden));
        }
        facts.extend(config.into_iter().flatten().map(|set| fact(set.name, &set.value, set.source, set.effective)));
        facts
    }

    /// Whether both have the same arguments and variables, ignoring the order of the variables.
    pub fn same_as(&self, other: &Self) -> bool {
        self.digest(None) == other.digest(None)
    }

    /// Returns the arguments as they may be stored: only etcd's own options keep any value, apart from the secret ones.
    pub fn redacted_args(&self, knowledge: &Knowledge) -> Vec<String> {
        let mut shown = Vec::with_capacity(self.args.len());
        for flag in flags(&self.args, knowledge) {
            let value = storable_value(&flag.name, &flag.value, knowledge);
            let first = &self.args[flag.at];
            match (flag.words, first.split_once('=')) {
                (1, Some((option, _))) => shown.push(format!("{option}={value}")),
                (1, None) => shown.push(first.clone()),
                _ => shown.extend([first.clone(), value]),
            }
        }
        // etcd reads no option after a word that is none, but a wrapper may.
        let rest = &self.args[shown.len()..];
        shown.extend(rest.iter().map(|word| redact(&without_secrets(word))));
        shown
    }

    /// Returns a digest of everything that determines how the member runs. The order of the variables is ignored.
    pub fn digest(&self, config_text: Option<&[u8]>) -> Sha256 {
        let mut hash = Hasher::default();
        let mut part = |tag: u8, bytes: &[u8]| {
            hash.update([tag]);
            hash.update((bytes.len() as u64).to_le_bytes());
            hash.update(bytes);
        };
        for arg in &self.args {
            part(b'a', arg.as_bytes());
        }
        let mut environment = self.environment.clone();
        environment.order();
        for (name, value) in &environment {
            part(b'n', name.as_bytes());
            part(b'v', value.as_bytes());
        }
        if let Some(text) = config_text {
            part(b'f', text);
        }
        hash.finish()
    }
}

fn storable_value(name: &str, value: &str, knowledge: &Knowledge) -> String {
    // The user's `modules_dir` may add options.
    if knowledge.flag(name).is_some() && !is_secret(name) {
        return without_secrets(value).into_owned();
    }
    redact_option(name, value)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::formats::config_file;

    fn embedded_knowledge() -> Knowledge {
        Knowledge::embedded().unwrap()
    }

    fn sources(args: &[&str], environment: &[(&str, &str)]) -> Sources {
        Sources {
            args: args.iter().map(|&arg| arg.to_owned()).collect(),
            environment: environment.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect(),
        }
    }

    fn effective(facts: &[OptionFact]) -> Vec<(&str, &str)> {
        facts.iter().filter(|fact| fact.effective).map(|fact| (fact.name.as_str(), fact.value.as_str())).collect()
    }

    #[test]
    fn parses_a_command_line_as_go_does() {
        let args = ["-name", "m1", "--data-dir=/d", "--debug", "--listen-client-urls", "http://a:1,http://b:2"];
        let facts = sources(&args, &[]).options(None, &embedded_knowledge());
        assert_eq!(
            effective(&facts),
            [("name", "m1"), ("data-dir", "/d"), ("debug", "true"), ("listen-client-urls", "http://a:1,http://b:2")]
        );
        let facts = sources(&["--name", "m1", "word", "--data-dir=/d"], &[]).options(None, &embedded_knowledge());
        assert_eq!(effective(&facts), [("name", "m1")]);
        let facts = sources(&["--quota-backend-bytes", "-1", "--unknown", "--name=a=b"], &[])
            .options(None, &embedded_knowledge());
        assert_eq!(effective(&facts), [("quota-backend-bytes", "-1"), ("unknown", "true"), ("name", "a=b")]);
    }

    #[test]
    fn the_last_of_two_arguments_wins() {
        let facts = sources(&["--name=a", "--name=b"], &[]).options(None, &embedded_knowledge());
        assert_eq!(facts.len(), 2);
        assert_eq!(effective(&facts), [("name", "b")]);
    }

    #[test]
    fn argument_overrides_variable_and_config_file_overrides_both() {
        let both = sources(&["--name=flag"], &[("ETCD_NAME", "variable"), ("ETCD_DATA_DIR", "/e"), ("ETCD_DEBUG", "")]);
        assert_eq!(effective(&both.options(None, &embedded_knowledge())), [("name", "flag"), ("data-dir", "/e")]);
        let config = config_file::parse("name: file\n").unwrap();
        let facts =
            both.options(Some(config_file::options(&config, None, &embedded_knowledge())), &embedded_knowledge());
        assert_eq!(effective(&facts), [("name", "file")]);
        assert_eq!(facts.len(), 5);
    }

    #[test]
    fn config_file_variable_is_read_since_3_4() {
        let by_variable = sources(&[], &[("ETCD_CONFIG_FILE", "/c")]);
        assert_eq!(by_variable.config_file(Some(&Version::new(3, 3, 0)), &embedded_knowledge()), None);
        assert_eq!(by_variable.config_file(Some(&Version::new(3, 4, 0)), &embedded_knowledge()).as_deref(), Some("/c"));
        assert_eq!(by_variable.config_file(None, &embedded_knowledge()).as_deref(), Some("/c"));
        let by_flag = sources(&["--config-file", "/f"], &[("ETCD_CONFIG_FILE", "/c")]);
        assert_eq!(by_flag.config_file(Some(&Version::new(3, 2, 0)), &embedded_knowledge()).as_deref(), Some("/f"));
    }

    #[test]
    fn secrets_are_redacted_but_affect_the_digest() {
        let one =
            sources(&["--discovery-password=p1", "--discovery-password", "p2"], &[("ETCD_DISCOVERY_PASSWORD", "p3")]);
        let other =
            sources(&["--discovery-password=p1", "--discovery-password", "p9"], &[("ETCD_DISCOVERY_PASSWORD", "p3")]);
        let shown =
            format!("{:?}{:?}", one.options(None, &embedded_knowledge()), one.redacted_args(&embedded_knowledge()));
        assert!(!shown.contains("p1") && !shown.contains("p2") && !shown.contains("p3"), "{shown}");
        assert_ne!(one.digest(None), other.digest(None));
    }

    #[test]
    fn the_digest_distinguishes_every_source() {
        let digest = |args: &[&str], env: &[(&str, &str)], file: Option<&[u8]>| sources(args, env).digest(file);
        assert_ne!(digest(&["ab"], &[], None), digest(&["a", "b"], &[], None));
        assert_ne!(digest(&[], &[], None), digest(&[], &[], Some(b"")));
        assert_eq!(digest(&[], &[("A", "1"), ("B", "2")], None), digest(&[], &[("B", "2"), ("A", "1")], None));
    }

    static KNOWLEDGE: std::sync::OnceLock<Knowledge> = std::sync::OnceLock::new();

    proptest! {
        #[test]
        fn never_panics(args in proptest::collection::vec("\\PC{0,12}|-{1,3}[a-c=]{0,4}", 0..8)) {
            let sources = Sources { args, environment: Vec::new() };
            let knowledge = KNOWLEDGE.get_or_init(embedded_knowledge);
            let facts = sources.options(None, knowledge);
            prop_assert!(facts.len() <= sources.args.len());
            let _ = sources.redacted_args(knowledge);
        }
    }
}
