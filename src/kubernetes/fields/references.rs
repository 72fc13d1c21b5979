//! References to variables, as in `$(NAME)`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::{Captures, Regex};

// The pattern is a constant, and the tests use it.
static REFERENCE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\$\$|\$\(([^)]*)\)").expect("a valid pattern"));

/// Follows the kubelet: it makes one pass, `$$` is a dollar sign, and a reference to an unknown variable stays.
pub(crate) fn expand(text: &str, variables: &BTreeMap<String, String>) -> String {
    let replacement = |found: &Captures<'_>| match found.get(1) {
        Some(name) => variables.get(name.as_str()).map_or(&found[0], String::as_str).to_owned(),
        None => "$".to_owned(),
    };
    REFERENCE.replace_all(text, replacement).into_owned()
}

pub(crate) fn is_unresolved(text: &str) -> bool {
    text.contains("$(")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_expanded_once_unless_they_are_escaped_or_unknown() {
        let variables = BTreeMap::from([("A".to_owned(), "$(B)".to_owned()), ("B".to_owned(), "b".to_owned())]);
        assert_eq!(expand("$(A) $(B) $$(B) $$$(B) $(C) ${B} $(B", &variables), "$(B) b $(B) $b $(C) ${B} $(B");
    }
}
