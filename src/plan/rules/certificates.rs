//! Checks of the `certificates` block.

use super::check;
use crate::units::Rule;

pub(super) const CA_USABLE: Rule = check(
    "ca-usable",
    "ca_cert must be a currently valid CA certificate, and ca_key must be its key.",
    "Members would reject the certificates that it issues. No certificate outlives its CA.",
    "Correct the `certificates` block. `quorate cert init` creates a CA.",
);

pub(super) const CA_ROTATION: Rule = check(
    "ca-rotation",
    "Members and clients must trust a CA before it is used, and for as long as it is used.",
    "etcd loads its CAs only when it starts, and rejects certificates from any other.",
    "Keep the old CA in `trust` until members and clients have certificates from the new one.",
);

pub(super) const CA_SEPARATION: Rule = check(
    "ca-separation",
    "Separate peer and client CAs stay separate, each in its own file, unless the spec sets allow_ca_merge.",
    "If the peer port accepts the clients' CA, any client can pose as a member and bypass authentication.",
    "Declare the peers' CA in a `peer` block inside `certificates`.",
);

pub(super) const CERTIFICATES_EXPIRED: Rule = check(
    "certificates-expired",
    "Expired certificates are replaced before any other change.",
    "Members with expired certificates cannot be queried, so the usual checks and the backup are not possible.",
    "If the members also need a restart, set allow_downtime = true in the `rollout` block.",
);

pub(super) const KUBEADM_CA_KEY: Rule = check(
    "kubeadm-ca-key",
    "Under kubeadm, etcd/ca.key is the key of the first CA in etcd/ca.crt.",
    "`kubeadm upgrade` renews etcd's certificates with these two files, and fails if they do not match.",
    "Set update_kubeadm = true in the `certificates` block, and run `quorate apply`.",
);

pub(super) const CERTIFICATES_MANAGED: Rule = check(
    "certificates-managed",
    "The `certificates` block issues certificates for new members, and renews the files that existing members use.",
    "A cluster without TLS would need new URLs for all members and clients.",
    "Enable TLS on the members first, or remove the block.",
);
