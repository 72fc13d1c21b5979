//! Checks that every quorate command line in the documentation parses.

use std::ffi::OsString;

use crate::pages::{Code, pages};

/// Splits a line into words like a shell, stopping at a pipe, a redirection or `&&`.
fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut quote = None;
    let mut in_word = false;
    for letter in line.chars() {
        match (quote, letter) {
            (Some(open), letter) if letter == open => quote = None,
            (None, '\'' | '"') => (quote, in_word) = (Some(letter), true),
            (None, '#') if !in_word => break,
            (None, ' ') => {
                if in_word {
                    words.push(std::mem::take(&mut word));
                }
                in_word = false;
            }
            (_, letter) => {
                word.push(letter);
                in_word = true;
            }
        }
    }
    if in_word {
        words.push(word);
    }
    let ends = |word: &String| word.starts_with(['|', '>', '<', '&', '…']) || word == "2>&1" || word == "||";
    let own = words.iter().position(ends).unwrap_or(words.len());
    words.truncate(own);
    // `source <(quorate completion bash)`, `(cd prod && quorate plan)`.
    if let Some(last) = words.last_mut() {
        *last = last.trim_end_matches([')', ';']).to_owned();
    }
    words
}

/// Finds the invocations of `quorate`: at the start, or after a prompt, variables, `sudo`, a pipe or `run:`.
fn calls(line: &str) -> Vec<&str> {
    let mut found = Vec::new();
    for (at, _) in line.match_indices("quorate ") {
        let before = line[..at].trim_end();
        let last = before.rsplit(' ').next().unwrap_or_default();
        let is_variable = last.contains('=') && last.starts_with("QUORATE_");
        let is_call = before.is_empty()
            || is_variable
            || ["$", "run:", "script:", "sudo", "&&", "||", "|", "do", "<(quorate", "ExecStart="].contains(&last)
            || last.ends_with(['(', ';']);
        if is_call {
            found.push(&line[at..]);
        }
    }
    found
}

/// Returns whether the line is a synopsis, such as `quorate runs show ID|all [-json] …`.
fn is_synopsis(line: &str) -> bool {
    line.contains(['[', '{']) || line.contains("|all") || line.contains("HOST...") || line.contains("bash|zsh")
}

fn lines(code: &Code) -> Vec<String> {
    if !code.block {
        let text = code.text.trim();
        return if text.starts_with("quorate ") { vec![text.to_owned()] } else { Vec::new() };
    }
    code.text
        .replace("\\\n", " ")
        .lines()
        .flat_map(|line| calls(line).into_iter().map(str::to_owned).collect::<Vec<_>>())
        .collect()
}

/// A sentence may mention a command, such as `quorate restore`, without its required arguments.
fn is_only_named(code: &Code, error: &clap::Error) -> bool {
    !code.block && error.kind() == clap::error::ErrorKind::MissingRequiredArgument
}

fn problem(line: &str) -> Option<clap::Error> {
    let filled = words(line).into_iter().map(|word| if word == "ID" { "cdf818194e3a8c32".to_owned() } else { word });
    let words: Vec<OsString> = filled.map(OsString::from).collect();
    let parsed = quorate::for_tests::definition().try_get_matches_from(quorate::for_tests::with_double_dashes(words));
    parsed.err().filter(clap::Error::use_stderr)
}

/// Matches `quorate COMMAND -h`, and lines without a command, such as `quorate -V`.
fn names_no_command(line: &str) -> bool {
    let words: Vec<&str> = line.split(' ').collect();
    words.contains(&"COMMAND") || words.len() < 3 && words[1].starts_with('-')
}

#[test]
fn every_documented_command_line_parses() {
    let mut problems = Vec::new();
    let mut checked = 0;
    for page in pages() {
        for code in page.code() {
            for line in lines(&code).into_iter().filter(|line| !is_synopsis(line) && !names_no_command(line)) {
                checked += 1;
                let why = problem(&line).filter(|error| !is_only_named(&code, error));
                problems.extend(why.map(|why| format!("{}:{}: {line}\n{why}", page.name, code.line)));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
    assert!(checked > 150, "found only {checked} command lines; the parser may be broken");
}

#[test]
fn an_invalid_line_is_detected() {
    assert!(problem("quorate plann").is_some());
    assert!(problem("quorate plan -outt=x").is_some());
    assert!(problem("quorate plan -var 'a=b c' -out x | tee y").is_none());
    assert_eq!(calls("source <(quorate completion bash)").len(), 1);
    assert_eq!(calls("    $ quorate drift && quorate apply").len(), 2);
    assert!(calls("the quorate binary").is_empty());
}
