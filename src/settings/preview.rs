//! Predicts a member's options after a change that is already worked out, such as one that a rollback reverses.

use crate::facts::inventory::{MemberFacts, OptionSource};
use crate::facts::settings::{Hunk, SettingsChange, SettingsKind};
use crate::formats::config_file as yaml;
use crate::formats::options::Sources;
use crate::knowledge::Knowledge;
use crate::units::{Version, option_variable};

/// Returns the member's facts once its files have the change, and it runs `version`. Returns `None` if its config file is not
/// the one that the change was made for.
pub(crate) fn after_change(
    facts: &MemberFacts,
    change: &SettingsChange,
    version: &Version,
    knowledge: &Knowledge,
) -> Option<MemberFacts> {
    let from_environment = facts.options.iter().filter(|option| option.source == OptionSource::Environment);
    let mut environment: Vec<(String, String)> =
        from_environment.map(|option| (option_variable(&option.name), option.value.clone())).collect();
    let mut config =
        facts.files.iter().find(|file| file.kind == SettingsKind::ConfigFile).map(|file| file.text.clone());
    for edit in &change.files {
        if edit.kind == SettingsKind::ConfigFile {
            config = Some(edit.apply(config.as_ref()?)?);
        } else {
            change_variables(&mut environment, &edit.hunks, facts);
        }
    }
    let in_config = match config {
        Some(text) => Some(yaml::options(&yaml::parse(&text).ok()?, Some(version), knowledge)),
        None if facts.config_file.is_some() => return None,
        None => None,
    };
    let options = Sources { args: change.args.clone(), environment }.options(in_config, knowledge);
    let mut files = facts.files.clone();
    for file in &mut files {
        let edited = change.files.iter().find(|edit| edit.path == file.path).and_then(|edit| edit.apply(&file.text));
        file.text = edited.unwrap_or_else(|| file.text.clone());
    }
    Some(MemberFacts { options, files, args: change.args.clone(), next_start: None, ..facts.clone() })
}

fn change_variables(environment: &mut Vec<(String, String)>, hunks: &[Hunk], facts: &MemberFacts) {
    let old = || hunks.iter().flat_map(|hunk| &hunk.old);
    let new = || hunks.iter().flat_map(|hunk| &hunk.new);
    // A drop-in with this line hides the variables of the unit file, and its removal brings them back.
    let is_reset = |line: &String| line.trim() == "Environment=";
    let (of_old, of_new) = match (old().any(is_reset), new().any(is_reset)) {
        (false, true) => (variables_of_unit(facts), Vec::new()),
        (true, false) => (Vec::new(), variables_of_unit(facts)),
        _ => Default::default(),
    };
    for (removed, _) in of_old.into_iter().chain(old().flat_map(|line| assignments(line))) {
        environment.retain(|(name, _)| *name != removed);
    }
    for (added, value) in of_new.into_iter().chain(new().flat_map(|line| assignments(line))) {
        environment.retain(|(name, _)| *name != added);
        environment.push((added, value));
    }
}

fn variables_of_unit(facts: &MemberFacts) -> Vec<(String, String)> {
    let lines = facts.files.iter().filter(|file| file.path.ends_with(".service")).flat_map(|file| file.text.lines());
    lines.filter(|line| line.trim_start().starts_with("Environment=")).flat_map(assignments).collect()
}

/// Finds etcd's variables in a line of any kind of file: `NAME=value`, or `NAME: value` in a Compose file.
fn assignments(line: &str) -> Vec<(String, String)> {
    const QUOTES: [char; 2] = ['"', '\''];
    let line = if line.trim_start().starts_with('#') { "" } else { line };
    let assignment = |(start, _)| {
        let (name, rest) = line[start..].split_once(['=', ':'])?;
        let value =
            rest.trim_start_matches(' ').trim_start_matches(QUOTES).split([' ', QUOTES[0], QUOTES[1]]).next()?;
        let is_name = name.chars().all(|character| character.is_ascii_alphanumeric() || character == '_');
        (is_name && !line[..start].ends_with(['$', '{'])).then(|| (name.to_owned(), value.to_owned()))
    };
    line.match_indices("ETCD_").filter_map(assignment).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assignments_are_found_in_every_kind_of_file() {
        let expected = [("ETCD_CERT_FILE".to_owned(), "/a.crt".to_owned())];
        for line in [
            "ETCD_CERT_FILE=/a.crt",
            "ETCD_CERT_FILE=\"/a.crt\"",
            "Environment=\"ETCD_CERT_FILE=/a.crt\"",
            "  -e ETCD_CERT_FILE=/a.crt \\",
            "      ETCD_CERT_FILE: '/a.crt'",
        ] {
            assert_eq!(assignments(line), expected, "{line}");
        }
        for line in ["# ETCD_CERT_FILE=/a.crt", "ExecStart=etcd --name ${ETCD_NAME} --debug=true"] {
            assert_eq!(assignments(line), [], "{line}");
        }
    }
}
