//! Builds the error for a denied request: etcd's message, the client's identity, what it lacks, and a hint.

use super::error::{Denial, EtcdError, quote_untrusted};
use super::{Endpoint, tls};

const ROOT_REQUIRED: &str = "for a user with the root role";

impl Denial {
    /// Classifies an error of the v3 API by its message, because the status codes differ between versions.
    pub(super) fn from_message(message: &str) -> Option<Self> {
        let has = |words: &str| message.contains(words);
        if has("user name is empty") {
            Some(Self::NoUser)
        } else if has("invalid user ID or password") {
            Some(Self::WrongLogin)
        } else if has("invalid auth token") || has("revision of auth store is old") {
            Some(Self::StaleToken)
        // The last two occur for a certificate that does not name an existing user.
        } else if ["permission denied", "user not found", "user name not found"].iter().any(|words| has(words)) {
            Some(Self::NotPermitted)
        } else {
            None
        }
    }

    /// Whether the same request may succeed after a login, or a new login.
    pub(super) fn is_fixed_by_login(self, had_token: bool) -> bool {
        match self {
            Self::StaleToken => true,
            // etcd 3.0 also reports the latter for a client without a user, and all versions do for one that presents a
            // certificate.
            Self::NoUser | Self::NotPermitted => !had_token,
            Self::WrongLogin => false,
        }
    }
}

/// The client's identity, as the member sees it.
enum Identity<'a> {
    User {
        name: &'a str,
        certificate: Option<String>,
    },
    /// The common name of the client certificate, if the member uses it.
    Certificate(String),
    Anonymous,
}

impl<'a> Identity<'a> {
    fn from_endpoint(endpoint: &'a Endpoint) -> Self {
        let pem = endpoint.tls.as_ref().and_then(|tls| tls.cert_pem.as_deref());
        let certificate = pem.and_then(tls::common_name);
        match (&endpoint.login, certificate) {
            (Some(login), certificate) => Self::User { name: &login.user, certificate },
            (None, Some(name)) => Self::Certificate(name),
            (None, None) => Self::Anonymous,
        }
    }

    fn describe(&self) -> String {
        match self {
            Self::User { name, .. } => format!("user {}", quote_untrusted(name.as_bytes())),
            Self::Certificate(name) => format!("a client whose certificate names {}", quote_untrusted(name.as_bytes())),
            Self::Anonymous => "a client without a user".to_owned(),
        }
    }
}

pub(super) fn v3_error(endpoint: &Endpoint, request: &str, denial: Denial, message: &str) -> EtcdError {
    let identity = Identity::from_endpoint(endpoint);
    let fix = match (denial, &identity) {
        (Denial::WrongLogin, _) => {
            "check `user` and `password` in the `client` block: the user does not exist, or the password is wrong \
             (etcd does not report which). To change that password, keep the old one there, and declare the new one in the \
             user's block in `auth`"
                .to_owned()
        }
        (Denial::StaleToken, _) => {
            "the token was rejected right after a login: check that nothing is changing users or toggling \
             authentication"
                .to_owned()
        }
        (Denial::NoUser | Denial::NotPermitted, Identity::Anonymous) => {
            format!("authentication is enabled: set `user` and `password` in the `client` block, {ROOT_REQUIRED}")
        }
        (Denial::NoUser, Identity::Certificate(_)) => format!(
            "authentication is enabled, and this member does not take users from certificates (client-cert-auth is \
             off, or its version is below 3.2): set `user` and `password` in the `client` block, {ROOT_REQUIRED}"
        ),
        (Denial::NotPermitted, Identity::Certificate(name)) => format!(
            "authentication is enabled: create a user with the root role for the certificate's common name (`etcdctl \
             user add {0}`, `etcdctl user grant-role {0} root`), or set `user` and `password` in the `client` block, \
             {ROOT_REQUIRED}",
            shell_word(name)
        ),
        (Denial::NoUser | Denial::NotPermitted, Identity::User { name, certificate }) => {
            let grant = format!("grant the user the root role: `etcdctl user grant-role {} root`", shell_word(name));
            match certificate {
                None => grant,
                Some(common) => format!(
                    "{grant}; if it already has that role, the member uses the common name of the client \
                     certificate, {}, instead of the user, as 3.2 does with client-cert-auth: grant the root role to \
                     a user with that name",
                    quote_untrusted(common.as_bytes())
                ),
            }
        }
    };
    denied(endpoint, request, denial, &identity, message.as_bytes(), fix)
}

/// Builds the error for an HTTP 401 from the v2 API.
pub(super) fn v2_error(endpoint: &Endpoint, request: &str, body: &[u8]) -> EtcdError {
    let identity = Identity::from_endpoint(endpoint);
    let (denial, fix) = match &identity {
        Identity::User { name, .. } => (
            Denial::NotPermitted,
            format!(
                "check `user` and `password` in the `client` block (etcd does not report whether they are wrong or \
                 the user lacks permission), and grant the user the root role: `ETCDCTL_API=2 etcdctl user grant \
                 --roles root {}`",
                shell_word(name)
            ),
        ),
        Identity::Certificate(_) | Identity::Anonymous => (
            Denial::NoUser,
            format!("v2 authentication is enabled: set `user` and `password` in the `client` block, {ROOT_REQUIRED}"),
        ),
    };
    denied(endpoint, request, denial, &identity, body, fix)
}

fn denied(
    endpoint: &Endpoint,
    request: &str,
    denial: Denial,
    identity: &Identity<'_>,
    message: &[u8],
    fix: String,
) -> EtcdError {
    EtcdError::Denied {
        endpoint: endpoint.label.clone(),
        request: request.to_owned(),
        denial,
        to: format!("{}: {}", identity.describe(), quote_untrusted(message)),
        fix,
    }
}

/// Returns the name if it is safe to paste into a shell command, and a placeholder otherwise.
fn shell_word(name: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_.@".contains(c);
    if !name.is_empty() && name.chars().all(is_safe) { name.to_owned() } else { "NAME".to_owned() }
}

#[cfg(test)]
mod tests {
    use super::super::testing::dialer;
    use super::super::{Login, TlsAccess};
    use super::*;
    use crate::units::Hinted;

    fn endpoint(user: Option<&str>, certificate: Option<&str>) -> Endpoint {
        let pem = certificate.map(|name| {
            std::fs::read_to_string(format!("{}/src/etcd/testdata/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
        });
        Endpoint {
            label: "m1".to_owned(),
            dial: dialer(1),
            tls: pem.map(|pem| TlsAccess { cert_pem: Some(pem), ..TlsAccess::default() }),
            http: Vec::new(),
            login: user.map(|user| Login { user: user.to_owned(), password: "secret".to_owned(), new_password: None }),
            deadline: std::time::Duration::from_secs(1),
        }
    }

    fn denied_to(user: Option<&str>, certificate: Option<&str>, message: &str) -> String {
        let denial = Denial::from_message(message).unwrap();
        v3_error(&endpoint(user, certificate), "Range", denial, message).with_fixes()
    }

    #[test]
    fn denied_client_is_named_as_the_member_sees_it() {
        let message = "etcdserver: permission denied";
        let by_certificate = denied_to(None, Some("client.pem"), message);
        assert!(by_certificate.contains("a client whose certificate names \"root\""), "{by_certificate}");
        assert!(by_certificate.contains("etcdctl user grant-role root root"), "{by_certificate}");
        let both = denied_to(Some("ann"), Some("client.pem"), message);
        assert!(both.contains("denied to user \"ann\"") && both.contains("certificate, \"root\""), "{both}");
        let anonymous = denied_to(None, None, "etcdserver: user name is empty");
        assert!(
            anonymous.contains("a client without a user") && anonymous.contains("set `user` and `password`"),
            "{anonymous}"
        );
        let unused = denied_to(None, Some("client.pem"), "auth: user name is empty");
        assert!(unused.contains("does not take users from certificates"), "{unused}");
        // The certificate's name is not a user. A client that has a login uses it in this case.
        let no_user = denied_to(None, Some("client.pem"), "auth: user not found");
        assert!(no_user.contains("a user with the root role"), "{no_user}");
        // HashKV of 3.6 and 3.7 returns the second message.
        for message in ["auth: user not found", "etcdserver: user name not found"] {
            assert!(Denial::from_message(message).unwrap().is_fixed_by_login(false), "{message}");
        }
        // An unparsable certificate has no name.
        assert!(denied_to(None, Some("client.key"), message).contains("a client without a user"));
    }

    #[test]
    fn unsafe_name_is_not_put_into_a_command() {
        let odd = denied_to(Some("a; rm -rf /\u{1b}"), None, "etcdserver: permission denied");
        assert!(odd.contains("grant-role NAME root") && !odd.contains('\u{1b}'), "{odd}");
    }

    #[test]
    fn other_refusals_are_not_denials() {
        for message in ["etcdserver: no leader", "etcdserver: authentication is not enabled", ""] {
            assert_eq!(Denial::from_message(message), None, "{message}");
        }
    }
}
