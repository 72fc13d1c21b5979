//! What the user can do about a problem, as steps. `view` completes the commands among them, and sets them apart.

mod action;
mod invocation;
mod macros;
mod stored;

pub(crate) use action::{HostAction, SpecEdit};
pub(crate) use invocation::Invocation;
pub(crate) use macros::{const_fix, fix, mention, quorate};

/// What to do about a problem. Its steps read as a paragraph.
///
/// It has no `Display`, so that its commands stay data until `view` has added the user's options to them.
#[derive(Debug, Clone, Default)]
pub struct Fix {
    pub(crate) steps: Vec<FixStep>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FixStep {
    Text(String),
    /// A command to paste, which gets a line of its own.
    Run(Invocation),
    /// A command that stays in its sentence.
    Mention(Invocation),
}

/// A fix in a table or a constant.
pub(crate) type ConstFix = fn() -> Fix;

impl Fix {
    pub(crate) fn push(&mut self, more: impl Into<Self>) {
        for step in more.into().steps {
            match (self.steps.last_mut(), step) {
                (Some(FixStep::Text(last)), FixStep::Text(text)) => last.push_str(&text),
                (_, step) => self.steps.push(step),
            }
        }
    }

    pub(crate) fn join(fixes: impl IntoIterator<Item = impl Into<Self>>, separator: &str) -> Self {
        let mut joined = Self::default();
        for (index, fix) in fixes.into_iter().enumerate() {
            if index > 0 {
                joined.push(separator);
            }
            joined.push(fix);
        }
        joined
    }

    /// Lets the last sentence continue.
    pub(crate) fn without_period(mut self) -> Self {
        if let Some(FixStep::Text(last)) = self.steps.last_mut() {
            last.truncate(last.trim_end_matches('.').len());
        }
        self
    }

    pub(crate) fn capitalized(mut self) -> Self {
        if let Some(letter) = self.first_letter() {
            letter.make_ascii_uppercase();
        }
        self
    }

    /// Converts the sentences of a rule to the style of an error's fix.
    pub(crate) fn into_clause(mut self) -> Self {
        if let Some(letter) = self.first_letter() {
            letter.make_ascii_lowercase();
        }
        self.without_period()
    }

    fn first_letter(&mut self) -> Option<&mut str> {
        match self.steps.first_mut()? {
            FixStep::Text(text) => text.get_mut(..1),
            FixStep::Run(_) | FixStep::Mention(_) => None,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Only for `view`, which `tests/tools/check-imports` enforces.
    pub(crate) fn to_plain_text(&self) -> String {
        let render = |step: &FixStep| match step {
            FixStep::Text(text) => text.clone(),
            FixStep::Run(command) | FixStep::Mention(command) => command.to_string(),
        };
        self.steps.iter().map(render).collect()
    }
}

#[cfg(any(test, feature = "sim"))]
impl Fix {
    pub(crate) fn contains(&self, words: &str) -> bool {
        self.to_plain_text().contains(words)
    }
}

#[cfg(test)]
impl std::fmt::Display for Fix {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.to_plain_text())
    }
}

impl From<FixStep> for Fix {
    fn from(step: FixStep) -> Self {
        Self { steps: vec![step] }
    }
}

impl From<Invocation> for Fix {
    fn from(command: Invocation) -> Self {
        FixStep::Run(command).into()
    }
}

impl From<&Fix> for Fix {
    fn from(fix: &Fix) -> Self {
        fix.clone()
    }
}

impl From<String> for Fix {
    fn from(text: String) -> Self {
        if text.is_empty() { Self::default() } else { FixStep::Text(text).into() }
    }
}

impl From<&String> for Fix {
    fn from(text: &String) -> Self {
        text.clone().into()
    }
}

impl From<&str> for Fix {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}
