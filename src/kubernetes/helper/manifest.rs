//! The manifest of a helper pod. No I/O.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};

use crate::kubernetes::{Launch, SetObject, SetPod, items, named, text};
use crate::units::Sha256;

pub(super) const SHELL: &str = "shell";
pub(super) const SET_LABEL: &str = "quorate/helper-of";
pub(super) const LOCKED_LABEL: &str = "quorate/holds-lock";

const SCRATCH: &str = "quorate-scratch";
/// Where the helper finds the directory `.quorate` of the member's volume.
const OWN_DIR: &str = "/quorate/volume";

/// A volume of etcd's container, and where the helper has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SharedMount {
    pub in_member: String,
    pub in_helper: String,
}

pub(super) struct Blueprint<'a> {
    pub set: &'a SetObject,
    pub member: &'a SetPod,
    pub data_dir: &'a str,
    pub image: &'a str,
    pub holds_lock: bool,
    /// The claims of a member that has never had a pod. Empty directories stand in for them.
    pub missing_claims: &'a BTreeSet<String>,
}

impl Blueprint<'_> {
    pub fn manifest(&self) -> Value {
        let own = &self.member.json["spec"];
        let mounts = lasting_mounts(self.member);
        let data = data_mount(self.member, self.data_dir).unwrap_or_default();
        let mut shell = self.script(SHELL, include_str!("idle.sh"), &data["mountPath"]);
        let mut all_mounts = mounts.clone();
        all_mounts.push(json!({"name": SCRATCH, "mountPath": "/quorate"}));
        for (dir, path) in [("tmp", "/tmp"), ("var-tmp", "/var/tmp")] {
            if mounts.iter().all(|mount| Path::new(text(&mount["mountPath"])) != Path::new(path)) {
                all_mounts.push(json!({"name": SCRATCH, "mountPath": path, "subPath": dir}));
            }
        }
        let mut init = Vec::new();
        if self.security_setting("seLinuxOptions")["level"].is_null() {
            init.push(self.script("check-selinux", include_str!("check-selinux.sh"), &json!("")));
        }
        if is_at(&data, self.data_dir) {
            let mut prepare = self.script("prepare", "mkdir -p -- \"$1/.quorate/data\"", &data["mountPath"]);
            prepare["volumeMounts"] = json!([data]);
            init.push(prepare);
            all_mounts.extend(turned_inside_out(&data));
        }
        shell["volumeMounts"] = json!(all_mounts);
        let mut image = image_container(&shell, self.member, &self.set.launch_of(self.member).image);
        image["resources"] = shell["resources"].clone();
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
        for field in inherited.into_iter().chain(["securityContext", "runtimeClassName", "hostUsers"]) {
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

    fn volumes(&self, mounts: &[Value]) -> Vec<Value> {
        let mut volumes = vec![json!({"name": SCRATCH, "emptyDir": {}})];
        for volume in items(&self.member.json["spec"]["volumes"]) {
            if self.missing_claims.contains(claim_of(volume)) {
                volumes.push(json!({"name": volume["name"], "emptyDir": {}}));
            } else if mounts.iter().any(|mount| mount["name"] == volume["name"]) {
                volumes.push(volume.clone());
            }
        }
        volumes
    }

    /// Returns a container that runs a script with the account and the limits of the member.
    fn script(&self, name: &str, script: &str, argument: &Value) -> Value {
        let mut security = self.member.etcd()["securityContext"].clone();
        for (setting, reported) in [("runAsUser", "uid"), ("runAsGroup", "gid")] {
            let of_image = self.member.etcd_status()["user"]["linux"][reported].as_u64();
            security[setting] = json!(self.security_setting(setting).as_u64().or(of_image).unwrap_or(0));
        }
        let limits = &self.member.etcd()["resources"]["limits"];
        // Any request would put the helper ahead of a member that has none, which then waits for the processor.
        let has_requests = self.member.etcd()["resources"]["requests"].is_object() || limits.is_object();
        let requests = has_requests.then(|| json!({"cpu": "10m", "memory": "32Mi"}));
        json!({
            "name": name,
            "image": self.image,
            // The kubelet would take `$(` for one of its own references.
            "command": ["sh", "-c", script.replace('$', "$$"), "sh", argument],
            "env": [{"name": "QUORATE_HELPER", "value": "yes"}],
            "securityContext": security,
            "resources": {"requests": requests, "limits": limits},
            "terminationMessagePolicy": "FallbackToLogsOnError",
        })
    }

    fn security_setting(&self, name: &str) -> &Value {
        let of_pod = &self.member.json["spec"]["securityContext"][name];
        self.member.etcd()["securityContext"].get(name).unwrap_or(of_pod)
    }
}

/// Copies and marker files go next to the data directory. If that is the whole volume, these mounts give it a parent
/// directory that is on the volume too, and hide that one inside it.
fn turned_inside_out(data: &Value) -> [Value; 3] {
    let own_dir = Path::new(text(&data["subPath"])).join(".quorate");
    [
        json!({"name": data["name"], "mountPath": OWN_DIR, "subPath": own_dir}),
        json!({"name": data["name"], "mountPath": format!("{OWN_DIR}/data"), "subPath": data["subPath"]}),
        json!({"name": SCRATCH, "mountPath": format!("{OWN_DIR}/data/.quorate"), "subPath": "empty"}),
    ]
}

/// Returns a container that does nothing, so that the shell can read the image's files through `/proc`. The image may have
/// no other program than etcd, whose gateway waits on a port that nothing knows.
pub(super) fn image_container(shell: &Value, member: &SetPod, image: &str) -> Value {
    let launch = Launch::of(member.etcd());
    let mut env = vec![Launch::assignment("QUORATE_IMAGE", image)];
    env.extend(launch.env.iter().find(|variable| variable["name"] == "ETCD_UNSUPPORTED_ARCH").cloned());
    json!({
        "name": container_name(image),
        "image": image,
        "imagePullPolicy": member.etcd()["imagePullPolicy"],
        "command": [launch.program(), "gateway", "start", "--listen-addr=127.0.0.1:0"],
        "env": env,
        "securityContext": shell["securityContext"],
        "terminationMessagePolicy": "FallbackToLogsOnError",
    })
}

pub(super) fn container_name(image: &str) -> String {
    format!("image-{:.12}", Sha256::of(image.as_bytes()).to_string())
}

pub(super) fn claim_of(volume: &Value) -> &str {
    text(&volume["persistentVolumeClaim"]["claimName"])
}

pub(super) fn shared_mounts(member: &SetPod, data_dir: &str) -> Vec<SharedMount> {
    let shared = |mount: &Value| {
        let in_member = text(&mount["mountPath"]).trim_end_matches('/').to_owned();
        let in_helper = if is_at(mount, data_dir) { format!("{OWN_DIR}/data") } else { in_member.clone() };
        SharedMount { in_member, in_helper }
    };
    lasting_mounts(member).iter().map(shared).collect()
}

/// Returns `None` if the data would not outlive the pod.
pub(super) fn data_mount(member: &SetPod, data_dir: &str) -> Option<Value> {
    let all = items(&member.etcd()["volumeMounts"]).iter().map(|mount| text(&mount["mountPath"]));
    let nearest = all.filter(|path| Path::new(data_dir).starts_with(path)).max_by_key(|path| path.len())?;
    lasting_mounts(member).into_iter().find(|mount| is_at(mount, nearest))
}

fn is_at(mount: &Value, path: &str) -> bool {
    Path::new(text(&mount["mountPath"])) == Path::new(path)
}

/// Returns the mounts of etcd's container that show the same files in another pod.
fn lasting_mounts(member: &SetPod) -> Vec<Value> {
    let mut mounts = Vec::new();
    for mount in items(&member.etcd()["volumeMounts"]) {
        let name = text(&mount["name"]);
        let volume = named(&member.json["spec"]["volumes"], name);
        if volume["emptyDir"].is_object() || volume["ephemeral"].is_object() || name.starts_with("kube-api-access-") {
            continue;
        }
        let mut path = text(mount.get("subPathExpr").unwrap_or(&mount["subPath"])).to_owned();
        for variable in items(&member.etcd()["env"]).iter().rev() {
            let field = text(&variable["valueFrom"]["fieldRef"]["fieldPath"]).replace('.', "/");
            if let Some(value) = variable.get("value").or_else(|| member.json.pointer(&format!("/{field}"))) {
                path = path.replace(&format!("$({})", text(&variable["name"])), text(value));
            }
        }
        if !path.contains("$(") {
            let read_only = &mount["readOnly"];
            mounts.push(json!({"name": name, "mountPath": mount["mountPath"], "subPath": path, "readOnly": read_only}));
        }
    }
    mounts
}
