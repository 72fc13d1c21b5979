//! Parses the output of `systemctl show` and `busctl` into a unit's facts, and the command line and environment that it
//! would start the member with. Pure functions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::facts::inventory::UnitFacts;
use crate::units::{Sha256, Span};

/// A unit's command, with variables not yet expanded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exec {
    pub path: String,
    /// The arguments, without the program name.
    pub args: Vec<String>,
}

/// The output of `systemctl show`: one property per line. A property may be repeated.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Properties(BTreeMap<String, Vec<String>>);

impl Properties {
    pub fn parse(text: &str) -> Self {
        let mut properties: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (name, value) in text.lines().filter_map(|line| line.split_once('=')) {
            properties.entry(name.to_owned()).or_default().push(value.to_owned());
        }
        Self(properties)
    }

    pub fn get(&self, name: &str) -> &str {
        self.0.get(name).and_then(|values| values.first()).map_or("", String::as_str)
    }

    pub fn all(&self, name: &str) -> &[String] {
        self.0.get(name).map_or(&[], Vec::as_slice)
    }

    /// Only a unit that waits for its process to report that it is ready can time out.
    pub(crate) fn start_timeout(&self) -> Option<Span> {
        let timeout = microseconds(self.get("TimeoutStartUSec")).filter(|timeout| *timeout > 0)?;
        (self.get("Type") == "notify").then(|| Span::from_millis(timeout / 1000))
    }

    pub fn facts(&self, sha256: Option<Sha256>) -> UnitFacts {
        let text = |name: &str| self.get(name).to_owned();
        UnitFacts {
            name: text("Id"),
            load_state: text("LoadState"),
            active_state: text("ActiveState"),
            sub_state: text("SubState"),
            file_state: text("UnitFileState"),
            main_pid: self.get("MainPID").parse().ok().filter(|&pid| pid != 0),
            need_daemon_reload: self.get("NeedDaemonReload") == "yes" || self.get("UnreadDropIn") == "yes",
            drop_ins: split_words(self.get("DropInPaths")),
            timeout_stop_us: microseconds(self.get("TimeoutStopUSec")),
            // This is not a systemd property. The probe computes it from the unit's dependencies.
            takes_along: self.all("TakesAlong").iter().cloned().collect::<BTreeSet<_>>().into_iter().collect(),
            sha256,
        }
    }

    /// Returns the variables in which systemd gives a system unit its directories, such as `STATE_DIRECTORY`.
    pub(crate) fn directory_variables(&self) -> Vec<(String, String)> {
        let mut variables = vec![("CREDENTIALS_DIRECTORY".to_owned(), format!("/run/credentials/{}", self.get("Id")))];
        for (property, variable, root) in [
            ("RuntimeDirectory", "RUNTIME_DIRECTORY", "/run"),
            ("StateDirectory", "STATE_DIRECTORY", "/var/lib"),
            ("CacheDirectory", "CACHE_DIRECTORY", "/var/cache"),
            ("LogsDirectory", "LOGS_DIRECTORY", "/var/log"),
            ("ConfigurationDirectory", "CONFIGURATION_DIRECTORY", "/etc"),
        ] {
            let paths: Vec<String> =
                split_words(self.get(property)).iter().map(|name| format!("{root}/{name}")).collect();
            if !paths.is_empty() {
                variables.push((variable.to_owned(), paths.join(":")));
            }
        }
        variables
    }

    /// Returns the unit file and its drop-ins, in the order in which they are read.
    pub fn unit_files(&self) -> impl Iterator<Item = String> {
        let fragment = Some(self.get("FragmentPath")).filter(|path| !path.is_empty());
        fragment.map(str::to_owned).into_iter().chain(split_words(self.get("DropInPaths")))
    }

    /// Returns the environment files in the order in which they are read.
    pub fn environment_files(&self) -> Vec<String> {
        let without_flags = |value: &String| match value.rfind(" (ignore_errors=") {
            Some(at) => value[..at].to_owned(),
            None => value.clone(),
        };
        // Up to systemd 237, systemctl prints the name in the singular.
        self.all("EnvironmentFiles").iter().chain(self.all("EnvironmentFile")).map(without_flags).collect()
    }

    /// Returns the environment files without which the unit does not start.
    pub fn required_environment_files(&self) -> Vec<String> {
        let all = self.all("EnvironmentFiles").iter().chain(self.all("EnvironmentFile"));
        all.filter_map(|value| value.strip_suffix(" (ignore_errors=no)")).map(str::to_owned).collect()
    }

    /// Returns the `ExecStart` command. This is only a fallback for when `busctl` is unavailable, because an argument
    /// with spaces looks like several arguments here.
    pub fn exec_start(&self) -> Option<Exec> {
        let last = self.all("ExecStart").last()?;
        let (path, argv) = last.split_once("path=")?.1.split_once(" ; argv[]=")?;
        let argv = argv.split(" ; ignore_errors=").next()?;
        Some(Exec { path: path.to_owned(), args: argv.split_whitespace().skip(1).map(str::to_owned).collect() })
    }
}

impl Exec {
    /// Returns the command that a wrapper shell executes, as in the RHEL 7 package: `bash -c "GOMAXPROCS=$(nproc)
    /// /usr/bin/etcd --name=\"${ETCD_NAME}\""`. Returns `None` for any other command, and if the shell does more than
    /// that.
    pub fn unwrap_shell(&self) -> Option<Self> {
        let is_shell = matches!(self.path.rsplit('/').next(), Some("sh" | "bash" | "dash"));
        let [option, text] = self.args.as_slice() else { return None };
        if !is_shell || option != "-c" {
            return None;
        }
        let mut words = shell_words(text)?.into_iter().map(|at| &text[at]).skip_while(|word| is_shell_prefix(word));
        let path = words.next().map(|word| split_words(word).concat()).filter(|path| path.starts_with('/'))?;
        let args: Vec<String> = words.map(as_systemd_word).collect();
        let is_plain = |word: &String| !word.contains([';', '|', '&', '<', '>', '(', ')', '`', '\n']);
        (is_plain(&path) && args.iter().all(is_plain)).then_some(Self { path, args })
    }
}

/// Returns the ranges of the words in a shell command, including their quotes, or `None` if a quote or parenthesis is
/// not closed.
pub fn shell_words(text: &str) -> Option<Vec<Range<usize>>> {
    let mut words = Vec::new();
    let mut start = None;
    let mut quote = None;
    let mut depth = 0usize;
    for (at, character) in text.char_indices() {
        match (quote, character) {
            (None, ' ' | '\t') if depth == 0 => {
                words.extend(start.take().map(|start| start..at));
                continue;
            }
            (None, '"' | '\'') => quote = Some(character),
            (Some(open), _) if open == character => quote = None,
            (None, '(') => depth += 1,
            (None, ')') => depth = depth.checked_sub(1)?,
            _ => {}
        }
        start.get_or_insert(at);
    }
    words.extend(start.map(|start| start..text.len()));
    (quote.is_none() && depth == 0).then_some(words)
}

/// Whether a word of a shell command can precede the program: an assignment, or `exec`.
pub fn is_shell_prefix(word: &str) -> bool {
    word == "exec" || word.split_once('=').is_some_and(|(name, _)| is_variable(name))
}

/// Returns the variable name if a shell word is just an unquoted `$X` or `${X}`. The shell splits its value into words.
pub fn split_variable(word: &str) -> Option<&str> {
    let name = word.strip_prefix('$')?;
    Some(name.strip_prefix('{').and_then(|name| name.strip_suffix('}')).unwrap_or(name))
        .filter(|name| is_variable(name))
}

/// Converts a shell word to the notation of [`expanded`]: `$X` is split into words, and `${X}` is not.
fn as_systemd_word(word: &str) -> String {
    if let Some(name) = split_variable(word) {
        return format!("${name}");
    }
    let word = split_words(word).concat();
    let mut parts = word.split('$');
    let first = parts.next().unwrap_or_default();
    let brace = |part: &str| {
        let end = part.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(part.len());
        let (name, rest) = part.split_at(end);
        if is_variable(name) { format!("${{{name}}}{rest}") } else { format!("${part}") }
    };
    std::iter::once(first.to_owned()).chain(parts.map(brace)).collect()
}

/// Parses a duration such as `1min 30s` into microseconds. Returns `None` for `infinity` and for invalid text.
fn microseconds(text: &str) -> Option<u64> {
    let mut total = 0u64;
    for part in text.split_whitespace() {
        let digits = part.bytes().take_while(u8::is_ascii_digit).count();
        let number: u64 = part[..digits].parse().ok()?;
        let unit = match &part[digits..] {
            "us" => 1,
            "ms" => 1_000,
            "s" => 1_000_000,
            "min" => 60_000_000,
            "h" => 3_600_000_000,
            "d" => 86_400_000_000,
            "w" => 604_800_000_000,
            _ => return None,
        };
        total = total.checked_add(number.checked_mul(unit)?)?;
    }
    (!text.trim().is_empty()).then_some(total)
}

/// Parses the output of `busctl get-property … ExecStart`: `a(sasbttttuii) 1 "/bin/etcd" 3 "/bin/etcd" "--name" "m1"
/// false 0 …`. Returns the last command, which is the one that keeps running, or `None` if the text has another form.
pub fn parse_busctl_exec(text: &str) -> Option<Exec> {
    let mut words = bus_words(text.lines().next()?)?.into_iter();
    if words.next()? != "a(sasbttttuii)" {
        return None;
    }
    let commands: usize = words.next()?.parse().ok()?;
    let mut last = None;
    for _ in 0..commands {
        let path = words.next()?;
        let count: usize = words.next()?.parse().ok()?;
        let argv: Vec<String> = words.by_ref().take(count).collect();
        if argv.len() != count || words.by_ref().take(8).count() != 8 {
            return None;
        }
        last = Some(Exec { path, args: argv.into_iter().skip(1).collect() });
    }
    last
}

/// Splits a `busctl` line into words, which are bare or in double quotes with C escapes.
fn bus_words(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut rest = line.trim_start();
    while let Some(first) = rest.chars().next() {
        if first != '"' {
            let (word, after) = rest.split_once(' ').unwrap_or((rest, ""));
            words.push(word.to_owned());
            rest = after.trim_start();
            continue;
        }
        let (word, after) = c_string(&rest[1..])?;
        words.push(word);
        rest = after.trim_start();
    }
    Some(words)
}

/// Parses a C string up to its closing quote, and returns it with the remaining text.
fn c_string(text: &str) -> Option<(String, &str)> {
    let mut bytes = Vec::new();
    let mut at = text.char_indices();
    while let Some((index, character)) = at.next() {
        match character {
            '"' => return Some((String::from_utf8_lossy(&bytes).into_owned(), &text[index + 1..])),
            '\\' => match at.next()?.1 {
                'n' => bytes.push(b'\n'),
                't' => bytes.push(b'\t'),
                'r' => bytes.push(b'\r'),
                'a' => bytes.push(7),
                'b' => bytes.push(8),
                'f' => bytes.push(12),
                'v' => bytes.push(11),
                's' => bytes.push(b' '),
                'x' => {
                    let digits: String = [at.next()?.1, at.next()?.1].iter().collect();
                    bytes.push(u8::from_str_radix(&digits, 16).ok()?);
                }
                high @ '0'..='3' => {
                    let digits: String = [high, at.next()?.1, at.next()?.1].iter().collect();
                    bytes.push(u8::from_str_radix(&digits, 8).ok()?);
                }
                other => bytes.extend(other.to_string().as_bytes()),
            },
            other => bytes.extend(other.to_string().as_bytes()),
        }
    }
    None
}

/// Parses the `NAME=value` lines of `Environment=`, which the probe has already unquoted.
pub fn variables(text: &str) -> Vec<(String, String)> {
    text.lines()
        .filter_map(|line| line.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Like [`variables`], for `busctl` output: each line is a C string without its opening quote.
pub fn parse_busctl_variables(text: &str) -> Vec<(String, String)> {
    let variable = |line: &str| {
        let (assignment, _) = c_string(line)?;
        assignment.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()))
    };
    text.lines().filter_map(variable).collect()
}

/// Removes quotes and backslash escapes.
pub fn unquoted(value: &str) -> String {
    let mut out = String::new();
    let mut quote = None;
    let mut characters = value.chars().peekable();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (None, '"' | '\'') => quote = Some(character),
            (Some(open), _) if character == open => quote = None,
            // Inside double quotes, a backslash only escapes these characters, and is kept before others.
            (Some('"'), '\\') => match characters.next_if(|next| "\"\\`$".contains(*next)) {
                Some(next) => out.push(next),
                None => out.push('\\'),
            },
            (None, '\\') => out.extend(characters.next()),
            _ => out.push(character),
        }
    }
    out
}

/// Merges lists of variables. A variable keeps its first position and its last value.
pub fn merged(lists: impl IntoIterator<Item = Vec<(String, String)>>) -> Vec<(String, String)> {
    let mut merged: Vec<(String, String)> = Vec::new();
    for (name, value) in lists.into_iter().flatten() {
        match merged.iter_mut().find(|(known, _)| *known == name) {
            Some((_, old)) => *old = value,
            None => merged.push((name, value)),
        }
    }
    merged
}

/// Expands variables in a command line as systemd does. `${X}` anywhere in a word stays one word. `$X` as a whole word
/// is split at spaces and may vanish. `$$` is a dollar sign. Unset variables are empty.
pub fn expanded(args: &[String], environment: &[(String, String)]) -> Vec<String> {
    let value =
        |name: &str| environment.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value.as_str());
    let mut out = Vec::new();
    for word in args {
        let alone = word.strip_prefix('$').filter(|name| is_variable(name));
        match alone {
            Some(name) => out.extend(split_words(value(name))),
            _ => out.push(expanded_word(word, &value)),
        }
    }
    out
}

pub fn is_variable(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

fn expanded_word<'a>(word: &str, value: &dyn Fn(&str) -> &'a str) -> String {
    let mut out = String::new();
    let mut rest = word;
    while let Some(at) = rest.find('$') {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        let braced =
            after.strip_prefix('{').and_then(|inner| inner.split_once('}')).filter(|(name, _)| is_variable(name));
        if let Some((name, tail)) = braced {
            out.push_str(value(name));
            rest = tail;
        } else if let Some(tail) = after.strip_prefix('$') {
            out.push('$');
            rest = tail;
        } else {
            out.push('$');
            rest = after;
        }
    }
    out.push_str(rest);
    out
}

/// Splits a variable's value at spaces, honoring quotes.
fn split_words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    for character in text.chars() {
        match (quote, character) {
            (None, '"' | '\'') => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            (Some(open), _) if open == character => quote = None,
            (None, _) if character.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    words.extend(word);
    words
}

/// Returns the D-Bus path of a unit. Letters and digits are kept, and other bytes become `_` and two hexadecimal
/// digits.
pub fn object_path(unit: &str) -> String {
    let mut path = String::from("/org/freedesktop/systemd1/unit/");
    for (index, byte) in unit.bytes().enumerate() {
        if byte.is_ascii_alphabetic() || (byte.is_ascii_digit() && index > 0) {
            path.push(char::from(byte));
        } else {
            path.push_str(&format!("_{byte:02x}"));
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Output of systemd 252 on Debian 12.
    const SHOW: &str = "Type=notify\nRestart=on-failure\nTimeoutStopUSec=1min 30s\nMainPID=312\n\
        ExecStart={ path=/usr/bin/etcd ; argv[]=/usr/bin/etcd --name m1 $ETCD_OPTS ; ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }\n\
        EnvironmentFiles=/etc/default/etcd (ignore_errors=yes)\nEnvironmentFiles=/etc/etcd/more (ignore_errors=no)\n\
        User=etcd\nId=etcd.service\nLoadState=loaded\nActiveState=active\nSubState=running\n\
        FragmentPath=/lib/systemd/system/etcd.service\nDropInPaths=/etc/systemd/system/etcd.service.d/a.conf /etc/systemd/system/etcd.service.d/b.conf\n\
        UnitFileState=enabled\nNeedDaemonReload=no\n";

    fn strings(words: &[&str]) -> Vec<String> {
        words.iter().map(|&word| word.to_owned()).collect()
    }

    #[test]
    fn wrapped_command_is_parsed_as_the_shell_does() {
        let unwrapped =
            |path: &str, text: &str| Exec { path: path.to_owned(), args: strings(&["-c", text]) }.unwrap_shell();
        let rhel = r#"GOMAXPROCS=$(nproc) /usr/bin/etcd --name="${ETCD_NAME}" --data-dir="$ETCD_DATA_DIR" $MORE"#;
        let exec = unwrapped("/bin/bash", rhel).unwrap();
        assert_eq!(exec.path, "/usr/bin/etcd");
        let environment = variables("ETCD_NAME=m1\nETCD_DATA_DIR=/var/lib/etcd\nMORE=--debug --pprof\n");
        let args = expanded(&exec.args, &environment);
        assert_eq!(args, ["--name=m1", "--data-dir=/var/lib/etcd", "--debug", "--pprof"]);
        assert_eq!(
            unwrapped("/bin/sh", "exec /opt/etcd --data-dir=/srv/$HOST/x").unwrap().args,
            ["--data-dir=/srv/${HOST}/x"]
        );
        for other in
            ["/usr/bin/etcd --name=m1; sleep 1", "sleep 5 && /usr/bin/etcd", "/usr/bin/etcd >/dev/null", "etcd", ""]
        {
            assert_eq!(unwrapped("/bin/bash", other), None, "{other}");
        }
        assert_eq!(unwrapped("/usr/bin/etcd", rhel), None);
    }

    #[test]
    fn reads_the_facts_of_a_unit() {
        let properties = Properties::parse(SHOW);
        let facts = properties.facts(None);
        assert_eq!((facts.name.as_str(), facts.main_pid), ("etcd.service", Some(312)));
        assert_eq!(facts.timeout_stop_us, Some(90_000_000));
        assert_eq!(facts.drop_ins.len(), 2);
        assert!(!facts.need_daemon_reload);
        assert_eq!(properties.environment_files(), ["/etc/default/etcd", "/etc/etcd/more"]);
        let exec = properties.exec_start().unwrap();
        assert_eq!(exec, Exec { path: "/usr/bin/etcd".to_owned(), args: strings(&["--name", "m1", "$ETCD_OPTS"]) });
    }

    #[test]
    fn missing_unit_has_facts() {
        let facts = Properties::parse("Id=etcd.service\nLoadState=not-found\nMainPID=0\nTimeoutStopUSec=infinity\n")
            .facts(None);
        assert_eq!((facts.load_state.as_str(), facts.main_pid, facts.timeout_stop_us), ("not-found", None, None));
    }

    #[test]
    fn reads_exact_arguments_from_the_bus() {
        let text = r#"a(sasbttttuii) 1 "/usr/bin/etcd" 4 "/usr/bin/etcd" "--name=a b" "say \"hi\"" "tab\there\303\244" false 1700000000000000 17 0 0 312 0 0"#;
        assert_eq!(parse_busctl_exec(text).unwrap().args, ["--name=a b", "say \"hi\"", "tab\thereä"]);
        assert_eq!(parse_busctl_exec("a(sasbttttuii) 0"), None);
        for invalid in ["", "s \"x\"", "a(sasbttttuii) 1 \"/x\" 9 \"a\"", "a(sasbttttuii) 1 \"open"] {
            assert_eq!(parse_busctl_exec(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn a_shell_splits_a_variable_only_outside_quotes() {
        let text = r#"GOMAXPROCS=$(nproc --all) exec /usr/bin/etcd ${OPTS} ${UNSET} --name "$NAME""#;
        let exec = Exec { path: "/bin/sh".to_owned(), args: strings(&["-c", text]) }.unwrap_shell().unwrap();
        let environment = variables("OPTS=--debug --pprof\nNAME=m 1\n");
        assert_eq!(expanded(&exec.args, &environment), ["--debug", "--pprof", "--name", "m 1"]);
    }

    #[test]
    fn reads_the_properties_of_systemd_219() {
        let properties =
            Properties::parse(&SHOW.replace("EnvironmentFiles=", "EnvironmentFile=").replace("1min 30s", "0"));
        assert_eq!(properties.environment_files(), ["/etc/default/etcd", "/etc/etcd/more"]);
        assert_eq!(properties.facts(None).timeout_stop_us, None, "0 disables the timeout");
    }

    #[test]
    fn expands_variables_as_systemd_does() {
        let environment = [("OPTS", "--a=1 '--b=x y'"), ("NAME", "m 1"), ("EMPTY", "")];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let argv = strings(&["--name=${NAME}", "$OPTS", "$EMPTY", "${EMPTY}", "a$$b", "x$NAME", "${1}"]);
        assert_eq!(expanded(&argv, &environment), ["--name=m 1", "--a=1", "--b=x y", "", "a$b", "x$NAME", "${1}"]);
    }

    #[test]
    fn unit_names_are_escaped_in_dbus_paths() {
        assert_eq!(object_path("etcd@m-1.service"), "/org/freedesktop/systemd1/unit/etcd_40m_2d1_2eservice");
        assert_eq!(object_path("3.service"), "/org/freedesktop/systemd1/unit/_33_2eservice");
    }

    proptest! {
        #[test]
        fn never_panics(text in "[\\PC\n\"\\\\$ =]{0,200}") {
            let properties = Properties::parse(&text);
            let _ = (properties.facts(None), properties.exec_start(), properties.environment_files());
            let _ = parse_busctl_exec(&format!("a(sasbttttuii) 1 {text}"));
            let variables = merged([parse_busctl_variables(&text), variables(&text)]);
            let _ = expanded(&[text.clone(), text], &variables);
        }
    }
}
