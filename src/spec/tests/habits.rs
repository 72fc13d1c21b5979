//! What people bring along from Terraform.

use crate::spec::model::Password;
use crate::spec::{Inputs, SpecRule, load};

const SPEC: &str = r#"
variable "apps" { default = { shop = "hush-1", blog = "hush-2" } }
cluster "prod" {
  version = "3.5.33"
  member "m1" { address = "10.0.0.11" }
  auth {
    role "all" {
      for_each = toset(keys(var.apps))
      name     = "${each.key}-writer"
      permission "readwrite" { prefix = "/${each.key}/" }
    }
    user "all" {
      for_each = var.apps
      password = each.value
      roles    = ["${each.key}-writer"]
      state    = each.key == "blog" ? "absent" : "present"
    }
  }
}
"#;

fn directory(files: &[(&str, &str)]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in [("cluster.hcl", SPEC)].iter().chain(files) {
        std::fs::write(dir.path().join(name), text).unwrap();
    }
    dir
}

#[test]
fn users_and_roles_take_for_each() {
    let loaded = load(directory(&[]).path(), &Inputs::default()).unwrap();
    let auth = loaded.spec.clusters[0].auth.as_ref().unwrap();
    assert_eq!(Vec::from_iter(auth.roles.keys()), ["blog-writer", "shop-writer"]);
    assert_eq!(auth.roles["shop-writer"].first().unwrap().keys.key, b"/shop/");
    assert_eq!(auth.users["shop"].password, Some(Password::Inline("hush-1".to_owned())));
    assert_eq!(Vec::from_iter(&auth.absent_users), ["blog"]);
}

#[test]
fn only_an_unread_file_that_sets_a_declared_variable_gets_a_warning() {
    for (name, text, expected) in [
        ("terraform.tfvars", "region = \"eu\"\napps = {}\n", 1),
        ("prod.auto.tfvars.json", "{\"apps\": {}}", 1),
        ("terraform.tfvars", "# apps = {}\ntags = {\n  apps = 1\n}\n", 0),
        ("staging.tfvars", "apps = {}\n", 0),
    ] {
        let loaded = load(directory(&[("main.tf", ""), (name, text)]).path(), &Inputs::default()).unwrap();
        let warnings = loaded.warnings.iter().filter(|warning| warning.rule == SpecRule::VariableFile);
        assert_eq!(warnings.count(), expected, "{name}: {text}");
    }
}
