//! Edits where a member's files name a directory of the host: in a container's mounts, and in a unit's sandbox.

use super::container::ContainerFile;
use super::drop_in::is_packaged;
use super::unit::is_safe;
use crate::facts::inventory::{ContainerFacts, Mount};
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::bare_container;
use crate::formats::manifest::Manifest;
use crate::yaml::{self, Node};

const PATH_DIRECTIVES: [&str; 9] = [
    "ReadWritePaths",
    "ReadWriteDirectories",
    "RequiresMountsFor",
    "ConditionPathExists",
    "ConditionPathIsDirectory",
    "AssertPathExists",
    "AssertPathIsDirectory",
    "ExecStartPre",
    "WorkingDirectory",
];

pub(crate) enum MountEdit<'a> {
    /// Takes the place of the mount at this path in the container.
    Replace(&'a str),
    /// Is added, with the options of the mount at this path.
    AddLike(&'a str),
}

/// Returns the text of the file that starts a container, with the mount. The error says why that is not possible.
pub(crate) fn with_mount(
    file: &SettingsFile,
    container: &ContainerFacts,
    edit: &MountEdit<'_>,
    mount: &Mount,
) -> Result<String, String> {
    let (MountEdit::Replace(model) | MountEdit::AddLike(model)) = *edit;
    let not_found = || format!("{} does not mount {model} in a way that quorate can edit", file.path);
    if file.kind == SettingsKind::Manifest {
        let manifest = Manifest::parse(&file.text)?;
        let text = match edit {
            MountEdit::Replace(inner) => manifest.with_mount_replaced(inner, mount),
            MountEdit::AddLike(_) => manifest.with_mount_added(mount),
        };
        let has_mount = |text: &String| Manifest::parse(text).is_ok_and(|after| after.mounts().contains(mount));
        return text.filter(has_mount).ok_or_else(not_found);
    }
    if !is_safe(&mount.host) || mount.host.contains([':', ',', '=']) {
        return Err(format!("{} has characters that a volume cannot have", mount.host));
    }
    let service = container.name.as_deref().unwrap_or_default();
    let source = source_of(container, &mount.host);
    let parsed = ContainerFile::read(file, service)?;
    let mut volumes: Vec<Vec<String>> = parsed.volumes().into_iter().map(|volume| vec![volume]).collect();
    for words in &mut volumes {
        let Some(new) = respelled(&words[0], model, source, &mount.inner) else { continue };
        match edit {
            MountEdit::Replace(_) => words[0] = new,
            MountEdit::AddLike(_) => words.push(new),
        }
        return parsed.with_volumes(volumes);
    }
    with_long_volume(&file.text, service, edit, source, &mount.inner).ok_or_else(not_found)
}

/// The directory of a named volume is mounted by that name, because the engine prunes a volume that nothing names.
fn source_of<'a>(container: &ContainerFacts, path: &'a str) -> &'a str {
    let Some((_, name)) = path.strip_suffix("/_data").and_then(|volume| volume.rsplit_once("/volumes/")) else {
        return path;
    };
    let in_project = container.project.as_ref().and_then(|project| name.strip_prefix(project)?.strip_prefix('_'));
    in_project.unwrap_or(name)
}

fn kind_of(source: &str) -> &'static str {
    if source.starts_with('/') { "bind" } else { "volume" }
}

/// Returns the value of `--volume` or `--mount` with other paths, if it is the one for `model`.
fn respelled(volume: &str, model: &str, source: &str, inner: &str) -> Option<String> {
    let is_model = |path: &str| path.trim_end_matches('/') == model;
    let parts: Vec<&str> = volume.split(':').collect();
    if let Some(at) = parts.iter().rposition(|part| is_model(part)).filter(|at| *at > 0) {
        return Some([&[source, inner], &parts[at + 1..]].concat().join(":"));
    }
    let mut fields = vec![format!("type={},source={source},target={inner}", kind_of(source))];
    let mut is_found = false;
    for field in volume.split(',') {
        match field.split_once('=') {
            Some(("target" | "destination" | "dst" | "dest", path)) => is_found = is_model(path),
            Some(("type" | "source" | "src", _)) => {}
            _ => fields.push(field.to_owned()),
        }
    }
    is_found.then(|| fields.join(","))
}

/// Edits a volume of a Compose service that is written as a map.
fn with_long_volume(text: &str, service: &str, edit: &MountEdit<'_>, source: &str, inner: &str) -> Option<String> {
    let root = Node::parse(text).ok()?;
    let volumes = root.get("services").get(service).get("volumes");
    let MountEdit::Replace(model) = edit else {
        return yaml::prepend_item(text, volumes, &[format!("{source}:{inner}")]);
    };
    let volume = volumes.items().find(|volume| volume.get("target").text() == Some(model))?;
    let values = [("type", kind_of(source)), ("source", source), ("target", inner)];
    let changes = values.into_iter().map(|(key, value)| Some((volume.get(key).scalar()?, vec![value.to_owned()])));
    Some(yaml::replace(text, changes.collect::<Option<_>>()?))
}

/// The file of a bare container lists only the mounts that quorate has changed. Returns its text with this one, unless it has it.
pub(crate) fn with_listed_mount(file: &SettingsFile, container: &ContainerFacts, mount: &Mount) -> Option<String> {
    let (_, name) = bare_container::defined_by(&file.path)?;
    let listed = bare_container::listed_mounts(&file.text, name);
    if listed.iter().any(|other| other.inner == mount.inner) {
        return None;
    }
    let key = if listed.is_empty() { "    volumes:\n" } else { "" };
    let volume = serde_json::Value::from(format!("{}:{}", source_of(container, &mount.host), mount.inner));
    Some(format!("{}{key}      - {volume}\n", file.text))
}

/// Makes the directives of a unit that name the old directory name the new one.
pub(crate) fn follow_in_unit(file: &mut SettingsFile, old: &str, new: &str) {
    let is_unit = matches!(file.kind, SettingsKind::Unit | SettingsKind::ContainerUnit);
    if !is_unit || is_packaged(&file.path) || is_drop_in_of_move(file) || !is_safe(new) {
        return;
    }
    let follow = |word: &str| match word.trim_matches(['"', '-', '\r']).trim_end_matches('/') == old {
        true => word.replacen(old, new, 1),
        false => word.to_owned(),
    };
    let lines = file.text.split('\n').map(|line| match line.split_once('=') {
        Some((key, value)) if PATH_DIRECTIVES.contains(&key.trim()) => {
            format!("{key}={}", value.split(' ').map(follow).collect::<Vec<_>>().join(" "))
        }
        _ => line.to_owned(),
    });
    file.text = lines.collect::<Vec<_>>().join("\n");
}

fn is_drop_in_of_move(file: &SettingsFile) -> bool {
    file.path.contains(".d/quorate-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_keeps_its_options_in_every_spelling() {
        for (before, after) in [
            ("/data:/data", Some("/new:/data")),
            ("etcd:/data/:rw,Z", Some("/new:/data:rw,Z")),
            ("${DIR:-./data}:/data", Some("/new:/data")),
            (
                "type=volume,src=etcd,dst=/data,relabel=shared",
                Some("type=bind,source=/new,target=/data,relabel=shared"),
            ),
            ("/data:/other", None),
            ("/data", None),
        ] {
            assert_eq!(respelled(before, "/data", "/new", "/data").as_deref(), after, "{before}");
        }
    }

    #[test]
    fn a_long_compose_volume_becomes_a_bind_mount() {
        let text = "services:\n  kv:\n    volumes:\n      - type: volume\n        source: kv\n        target: /data\n";
        let replaced = with_long_volume(text, "kv", &MountEdit::Replace("/data"), "/new", "/data").unwrap();
        assert!(replaced.ends_with("- type: bind\n        source: /new\n        target: /data\n"), "{replaced}");
        let added = with_long_volume(text, "kv", &MountEdit::AddLike("/data"), "/wal", "/wal").unwrap();
        assert!(added.contains("volumes:\n      - /wal:/wal\n      - type: volume"), "{added}");
    }

    #[test]
    fn a_unit_follows_only_with_whole_paths() {
        let text = "Description=/old\nReadWritePaths=-/old/ /old-logs\nExecStartPre=mkdir -p \"/old\"\n".to_owned();
        let mut file = SettingsFile { path: "/etc/systemd/system/kv.service".into(), kind: SettingsKind::Unit, text };
        follow_in_unit(&mut file, "/old", "/new");
        assert_eq!(file.text, "Description=/old\nReadWritePaths=-/new/ /old-logs\nExecStartPre=mkdir -p \"/new\"\n");
    }
}
