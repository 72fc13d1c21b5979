//! Regular expressions in the knowledge data. Their syntax is checked on load, but they are compiled on first use,
//! because most commands use none.

use std::sync::OnceLock;

use regex::Regex;

#[derive(Debug, Clone)]
pub struct Pattern {
    text: String,
    compiled: OnceLock<Option<Regex>>,
}

impl Pattern {
    pub fn parse(text: &str) -> Result<Self, String> {
        regex_syntax::parse(text).map_err(|error| error.to_string())?;
        Ok(Self { text: text.to_owned(), compiled: OnceLock::new() })
    }

    pub fn is_match(&self, line: &str) -> bool {
        // A syntactically valid pattern fails to compile only if it is huge (hundreds of thousands of states).
        let compiled = self.compiled.get_or_init(|| {
            let compiled = Regex::new(&self.text);
            compiled
                .inspect_err(
                    |error| tracing::warn!(%error, "a knowledge pattern cannot be compiled and will match nothing"),
                )
                .ok()
        });
        compiled.as_ref().is_some_and(|regex| regex.is_match(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syntax_is_checked_on_parse() {
        assert!(Pattern::parse("a(b|c)+ [0-9]{2}").unwrap().is_match("xabc 42"));
        assert!(Pattern::parse("a(b").unwrap_err().contains("unclosed group"));
    }

    #[test]
    fn every_built_in_pattern_compiles() {
        let knowledge = crate::knowledge::Knowledge::embedded().unwrap();
        for log in &knowledge.logs {
            let _ = log.regex.is_match("");
            assert!(log.regex.compiled.get().unwrap().is_some(), "{:?}", log.fact.name);
        }
    }
}
