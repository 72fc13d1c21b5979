//! `dynamic` blocks: what they generate, and how mistakes in them are reported.

use insta::assert_snapshot;

use super::super::model::{Cluster, Connection};
use super::super::{check, format};
use super::{Fixture, cluster_with};

/// Returns a cluster without members of its own.
fn bare_cluster(inside: &str) -> Fixture {
    Fixture::new(&format!("cluster \"prod\" {{\n  version = \"3.2.32\"\n{inside}\n}}\n"))
}

/// Returns a `dynamic` block with these lines before its content.
fn dynamic(block_type: &str, arguments: &str, content: &str) -> String {
    format!("dynamic \"{block_type}\" {{\n{arguments}\ncontent {{\n{content}\n}}\n}}\n")
}

fn hooks_for_each(for_each: &str, command: &str) -> String {
    dynamic("hook", &format!("for_each = {for_each}\nlabels = [\"before_stop\"]"), &format!("command = {command}"))
}

fn commands(cluster: &Cluster) -> Vec<String> {
    cluster.hooks.iter().map(|hook| hook.command.join(" ")).collect()
}

fn ssh_users(cluster: &Cluster) -> Vec<Option<&str>> {
    let users = cluster.members.iter().map(|member| match &member.connection {
        Connection::Ssh(ssh) => ssh.user.as_deref(),
        Connection::Local { .. } => panic!("{} is local", member.name),
    });
    users.collect()
}

/// Returns one line for each error, with its position.
fn error_lines(fixture: &Fixture) -> String {
    let lines = fixture.errors().into_iter().map(|error| {
        let place = error.place.expect("every error has a position");
        format!("  {}:{} {}: {} ({})\n", place.line, place.column, error.summary, error.detail, error.rule.name())
    });
    lines.collect()
}

fn summaries(fixture: &Fixture) -> Vec<String> {
    fixture.errors().into_iter().map(|error| error.summary).collect()
}

#[test]
fn every_block_of_a_cluster_can_be_generated() {
    let blocks = [
        ("connection", "\"ssh\"", "user = @", "\"deploy\""),
        ("runtime", "\"static_pod\"", "update_kubeadm = @", "true"),
        ("release", "", "url = \"https://${@}/${version}-${arch}.tar.gz\"", "\"mirror.example\""),
        ("client", "", "ca = @", "\"/etc/ca.crt\""),
        ("member", "\"m2\"", "address = @", "\"10.0.0.12\""),
        ("rollout", "", "slo {\nmax_stall = @\n}", "\"3s\""),
        ("backup", "", "to = \"/backups\"\nkeep = @", "3"),
        ("rollback_points", "", "enabled = @", "false"),
        ("drift", "", "certificates = @", "\"9d\""),
        ("certificates", "", "ca_cert = \"/ca.crt\"\nca_key = @", "\"/ca.key\""),
        ("auth", "", "role \"app\" {\npermission \"read\" { prefix = @ }\n}", "\"/app/\""),
        ("hook", "\"after_start\"", "command = [@]", "\"true\""),
        ("maintenance", "", "defrag { free = @ }", "\"10%\""),
    ];
    // Both specs are in one directory, because default paths depend on it.
    let fixture = cluster_with("");
    let without = fixture.spec();
    let load = |inside: &str| {
        let text = std::fs::read(cluster_with(inside).path().join("main.hcl")).unwrap();
        std::fs::write(fixture.path().join("main.hcl"), text).unwrap();
        fixture.spec()
    };
    for (block_type, label, body, value) in blocks {
        let written = load(&format!("{block_type} {label} {{\n{}\n}}", body.replace('@', value)));
        let content = body.replace('@', &format!("{block_type}.value"));
        let one = dynamic(block_type, &format!("for_each = [{value}]\nlabels = [{label}]"), &content);
        let none = dynamic(block_type, &format!("for_each = []\nlabels = [{label}]"), &content);
        assert_ne!(written, without, "{block_type}");
        assert_eq!(load(&one), written, "{block_type}");
        assert_eq!(load(&none), without, "{block_type}");
    }
}

#[test]
fn keys_are_indexes_names_or_the_elements_of_a_set() {
    for (for_each, expected) in [
        (r#"["b", 1]"#, ["echo 0 b", "echo 1 1"]),
        (r#"tolist(["b", "a"])"#, ["echo 0 b", "echo 1 a"]),
        (r#"toset(["b", "a", "b"])"#, ["echo a a", "echo b b"]),
        (r#"{ y = true, x = "a" }"#, ["echo x a", "echo y true"]),
        (r#"tomap({ y = "b", x = "a" })"#, ["echo x a", "echo y b"]),
    ] {
        let cluster = cluster_with(&hooks_for_each(for_each, r#"["echo", hook.key, hook.value]"#)).cluster();
        assert_eq!(commands(&cluster), expected, "{for_each}");
    }
}

#[test]
fn generated_blocks_keep_their_place_among_written_ones() {
    let written = |word: &str| format!("hook \"before_stop\" {{ command = [\"{word}\"] }}\n");
    let inside = written("first") + &hooks_for_each(r#"["a", "b"]"#, "[hook.value]") + &written("last");
    assert_eq!(commands(&cluster_with(&inside).cluster()), ["first", "a", "b", "last"]);
}

#[test]
fn a_for_expression_hides_an_iterator_of_the_same_name() {
    let inside = hooks_for_each(r#"[["a", "b"]]"#, "[for hook in hook.value : upper(hook)]");
    assert_eq!(commands(&cluster_with(&inside).cluster()), ["A B"]);
}

#[test]
fn nested_blocks_see_every_enclosing_iterator() {
    let written = cluster_with(
        r#"auth {
          role "a" {
            permission "read" { prefix = "/a/x/" }
            permission "write" { prefix = "/a/y/" }
          }
          role "b" {}
        }"#,
    );
    let roles = r#"for_each = { a = { read = "x", write = "y" }, b = {} }
                   labels = [role.key]"#;
    let arguments = "for_each = role.value\niterator = grant\nlabels = [grant.key]";
    let permissions = dynamic("permission", arguments, r#"prefix = "/${role.key}/${grant.value}/""#);
    let generated = cluster_with(&format!("auth {{\n{}}}", dynamic("role", roles, &permissions)));
    assert_eq!(generated.cluster().auth, written.cluster().auth);
}

#[test]
fn an_inner_iterator_hides_an_outer_one_only_in_its_content() {
    let connection = dynamic("connection", "for_each = [it.key]\niterator = it\nlabels = [\"ssh\"]", "user = it.value");
    let members = "for_each = { m1 = \"10.0.0.11\", m2 = \"10.0.0.12\" }\niterator = it\nlabels = [it.key]";
    let cluster = bare_cluster(&dynamic("member", members, &format!("{connection}address = it.value"))).cluster();
    assert_eq!(ssh_users(&cluster), [Some("m1"), Some("m2")]);
    assert_eq!(cluster.members[1].address, "10.0.0.12");
}

#[test]
fn each_is_that_of_the_nearest_block_with_for_each() {
    let arguments = "for_each = each.value[*]\nlabels = [\"ssh\"]";
    let connection = dynamic("connection", arguments, "user = \"${member.value}-${each.key}-${connection.value}\"");
    let content =
        format!("for_each = {{ m1 = \"x\", m2 = null }}\naddress = \"${{each.key}}.${{member.value}}\"\n{connection}");
    let members = dynamic("member", "for_each = [each.key]\nlabels = [\"all\"]", &content);
    let spec = bare_cluster(&format!("for_each = toset([\"eu\", \"us\"])\n{members}")).spec();
    assert_eq!(ssh_users(&spec.clusters[0]), [Some("eu-m1-x"), None]);
    assert_eq!(ssh_users(&spec.clusters[1]), [Some("us-m1-x"), None]);
}

#[test]
fn a_role_with_for_each_generates_permissions_whose_unused_arguments_are_null() {
    let content = "prefix = permission.value.prefix\nkey = permission.value.key";
    let permissions = dynamic("permission", "for_each = each.value\nlabels = [\"read\"]", content);
    let for_each = r#"{ app = [{ prefix = "/a/", key = null }, { prefix = null, key = "/b" }] }"#;
    let inside = format!("auth {{\nrole \"all\" {{\nfor_each = {for_each}\n{permissions}}}\n}}");
    assert_eq!(cluster_with(&inside).cluster().auth.unwrap().roles["app"].len(), 2);
}

#[test]
fn sensitive_elements_stay_sensitive() {
    let for_each = r#"{ app = sensitive("hunter2-hunter2") }"#;
    let users = dynamic("user", &format!("for_each = {for_each}\nlabels = [user.key]"), "password = user.value");
    let loaded = cluster_with(&format!("auth {{\n{users}}}")).load().unwrap();
    assert!(loaded.secrets.contains(&"hunter2-hunter2".to_owned()));

    let in_label = dynamic("user", &format!("for_each = {for_each}\nlabels = [user.value]"), "");
    for inside in [
        hooks_for_each(for_each, "[hook.value]"),
        hooks_for_each(r#"sensitive({ "hunter2-hunter2" = "hunter2-hunter2" })"#, "[hook.key]"),
        format!("auth {{\n{in_label}}}"),
    ] {
        let fixture = cluster_with(&inside);
        assert_eq!(summaries(&fixture), ["Sensitive value not allowed"], "{inside}");
        assert!(!fixture.rendered_errors().contains("hunter2"), "{inside}");
    }
}

#[test]
fn each_mistake_gives_one_error_at_its_position() {
    let drift = |arguments: &str, content: &str| dynamic("drift", arguments, content);
    let member = |arguments: &str| dynamic("member", arguments, "address = \"10.0.0.12\"");
    let cases = [
        drift("for_each = null", ""),
        drift("for_each = true", ""),
        drift("for_each = \"a\"", ""),
        drift("for_each = sensitive([1])", ""),
        drift("for_each = { a = 1, (\"a\") = 2 }", ""),
        drift("for_each = drift.value", ""),
        drift("", ""),
        drift("foreach = [1]", ""),
        drift("for_each = [1]\niterator = \"item\"", "backup = item.value"),
        drift("for_each = [1]\nbackup = \"1d\"", ""),
        drift("for_each = [1]\ncontent {}", ""),
        drift("for_each = [1, 2, 3]", ""),
        drift("for_each = [1]", "") + "drift {}",
        drift("for_each = [1]", "bakcup = \"1d\""),
        drift("for_each = [1]", "backup = drift.vlaue"),
        drift("for_each = [1]", "backup = each.value"),
        drift("for_each = [1]\niterator = item", "backup = drift.value"),
        drift("for_each = []", "backup = var.typo"),
        dynamic("rollout", "for_each = []", &dynamic("slo", "for_each = rollout.value", "max_stall = sol.value")),
        member("for_each = [1]"),
        member("for_each = [1]\nlabels = \"m2\""),
        member("for_each = [1]\nlabels = null"),
        member("for_each = [1]\nlabels = [null]"),
        member("for_each = [1]\nlabels = [\"a\", \"b\"]"),
        member("for_each = [1]\nlabels = [\"a b\"]"),
        member("for_each = [1]\nlabels = [\"m1\"]"),
        dynamic("drfit", "for_each = []", ""),
        dynamic("settings", "for_each = [1]", ""),
        dynamic("dynamic", "for_each = [1]", ""),
        format!("rollout {{\n{}}}", dynamic("sl0", "for_each = [1]", "max_stall = \"3s\"")),
        "dynamic \"drift\" {\nfor_each = [1]\nbackup = drift.value\n}".to_owned(),
        "dynamic \"drift\" {\nfor_each = [1]\ncontent \"a\" {}\n}".to_owned(),
        "dynamic \"member\" \"m2\" {}".to_owned(),
        "dynamic {}".to_owned(),
        "dynamc \"drift\" {}".to_owned(),
    ];
    let mut shown = String::new();
    for inside in cases {
        let errors = error_lines(&cluster_with(&inside));
        assert_eq!(errors.lines().count(), 1, "{inside}\n{errors}");
        shown.push_str(&format!("{}\n{errors}", inside.split_whitespace().collect::<Vec<_>>().join(" ")));
    }
    assert_snapshot!(shown);
}

#[test]
fn only_a_cluster_can_contain_dynamic_blocks() {
    let block = |block_type| dynamic(block_type, "for_each = [1]", "");
    let mut shown = String::new();
    for text in [
        block("cluster"),
        format!("quorate {{\n{}}}\n", block("state")),
        format!("variable \"v\" {{\ndefault = 1\n{}}}\n", block("validation")),
        format!("locals {{\n{}}}\n", block("a")),
        format!("module \"m\" {{\nsource = \"./empty\"\n{}}}\n", block("a")),
    ] {
        let fixture = cluster_with("").file("more.hcl", text);
        std::fs::create_dir(fixture.path().join("empty")).unwrap();
        shown.push_str(&error_lines(&fixture.file("empty/main.hcl", "")));
    }
    assert_snapshot!(shown);
}

#[test]
fn unknown_blocks_cause_no_false_errors_and_hide_no_misspelling() {
    let members = dynamic("member", "for_each = var.hosts\nlabels = [member.key]", "address = member.value");
    let external = dynamic("runtime", "for_each = var.hosts == {} ? [1] : []\nlabels = [\"external\"]", "");
    let systemd = dynamic("runtime", "for_each = var.hosts == {} ? [] : [1]\nlabels = [\"systemd\"]", "");
    let spec = |certificates: &str| {
        let certificates = dynamic("certificates", "for_each = var.hosts", certificates);
        bare_cluster(&format!("{members}{external}{systemd}{certificates}"))
            .file("more.hcl", "variable \"hosts\" {}\noutput \"first\" { value = cluster.prod.endpoints[0] }\n")
    };
    let valid = spec("ca_cert = certificates.value\nca_key = certificates.value");
    check(valid.path(), &valid.inputs).unwrap();
    assert_eq!(valid.errors().len(), 1, "{}", valid.rendered_errors());

    let misspelled = spec("ca_crt = certificates.value\nca_key = certificates.value");
    let errors = check(misspelled.path(), &misspelled.inputs).unwrap_err().0;
    assert!(errors[0].detail.contains("Did you mean ca_cert?"), "{errors:?}");
}

#[test]
fn unknown_blocks_hide_no_error_of_another_cluster() {
    let fixture = cluster_with(&dynamic("drift", "for_each = null", ""))
        .file("other.hcl", "cluster \"other\" { version = \"3.2.32\" }\n");
    assert_eq!(summaries(&fixture), ["Invalid for_each argument", "Cluster has no members"]);
}

#[test]
fn an_empty_for_each_leaves_a_cluster_without_members() {
    let fixture = bare_cluster(&dynamic("member", "for_each = {}\nlabels = [member.key]", "address = member.value"));
    assert_eq!(summaries(&fixture), ["Cluster has no members"]);
}

#[test]
fn dynamic_blocks_are_formatted_like_others() {
    let formatted = "dynamic \"hook\" {\n  for_each = var.a[*]\n  labels   = [hook.key]\n  content {\n    on = hook.value\n  }\n}\n";
    let squeezed = "dynamic   \"hook\"{\nfor_each=var.a[*]\nlabels=[hook.key]\ncontent{\non=hook.value\n}\n}\n";
    assert_eq!(format(squeezed).unwrap(), formatted);
}
