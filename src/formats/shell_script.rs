//! Reads as much of a shell script as is needed to find the command that starts a container. Pure functions.

use std::ops::Range;

use crate::formats::systemd::{is_shell_prefix, is_variable, merged, unquoted};

/// The positions of a simple command's words, with their quotes. Redirections are left out.
pub(crate) type Command = Vec<Range<usize>>;

/// Splits a script into simple commands. It ignores control flow, and stops at a quote that is not closed.
pub(crate) fn commands(text: &str) -> Vec<Command> {
    let bytes = text.as_bytes();
    let mut all = Vec::new();
    let mut command = Command::new();
    let mut at = 0;
    let mut is_redirected = false;
    while at < bytes.len() {
        match bytes[at] {
            b' ' | b'\t' => at += 1,
            b'\\' if bytes.get(at + 1) == Some(&b'\n') => at += 2,
            b'#' => at = text[at..].find('\n').map_or(text.len(), |end| at + end),
            b'\n' | b';' | b'&' | b'|' => {
                all.extend((!command.is_empty()).then(|| std::mem::take(&mut command)));
                at += 1;
            }
            b'<' | b'>' => {
                // A number right before it is a file descriptor.
                command.pop_if(|last| last.end == at && bytes[last.clone()].iter().all(u8::is_ascii_digit));
                at += if bytes.get(at + 1) == Some(&b'&') { 2 } else { 1 };
                is_redirected = true;
            }
            _ => {
                let Some(end) = word_end(bytes, at) else { return all };
                command.extend((!std::mem::take(&mut is_redirected)).then_some(at..end));
                at = end;
            }
        }
    }
    all.extend((!command.is_empty()).then_some(command));
    all
}

fn word_end(bytes: &[u8], mut at: usize) -> Option<usize> {
    // The closing characters of the quotes and substitutions that are open.
    let mut open: Vec<u8> = Vec::new();
    while let Some(&byte) = bytes.get(at) {
        let follows = |before: &[u8]| at > 0 && before.contains(&bytes[at - 1]);
        match (open.last().copied(), byte) {
            (Some(close), _) if close == byte => drop(open.pop()),
            (Some(b'\''), _) => {}
            (None, b' ' | b'\t' | b'\n' | b';' | b'&' | b'|' | b'<' | b'>') => break,
            // A continuation ends the word if a blank follows it.
            (None, b'\\') if matches!(bytes[at + 1..], [b'\n', b' ' | b'\t' | b'\n', ..]) => break,
            (_, b'\\') => at += 1,
            (_, b'(') if follows(b"$") => open.push(b')'),
            (_, b'{') if follows(b"$") => open.push(b'}'),
            (_, b'"' | b'`') => open.push(byte),
            (Some(b'"'), _) => {}
            (_, b'\'') => open.push(byte),
            (_, b'(') => open.push(b')'),
            _ => {}
        }
        at += 1;
    }
    open.is_empty().then_some(at.min(bytes.len()))
}

/// Returns a command without the assignments and keywords before its program.
pub(crate) fn from_program<'a>(text: &str, command: &'a [Range<usize>]) -> &'a [Range<usize>] {
    let is_prefix = |at: &&Range<usize>| {
        let word = &text[(*at).clone()];
        is_shell_prefix(word) || ["then", "else", "do", "{", "export", "readonly", "local"].contains(&word)
    };
    &command[command.iter().take_while(is_prefix).count()..]
}

/// Returns the words of each command after expansion. A word that only the shell could expand stays as it is written,
/// and then contains `$` or a backtick.
pub(crate) fn expanded_commands(text: &str, environment: &[(String, String)], args: &[String]) -> Vec<Vec<String>> {
    let mut variables = environment.to_vec();
    let mut assigned: Vec<&str> = Vec::new();
    let mut all = Vec::new();
    for command in commands(text) {
        let words = from_program(text, &command);
        if !words.is_empty() {
            all.push(words.iter().flat_map(|at| expand(&text[at.clone()], &variables, args)).collect());
            continue;
        }
        for (name, value) in command.iter().filter_map(|at| text[at.clone()].split_once('=')) {
            // Which of several assignments applies depends on control flow.
            match substitute(value, &variables) {
                Some(value) if !assigned.contains(&name) && !value.starts_with('(') => {
                    variables = merged([variables, vec![(name.to_owned(), value)]])
                }
                _ => variables.retain(|(known, _)| known != name),
            }
            assigned.push(name);
        }
    }
    all
}

/// Whether a word from [`expanded_commands`] has its final value.
pub(crate) fn is_resolved(word: &str) -> bool {
    !word.contains(['$', '`'])
}

fn expand(word: &str, variables: &[(String, String)], args: &[String]) -> Vec<String> {
    if matches!(word.trim_matches('"'), "$@" | "${@}" | "$*") {
        return args.to_vec();
    }
    match substitute(word, variables) {
        Some(value) if word.contains('$') && !word.contains(['"', '\'']) => {
            value.split_whitespace().map(str::to_owned).collect()
        }
        Some(value) => vec![value],
        None => vec![unquoted(word)],
    }
}

/// Removes a word's quotes, and replaces `$NAME` and `${NAME}`. Returns `None` if it needs anything else.
fn substitute(word: &str, variables: &[(String, String)]) -> Option<String> {
    let plain = unquoted(&word.replace("\\\n", ""));
    if plain.contains('`') || (plain.contains('$') && word.contains(['\'', '\\'])) {
        return None;
    }
    let mut parts = plain.split('$');
    let mut value = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = match part.strip_prefix('{') {
            Some(braced) => braced.split_once('}')?,
            None => part.split_at(part.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(part.len())),
        };
        let (_, known) = variables.iter().find(|(known, _)| known == name && is_variable(name))?;
        value.push_str(known);
        value.push_str(rest);
    }
    Some(value)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn expands_a_wrapper_script() {
        let script = "#!/bin/bash\n# it's a comment\nexport DATA=\"/srv/my etcd\"; OPTS='--rm -i'\nIP=$(hostname -I | cut -f1)\n\
                      docker rm -f etcd >/dev/null 2>&1 || true\nexec docker run $OPTS \\\n  -v \"${DATA}:/data\"\\\n  \
                      IMAGE --name=$NAME --ip=\"$IP\" \"$@\" # done\n";
        let environment = [("NAME".to_owned(), "m1".to_owned())];
        let commands = expanded_commands(script, &environment, &["--debug".to_owned()]);
        assert_eq!(
            commands.iter().map(|words| words.join("|")).collect::<Vec<_>>(),
            ["docker|rm|-f|etcd", "true", "docker|run|--rm|-i|-v|/srv/my etcd:/data|IMAGE|--name=m1|--ip=$IP|--debug"]
        );
    }

    #[test]
    fn a_variable_with_several_assignments_is_unknown() {
        let commands = expanded_commands("A=1\nif x; then A=2; fi\necho $A", &[], &[]);
        assert_eq!(commands.last().unwrap(), &["echo", "$A"]);
    }

    proptest! {
        #[test]
        fn never_panics(script in "[a=$(){}'\"`\\\\ \n;&<>#2é]{0,24}") {
            let _ = expanded_commands(&script, &[], &[]);
        }
    }
}
