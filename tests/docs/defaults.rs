//! Checks the defaults in the spec reference against the loader: setting a documented default must equal omitting it.

use std::fs;

use quorate::for_tests::describe_first_cluster;

use crate::pages::root;

struct Row {
    /// The enclosing block, such as `rollout` or `connection "ssh"`.
    block: String,
    attribute: String,
    default: String,
}

/// Returns the table rows whose third cell is a literal spec value, from the sections on the blocks inside `cluster`.
fn rows() -> Vec<Row> {
    let page = fs::read_to_string(root().join("docs/reference/spec.md")).unwrap();
    let mut block = String::new();
    let mut found = Vec::new();
    for line in page.lines() {
        if line.starts_with('#') {
            block = line.strip_prefix("### `").and_then(|rest| rest.strip_suffix('`')).unwrap_or_default().to_owned();
        }
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let ["", attribute, _, default, ..] = cells[..] else { continue };
        let code = |cell: &str| {
            cell.strip_prefix('`')?.strip_suffix('`').filter(|text| !text.contains('`')).map(str::to_owned)
        };
        let (Some(attribute), Some(default)) = (code(attribute), code(default)) else { continue };
        let is_value =
            default.starts_with(['"', '{']) || default.parse::<f64>().is_ok() || default.parse::<bool>().is_ok();
        if !block.is_empty() && is_value {
            found.push(Row { block: block.clone(), attribute, default });
        }
    }
    found
}

/// Returns the cluster that a spec with this block declares.
fn declared(block: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let member = if block.starts_with("member") { "" } else { "  member \"m1\" { address = \"10.0.0.11\" }\n" };
    let spec = format!("cluster \"prod\" {{\n  version = \"3.5.33\"\n{member}  {block}\n}}\n");
    fs::write(dir.path().join("cluster.hcl"), &spec).unwrap();
    let cluster = describe_first_cluster(dir.path()).unwrap_or_else(|error| panic!("{error}\n{spec}"));
    // Make the paths independent of the temporary directory.
    cluster.replace(dir.path().to_str().unwrap(), ".")
}

#[test]
fn setting_a_default_equals_omitting_it() {
    let rows = rows();
    assert!(rows.len() > 18, "found only {} defaults; the parser may be broken", rows.len());
    for Row { block, attribute, default } in rows {
        let fixed = match block.as_str() {
            "member \"NAME\"" => continue,
            "runtime \"process\"" => "dir = \"/srv/etcd\"\n",
            "hook \"while_stopped\"" => "command = [\"true\"]\n",
            "runtime \"container\"" if attribute == "engine" => "adopt = false\n",
            "release" => "url = \"file:///srv/etcd-${version}\"\n",
            "certificates" => "ca_cert = \"/ca.pem\"\nca_key = \"/ca-key.pem\"\n",
            _ => "",
        };
        let without = declared(&format!("{block} {{\n{fixed}}}"));
        let with = declared(&format!("{block} {{\n{fixed}{attribute} = {default}\n}}"));
        assert_eq!(with, without, "{block}: {attribute} = {default}");
    }
}

#[test]
fn another_value_is_not_the_default() {
    assert_ne!(declared("rollout {\n soak = \"11s\"\n}"), declared("rollout {\n}"));
    assert_ne!(declared("backup {\n keep = 8\n}"), declared("backup {\n}"));
}
