//! Reads and edits the ConfigMap `kubeadm-config`, with the `kubectl` and the credentials of a control-plane node.

use std::time::Duration;

use serde_json::Value;

use super::{Refusal, RuntimeError};
use crate::facts::kubeadm::{KubeadmChange, LocalEtcd};
use crate::formats::kubeadm;
use crate::host::{Command, Host};
use crate::units::host_text::sanitize_line;

const KUBECTL: &str = "PATH=$PATH:/usr/local/bin:/usr/bin:/opt/bin:/snap/bin; \
    exec kubectl --kubeconfig=/etc/kubernetes/admin.conf --request-timeout=10s \"$@\"";
const CONFIG_MAP: &str = "--raw=/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
const CONFIGURATION: &str = "/data/ClusterConfiguration";
const DEADLINE: Duration = Duration::from_secs(30);

fn failure(host: &Host, seen: &str) -> RuntimeError {
    let seen = sanitize_line(seen.trim().lines().last().unwrap_or_default());
    let host = host.label().to_owned();
    RuntimeError::Refused { host, operation: "access kubeadm-config", refusal: Refusal::Failed, seen }
}

async fn kubectl(host: &Host, args: &[&str], input: String) -> Result<Value, RuntimeError> {
    let command = Command::new("sh", &[&["-c", KUBECTL, "sh"], args].concat());
    let output = host.run(&command.stdin(input).deadline(DEADLINE)).await?;
    if !output.success() {
        return Err(failure(host, &String::from_utf8_lossy(&output.stderr)));
    }
    serde_json::from_slice(&output.stdout).map_err(|_| failure(host, "kubectl has printed no JSON"))
}

/// Returns `None` for external etcd.
pub(crate) async fn read(host: &Host) -> Result<Option<LocalEtcd>, RuntimeError> {
    let object = kubectl(host, &["get", CONFIG_MAP], String::new()).await?;
    let text = object.pointer(CONFIGURATION).and_then(Value::as_str).unwrap_or_default();
    kubeadm::parse(text).map_err(|why| failure(host, &why))
}

/// The object keeps its `resourceVersion`, so the API server refuses it after a concurrent edit.
pub(crate) async fn update(host: &Host, changes: &[KubeadmChange]) -> Result<(), RuntimeError> {
    let mut object = kubectl(host, &["get", CONFIG_MAP], String::new()).await?;
    let uneditable = || failure(host, "it has no etcd.local with one key on each line");
    let text = object.pointer_mut(CONFIGURATION).ok_or_else(uneditable)?;
    *text = kubeadm::edit(text.as_str().unwrap_or_default(), changes).ok_or_else(uneditable)?.into();
    kubectl(host, &["replace", CONFIG_MAP, "--filename=-", "--validate=false"], object.to_string()).await.map(drop)
}
