//! Generates shell completion scripts.
//!
//! The scripts are generated here rather than by a library, so that options are offered with one dash, as documented,
//! and values complete after either a space or `=`. The templates are `script.bash`, `script.zsh` and `script.fish`,
//! and their tables come from the clap definition. For IDs and names, the scripts call quorate while the user types
//! (`cli/candidates.rs`).

mod bash;
mod fish;
mod places;
mod zsh;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Shell {
    Bash,
    Zsh,
    Fish,
}

pub(super) fn script(shell: Shell, definition: clap::Command) -> String {
    let places = places::places(definition);
    match shell {
        Shell::Bash => bash::script(&places),
        Shell::Zsh => zsh::script(&places),
        Shell::Fish => fish::script(&places),
    }
}

#[cfg(test)]
mod tests {
    use super::places::{Value, is_switch, options_with_values, places};
    use super::*;
    use crate::cli::{candidates, definition};

    #[test]
    fn an_option_takes_the_same_value_in_every_command() {
        let places = places(definition());
        for option in places.iter().flat_map(|place| &place.options) {
            let known = options_with_values(&places).into_iter().find(|(name, _)| *name == option.name);
            let known = known.map(|(_, value)| value);
            let is_path = |value: Option<&Value>| matches!(value, Some(Value::File | Value::Directory));
            let a_file = known == Some(&Value::File);
            let here = option.value.as_ref();
            let offers_nothing = known.is_none() && is_switch(&places, &option.name);
            assert!(
                known == here || a_file && is_path(here) || offers_nothing,
                "-{}: {known:?}, {here:?}",
                option.name
            );
        }
    }

    #[test]
    fn all_commands_and_options_are_offered_with_one_dash() {
        let marker = regex::Regex::new("@[A-Z_]+@").unwrap();
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let script = script(shell, definition());
            for word in ["plan", "prune", "detailed-exitcode", "chdir", "var-file"] {
                assert!(script.contains(word), "{shell:?} lacks {word}");
            }
            assert!(!script.contains("--detailed-exitcode"), "{script}");
            assert!(script.contains(candidates::WORD), "{shell:?} does not complete IDs");
            assert!(!marker.is_match(&script), "a table is missing: {script}");
        }
    }

    #[test]
    fn values_are_classified_by_their_value_name() {
        let places = places(definition());
        let value_of =
            |name: &str| options_with_values(&places).into_iter().find(|(known, _)| *known == name).unwrap().1;
        assert_eq!(
            (value_of("out"), value_of("chdir"), value_of("cluster")),
            (&Value::File, &Value::Directory, &Value::Dynamic)
        );
        assert_eq!(value_of("name"), &Value::Free);
        let at = |path: &str| places.iter().find(|place| place.path == path).unwrap();
        assert_eq!(at("help").argument, Some(Value::Commands));
        assert_eq!(at("show").argument, Some(Value::File));
        for command_path in ["runs show", "report", "backup verify", "explain"] {
            assert_eq!(at(command_path).argument, Some(Value::Dynamic), "{command_path}");
        }
        assert_eq!(at("restore").argument, Some(Value::DynamicOrDirectory));
        assert!(matches!(&at("completion").argument, Some(Value::OneOf(shells)) if shells.len() == 3));
        assert!(at("backup").commands.iter().any(|(name, _)| name == "verify"));
    }
}
