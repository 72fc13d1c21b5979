//! Reads and edits `etcd.local` in kubeadm's `ClusterConfiguration`.

use serde_json::json;

use super::compose::indent;
use crate::erased::CollectMap as _;
use crate::facts::kubeadm::{KubeadmChange, KubeadmKey, LocalEtcd};
use crate::yaml::{Node, NodeKind};

/// Returns `None` for external etcd.
pub(crate) fn parse(text: &str) -> Result<Option<LocalEtcd>, String> {
    let root = Node::parse_expanded(text).map_err(|error| error.to_string())?;
    if root.get("kind").text() != Some("ClusterConfiguration") {
        return Err("it has no ClusterConfiguration".to_owned());
    }
    if root.get("etcd").get("external").is_known() {
        return Ok(None);
    }
    let local = root.get("etcd").get("local");
    let repository = local.get("imageRepository").text().or(root.get("imageRepository").text());
    let fields = [
        (KubeadmKey::DataDir, local.get("dataDir").text().or(Some("/var/lib/etcd"))),
        (KubeadmKey::ImageRepository, repository.or(Some("registry.k8s.io"))),
        (KubeadmKey::ImageTag, local.get("imageTag").text()),
    ];
    let fields = fields.into_iter().filter_map(|(key, value)| Some((key, value?.to_owned())));
    let arguments =
        entries(local.get("extraArgs")).into_iter().map(|(name, value)| (KubeadmKey::Argument(name), value));
    let variables =
        entries(local.get("extraEnvs")).into_iter().map(|(name, value)| (KubeadmKey::Variable(name), value));
    Ok(Some(fields.chain(arguments).chain(variables).collect_map()))
}

/// The arguments are a map up to v1beta3, and a list from v1beta4, as the variables are.
fn entries(all: &Node) -> Vec<(String, String)> {
    let listed = all.items().filter_map(|item| Some((item.get("name").text()?, item.get("value"))));
    let owned = |(name, value): (&str, &Node)| (name.to_owned(), value.text().unwrap_or_default().to_owned());
    all.entries().chain(listed).map(owned).collect()
}

/// Returns the text with the changes, or `None` if `etcd.local` is not written as a block of plain values.
pub(crate) fn edit(text: &str, changes: &[KubeadmChange]) -> Option<String> {
    let mut text = text.to_owned();
    for KubeadmChange { key, new, .. } in changes {
        let root = Node::parse(&text).ok()?;
        let entry = match key {
            KubeadmKey::Argument(name) | KubeadmKey::Variable(name) => {
                list_entry(&root, key.field(), name, new.as_deref())?
            }
            field => vec![format!("{}: {}", field.field(), json!(new))],
        };
        text = with_entry(&text, root.get("etcd").get("local"), key.field(), &entry)?;
    }
    let after = parse(&text).ok()??;
    changes.iter().all(|change| after.get(&change.key) == change.new.as_ref()).then_some(text)
}

fn list_entry(root: &Node, field: &str, name: &str, value: Option<&str>) -> Option<Vec<String>> {
    let list = root.get("etcd").get("local").get(field);
    if list.items().any(|item| item.get("valueFrom").is_known()) {
        return None;
    }
    let mut all = entries(list);
    all.retain(|(other, _)| other != name);
    all.extend(value.map(|value| (name.to_owned(), value.to_owned())));
    let version = root.get("apiVersion").text().unwrap_or_default();
    let is_map = ["v1beta1", "v1beta2", "v1beta3"].iter().any(|old| version.ends_with(old));
    let mut lines = Vec::from_iter(all.first().map(|_| format!("{field}:")));
    for (name, value) in all {
        match is_map {
            true => lines.push(format!("  {name}: {}", json!(value))),
            false => lines.extend([format!("- name: {name}"), format!("  value: {}", json!(value))]),
        }
    }
    Some(lines)
}

/// Replaces the lines of one key in a map, or adds them.
fn with_entry(text: &str, map: &Node, key: &str, entry: &[String]) -> Option<String> {
    let NodeKind::Map(pairs) = &map.kind else { return None };
    let mut lines: Vec<String> = text.split('\n').map(str::to_owned).collect();
    let existing = pairs.iter().find(|(name, _)| name.text() == Some(key));
    let (name, _) = existing.or(pairs.first())?;
    let start = name.line.checked_sub(1)?;
    let first = lines.get(start).filter(|line| name.text().is_some_and(|name| line.trim_start().starts_with(name)))?;
    let depth = indent(first);
    let continues = |line: &&String| {
        let code = line.trim_start();
        code.is_empty() || code.starts_with(['#', '-']) || indent(line) > depth
    };
    let length = existing.map_or(0, |_| 1 + lines[start + 1..].iter().take_while(continues).count());
    lines.splice(start..start + length, entry.iter().map(|line| format!("{}{line}", " ".repeat(depth))));
    Some(lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(version: &str, local: &str) -> String {
        format!("apiVersion: kubeadm.k8s.io/{version}\netcd:\n  local:\n{local}kind: ClusterConfiguration\n")
    }

    #[test]
    fn arguments_are_written_as_their_api_version_has_them() {
        let change = |key, new: Option<&str>| KubeadmChange { key, old: None, new: new.map(str::to_owned) };
        let changes = [
            change(KubeadmKey::Argument("gone".into()), None),
            change(KubeadmKey::Argument("quota".into()), Some("8")),
            change(KubeadmKey::DataDir, Some("/new")),
        ];
        let rest = "    serverCertSANs:\n    - kv\n";
        for (version, before, after) in [
            ("v1beta3", "      gone: x\n      kept: y\n", "      kept: \"y\"\n      quota: \"8\"\n"),
            (
                "v1beta4",
                "    - name: gone\n      value: x\n    - name: kept\n      value: y\n",
                "    - name: kept\n      value: \"y\"\n    - name: quota\n      value: \"8\"\n",
            ),
        ] {
            let before = config(version, &format!("    dataDir: /old\n    extraArgs:\n{before}{rest}"));
            let after = config(version, &format!("    dataDir: \"/new\"\n    extraArgs:\n{after}{rest}"));
            assert_eq!(edit(&before, &changes), Some(after));
        }
        assert_eq!(edit(&config("v1beta4", "    {dataDir: /old}\n"), &changes), None);
    }
}
