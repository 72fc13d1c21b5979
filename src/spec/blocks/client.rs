//! The `client` block: the certificates and the user for connecting to etcd.

use hcl_edit::structure::Block;

use super::super::model::{ClientAccess, Password, Pem, UserLogin};
use super::super::section::check_characters;
use super::paths;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::FileId;
use crate::spec::text;

pub const SCHEMA: Schema = Schema { attributes: &["ca", "cert", "key", "user", "password"], blocks: &[] };

pub fn read(file: FileId, block: &Block, cx: &mut Cx) -> ClientAccess {
    let section = Section::from_block(file, block, "client block", cx).checked_against(&SCHEMA, cx);
    require_both(&section, ["cert", "key"], "Incomplete client certificate", "A client certificate requires both.", cx);
    let access = ClientAccess {
        ca: pem(&section, "ca", "CERTIFICATE", cx),
        cert: pem(&section, "cert", "CERTIFICATE", cx),
        key: cx.login_secret(|cx| pem(&section, "key", "PRIVATE KEY", cx)),
        login: login(&section, cx),
    };
    if let Some(Pem::Inline(key)) = &access.key {
        cx.secrets.push(key.clone());
    }
    access
}

fn require_both(section: &Section, [first, second]: [&str; 2], summary: &str, advice: &str, cx: &mut Cx) {
    for (one, other) in [(first, second), (second, first)] {
        if section.has(one) && !section.has(other) {
            let detail = format!("{one} is set, but {other} is not. {advice}");
            cx.reports.missing(SpecRule::Missing, section.site_of_attribute(one), &[other], (summary, detail));
        }
    }
}

/// Reads the user name and password. The name may be shown, but the password never is.
fn login(section: &Section, cx: &mut Cx) -> Option<UserLogin> {
    let advice = "Set both, or neither if etcd identifies the user by the client certificate.";
    require_both(section, ["user", "password"], "Incomplete credentials", advice, cx);
    let password = cx.login_secret(|cx| password(section, cx));
    let user = section.text("user", cx);
    if let Some(user) = &user
        && user.value.is_empty()
    {
        cx.reports.error(SpecRule::Missing, user.site, "Empty user name", "The user name must not be empty.");
    }
    Some(UserLogin { user: user?.value, password: Password::Inline(password?) })
}

pub(super) fn password(section: &Section, cx: &mut Cx) -> Option<String> {
    let Placed { value, site } = section.secret_text("password", cx)?;
    // Register the password as a secret before anything can fail, so that no message shows it.
    cx.secrets.push(value.clone());
    let problem = if value.is_empty() {
        Some("The password must not be empty.")
    } else if value.ends_with(['\n', '\r']) {
        Some("The password ends with a newline. If it comes from a file, use chomp(file(…)).")
    } else {
        None
    };
    if let Some(problem) = problem {
        cx.reports.error(SpecRule::Value, site, "Invalid password", problem.to_owned());
    }
    Some(value)
}

/// Reads a path on the host, or inline PEM text.
pub(super) fn pem(section: &Section, name: &str, pem_type: &str, cx: &mut Cx) -> Option<Pem> {
    pem_from(section.secret_text(name, cx)?, name, pem_type, cx)
}

pub(super) fn pem_from(Placed { value, site }: Placed<String>, name: &str, pem_type: &str, cx: &mut Cx) -> Option<Pem> {
    if value.starts_with('/') {
        check_characters(site, name, &value, cx).ok()?;
        return paths::report_host_path(&value, site, cx).ok().map(|()| Pem::OnHost(value));
    }
    if value.contains("-----BEGIN ") {
        let marker = format!("{pem_type}-----");
        if value.contains(&marker) {
            return Some(Pem::Inline(value));
        }
        let detail = format!("The PEM text contains no {pem_type}. Check that it is the right file.");
        cx.reports.error(SpecRule::Value, site, "Wrong PEM type", detail);
        return None;
    }
    // Do not quote the value, because it may be a malformed key.
    let looks_like_path = value.len() < 256 && !value.contains('\n') && value.contains(['/', '.']);
    let hint = if looks_like_path {
        let path = text::quoted(&value);
        format!(
            "{path} is not an absolute path. A path on the hosts must start with \"/\". To read a file on this \
             machine, use file({path})."
        )
    } else {
        "Expected an absolute path on the hosts, or PEM text such as the result of file(\"client.pem\").".to_owned()
    };
    cx.reports.error(SpecRule::Value, site, "Invalid certificate or key", hint);
    None
}
