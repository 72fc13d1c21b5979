//! Adds the user's options to suggested commands. Without them, the spec might not be found, or might declare a
//! different version.

use crate::health::causes::{CureAction, CureStep};
use crate::units::escape::escape;
use crate::units::{Version, shell_words};
use crate::view::suggested::{
    Needs, Part, SuggestedCommand, {self},
};
use crate::view::terminal::page::{Page, Tone};

/// A suggested command.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Again {
    pub words: Vec<String>,
    /// Options that the user must repeat. Their values are sensitive or came from a pipe, so they are not shown.
    pub untold: Vec<String>,
}

impl Again {
    /// Returns the command, quoted for a shell.
    pub fn command(&self) -> String {
        shell_words(&self.words)
    }

    /// Returns the command in backticks, for use inside a sentence.
    pub fn inline(&self) -> String {
        format!("`{}`{}", self.command(), self.hidden_options_note())
    }

    /// Splits the words into the program with its `-chdir`, and the command with its arguments.
    fn parts(&self) -> (&[String], &[String]) {
        let name = self.words.iter().position(|word| !word.starts_with('-') && word != "quorate");
        self.words.split_at(name.unwrap_or(self.words.len()))
    }

    /// Returns the variable and cluster options.
    fn spec_options(&self) -> Vec<String> {
        let mut options = Vec::new();
        let mut words = self.parts().1.iter();
        while let Some(word) = words.next() {
            if word == "-var" {
                options.extend([word].into_iter().chain(words.next()).cloned());
            } else if word.starts_with("-var-file=") || word.starts_with("-cluster=") {
                options.push(word.clone());
            }
        }
        options
    }

    /// Returns a different command for the same spec, without the options specific to this one.
    pub fn as_command(&self, name: &str) -> Self {
        Self { words: [self.parts().0, &[name.to_owned()], &self.spec_options()].concat(), untold: self.untold.clone() }
    }

    /// Replaces the declared version with the wanted one in the `-var` values.
    #[must_use]
    pub fn declaring(mut self, declared: &Version, wanted: &Version) -> Self {
        let declared = format!("={declared}");
        let wanted = format!("={wanted}");
        let mut before = "";
        for word in &mut self.words {
            let is_value = before == "-var";
            before = if word == "-var" { "-var" } else { "" };
            if let Some(name) = word.strip_suffix(&declared).filter(|_| is_value) {
                *word = format!("{name}{wanted}");
            }
        }
        self
    }

    /// Adds this command's options to the backticked commands in a hint. Their existing options are kept.
    pub fn complete_hint(&self, advice: &str) -> String {
        let mut parts = suggested::parts(advice).into_iter().peekable();
        let mut completed_hint = String::new();
        while let Some(part) = parts.next() {
            match part {
                Part::Prose(text) => completed_hint.push_str(text),
                Part::Command(command) => {
                    // An earlier pass may have named the options that it could not repeat.
                    let has_note = !self.untold.is_empty()
                        && matches!(parts.peek(), Some(Part::Prose(text)) if text.starts_with(&self.hidden_options_note()));
                    let needs = if has_note && command.needs == Needs::Spec { Needs::Directory } else { command.needs };
                    completed_hint.push_str(&self.completed(&SuggestedCommand { needs, ..command }));
                }
            }
        }
        completed_hint
    }

    /// Adds this command's options to a step that runs quorate.
    pub(crate) fn complete_step(&self, step: &mut CureStep) {
        let CureAction::Command { args } = &step.action else { return };
        let line = shell_words(&[self.parts().0, args, &self.spec_options()].concat());
        let note = Some(self.hidden_options_note().trim().to_owned()).filter(|note| !note.is_empty());
        step.set_command(line, note);
    }

    /// A suggested command in backticks, with the options that it needs.
    fn completed(&self, command: &SuggestedCommand<'_>) -> String {
        let (program, own) = self.parts();
        let words = command.line;
        if program.is_empty() || command.needs == Needs::Nothing {
            return format!("`quorate {words}`");
        }
        let here = format!("{} {words}", shell_words(program));
        if command.needs == Needs::Directory {
            return format!("`{here}`");
        }
        if own.first().is_some_and(|own| Some(own.as_str()) == command.bare) {
            return self.inline();
        }
        format!(
            "`{}`{}",
            format!("{here} {}", shell_words(&self.spec_options())).trim_end(),
            self.hidden_options_note()
        )
    }

    /// Returns a parenthetical note about the options that are not shown.
    pub fn hidden_options_note(&self) -> String {
        match self.untold.as_slice() {
            [] => String::new(),
            options => format!(" (and {} as before; possible secrets are not shown)", options.join(", ")),
        }
    }

    pub(super) fn write(&self, page: &mut Page) {
        page.verbatim(2, Tone::Strong, &escape(&self.command()));
        if !self.untold.is_empty() {
            page.text(2, Tone::Faint, self.hidden_options_note().trim());
        }
    }
}

impl Default for Again {
    fn default() -> Self {
        Self { words: vec!["quorate".to_owned(), "apply".to_owned()], untold: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_command_keeps_only_the_shared_options() {
        let words = |text: &str| text.split(' ').map(str::to_owned).collect();
        for (apply, rollback) in [
            (
                "quorate -chdir=prod apply -var a=1 -cluster=main -until=3.4",
                "quorate -chdir=prod rollback -var a=1 -cluster=main",
            ),
            ("quorate apply plan.json -var-file=f", "quorate rollback -var-file=f"),
            ("quorate apply", "quorate rollback"),
        ] {
            let again = Again { words: words(apply), untold: Vec::new() };
            assert_eq!(again.as_command("rollback").command(), rollback);
        }
    }

    #[test]
    fn a_variable_declares_another_version() {
        let words = ["quorate", "restore", "-var", "release=3.2.32", "-var", "x=13.2.32", "=3.2.32"].map(str::to_owned);
        let again = Again { words: words.to_vec(), untold: Vec::new() };
        let declaring = again.declaring(&"3.2.32".parse().unwrap(), &"3.1.20".parse().unwrap());
        assert_eq!(declaring.command(), "quorate restore -var release=3.1.20 -var x=13.2.32 =3.2.32");
    }

    #[test]
    fn hints_repeat_the_given_options() {
        let words = ["quorate", "apply", "-var", "release=3.2.32"].map(str::to_owned).to_vec();
        let again = Again { words, untold: vec!["-var token".to_owned()] };
        assert_eq!(
            again.complete_hint("then `quorate apply` again; `quorate plan` shows what is left"),
            "then `quorate apply -var release=3.2.32` (and -var token as before; possible secrets are not shown) \
             again; `quorate plan -var release=3.2.32` (and -var token as before; possible secrets are not shown) \
             shows what is left"
        );
        let words = ["quorate", "restore", "b1", "-var", "x=y"].map(str::to_owned).to_vec();
        let again = Again { words, untold: Vec::new() };
        assert_eq!(
            again.complete_hint("`quorate restore b1` again, and `"),
            "`quorate restore b1 -var x=y` again, and `"
        );
        assert_eq!(Again::default().complete_hint("then `quorate apply` again"), "then `quorate apply` again");
    }

    #[test]
    fn options_are_added_once_and_only_where_accepted() {
        let words = ["quorate", "-chdir=prod", "rollback", "-points", "-cluster=a"].map(str::to_owned).to_vec();
        let again = Again { words, untold: Vec::new() };
        let completed_hint = again.complete_hint("`quorate backup list`, `quorate apply FILE`, `quorate explain x`");
        assert_eq!(
            completed_hint,
            "`quorate -chdir=prod backup list -cluster=a`, `quorate -chdir=prod apply FILE`, `quorate explain x`"
        );
        assert_eq!(again.complete_hint(&completed_hint), completed_hint);
        let quoted = Again { words: ["quorate", "-chdir=my prod"].map(str::to_owned).to_vec(), untold: Vec::new() };
        assert_eq!(quoted.complete_hint(&quoted.complete_hint("`quorate plan`")), "`quorate '-chdir=my prod' plan`");
        let secret = Again { untold: vec!["-var pw".to_owned()], ..Again::default() };
        let completed_hint = secret.complete_hint("`quorate apply`, `quorate plan`");
        assert_eq!(secret.complete_hint(&completed_hint), completed_hint);
    }
}
