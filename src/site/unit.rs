//! The unit file of a created member.

use minijinja::{AutoEscape, Environment, UndefinedBehavior, context};

use crate::site::create_spec::invalid;
use crate::site::{CreateSpec, SiteError, UnitTemplate, check_unit, member_args};
use crate::spec::model::{Runtime, Systemd};
use crate::units::is_account_name;

const UNIT_TEMPLATE: &str = include_str!("../../modules/runtime/systemd/etcd.service.j2");

/// The path of the template within a user's template directory.
pub(crate) const UNIT_TEMPLATE_FILE: &str = "systemd/etcd.service.j2";

/// The built-in or user-provided templates.
#[derive(Debug, Clone)]
pub struct Templates {
    pub(crate) name: String,
    pub(crate) unit: String,
}

impl Default for Templates {
    fn default() -> Self {
        Self { name: format!("{UNIT_TEMPLATE_FILE} (built in)"), unit: UNIT_TEMPLATE.to_owned() }
    }
}

impl Templates {
    /// Returns the user's unit template, if there is one.
    pub fn own_unit(&self) -> Option<UnitTemplate> {
        self.own_text().map(|text| UnitTemplate { name: self.name.clone(), text: text.to_owned() })
    }

    pub(crate) fn own_text(&self) -> Option<&str> {
        (self.unit != UNIT_TEMPLATE).then_some(&self.unit)
    }

    /// Renders a new member's unit file, using the template in `spec` if it has one.
    pub(crate) fn render(&self, spec: &CreateSpec) -> Result<String, SiteError> {
        let (template, text) = match &spec.unit_template {
            Some(own) => (own.name.as_str(), own.text.as_str()),
            None => (self.name.as_str(), self.unit.as_str()),
        };
        let Runtime::Systemd(systemd) = &spec.runtime else {
            return Err(invalid("member", spec.name.as_str(), "is a plain process and has no unit"));
        };
        check_unit(&systemd.unit)?;
        if let Some(copied) = &spec.copied {
            return Ok(format!("{}\n", copied.unit.trim_end()));
        }
        let site = spec.locate()?;
        let failed = |error: minijinja::Error| SiteError::Template {
            name: template.to_owned(),
            reason: match error.line() {
                Some(line) => format!("line {line}: {error}"),
                None => error.to_string(),
            },
        };
        let mut templates = Environment::new();
        templates.set_auto_escape_callback(|_| AutoEscape::None);
        templates.set_undefined_behavior(UndefinedBehavior::Strict);
        templates.add_filter("systemd_word", |value: &str| systemd_quote(value, "%$"));
        templates.add_filter("systemd_variable", |value: &str| systemd_quote(value, "%"));
        templates.add_template("unit", text).map_err(failed)?;
        let values = context! {
            name => spec.name.as_str(),
            user => check_user(systemd)?,
            program => plain_program(&site.binary)?,
            args => member_args(spec)?,
            environment => spec.environment()?,
            data_dir => site.data_dir,
            tells_ready => spec.tells_ready,
        };
        let text = templates.get_template("unit").and_then(|template| template.render(values)).map_err(failed)?;
        Ok(format!("{}\n", text.trim_end()))
    }
}

/// Renders a new member's unit file, using its own template or the built-in one.
pub(crate) fn render_unit(spec: &CreateSpec) -> Result<String, SiteError> {
    Templates::default().render(spec)
}

pub(crate) fn check_user(systemd: &Systemd) -> Result<&str, SiteError> {
    let user = systemd.user.as_str();
    if is_account_name(user) { Ok(user) } else { Err(invalid("user", user, "is not a plain account name")) }
}

/// Checks that a program path has only plain characters. systemd does not unescape `$$` in that path, so it must not
/// contain `$`.
fn plain_program(path: &str) -> Result<&str, SiteError> {
    let good = path.bytes().all(|b| b.is_ascii_alphanumeric() || b"/-_.+".contains(&b));
    if good {
        Ok(path)
    } else {
        Err(invalid("binary", path, "contains characters other than letters, digits and /-_.+"))
    }
}

/// Quotes one word for a unit file, and doubles the characters in `doubled`, which systemd would otherwise expand.
/// Those are `%` and `$` in a command line, and only `%` in `Environment=`.
pub(crate) fn systemd_quote(value: &str, doubled: &str) -> String {
    let mut word = String::with_capacity(value.len() + 2);
    word.push('"');
    for c in value.chars() {
        match c {
            '"' | '\\' => {
                word.push('\\');
                word.push(c);
            }
            c if doubled.contains(c) => {
                word.push(c);
                word.push(c);
            }
            c if c.is_control() => {
                let mut bytes = [0; 4];
                for byte in c.encode_utf8(&mut bytes).bytes() {
                    word.push_str(&format!("\\x{byte:02x}"));
                }
            }
            c => word.push(c),
        }
    }
    word.push('"');
    word
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::spec::model::{Ownership, Process};
    use crate::units::Version;

    fn spec() -> CreateSpec {
        let urls = |port: u16| vec![format!("http://10.0.0.11:{port}")];
        CreateSpec {
            name: "m1".parse().unwrap(),
            runtime: Runtime::Systemd(Systemd {
                unit: "etcd.service".into(),
                ownership: Ownership::Managed,
                bin_dir: "/usr/local/bin".into(),
                user: "etcd".into(),
                store_dir: crate::spec::model::store_dir(),
            }),
            version: Version::new(3, 5, 33),
            data_dir: None,
            listen_client_urls: vec!["http://10.0.0.11:2379".into(), "http://127.0.0.1:2379".into()],
            advertise_client_urls: urls(2379),
            listen_peer_urls: urls(2380),
            advertise_peer_urls: urls(2380),
            initial_cluster: vec![
                ("m1".parse().unwrap(), "http://10.0.0.11:2380".into()),
                ("m2".parse().unwrap(), "http://10.0.0.12:2380".into()),
            ],
            token: "prod".into(),
            settings: BTreeMap::new(),
            environment: BTreeMap::new(),
            tells_ready: true,
            unit_template: None,
            joins: false,
            copied: None,
        }
    }

    #[test]
    fn a_plain_unit() {
        insta::assert_snapshot!(render_unit(&spec()).unwrap());
    }

    /// With Type=notify, systemd would wait forever for such a version, and so would the host's other units.
    #[test]
    fn a_version_without_sd_notify_gets_a_simple_unit() {
        let kind = |tells_ready| {
            let unit = render_unit(&CreateSpec { tells_ready, ..spec() }).unwrap();
            unit.lines().find(|line| line.starts_with("Type=")).map(str::to_owned)
        };
        assert_eq!(kind(true).unwrap(), "Type=notify");
        assert_eq!(kind(false).unwrap(), "Type=simple");
    }

    #[test]
    fn an_account_may_have_any_name_that_the_spec_accepts() {
        let mut spec = spec();
        let Runtime::Systemd(systemd) = &mut spec.runtime else { unreachable!() };
        systemd.user = "Etcd.svc".into();
        assert!(render_unit(&spec).unwrap().contains("\nUser=Etcd.svc\n"));
    }

    #[test]
    fn a_unit_with_hostile_values() {
        let mut spec = spec();
        spec.token = "a b\" \\ %h $HOME ; `id` ' #x".into();
        spec.settings.insert("experimental-x".into(), "-rm \u{e9} {{ name }}".into());
        spec.environment.insert("ETCD_UNSUPPORTED_ARCH".into(), "arm64 %n $x \"".into());
        insta::assert_snapshot!(render_unit(&spec).unwrap());
    }

    #[test]
    fn values_that_would_break_a_unit_line_are_refused() {
        let mut with_newline = spec();
        with_newline.token = "a\nExecStartPre=/bin/evil".into();
        assert!(matches!(render_unit(&with_newline), Err(SiteError::Value { .. })));
        let mut bad_variable = spec();
        bad_variable.environment.insert("A B".into(), "x".into());
        assert!(render_unit(&bad_variable).is_err());
        for user in ["", "root x", "-u", "a\nb", "$(id)", "Ähm"] {
            let mut bad_user = spec();
            let Runtime::Systemd(systemd) = &mut bad_user.runtime else { unreachable!() };
            systemd.user = user.into();
            assert!(render_unit(&bad_user).is_err(), "{user:?}");
        }
    }

    #[test]
    fn settings_override_urls_but_not_the_identity() {
        let mut spec = spec();
        spec.settings.insert("listen-client-urls".into(), "http://0.0.0.0:2379".into());
        let args = member_args(&spec).unwrap();
        let listen: Vec<_> = args.iter().filter(|arg| arg.starts_with("--listen-client-urls")).collect();
        assert_eq!(listen, ["--listen-client-urls=http://0.0.0.0:2379"]);
        for name in ["data-dir", "initial-cluster", "--x", "a b", ""] {
            let mut bad = spec.clone();
            bad.settings.insert(name.into(), "x".into());
            assert!(member_args(&bad).is_err(), "{name:?}");
        }
    }

    #[test]
    fn a_plain_process_has_its_data_in_its_directory_and_no_unit() {
        let mut spec = spec();
        spec.runtime = Runtime::Process(Process { dir: "/srv/etcd".into() });
        assert!(member_args(&spec).unwrap().contains(&"--data-dir=/srv/etcd/m1/data".to_owned()));
        assert!(render_unit(&spec).is_err());
    }

    #[test]
    fn a_user_template_is_used_and_its_errors_are_reported() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(Templates::from_dir(dir.path()).unwrap().render(&spec()).unwrap(), render_unit(&spec()).unwrap());
        std::fs::create_dir(dir.path().join("systemd")).unwrap();
        std::fs::write(dir.path().join(UNIT_TEMPLATE_FILE), "[Service]\nExecStart={{ program | systemd_word }}\n")
            .unwrap();
        let text = Templates::from_dir(dir.path()).unwrap().render(&spec()).unwrap();
        assert_eq!(text, "[Service]\nExecStart=\"/usr/local/bin/etcd\"\n");
        std::fs::write(dir.path().join(UNIT_TEMPLATE_FILE), "[Service]\nExecStart={{ programm }}\n").unwrap();
        let error = Templates::from_dir(dir.path()).unwrap().render(&spec()).unwrap_err().to_string();
        assert!(error.contains("line 2"), "{error}");
    }
}
