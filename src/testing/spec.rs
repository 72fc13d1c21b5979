//! The fake cluster as its spec declares it.

use std::collections::BTreeMap;

use super::{address, name, version};
use crate::spec::model::{Availability, *};
use crate::units::{Bytes, MemberName, Span};

/// Returns the block of a member on host `number`.
pub fn declared_member(name: MemberName, number: usize) -> Member {
    let address = address(number);
    Member {
        name,
        connection: Connection::Ssh(Ssh {
            destination: address.clone(),
            user: Some("deploy".to_owned()),
            port: None,
            identity_file: None,
            config_file: None,
            known_hosts_file: None,
            connect_timeout: Span::from_secs(10),
            reconnect_for: Span::from_secs(30),
            become_password: None,
            dials_directly: false,
            uses_master: false,
            become_: Become::Sudo,
        }),
        address,
        client_url: None,
        peer_url: None,
        data_dir: None,
        unit: None,
        container: None,
        paths: Default::default(),
        unlisted: None,
    }
}

/// Returns a spec for adopted members that are reached over SSH and run by systemd.
pub fn cluster(declared: &str, names: &[String]) -> Cluster {
    Cluster {
        identity: None,
        absent: Vec::new(),
        name: "prod".parse().unwrap(),
        version: version(declared),
        via: BTreeMap::new(),
        tools: Default::default(),
        requires_sandbox: false,
        allows_no_sandbox: false,
        accepted: Default::default(),
        hooks: Vec::new(),
        updates_kubeadm: false,
        backup_signers: Vec::new(),
        maintenance: None,
        members: names.iter().zip(1..).map(|(text, number)| declared_member(name(text), number)).collect(),
        runtime: Runtime::Systemd(Systemd {
            unit: "etcd.service".to_owned(),
            ownership: Ownership::Adopted,
            bin_dir: "/usr/local/bin".to_owned(),
            user: "etcd".to_owned(),
            store_dir: crate::spec::model::store_dir(),
        }),
        releases: vec![ReleaseSource::Upstream],
        client: ClientAccess::default(),
        settings: BTreeMap::new(),
        rollout: Rollout {
            allow_downtime: false,
            min_members: None,
            soak: Span::from_secs(10),
            awaits_evidence: false,
            rung_soak: Span::default(),
            hold_before: None,
            holds_after_first_member: false,
            on_failure: OnFailure::RollbackMember,
            ready_timeout: Span::from_secs(600),
            reboot_timeout: None,
            link_timeout: None,
            removes_unlisted: false,
            stop_timeout: Span::from_secs(60),
            version_timeout: Span::from_secs(60),
            catch_up_timeout: Span::from_secs(600),
            gate_timeout: Span::from_secs(60),
            v2_settle: Span::from_secs(120),
            compare_hashes: Toggle::On,
            settings: SettingsPolicy::Keep,
            v2_content: crate::spec::model::V2Content::Keep,
            users: crate::spec::model::Users::MayChange,
            pre_releases: PreReleases::Refuse,
            availability: Availability::default(),
        },
        shared_state: None,
        backup: BackupPolicy {
            retention: Default::default(),
            dir: "/srv/prod/.quorate/backups".into(),
            s3: None,
            encrypt_to: Vec::new(),
            allows_plain: false,
            withheld_dir: Default::default(),
            declines_keys: false,
            include_keys: false,
            include_files: Vec::new(),
            keep: 7,
            verify: Verify::Restore,
        },
        certificates: None,
        auth: None,
        rollback_points: RollbackPoints { enabled: Toggle::On, max_size: Bytes::mebi(20 * 1024) },
    }
}
