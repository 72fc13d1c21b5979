//! Secrets that this machine does not have.

use super::{Fixture, cluster_with};
use crate::spec::model::{Password, Pem};
use crate::spec::{Severity, SpecRule, check};
use crate::units::Absent;

const PASSWORD: &str = "variable \"password\" { sensitive = true }";

fn with_ca_key(expression: &str) -> Fixture {
    cluster_with(&format!("certificates {{\n ca_cert = \"/etc/ca.crt\"\n ca_key = {expression}\n}}"))
}

fn rules(fixture: &Fixture) -> Vec<SpecRule> {
    fixture.errors().iter().map(|error| error.rule).collect()
}

#[test]
fn a_ca_key_may_be_absent_however_it_is_passed_on() {
    let of_local = with_ca_key("local.key").file("locals.hcl", "locals { key = trimspace(file(\"ca-key.pem\")) }");
    let of_module = Fixture::new("module \"m\" {\n source = \"./m\"\n key = file(\"ca-key.pem\")\n}");
    let cluster = std::fs::read_to_string(with_ca_key("var.key").path().join("main.hcl")).unwrap();
    std::fs::create_dir(of_module.path().join("m")).unwrap();
    let of_module = of_module.file("m/main.hcl", cluster + "variable \"key\" {}\n");
    for fixture in [with_ca_key("file(\"ca-key.pem\")"), of_local, of_module] {
        let key = fixture.cluster().certificates.unwrap().ca_key;
        assert!(matches!(&key, Pem::Absent(Absent::File(path)) if path.ends_with("ca-key.pem")), "{key:?}");
        assert_eq!(fixture.load().unwrap().warnings, []);

        let warnings = check(fixture.path(), &fixture.inputs).unwrap();
        assert_eq!(warnings.iter().map(|one| one.severity).collect::<Vec<_>>(), [Severity::Warning]);
    }
}

#[test]
fn other_mistakes_in_a_ca_key_are_errors() {
    assert_eq!(rules(&with_ca_key("file(\"ca-key.pem\")").file("ca-key.pem", "no key")), [SpecRule::Value]);
    assert_eq!(rules(&with_ca_key("\"${file(\"ca-key.pem\")}${var.typo}\"")), [SpecRule::UnknownName]);
}

#[test]
fn an_absent_value_is_an_error_wherever_else_it_is_used() {
    let locals = "locals { text = file(\"absent\") }";
    let fixture =
        with_ca_key("local.text").file("locals.hcl", format!("{locals}\noutput \"x\" {{ value = local.text }}"));
    assert_eq!(rules(&fixture), [SpecRule::Expression]);

    let caught = cluster_with("client {\n user = \"u\"\n password = try(var.password, \"fallback\")\n}");
    assert_eq!(rules(&caught.file("variables.hcl", PASSWORD)), [SpecRule::VariableNotSet]);
}

#[test]
fn a_login_is_needed_only_to_connect() {
    let mut fixture =
        cluster_with("client {\n user = \"u\"\n password = var.password\n}").file("variables.hcl", PASSWORD);
    assert_eq!(rules(&fixture), [SpecRule::VariableNotSet]);
    fixture.inputs.is_offline = true;
    assert_eq!(fixture.cluster().client.login, None);
}

#[test]
fn a_user_s_absent_password_is_not_taken_for_none() {
    let fixture =
        cluster_with("auth {\n user \"app\" { password = upper(var.password) }\n}").file("variables.hcl", PASSWORD);
    let password = fixture.cluster().auth.unwrap().users["app"].password.clone();
    assert_eq!(password, Some(Password::Absent(Absent::Variable("password".to_owned()))));
}
