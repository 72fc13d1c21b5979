//! Checks of static pods and containers.

use super::check;
use crate::units::Rule;

pub(super) const CONTAINER_MEMBERSHIP: Rule = check(
    "container-membership",
    "The member list of a cluster in Docker or podman containers is not changed.",
    "A new member needs its own unit or Compose file, volumes and ports, which quorate does not write.",
    "Change the member list with etcdctl, start or stop the container yourself, and then update the `member` blocks.",
);

pub(super) const CONTAINER_REPLACEABLE: Rule = check(
    "container-replaceable",
    "One file must name the member's image in full, and a new container must get the mounts of the old one.",
    "Quorate changes the version by replacing that name, and the unit or Compose then creates a new container.",
    "Change the unit, script or Compose file as the refusal describes.",
);

pub(super) const KUBEADM_CONFIG: Rule = check(
    "kubeadm-config",
    "A warning that kubeadm does not know of a change to etcd's manifest.",
    "`kubeadm upgrade` writes the manifest again from the ConfigMap kubeadm-config, which may bring back the old image and options.",
    "Set etcd.local.imageTag and etcd.local.extraArgs in that ConfigMap to match.",
);

pub(super) const KUBELET_RUNNING: Rule = check(
    "kubelet-running",
    "The kubelet must run on the host of a static pod, and the pod must not be stopping.",
    "Only the kubelet stops and starts a static pod. etcd keeps running without it, but would not follow its manifest.",
    "Start the kubelet.",
);

pub(super) const ONE_MANIFEST: Rule = check(
    "one-manifest",
    "Only one file in the kubelet's folder may define a member's pod.",
    "The kubelet reads every file there, including a copy such as etcd.yaml.bak. It would bring the old version back seconds after the \
     new one turns healthy.",
    "Move the copy out of the folder.",
);

pub(super) const PROBES_VALID: Rule = check(
    "probes-valid",
    "The probes of a static pod must work with its new version and options.",
    "The kubelet kills a member whose liveness or startup probe fails.",
    "Set settings = \"rewrite\" in the `rollout` block to have the probes adapted, or change them in the manifest.",
);
