//! The `certificates` block: the CA that issues the members' certificates.

use std::collections::BTreeMap;
use std::net::IpAddr;

use hcl_edit::structure::Block;

use super::super::model::{Certificates, DeclaredCa, Pem, TlsMode};
use super::client;
use super::lists::{command, strings};
use crate::erased::CollectMap as _;
use crate::pki::KeyType;
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::{FileId, Site};
use crate::spec::text;
use crate::units::Age;

pub const SCHEMA: Schema = Schema {
    attributes: &[
        "ca_cert",
        "ca_key",
        "sign_command",
        "key_type",
        "validity",
        "renew_before",
        "trust",
        "names",
        "hold_before",
        "allow_ca_merge",
        "update_kubeadm",
        "tls",
    ],
    blocks: &["peer"],
};

const PEER: Schema = Schema { attributes: &["ca_cert", "ca_key", "sign_command", "trust"], blocks: &[] };

const VALIDITY: Age = Age::from_days(365);
const RENEW_BEFORE: Age = Age::from_days(30);

pub fn read(file: FileId, block: &Block, cx: &mut Cx) -> Option<Certificates> {
    let section = Section::from_block(file, block, "certificates block", cx).checked_against(&SCHEMA, cx);
    let ca = declared_ca(&section, "ca", cx);
    let peer = section.block("peer", cx).map(|block| {
        let section = Section::from_block(file, block, "peer block", cx).checked_against(&PEER, cx);
        declared_ca(&section, "ca-peer", cx)
    });
    let mut age = |name| section.parsed::<Age>(name, SpecRule::Value, "Invalid duration", cx).map(|age| age.value);
    let validity = age("validity").unwrap_or(VALIDITY);
    let renew_before = age("renew_before").unwrap_or(RENEW_BEFORE);
    if renew_before >= validity {
        let detail = format!(
            "renew_before ({renew_before}) must be shorter than validity ({validity}), or every apply would renew \
             the certificates."
        );
        cx.reports.error(SpecRule::Value, section.site_of_attribute("renew_before"), "Invalid duration", detail);
    }
    let names = strings(&section, "names", cx).into_iter().filter_map(|name| host_name(name, cx)).collect();
    let holds_before_reissue = section.choice("hold_before", &[("reissue", true)], cx).unwrap_or_default();
    let allow_ca_merge = section.flag("allow_ca_merge", cx).is_some_and(|flag| flag.value);
    let update_kubeadm = section.flag("update_kubeadm", cx).filter(|flag| flag.value);
    if peer.is_some()
        && let Some(flag) = update_kubeadm.as_ref()
    {
        let detail = "kubeadm signs peer and server certificates with the same CA, so `kubeadm upgrade` would undo the \
                      `peer` block. Remove one of the two.";
        cx.reports.error(SpecRule::Value, flag.site, "Conflicting settings", detail.to_owned());
    }
    let tls = section.choice("tls", &[("optional", TlsMode::Optional), ("required", TlsMode::Required)], cx);
    let key_type =
        section.choice("key_type", &[("ecdsa", KeyType::Ecdsa), ("rsa", KeyType::Rsa)], cx).unwrap_or_default();
    let DeclaredCa { ca_cert, ca_key, trust } = ca?;
    Some(Certificates {
        ca_cert,
        ca_key,
        validity,
        renew_before,
        trust,
        names,
        holds_before_reissue,
        peer: peer.flatten(),
        allow_ca_merge,
        update_kubeadm: update_kubeadm.is_some(),
        tls,
        key_type,
    })
}

/// `example` is the file name for the hint about a missing attribute.
fn declared_ca(section: &Section, example: &str, cx: &mut Cx) -> Option<DeclaredCa> {
    section.require("ca_cert", &format!("ca_cert = file(\"{example}.pem\")"), cx);
    let ca_key = cx.optional_secret(|cx| key_or_command(section, example, cx));
    let ca_key = ca_key.unwrap_or_else(|absent| Some(Pem::Absent(absent)));
    if let Some(Pem::Inline(key)) = &ca_key {
        cx.secrets.push(key.clone());
    }
    let ca_cert = client::pem(section, "ca_cert", "CERTIFICATE", cx);
    let trust = strings(section, "trust", cx);
    let trust = trust.into_iter().filter_map(|item| client::pem_from(item, "trust", "CERTIFICATE", cx)).collect();
    Some(DeclaredCa { ca_cert: ca_cert?, ca_key: ca_key?, trust })
}

fn key_or_command(section: &Section, example: &str, cx: &mut Cx) -> Option<Pem> {
    if !section.has("sign_command") {
        section.require("ca_key", &format!("ca_key = file(\"{example}-key.pem\")"), cx);
    }
    match (client::pem(section, "ca_key", "PRIVATE KEY", cx), command(section, "sign_command", cx)) {
        (Some(key), Some(_)) => {
            let detail = "sign_command replaces ca_key. Remove one of the two.";
            cx.reports.error(
                SpecRule::Value,
                section.site_of_attribute("sign_command"),
                "Conflicting settings",
                detail,
            );
            Some(key)
        }
        (None, None) if section.has("sign_command") => {
            section.require("sign_command", "sign_command = [\"./sign\"]", cx);
            None
        }
        (key, command) => key.or(command.map(Pem::SignCommand)),
    }
}

fn host_name(Placed { value, site }: Placed<String>, cx: &mut Cx) -> Option<String> {
    let is_label =
        |label: &str| !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    if value.parse::<IpAddr>().is_ok() || value.strip_prefix("*.").unwrap_or(&value).split('.').all(is_label) {
        return Some(value);
    }
    let detail = format!("{} is neither a host name nor an IP address.", text::quoted(&value));
    cx.reports.error(SpecRule::Value, site, "Invalid name", detail);
    None
}

/// Reports the declared settings that turn off what `tls` asks for.
pub fn check_settings(settings: &BTreeMap<String, String>, mode: TlsMode, site: Site, cx: &mut Cx) {
    const FOR_ANY_MODE: [&str; 4] = ["cert-file", "key-file", "peer-cert-file", "peer-key-file"];
    const FOR_REQUIRED: [&str; 2] = ["client-cert-auth", "trusted-ca-file"];
    for (option, value) in settings.iter().filter(|(_, value)| ["", "false"].contains(&value.as_str())) {
        let (asks_for, alternative) = match mode {
            _ if FOR_ANY_MODE.contains(&option.as_str()) => ("`tls` gives every member a certificate", "remove `tls`"),
            TlsMode::Required if FOR_REQUIRED.contains(&option.as_str()) => {
                ("tls = \"required\" makes every client present a certificate", "set tls = \"optional\"")
            }
            _ => continue,
        };
        let shown = if value.is_empty() { "\"\"" } else { value };
        let detail = format!(
            "{asks_for}, but `settings` has {option} = {shown}. Remove {option} from `settings`, or {alternative}."
        );
        cx.reports.error(SpecRule::Value, site, "Setting contradicts tls", detail);
    }
}

/// Adds the options for mutual TLS, unless `settings` names the certificate files itself.
pub fn add_settings(settings: &mut BTreeMap<String, String>, runtime: &Runtime, policy: Option<&Certificates>) {
    if settings.contains_key("cert-file") || settings.contains_key("peer-cert-file") {
        return;
    }
    let mut added = tls_settings(runtime, policy.is_some_and(|it| it.peer.is_some()));
    if policy.and_then(|it| it.tls) == Some(TlsMode::Optional) {
        added.retain(|option, _| option != "trusted-ca-file" && option != "client-cert-auth");
    }
    for (option, value) in added {
        settings.entry(option).or_insert(value);
    }
}

/// The options for mutual TLS, with the default paths.
pub(crate) fn tls_settings(runtime: &Runtime, has_peer_ca: bool) -> BTreeMap<String, String> {
    // Members that share a host each run in their own directory.
    let dir = if runtime.has_dedicated_hosts() { "/etc/etcd/pki" } else { "pki" };
    let peer_ca = if has_peer_ca { "peer-ca" } else { "ca" };
    let of_side = |(prefix, name, ca): (&str, &str, &str)| {
        [
            ("cert-file", format!("{dir}/{name}.crt")),
            ("key-file", format!("{dir}/{name}.key")),
            ("trusted-ca-file", format!("{dir}/{ca}.crt")),
            ("client-cert-auth", "true".to_owned()),
        ]
        .map(|(option, value)| (format!("{prefix}{option}"), value))
    };
    [("", "server", "ca"), ("peer-", "peer", peer_ca)].into_iter().flat_map(of_side).collect_map()
}
