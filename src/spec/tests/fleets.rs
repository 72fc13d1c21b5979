//! Many clusters from one inventory: `for_each`, modules and outputs.

use std::collections::BTreeMap;

use super::super::{check, cluster_names, outputs};
use super::{Fixture, setting};

const BODY: &str = "  version = \"3.5.33\"\n  member \"m\" { address = \"a\" }\n";
const MODULE: &str = r#"
variable "name" { type = string }
variable "hosts" { type = map(string) }
variable "password" {
  default   = "hunter2"
  sensitive = true
}
locals { version = "3.5.33" }
cluster "this" {
  name    = var.name
  version = local.version
  member "all" {
    for_each = var.hosts
    address  = each.value
  }
}
output "endpoints" { value = cluster.this.endpoints }
output "password" { value = var.password }
output "dirs" { value = [basename(path.module), path.root == dirname(path.module)] }
"#;

fn with_module(spec: &str, module: &str) -> Fixture {
    let fixture = Fixture::new(spec);
    std::fs::create_dir(fixture.path().join("etcd")).unwrap();
    fixture.file("etcd/main.hcl", module)
}

fn json_outputs(fixture: &Fixture) -> BTreeMap<String, String> {
    let all = outputs(fixture.path(), &fixture.inputs).unwrap_or_else(|found| panic!("{}", fixture.render(&found.0)));
    all.into_iter().map(|(name, output)| (name, output.json)).collect()
}

#[track_caller]
fn assert_only_error(fixture: &Fixture, expected: &str) {
    let errors: Vec<String> = fixture.errors().iter().map(|one| format!("{}: {}", one.summary, one.detail)).collect();
    assert!(errors.len() == 1 && errors[0].contains(expected), "expected {expected}: {errors:#?}");
}

#[test]
fn each_is_the_cluster_again_after_a_member_block() {
    let fixture = Fixture::new(
        r#"cluster "all" {
  for_each = { b = { hosts = { m1 = "b1", m2 = "b2" }, pw = sensitive("hunter2") }, a = { hosts = { m1 = "a1" }, pw = "x" } }
  version  = "3.5.33"
  member "all" {
    for_each = each.value.hosts
    address  = each.value
  }
  client {
    user     = each.key
    password = each.value.pw
  }
  settings = { x = each.key }
}
output "b" { value = cluster.all["b"].endpoints }
"#,
    );
    let clusters = fixture.spec().clusters;
    let found: Vec<_> =
        clusters.iter().map(|one| (one.name.as_str(), one.members.len(), &*one.settings["x"])).collect();
    assert_eq!(found, [("a", 1, "a"), ("b", 2, "b")]);
    assert_eq!(cluster_names(fixture.path()), ["a", "b"]);
    assert_eq!(json_outputs(&fixture)["b"], r#"["http://b1:2379","http://b2:2379"]"#);
}

#[test]
fn errors_in_for_each_name_the_key_unless_all_clusters_have_them() {
    let spec = |each: &str, version: &str| {
        Fixture::new(&format!(
            "cluster \"all\" {{\n  for_each = {each}\n  version = {version}\n  member \"m\" {{ address = each.key }}\n}}\n"
        ))
    };
    assert_only_error(&spec("{ a = \"3.5.33\", b = \"x\" }", "each.value"), "Invalid version: For \"b\": ");
    assert_only_error(&spec("{ a = 1, b = 2 }", "each.valu"), "attribute: Use each.key");
    assert_only_error(&spec("[\"a\"]", "each.value"), "no keys to name the clusters");
    assert_only_error(&spec("{}", "each.value"), "for_each is empty");
    assert_only_error(&spec("sensitive({ a = 1 })", "each.value"), "Sensitive value not allowed");
    let many = "toset([for pair in setproduct(range(300), range(300)) : join(\"-\", pair)])";
    assert_only_error(&spec(many, "each.value"), "the limit is 50000");
}

#[test]
fn modules_take_arguments_and_feed_locals_and_other_modules() {
    let fixture = with_module(
        r#"
module "last" {
  source = "./etcd"
  name   = "last"
  hosts  = { m1 = "after-${local.count}" }
}
locals { count = length(module.site) }
module "site" {
  source   = "./etcd"
  for_each = toset(["a", "b"])
  name     = each.key
  hosts    = { m1 = "${each.key}1" }
}
output "sites" { value = { for name, site in module.site : name => site.endpoints } }
output "last" { value = module.last.endpoints }
output "dirs" { value = module.last.dirs }
quorate {
  state "local" { path = local.state }
}
locals { state = "/srv/state" }
"#,
        MODULE,
    );
    assert_eq!(cluster_names(fixture.path()), ["a", "b", "last"]);
    let found = json_outputs(&fixture);
    assert_eq!(found["sites"], r#"{"a":["http://a1:2379"],"b":["http://b1:2379"]}"#);
    assert_eq!((&*found["last"], &*found["dirs"]), (r#"["http://after-2:2379"]"#, r#"["etcd",true]"#));
    assert!(fixture.cluster().backup.dir.starts_with("/srv/state"));
}

#[test]
fn mistakes_with_modules_give_one_error() {
    let call = |source: &str, rest: &str| format!("module \"m\" {{\n  source = {source}\n{rest}\n}}\n");
    let valid = |more: &str| call("\"./etcd\"", "name = \"a\"\nhosts = { m = \"a\" }") + more + "\n";
    for (spec, expected) in [
        (call("\"hashicorp/etcd\"", ""), "not a local path"),
        (call("\"./none\"", ""), "Cannot read \"./none\""),
        (call("\"./\"", ""), "would include itself"),
        (call("\"./etcd/main.hcl\"", ""), "is a file"),
        (call("lower(\"./etcd\")", ""), "literal string"),
        (call("\"./etcd\"", "name = \"a\""), "Add hosts = "),
        (call("\"./etcd\"", "name = \"a\"\nhost = {}"), "Did you mean hosts?"),
        (call("\"./etcd\"", "name = \"a\"\nhosts = [1]"), "expected map(string)"),
        (call("\"./etcd\"", "name = \"a b\"\nhosts = { m = \"a\" }"), "In module.m: "),
        (call("\"./etcd\"", "name = module.m.dirs[0]\nhosts = {}"), "module.m -> module.m"),
        (
            call("\"./etcd\"", "for_each = toset([\"a\", \"b\"])\nname = \"a\"\nhosts = { m = each.key }"),
            "more than once",
        ),
        (valid("quorate {\n  required_version = module.m.dirs[0]\n}"), "cannot use the outputs"),
        (valid("output \"o\" { value = module.n.endpoints }"), "undeclared module"),
        (valid("output \"o\" { value = module.m.endpoint }"), "Did you mean endpoints?"),
        (valid("output \"o\" { value = module.m.password }"), "add sensitive = true"),
        (valid("output \"o\" { value = cluster.this.name }"), "undeclared cluster"),
        (valid("output \"o\" { value = 1 }\noutput \"o\" { value = 1 }"), "Duplicate output"),
        (valid("locals { x = cluster.this.name }"), "Only an output"),
    ] {
        assert_only_error(&with_module(&spec, MODULE), expected);
    }
    assert_only_error(&with_module(&valid(""), &format!("{MODULE}quorate {{}}\n")), "cannot have a quorate block");
    let uses_callers_local = format!("{MODULE}output \"x\" {{ value = local.x }}\n");
    assert_only_error(&with_module(&valid("locals { x = 1 }"), &uses_callers_local), "undeclared local");
}

#[test]
fn an_unset_variable_leaves_the_clusters_unknown() {
    let spec = "variable \"v\" {}\nmodule \"m\" {\n  source = \"./etcd\"\n  for_each = var.v\n  name = each.key\n  \
                hosts = each.value\n}\ncluster \"c\" {\n  for_each = var.v\n  version = each.value\n  member \"m\" { \
                address = each.key }\n}\noutput \"o\" { value = [module.m.a, cluster.c.a] }\n";
    let fixture = with_module(spec, MODULE);
    assert_eq!(check(fixture.path(), &fixture.inputs).unwrap().len(), 1);
    assert_only_error(&fixture, "is not set");
}

/// The budget counts work, so it refuses this spec if any of these expressions copies the inventory for each cluster.
#[test]
fn clusters_share_one_inventory() {
    let rows: String = (0..1500).map(|number| format!("c{number},h{number},{}\n", "x".repeat(1500))).collect();
    let spec = r#"
locals { all = { for row in csvdecode(file("hosts.csv")) : row.name => row } }
module "m" {
  source   = "./etcd"
  for_each = local.all
  name     = each.key
  all      = local.all
}
"#;
    let module = r#"
variable "name" {}
variable "all" { type = map(object({ host = string, note = string })) }
cluster "c" {
  name    = contains(keys(var.all), var.name) ? var.name : "none"
  version = "3.5.33"
  member "m" { address = lookup((true ? var.all : {}), var.name, var.all[var.name]).host }
}
"#;
    let clusters = with_module(spec, module).file("hosts.csv", format!("name,host,note\n{rows}")).spec().clusters;
    assert_eq!(clusters.len(), 1500);
    assert!(clusters.iter().all(|one| one.members[0].address[1..] == one.name.as_str()[1..]));
}

#[test]
fn two_blocks_cannot_share_a_label() {
    let spec =
        format!("cluster \"a\" {{\n  name = \"b\"\n{}}}\ncluster \"a\" {{\n{BODY}}}\n", BODY.replace("\"a\"", "\"b\""));
    assert_only_error(&Fixture::new(&spec), "has the same label");
}

fn decoded(function: &str, content: impl AsRef<[u8]>) -> Fixture {
    setting(&format!("jsonencode({function}(file(\"data\")))")).file("data", content)
}

#[test]
fn files_from_windows_are_read() {
    let utf16 = |text: &str| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    for (function, text) in [
        ("csvdecode", "\r\n;;\r\na;b;\r\n1;ä;\r\n;;\r\n"),
        ("csvdecode", "\"a\"\t\"b\"\r\n1\tä\r\n"),
        ("jsondecode", "[{\"a\": \"1\",\r\n\"b\": \"ä\"}]\r\n"),
        ("yamldecode", "- a: '1'\r\n  b: ä\r\n"),
    ] {
        for content in [format!("\u{feff}{text}").into_bytes(), utf16(text)] {
            assert_eq!(decoded(function, content).cluster().settings["x"], r#"[{"a":"1","b":"ä"}]"#, "{text}");
        }
    }
}

#[test]
fn inventories_are_read_as_their_tools_mean_them() {
    for (function, content, expected) in [
        ("csvdecode", "#TYPE Selected.Host\r\n\"a\",\"b\"\r\n\"1\",\"2\"\r\n", r#"[{"a":"1","b":"2"}]"#),
        ("yamldecode", "# all defaults\n", "null"),
        ("yamldecode", "a: 1\n<<: [{a: 2, b: 2}, {b: 3, c: 3}]\n", r#"{"a":1,"b":2,"c":3}"#),
    ] {
        assert_eq!(decoded(function, content).cluster().settings["x"], expected, "{content}");
    }
}

#[test]
fn unreadable_inventories_are_refused_with_the_cause() {
    let aliases: String = (1..40).map(|n| format!("a{n}: &a{n} [*a{0}, *a{0}]\n", n - 1)).collect();
    for (function, content, expected) in [
        ("csvdecode", &b"a,b\n1,\xe4\n"[..], "Line 2 is not valid UTF-8"),
        ("csvdecode", b"PK\x03\x04", "Export it as CSV"),
        ("csvdecode", b"Hosts\n\na,b\n", "is 2 on line 3, but 1 in the header. Line 1 must name the columns"),
        ("csvdecode", b"Hosts;;\na;b;c\n", "If it is a title"),
        ("csvdecode", b"a;b\r\n\r\n1;2;3\r\n", "on line 3, but 2 in the header. Cells are separated by semicolons"),
        ("csvdecode", b"a,b\n1,\"2\n3,4\n", "Line 2 has an unclosed"),
        (
            "csvdecode",
            format!("{}\n{}", "h".repeat(1 << 20), "1\n".repeat(100_000)).as_bytes(),
            "100000 rows would each repeat",
        ),
        ("jsondecode", format!("{}{}", "[".repeat(200), "]".repeat(200)).as_bytes(), "is nested too deeply"),
        ("yamldecode", b"ip: 10.0.0.1\npassword: !vault |\n  dummy\n", "Line 2 has a !vault value, and Ansible Vault"),
        ("yamldecode", b"<<: [1]\n", "merges a map or a list of maps"),
        ("yamldecode", b"a: 1\nb: 2\na: 3\n", "line 3: the key was already set"),
        ("yamldecode", format!("a0: &a0 x\n{aliases}").as_bytes(), "too large"),
    ] {
        assert_only_error(&decoded(function, content), expected);
    }
}

#[test]
fn spaces_in_a_header_are_named_as_the_cause() {
    assert_only_error(&setting(r#"csvdecode("a, b\n1, 2")[0].b"#), "It has \" b\". Remove the spaces");
}

#[test]
fn one_sensitive_element_does_not_mark_the_others() {
    let map = r#"{ a = "x", b = sensitive("hunter2") }"#;
    let list = r#"["x", sensitive("hunter2")]"#;
    for (plain, secret) in [
        (format!("values({map})[0]"), format!("values({map})[1]")),
        (format!("lookup({map}, \"a\", 1)"), format!("lookup({map}, \"b\", 1)")),
        (format!("merge({map}, {{}}).a"), format!("merge(sensitive({map}), {{}}).a")),
        (format!("concat({list}, [1])[0]"), format!("concat({list}, [1])[1]")),
        (format!("element(reverse({list}), 1)"), format!("element({list}, sensitive(0))")),
        (format!("keys({{ x = {list} }})[0]"), format!("length(toset({list}))")),
    ] {
        assert_eq!(setting(&plain).cluster().settings["x"], "x", "{plain}");
        assert_only_error(&setting(&secret), "Sensitive value not allowed");
    }
}

#[test]
fn templates_keep_secrets_and_report_their_own_lines() {
    let template = |variables: &str| setting(&format!("templatefile(\"t\", {variables})")).file("t", "a\n${x}");
    assert_only_error(&template("{ y = 1 }"), "t:2:3: Unknown name");
    assert_only_error(&template("{ x = sensitive(\"hunter2\") }"), "Sensitive value not allowed");
    assert_only_error(&setting("[for x in [1] : x if sensitive(true)]"), "Sensitive value not allowed");
    assert_eq!(setting("pathexpand(\"~/a/../b\")").env("HOME", "/home/u").cluster().settings["x"], "/home/u/b");
}
