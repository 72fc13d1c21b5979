//! Shows the image, the arguments and the variables of etcd's container as files. The planner edits and compares those like
//! the files of any other member.

use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::environment_file;
use crate::kubernetes::Launch;
use crate::kubernetes::fields::{ValueSource, Variable};
use crate::spec::model::StatefulSet;
use crate::units::is_secret;

/// Begins the line of a variable that is not shown, and cannot be edited.
const HIDDEN: &str = "# ";

pub(super) fn settings_files(set: &StatefulSet, launch: &Launch) -> Vec<SettingsFile> {
    let file = |field, kind| SettingsFile { path: set.path_of(field), kind, text: text_of(launch, kind) };
    let mut files = vec![file("env", SettingsKind::Environment)];
    let arguments = launch.arguments().unwrap_or_default();
    if !arguments.is_empty() && arguments.iter().all(|argument| !argument.contains('\n')) {
        files.push(file("args", SettingsKind::Arguments));
    }
    files
}

pub(crate) fn text_of(launch: &Launch, kind: SettingsKind) -> String {
    let lines = match kind {
        SettingsKind::Arguments => launch.arguments().unwrap_or_default(),
        SettingsKind::Environment => launch.env.iter().map(line_of).collect(),
        _ => vec![launch.image.clone()],
    };
    lines.into_iter().map(|line| line + "\n").collect()
}

pub(crate) fn with_text(mut launch: Launch, kind: SettingsKind, edited: &str) -> Launch {
    match kind {
        SettingsKind::Arguments => launch.set_arguments(edited.lines().map(str::to_owned).collect()),
        SettingsKind::Environment => {
            let all = std::mem::take(&mut launch.env);
            let mut hidden = all.into_iter().filter(|variable| line_of(variable).starts_with(HIDDEN));
            for line in edited.lines() {
                match environment_file::variables(line).pop() {
                    Some((name, value)) => launch.env.push(Variable::new(&name, &value)),
                    None => launch.env.extend(hidden.next()),
                }
            }
        }
        _ => edited.trim().clone_into(&mut launch.image),
    }
    launch
}

fn line_of(variable: &Variable) -> String {
    let name = variable.name();
    let value = variable.literal();
    let is_plain = !value.contains(|c: char| c.is_whitespace() || "\"'\\$#".contains(c));
    if name.starts_with("ETCD_") && !is_secret(name) && is_plain && matches!(variable.source(), ValueSource::Literal(_))
    {
        return format!("{name}={value}");
    }
    format!("{HIDDEN}{name}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_edit_of_the_variables_shows_no_secret_and_can_be_undone_exactly() {
        let before = Launch::of(&json!({"env": [
            {"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "ETCD_LOG_LEVEL", "value": "info"},
            {"name": "ETCD_ROOT_PASSWORD", "value": "hush"},
            {"name": "ETCD_NAME", "value": "$(POD)"},
        ]}));
        let kind = SettingsKind::Environment;
        let text = text_of(&before, kind);
        assert!(!text.contains("hush"));
        let after = with_text(before.clone(), kind, &text.replace("ETCD_LOG_LEVEL=info\n", ""));
        assert_eq!(after.variable("ETCD_LOG_LEVEL"), None);
        assert_eq!(with_text(after, kind, &text), before);
    }
}
