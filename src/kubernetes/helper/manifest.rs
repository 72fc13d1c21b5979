//! The manifest of a helper pod. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Serialize;
use serde_json::{Value, json};

use super::{Account, HelperSize};
use crate::kubernetes::fields::{Container, ValueSource, Variable, VolumeMount, expand, is_unresolved};
use crate::kubernetes::{SetObject, SetPod};
use crate::units::Sha256;

pub(super) const SHELL: &str = "shell";
pub(super) const SET_LABEL: &str = "quorate/helper-of";
pub(super) const LOCKED_LABEL: &str = "quorate/holds-lock";

/// The longest that a holder pod keeps a member stopped.
const MAX_HOLD_SECONDS: u32 = 24 * 60 * 60;

const SCRATCH: &str = "quorate-scratch";
/// Where the helper finds the directory `.quorate` of the member's volume.
const OWN_DIR: &str = "/quorate/volume";

/// A volume of etcd's container, and where the helper has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SharedMount {
    pub in_member: String,
    pub in_helper: String,
}

/// An entry of the helper's `volumeMounts`.
#[derive(Clone, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Mount {
    name: String,
    mount_path: String,
    sub_path: String,
    read_only: bool,
}

impl Mount {
    fn new(volume: &str, path: &str, sub_path: &str) -> Self {
        Self { name: volume.to_owned(), mount_path: path.to_owned(), sub_path: sub_path.to_owned(), read_only: false }
    }

    fn is_at(&self, path: &str) -> bool {
        Path::new(&self.mount_path) == Path::new(path)
    }
}

pub(super) struct Blueprint<'a> {
    pub set: &'a SetObject,
    pub member: &'a SetPod,
    pub data_dir: &'a str,
    pub image: &'a str,
    pub holds_lock: bool,
    pub size: HelperSize,
    pub account: Account,
    /// The claims of a member that has never had a pod. Empty directories stand in for them.
    pub missing_claims: &'a BTreeSet<String>,
}

impl Blueprint<'_> {
    pub fn manifest(&self) -> Value {
        let own = &self.member.json["spec"];
        let mounts = lasting_mounts(self.member);
        let data = data_mount(self.member, self.data_dir).unwrap_or_default();
        let mut shell = self.script(SHELL, include_str!("idle.sh"), &data.mount_path);
        let mut all_mounts = mounts.clone();
        all_mounts.push(Mount::new(SCRATCH, "/quorate", ""));
        for (dir, path) in [("tmp", "/tmp"), ("var-tmp", "/var/tmp")] {
            if mounts.iter().all(|mount| !mount.is_at(path)) {
                all_mounts.push(Mount::new(SCRATCH, path, dir));
            }
        }
        let mut init = Vec::new();
        if !self.member.has_selinux_level(&self.member.container) {
            init.push(self.script("check-selinux", include_str!("check-selinux.sh"), ""));
        }
        if data.is_at(self.data_dir) {
            let mut prepare = self.script("prepare", "mkdir -p -- \"$1/.quorate/data\"", &data.mount_path);
            prepare["volumeMounts"] = json!([data]);
            init.push(prepare);
            all_mounts.extend(turned_inside_out(&data));
        }
        shell["volumeMounts"] = json!(all_mounts);
        let mut image = image_container(Container(&shell), self.member, &self.set.launch_of(self.member).image);
        image["resources"] = self.size.for_idle_container(self.member.etcd());
        let mut spec = json!({
            "restartPolicy": "Never",
            "shareProcessNamespace": true,
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "terminationGracePeriodSeconds": 1,
            "initContainers": init,
            "containers": [shell, image],
            "volumes": self.volumes(&mounts),
            "affinity": {"nodeAffinity": own["affinity"]["nodeAffinity"]},
        });
        let inherited = ["nodeName", "nodeSelector", "tolerations", "serviceAccountName", "imagePullSecrets"];
        let for_names = ["dnsPolicy", "dnsConfig", "hostAliases"];
        for field in inherited.into_iter().chain(for_names).chain(["securityContext", "runtimeClassName", "hostUsers"])
        {
            spec[field] = own[field].clone();
        }
        spec["securityContext"]["fsGroupChangePolicy"] = json!("OnRootMismatch");
        let metadata = json!({
            "generateName": format!("quorate-{}-", self.member.name()),
            "labels": {
                SET_LABEL: self.set.name(),
                LOCKED_LABEL: self.holds_lock.to_string(),
                "sidecar.istio.io/inject": "false",
            },
            "annotations": {"linkerd.io/inject": "disabled"},
            "ownerReferences": [self.set.owner_reference(false)],
        });
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    }

    /// Returns a holder for the member's pod. See [`super::holder`].
    pub fn holder_manifest(&self) -> Value {
        let mut pod = self.manifest();
        let data = data_mount(self.member, self.data_dir).unwrap_or_default();
        let mut holder = self.script(SHELL, include_str!("hold.sh"), &data.mount_path);
        holder["volumeMounts"] = pod["spec"]["containers"][0]["volumeMounts"].take();
        holder["resources"] = self.size.for_idle_container(self.member.etcd());
        pod["spec"]["containers"] = json!([holder]);
        // The helper has done their work.
        pod["spec"]["initContainers"] = Value::Null;
        pod["spec"]["terminationGracePeriodSeconds"] = json!(MAX_HOLD_SECONDS);
        pod["metadata"]["generateName"] = json!(format!("quorate-hold-{}-", self.member.name()));
        pod["metadata"]["ownerReferences"] = json!([{
            "apiVersion": "v1",
            "kind": "Pod",
            "name": self.member.name(),
            "uid": self.member.uid(),
            "blockOwnerDeletion": true,
        }]);
        pod
    }

    /// Returns a helper without the member's volumes, whose image runs under its own account.
    pub fn manifest_to_find_account(&self) -> Value {
        let mut pod = self.manifest();
        let spec = &mut pod["spec"];
        spec["initContainers"] = Value::Null;
        spec["volumes"] = json!([{"name": SCRATCH, "emptyDir": {}}]);
        spec["containers"][0]["volumeMounts"] = json!([Mount::new(SCRATCH, "/quorate", "")]);
        spec["containers"][1]["securityContext"] = self.member.etcd().0["securityContext"].clone();
        pod
    }

    fn volumes(&self, mounts: &[Mount]) -> Vec<Value> {
        let mut volumes = vec![json!({"name": SCRATCH, "emptyDir": {}})];
        for volume in self.member.volumes() {
            if volume.claim().is_some_and(|claim| self.missing_claims.contains(claim)) {
                volumes.push(json!({"name": volume.name(), "emptyDir": {}}));
            } else if mounts.iter().any(|mount| mount.name == volume.name()) {
                volumes.push(volume.0.clone());
            }
        }
        volumes
    }

    /// Returns a container that runs a script with the account of the member.
    fn script(&self, name: &str, script: &str, argument: &str) -> Value {
        let etcd = self.member.etcd();
        let mut security = etcd.0["securityContext"].clone();
        security["runAsUser"] = json!(self.account.user);
        security["runAsGroup"] = json!(self.account.group);
        json!({
            "name": name,
            "image": self.image,
            // The kubelet would take `$(` for one of its own references.
            "command": ["sh", "-c", script.replace('$', "$$"), "sh", argument],
            "env": [{"name": "QUORATE_HELPER", "value": "yes"}],
            "securityContext": security,
            "resources": self.size.for_scripts(etcd),
            "terminationMessagePolicy": "FallbackToLogsOnError",
        })
    }
}

/// Copies and marker files go next to the data directory. If that is the whole volume, these mounts give it a parent
/// directory that is on the volume too, and hide that one inside it.
fn turned_inside_out(data: &Mount) -> [Mount; 3] {
    let own_dir = Path::new(&data.sub_path).join(".quorate");
    [
        Mount::new(&data.name, OWN_DIR, &own_dir.to_string_lossy()),
        Mount::new(&data.name, &format!("{OWN_DIR}/data"), &data.sub_path),
        Mount::new(SCRATCH, &format!("{OWN_DIR}/data/.quorate"), "empty"),
    ]
}

/// Returns a container that does nothing, so that the shell can read the image's files through `/proc`. The image may have
/// no other program than etcd, whose gateway waits on a port that nothing knows.
pub(super) fn image_container(shell: Container<'_>, member: &SetPod, image: &str) -> Value {
    let launch = member.etcd().launch();
    let mut env = vec![Variable::new("QUORATE_IMAGE", image)];
    env.extend(launch.env.iter().find(|variable| variable.name() == "ETCD_UNSUPPORTED_ARCH").cloned());
    json!({
        "name": container_name(image),
        "image": image,
        "imagePullPolicy": member.etcd().0["imagePullPolicy"],
        "command": [launch.program(), "gateway", "start", "--listen-addr=127.0.0.1:0"],
        "env": env,
        "securityContext": shell.0["securityContext"],
        "terminationMessagePolicy": "FallbackToLogsOnError",
    })
}

pub(super) fn container_name(image: &str) -> String {
    format!("image-{:.12}", Sha256::of(image.as_bytes()).to_string())
}

pub(super) fn shared_mounts(member: &SetPod, data_dir: &str) -> Vec<SharedMount> {
    let shared = |mount: &Mount| {
        let in_member = mount.mount_path.trim_end_matches('/').to_owned();
        let in_helper = if mount.is_at(data_dir) { format!("{OWN_DIR}/data") } else { in_member.clone() };
        SharedMount { in_member, in_helper }
    };
    lasting_mounts(member).iter().map(shared).collect()
}

/// Returns `None` if the data would not outlive the pod.
pub(super) fn data_mount(member: &SetPod, data_dir: &str) -> Option<Mount> {
    let all = member.etcd().mounts().into_iter().map(VolumeMount::path);
    let nearest = all.filter(|path| Path::new(data_dir).starts_with(path)).max_by_key(|path| path.len())?;
    lasting_mounts(member).into_iter().find(|mount| mount.is_at(nearest))
}

/// Returns the mounts of etcd's container that show the same files in another pod.
fn lasting_mounts(member: &SetPod) -> Vec<Mount> {
    let mut mounts = Vec::new();
    for mount in member.etcd().mounts() {
        if member.volume(mount.volume()).belongs_to_one_pod() {
            continue;
        }
        if let Some(sub_path) = resolved_sub_path(member, mount) {
            mounts
                .push(Mount { read_only: mount.is_read_only(), ..Mount::new(mount.volume(), mount.path(), &sub_path) });
        }
    }
    mounts
}

/// Returns `None` if it refers to a variable whose value is not in the pod itself.
fn resolved_sub_path(member: &SetPod, mount: VolumeMount<'_>) -> Option<String> {
    let Some(expression) = mount.sub_path_expression() else { return Some(mount.sub_path().to_owned()) };
    let mut variables = BTreeMap::new();
    for variable in &member.etcd().launch().env {
        let value = match variable.source() {
            ValueSource::Entry { .. } | ValueSource::Other => None,
            ValueSource::Literal(value) => Some(expand(value, &variables)),
            ValueSource::PodField(field) => member.field(field).map(str::to_owned),
        };
        variables.extend(value.map(|value| (variable.name().to_owned(), value)));
    }
    let path = expand(expression, &variables);
    (!is_unresolved(&path)).then_some(path)
}
