//! Redacts secrets from host output. etcd logs its arguments and environment variables, including those that it does
//! not recognize.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

/// The placeholder for a secret.
pub const HIDDEN: &str = "(hidden)";

/// Returns whether the name of a variable or option suggests a secret value.
pub fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("password") || name.contains("secret")
}

/// Redacts the values of secret variables and options, and the passwords in URLs.
pub fn without_secrets(text: &str) -> Cow<'_, str> {
    static SECRET: LazyLock<Regex> = LazyLock::new(|| {
        let name = "[0-9A-Za-z_-]*(?i-u:password|secret)[0-9A-Za-z_-]*";
        let in_json = format!(r#"(?<json>"{name}(?:=|":"|","variable-value":")|"-{name}",")(?:[^"\\\n]|\\.)*"#);
        let to_end_of_line = format!("(?<plain>{name}=).*");
        let in_url = r#"(?<url>://[^/@: "]*:)[^/ "]*(?<at>@)"#;
        // The pattern is constant, and the tests compile it.
        Regex::new(&format!("{in_json}|{to_end_of_line}|{in_url}")).expect("a valid pattern")
    });
    if is_secret(text) || (text.contains('@') && text.contains("://")) {
        SECRET.replace_all(text, format!("${{json}}${{plain}}${{url}}{HIDDEN}${{at}}"))
    } else {
        Cow::Borrowed(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_secret_values_are_redacted() {
        for (line, secret) in [
            ("W | pkg/flags: unrecognized environment variable ETCD_ROOT_PASSWORD=%", "a \"b\" c"),
            (r#"{"environment-variable":"ETCD_ROOT_PASSWORD=%","level":"warn"}"#, r#"a \"b\" c"#),
            (r#"{"variable-name":"ETCD_DISCOVERY_PASSWORD","variable-value":"%"}"#, "abc"),
            (r#"{"args":["etcd","--discovery-password","%","--discovery-password=%","--name=m1"]}"#, "abc"),
            ("proxy http://me:%@proxy:3128/ does not answer", "a@b:c"),
            ("invalid user ID or password at http://10.0.0.1:2379 on deploy@h1", ""),
        ] {
            assert_eq!(without_secrets(&line.replace('%', secret)), line.replace('%', HIDDEN));
        }
    }
}
