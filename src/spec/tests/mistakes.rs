//! Realistic mistakes, several at a time. Each is reported at its location and causes no follow-on errors.

use insta::assert_snapshot;

use super::Fixture;

/// Returns the spec followed by its errors, one per line.
fn errors(spec: &str) -> String {
    let diagnostics = Fixture::new(spec).errors();
    let line = |error: &super::Diagnostic| {
        let place = error.place.as_ref().map(|place| (place.line, place.column));
        let (line, column) = place.unwrap_or_default();
        format!("  {line}:{column} {}: {}\n", error.summary, error.detail)
    };
    format!("{spec}{}\n", diagnostics.iter().map(line).collect::<String>())
}

const CLUSTER: &str = "cluster \"p\" {\n  version = \"3.5\"\n  member \"m1\" { adress = \"10.0.0.\" }\n}\n";

#[test]
fn a_missing_bracket_or_quote_is_the_only_error() {
    let specs = [
        "variable \"m\" {\n  type = map(object({\n    ip = string\n  })\n  default = {}\n}\n",
        "locals {\n  m = [\n    { name = \"m1\" },\n    { name = \"m2\",\n    { name = \"m3\" },\n  ]\n}\n",
        "locals {\n  m = merge({\n    a = 1\n  }, {\n    b = 2\n  }\n  n = 3\n}\n",
        "locals {\n  m = [\n    \"a\",\n    \"b\"\n  n = 3\n}\n",
        "locals {\n  m = {\n    a = {\n      ip = 1\n    }\n    b = {\n      ip = 2\n\n    c = {\n      ip = 3\n    }\n  }\n}\n",
        "locals {\n  m = {\n    a = {\n      ip = 1\n    }\n    }\n    b = {\n      ip = 2\n    }\n  }\n}\n",
        "locals {\n  m = merge({ a = 1 }, {\n    b = lookup(var.x, \"y\", 2\n    c = 1\n  })\n}\n",
        "cluster \"q\" {\n  version: \"3.5.33\"\n  member \"m1\" {\n    address = 10.0.0.1\"\n  }\n}\n",
        "cluster \"q\" {\n  version = \"3.5.33\"\n  member \"m1 { address = \"10.0.0.1\" }\n  member m2\" { address = \"10.0.0.2\" }\n}\n",
        "cluster \"q\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = \"10.0.0.1\"\n  member \"m2\" { address = \"10.0.0.2\" }\n}\n",
    ];
    assert_snapshot!(specs.iter().map(|spec| errors(&format!("{spec}{CLUSTER}"))).collect::<String>());
}

#[test]
fn misspelled_names_are_treated_as_the_intended_ones() {
    assert_snapshot!(errors(
        "clutser \"p\" {
  verson = \"3.5\"
  members \"m1\" { adress = \"10.0.0.\" }
  rolout {
    soak = 10
  }
  runtime \"systmd\" {
    adopt = ture
  }
}
"
    ));
}

#[test]
fn misspelled_references() {
    let uses = ["locals.ip", "vars.ip", "variable.ip", "loca.ip", "Local.ip", "db1.example.com", "data.ip", "True"];
    let specs = uses.iter().enumerate().map(|(at, name)| format!("  m{at} = {name}\n")).collect::<String>();
    assert_snapshot!(errors(&format!("variable \"ip\" {{ default = 1 }}\nlocals {{\n  ip = 1\n{specs}}}\n")));
}

#[test]
fn unresolved_merge_conflict() {
    let member_at = |address: &str| format!("  member \"m1\" {{ address = \"{address}\" }}\n");
    let ours = member_at("10.0.0.1");
    let theirs = member_at("10.0.0.2");
    let marked = format!("<<<<<<< HEAD\n{ours}||||||| base\n{ours}=======\n{theirs}>>>>>>> other\n");
    assert_snapshot!(errors(&format!("cluster \"p\" {{\n  version = \"3.5\"\n{marked}}}\n")));
}

#[test]
fn blocks_with_invalid_labels_are_still_checked() {
    assert_snapshot!(errors(
        "cluster \"etcd\" {
  version = \"3.5\"
  connection {
    type = \"ssh\"
    port = 0
  }
  runtime {
    adopt = \"yes\"
  }
  member {
    name = \"m1\"
    ip = \"10.0.0.11\"
  }
  member {
    address = \"10.0.0.12:2379\"
  }
}
"
    ));
}

#[test]
fn invalid_json_is_reported() {
    let texts = [
        "{\n  \"v\": 1,\n}",
        "{\n  \"v\": 1\n  \"w\": 2\n}",
        "{\n  v: 1\n}",
        "{\n  // one\n  \"v\": 1\n}",
        "{\n  \"v\": +\n}",
    ];
    let diagnostics =
        texts.iter().map(|text| Fixture::new("variable \"v\" {}").file("a.auto.hclvars.json", text).rendered_errors());
    assert_snapshot!(diagnostics.collect::<String>());
}

#[test]
fn unclosed_template_directives() {
    assert_snapshot!(errors("locals {\n  a = \"%{ if true }x\"\n  b = \"%{ for x in [] }x\"\n}\n"));
}

#[test]
fn descriptions_can_span_several_lines() {
    let spec = "variable \"v\" {\n  default     = \"3.5.33\"\n  description = <<-EOT\n    What all members run.\n\tOne release.\n  EOT\n  \
                validation {\n    condition     = var.v != \"\"\n    error_message = \"One.\\nTwo.\"\n  }\n}\ncluster \"p\" {\n  version = var.v\n  \
                member \"m1\" {\n    address = \"a\"\n    connection \"ssh\" {\n      identity_file = \"~/.ssh/id\"\n    }\n  }\n}\n";
    let fixture = Fixture::new(spec).file("home.hcl", "locals { a = 1 / (fileexists(\"~/main.hcl\") ? 1 : 0) }");
    let home = fixture.path().display().to_string();
    fixture.env("HOME", &home).spec();
    let cluster = Fixture::new(spec).env("HOME", "/home/ann").cluster();
    assert!(format!("{:?}", cluster.members[0].connection).contains("\"/home/ann/.ssh/id\""));
}

#[test]
fn ignored_tfvars_file_produces_a_warning() {
    let spec = "variable \"n\" {\n  default = 2\n}\nlocals {\n  x = var.n\n}\n";
    let with = |text: &str| Fixture::new(spec).file("terraform.tfvars", text).file("main.tf", "").load();
    let diagnostics = |text: &str| match with(text) {
        Ok(loaded) => loaded.warnings,
        Err(errors) => errors.0,
    };
    let is_ignored_file_warning = |error: &super::Diagnostic| {
        error.detail.starts_with("\"terraform.tfvars\" sets n, but is not loaded automatically.")
    };
    assert!(diagnostics("n = 1\n").iter().any(is_ignored_file_warning), "{:?}", diagnostics("n = 1\n"));
    assert!(
        !diagnostics("other = 1\n").iter().any(|warning| warning.detail.contains("terraform.tfvars")),
        "a file that sets no declared variable belongs to Terraform"
    );
}

#[test]
fn mistakes_that_hide_other_errors() {
    let specs = [
        "cluster \"q\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = \"10.0.0.1\" # rack a }\n  member \"m2\" { address = \"10.0.0.2\" }\n}\n",
        "variable \"nodes\" { default = [{ name = \"m1\" }] }\ncluster \"q\" {\n  version = terraform.workspace\n  member \"all\" {\n    \
         for_each = toset(var.nodes)\n    address = each.value.name\n  }\n}\n",
    ];
    assert_snapshot!(specs.iter().map(|spec| errors(spec)).collect::<String>());
}

#[test]
fn value_for_a_variable_whose_block_does_not_parse() {
    let spec = "variable \"v\" {\n  type = string\n\ncluster \"p\" {\n  version = var.v\n  member \"m1\" { address = \"10.0.0.1\" }\n}\n";
    let diagnostics = Fixture::new(spec).file("a.auto.hclvars", "v = \"3.5.33\"\n").var("v", "3.5.33").errors();
    assert_eq!(diagnostics.iter().map(|error| error.summary.as_str()).collect::<Vec<_>>(), ["Unclosed block"]);
}

#[test]
fn pasted_markdown_fence_is_a_single_error() {
    let diagnostics =
        Fixture::new("```hcl\ncluster \"p\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = \"a\" }\n}\n```\n")
            .errors();
    assert_eq!(diagnostics.iter().map(|error| error.summary.as_str()).collect::<Vec<_>>(), ["Backquote"]);
}

#[test]
fn names_from_other_tools_and_blocks() {
    assert_snapshot!(errors(
        "variable \"env\" { default = prod }
variable \"h\" { type = object }
variable \"t\" { type = tuple }
variable \"v\" { default = \"3.5.33-1\" }
locals {
  a = local.v
}
cluster \"p\" {
  version  = var.v
  data-dir = \"/var/lib/etcd\"
  settings = {
    ETCD_DATA_DIR = \"/x\"
  }
  connection \"ssh\" {
    become   = yes
    password = \"x\"
    key      = \"nowhere\"
    cert     = \"x\"
    bastion_host = \"b\"
  }
  rollout { availability = off }
  backup { enabled = false }
  member \"m1\" {
    address = \"10.0.0.1\"
    url     = \"http://10.0.0.1:2379\"
    listen-client-urls = \"http://10.0.0.1:2379\"
  }
}
"
    ));
}

#[test]
fn explicit_variable_file_produces_no_warning() {
    let spec = "variable \"n\" {}
cluster \"p\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = \"10.0.0.1\" }\n}\n";
    for name in ["terraform.tfvars", "prod.tfvars"] {
        let loaded = Fixture::new(spec).file(name, "n = 1\n").file("dev.tfvars", "n = 2\n").var_file(name).load();
        assert_eq!(loaded.map(|loaded| loaded.warnings.len()).unwrap_or(9), 0, "{name}");
    }
}

#[test]
fn invalid_urls_cause_no_address_conflicts() {
    assert_snapshot!(errors(
        "variable \"hosts\" {
  default = [\"10.0.0.11\", \"10.0.0.12\"]
}
cluster \"p\" {
  version = \"3.5.9\"
  runtime \"process\" { dir = \"/srv/q\" }
  release {
    url = \"https://mirror.example/etcd-v${version}-${os}-${arch}.tar.gz\"
  }
  member \"m1\" {
    address    = \"127.0.0.1\"
    client_url = \"127.0.0.1:23791\"
    peer_url   = \"http://127.0.0.1:${local.nope}\"
  }
  member \"m2\" {
    address    = \"127.0.0.1\"
    client_url = \"htp://127.0.0.1:23792\"
    peer_url   = \"http://127.0.0.1:${local.nope}\"
  }
}
"
    ));
}

#[test]
fn names_of_other_tools() {
    assert_snapshot!(errors(
        "cluster \"p\" {
  version = \"3.5.9\"
  connection \"ssh\" { identity_file = \"-----BEGIN KEY-----\\nx\" }
  client { cacert = \"/etc/etcd/pki/ca.crt\" }
  member \"m1\" {
    host       = \"10.0.0.11\"
    client_url = \"https://${self.address}:2379\"
  }
  member \"m2\" { address = local.ips[count.index] }
  member \"m3\" { address = \"${etcd3.example.com}\" }
  member \"m4\" { address = etcd4.example.com }
}
locals {
  ips = [\"10.0.0.12\"]
}
"
    ));
}

#[test]
fn invalid_references_and_addresses() {
    assert_snapshot!(errors(
        "variable \"etcd_version\" { default = \"3.5.9\" }
cluster \"p\" {
  version = var.version
  connection \"ssh\" { user = \"$USER\" }
  runtime = \"systemd\"
  backup { to = \"$HOME/backups\" }
  release {
    url = \"https://mirror.example/etcd-v${var.version}-${os}-${arch}.tar.gz\"
  }
  member \"m1\" {
    address    = \"10.0.0.11\"
    client_url = \"http://10.0.0.11:2379\"
    peer_url   = \"http://localhost:2380\"
  }
  member \"m2\" {
    address    = \"10.0.0.11\"
    client_url = \"http://10.0.0.11:2379\"
    peer_url   = \"http://10.0.0.12:2380\"
  }
  rollout { hold = yes }
}
locals {
  user = \"${USER}\"
  url  = \"etcd-${version}\"
}
"
    ));
}

#[test]
fn names_that_belong_elsewhere_in_a_cluster() {
    let specs = [
        "cluster \"q\" {\n  version = \"3.5.33\"\n  peers = [\"10.0.0.1\"]\n  config = { x = 1 }\n  heartbeat_interval = 100\n  member \"m1\" {\n    \
         addr = \"10.0.0.1\"\n    settings = {}\n  }\n}\n",
    ];
    let known =
        [("heartbeat-interval", super::Takes::Text), ("addr", super::Takes::Text), ("peers", super::Takes::Text)];
    assert_snapshot!(specs.iter().map(|spec| Fixture::new(spec).options(&known).rendered_errors()).collect::<String>());
}

/// An undeclared variable cannot be marked sensitive, so it is assumed to be.
#[test]
fn values_of_undeclared_variables_are_not_shown() {
    let spec = "cluster \"q\" {\n  version = \"3.5.33\"\n  member \"m1\" { address = \"10.0.0.1\" }\n}\n";
    let loaded = Fixture::new(spec).file("s.auto.hclvars", "db_password = \"SuperSecret1\"\n").load().unwrap();
    assert_eq!(loaded.warnings.len(), 1);
    assert!(!format!("{:?}", loaded.warnings).contains("SuperSecret1"));
}

#[test]
fn a_syntax_error_is_reported_once_with_its_location() {
    let lines = [
        r#"a = ["x" "y"]"#,
        "a = [1, , 3]",
        "a = max(1 2)",
        "a = { client = 2379 peer = 2380 }",
        "a = { peer 2380 }",
        "a =",
        "a = foo bar",
        "a = 100ms",
        "a = 2_379",
        "a = 'x'",
        "a = “é${b}”",
        "a = http://10.0.0.2:2380",
        "a = /var/lib/etcd",
        "a = ~/backups",
        "a = ${var.url}",
        "a = {{ host }}",
        "a = <your-ip>",
        "a = var.",
        "a = 1 +\n    2",
        r#"a = var.n = 3 ? "x" : "y""#,
        r#"a = [for i, ip in var.ips : "m${i}" => ip]"#,
        r#"a = regex("^\d$", "1")"#,
        r#"a: "x""#,
        "rollout { slo { max_stall = 2 } }",
        "member \"m-${var.env}\" {}",
        "member \"m\"\n  {}",
    ];
    let reported = lines.map(|line| {
        let spec = format!("locals {{\n  {line}\n  b = var.nope\n}}\n");
        assert_eq!(Fixture::new(&spec).errors().len(), 1, "{line}");
        errors(&spec).replace("locals {\n", "").replace("  b = var.nope\n}\n", "")
    });
    assert_snapshot!(reported.concat());
}

#[test]
fn a_value_for_terraform_is_not_silently_ignored() {
    let spec =
        || super::setting("var.n").file("variables.hcl", "variable \"n\" { default = 1 }\n").env("TF_VAR_n", "2");
    let details =
        |fixture: Fixture| fixture.load().unwrap().warnings.into_iter().map(|it| it.detail).collect::<Vec<_>>();
    assert_eq!(details(spec().env("TF_VAR_other", "2")), ["TF_VAR_n is not read. Set QUORATE_VAR_n instead."]);
    assert!(details(spec().env("QUORATE_VAR_n", "2")).is_empty());
}
