//! Parses the words of a `docker run` or `podman run` command. Pure functions.

use crate::facts::inventory::{Engine, PublishedPort};

/// The long options of `run` that take no value, in Docker or podman. All others take one.
const SWITCHES: [&str; 24] = [
    "detach",
    "disable-content-trust",
    "env-host",
    "help",
    "http-proxy",
    "init",
    "interactive",
    "no-healthcheck",
    "no-hostname",
    "no-hosts",
    "oom-kill-disable",
    "passwd",
    "privileged",
    "publish-all",
    "quiet",
    "read-only",
    "read-only-tmpfs",
    "replace",
    "rm",
    "rmi",
    "sig-proxy",
    "tls-verify",
    "tty",
    "use-api-socket",
];

/// The short options of `run` that take no value.
const SHORT_SWITCHES: [char; 5] = ['d', 'i', 't', 'P', 'q'];

/// A `run` command. Positions are indexes into its words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RunCommand<'a> {
    pub engine: Engine,
    pub options: Vec<RunOption<'a>>,
    pub image_at: usize,
    /// The position of etcd's first argument, or `None` if the container starts another program.
    pub arguments_at: Option<usize>,
}

/// An option of `run`, with a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RunOption<'a> {
    /// The name without dashes, short or long as it is written.
    pub name: &'a str,
    pub value: &'a str,
    /// The position of the name.
    pub at: usize,
    /// The position of the value, which is `at` for `--name=value`.
    pub value_at: usize,
}

impl RunOption<'_> {
    pub fn mount(&self) -> Option<DeclaredMount> {
        let field = |names: &[&str]| {
            let mut fields = self.value.split(',').filter_map(|field| field.split_once('='));
            fields.find(|(name, _)| names.contains(name)).map(|(_, value)| value)
        };
        let mut parts = self.value.split(':');
        let (source, inner) = match self.name {
            "v" | "volume" => parts.next().zip(parts.next()).filter(|(_, inner)| inner.starts_with('/'))?,
            "mount" => field(&["source", "src"]).zip(field(&["target", "destination", "dst", "dest"]))?,
            _ => return None,
        };
        Some(DeclaredMount { source: source.to_owned(), inner: inner.to_owned() })
    }
}

/// A mount, whose source is an absolute path or the name of a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeclaredMount {
    pub source: String,
    pub inner: String,
}

impl DeclaredMount {
    /// Reads the `Mounts` that an engine reports of a container.
    pub fn of_inspection(mounts: &serde_json::Value) -> Vec<Self> {
        let mount = |mount: &serde_json::Value| {
            let source = mount[if mount["Type"] == "volume" { "Name" } else { "Source" }].as_str()?.to_owned();
            Some(Self { source, inner: mount["Destination"].as_str()?.to_owned() })
        };
        mounts.as_array().into_iter().flatten().filter_map(mount).collect()
    }
}

impl<'a> RunCommand<'a> {
    /// `words` start with the program. Returns `None` for any other command.
    pub fn parse(words: &'a [String]) -> Option<Self> {
        let engine = match file_name(words.first()?) {
            "docker" => Engine::Docker,
            "podman" => Engine::Podman,
            _ => return None,
        };
        let mut at = words.iter().position(|word| word == "run")? + 1;
        // Only `container` and global options may come before, unlike in `docker compose run`.
        let is_global = |(before, word): (&String, &String)| {
            word == "container" || word.starts_with('-') || (before.starts_with('-') && !before.contains('='))
        };
        words.iter().zip(&words[1..at - 1]).all(is_global).then_some(())?;
        let mut options = Vec::new();
        while words.get(at)?.starts_with('-') {
            let word = &words[at];
            let start = at;
            at += 1;
            if word == "--" {
                break;
            }
            let Some((name, attached)) = split_option(word) else { continue };
            let value_at = if attached.is_some() { start } else { at };
            options.push(RunOption {
                name,
                value: attached.or(words.get(at).map(String::as_str))?,
                at: start,
                value_at,
            });
            at = value_at + 1;
        }
        words.get(at)?;
        let mut command = Self { engine, options, image_at: at, arguments_at: None };
        let entrypoint = command.value(&["entrypoint"]).filter(|program| !program.is_empty());
        command.arguments_at = etcd_arguments_at(entrypoint, &words[at + 1..]).map(|skipped| at + 1 + skipped);
        Some(command)
    }

    pub fn all(&self, names: &'static [&'static str]) -> impl Iterator<Item = &RunOption<'a>> {
        self.options.iter().filter(move |option| names.contains(&option.name))
    }

    /// The last value of an option, which is the effective one.
    pub fn value(&self, names: &'static [&'static str]) -> Option<&'a str> {
        self.all(names).last().map(|option| option.value)
    }

    /// The options that set or pass on a variable.
    pub fn variables(&self) -> impl Iterator<Item = &RunOption<'a>> {
        self.all(&["e", "env"])
    }

    pub fn mounts(&self) -> Vec<DeclaredMount> {
        self.options.iter().filter_map(RunOption::mount).collect()
    }

    /// Returns `None` if the container uses the host's network.
    pub fn ports(&self) -> Option<Vec<PublishedPort>> {
        let published = || self.all(&["p", "publish"]).flat_map(|option| published_ports(option.value)).collect();
        (self.value(&["net", "network"]) != Some("host")).then(published)
    }
}

/// Returns the name and any attached value of an option that takes a value.
fn split_option(word: &str) -> Option<(&str, Option<&str>)> {
    if let Some(long) = word.strip_prefix("--") {
        return match long.split_once('=') {
            Some((name, value)) => Some((name, Some(value))),
            None => (!SWITCHES.contains(&long)).then_some((long, None)),
        };
    }
    // Short options may be combined, and the first that takes a value ends them: `-dp2379:2379`.
    let rest = word[1..].trim_start_matches(SHORT_SWITCHES);
    let (name, value) = rest.split_at(rest.chars().next().filter(|&name| name != '=')?.len_utf8());
    Some((name, (!value.is_empty()).then(|| value.strip_prefix('=').unwrap_or(value))))
}

/// Returns how many words of a container's command precede etcd's arguments, or `None` if it starts another program.
pub(crate) fn etcd_arguments_at(entrypoint: Option<&str>, command: &[String]) -> Option<usize> {
    let is_etcd = |program: &str| file_name(program) == "etcd";
    match (entrypoint, command.first()) {
        (Some(program), _) => is_etcd(program).then_some(0),
        (None, Some(first)) if !first.starts_with('-') => is_etcd(first).then_some(1),
        // The image's own entrypoint or command starts etcd.
        (None, _) => Some(0),
    }
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Parses `[ADDRESS:]HOST:INNER[/tcp]`, where the ports may be ranges. A port that the engine picks is left out.
fn published_ports(text: &str) -> Vec<PublishedPort> {
    let range = |text: &str| {
        let (first, last) = text.split_once('-').unwrap_or((text, text));
        Some(first.parse::<u16>().ok()?..=last.parse::<u16>().ok()?)
    };
    let mut parts = text.strip_suffix("/tcp").unwrap_or(text).rsplitn(3, ':');
    let Some((inner, host)) = parts.next().and_then(range).zip(parts.next().and_then(range)) else { return Vec::new() };
    let address = parts.next().unwrap_or_default().trim_matches(['[', ']']);
    inner.zip(host).map(|(inner, port)| PublishedPort { inner, address: address.to_owned(), port }).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn words(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn finds_the_image_behind_every_form_of_option() {
        for (line, arguments) in [
            ("/usr/bin/docker run --rm --name etcd --net=host IMAGE /usr/local/bin/etcd --name a", Some("--name a")),
            ("docker --log-level warn container run -dit -p2379:2379 -e A=b IMAGE --name a", Some("--name a")),
            ("podman run --replace -d --sdnotify=conmon --entrypoint /bin/etcd -- IMAGE -name a", Some("-name a")),
            ("docker run -d=true --init IMAGE", Some("")),
            ("docker run IMAGE sh -c etcd", None),
            ("docker run --entrypoint /start.sh IMAGE --name a", None),
        ] {
            let words = words(line);
            let command = RunCommand::parse(&words).unwrap();
            assert_eq!(words[command.image_at], "IMAGE", "{line}");
            assert_eq!(command.arguments_at.map(|at| words[at..].join(" ")).as_deref(), arguments, "{line}");
        }
    }

    #[test]
    fn other_commands_are_not_run_commands() {
        for line in
            ["docker start -a etcd", "docker compose run etcd", "echo docker run x", "docker run --name", "docker"]
        {
            assert_eq!(RunCommand::parse(&words(line)), None, "{line}");
        }
    }

    #[test]
    fn reads_mounts_and_ports() {
        let words = words(
            "docker run -v /a:/b:ro -v /anonymous -v /other:ro --mount type=volume,src=data,dst=/c -p 2379 -p 53:53/udp \
             -p 12379-12380:2379-2380 --publish=[::1]:1:2/tcp IMAGE",
        );
        let command = RunCommand::parse(&words).unwrap();
        let mounts: Vec<String> = command.mounts().iter().map(|it| format!("{} {}", it.source, it.inner)).collect();
        assert_eq!(mounts, ["/a /b", "data /c"]);
        let ports = command.ports().unwrap().into_iter().map(|it| format!("{} {} {}", it.address, it.port, it.inner));
        assert_eq!(ports.collect::<Vec<_>>(), [" 12379 2379", " 12380 2380", "::1 1 2"]);
    }

    proptest! {
        #[test]
        fn never_panics(line in "docker( (run|-|--|[-a-e=:é0-9]{0,5})){0,8}") {
            let words = words(&line);
            let _ = RunCommand::parse(&words).map(|command| (command.mounts(), command.ports()));
        }
    }
}
