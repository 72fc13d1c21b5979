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
        // Whatever etcd does not recognize is meant for something else.
        let unrecognized = r#"(?<unknown>unrecognized environment variable [0-9A-Z_]+=).*"#;
        let unrecognized_in_json = r#"(?<unknown_json>"environment-variable":"[0-9A-Z_]+=)(?:[^"\\\n]|\\.)*"#;
        // The pattern is constant, and the tests compile it.
        Regex::new(&format!("{unrecognized}|{unrecognized_in_json}|{in_json}|{to_end_of_line}|{in_url}"))
            .expect("a valid pattern")
    });
    if is_secret(text) || text.contains("environment") || (text.contains('@') && text.contains("://")) {
        SECRET.replace_all(text, format!("${{unknown}}${{unknown_json}}${{json}}${{plain}}${{url}}{HIDDEN}${{at}}"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Also redacts tokens and API keys, in a file that people have written for any purpose, such as a unit.
pub fn without_credentials(text: &str) -> String {
    static CREDENTIAL: LazyLock<Regex> = LazyLock::new(|| {
        let name = "(?i:[a-z0-9_-]*(?:token|passw|secret|credential[a-z]*|api[_-]?key|_key|_pass|authorization))";
        let value = r#"(?:"[^"]*"|'[^']*'|[^\s"']+)"#;
        let assigned = format!(r"(?<assigned>{name}(?:=|: +(?:Bearer +|Basic +)?)){value}");
        let as_next_word = format!(r"(?<option>-{name} +){value}");
        let in_manifest = format!(r"(?<variable>name: {name}\s+value: ).*");
        let login = r#"(?<login>(?:^|\s)(?:-u *|--(?:proxy-)?user[ =]+)["']?[A-Za-z][^\s:"']*:)[^\s"']+"#;
        // The pattern is constant, and the tests compile it.
        Regex::new(&format!("{in_manifest}|{assigned}|{as_next_word}|{login}")).expect("a valid pattern")
    });
    let replacement = format!("${{variable}}${{assigned}}${{option}}${{login}}{HIDDEN}");
    CREDENTIAL.replace_all(&without_secrets(text), replacement).into_owned()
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
            ("W | pkg/flags: unrecognized environment variable ETCD_LOGIN=%", "root:abc"),
            (r#"{"msg":"unrecognized environment variable","environment-variable":"ETCD_LOGIN=%"}"#, "root:abc"),
            ("proxy http://me:%@proxy:3128/ does not answer", "a@b:c"),
            ("invalid user ID or password at http://10.0.0.1:2379 on deploy@h1", ""),
        ] {
            assert_eq!(without_secrets(&line.replace('%', secret)), line.replace('%', HIDDEN));
        }
    }

    #[test]
    fn credentials_are_hidden_and_the_rest_stays() {
        for line in [
            "Environment=VAULT_TOKEN=%",
            "Environment=\"AWS_ACCESS_KEY=%\" GOGC=50",
            "Environment=HTTPS_PROXY=http://me:%@proxy:3128",
            "SetCredential=%",
            "ExecStartPre=/usr/bin/curl -H 'Authorization: Bearer %' http://registry",
            "ExecStartPre=/usr/bin/enroll --token % --quiet",
            "ExecStartPost=/usr/bin/curl -u admin:% http://registry",
            "ExecStartPost=/usr/bin/etcdctl --user=root:% endpoint health",
            "    - name: VAULT_TOKEN\n      value: %",
        ] {
            assert_eq!(without_credentials(&line.replace('%', "hunter2")), line.replace('%', HIDDEN));
        }
        let plain = "Restart=always\nExecStart=/usr/bin/etcd --key-file=/etc/etcd/server.key\n";
        assert_eq!(without_credentials(plain), plain);
    }
}
