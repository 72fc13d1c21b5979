//! What `update_kubeadm` writes, so that the manifest which kubeadm makes of it starts.

use super::builders::*;
use crate::diff::kubeadm::{Mismatch, changes, outgrown_image};
use crate::facts::inventory::{ContainerFacts, Engine, Observed, OptionSource, PodFacts};
use crate::facts::settings::SettingsKind;
use crate::formats::kubeadm::{edit, parse};

/// `local` has the entries of `etcd.local` besides the image and the data directory.
fn config(etcd: &str, local: &str) -> String {
    let data_dir = data_dir().path;
    format!(
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd:\n  local:\n    dataDir: {data_dir}\n    \
         imageTag: {etcd}-0\n{local}"
    )
}

fn node(kubeadm: &str, etcd: &str, local: &str) -> Situation {
    let container = ContainerFacts {
        engine: Engine::Kubelet,
        image: format!("registry.k8s.io/etcd:{etcd}-0"),
        file_kind: SettingsKind::Manifest,
        mounts: Vec::new(),
        name: None,
        ports: None,
        project: None,
        env_file: None,
    };
    let mut situation = with_members(etcd, 1)
        .every_facts(|facts| facts.container = Some(container.clone()))
        .every_host(|host| host.pod = Some(PodFacts { kubeadm: Some(version(kubeadm)), ..PodFacts::default() }));
    situation.inventory.kubeadm = Some(Observed::Known(parse(&config(etcd, local)).unwrap()));
    situation
}

fn planned(situation: &Situation) -> Result<Vec<String>, Mismatch> {
    let changes = changes(&situation.cluster, &situation.inventory, &KNOWLEDGE)?;
    Ok(changes.iter().map(|change| format!("{} {}", change.key, change.new.as_deref().unwrap_or("goes"))).collect())
}

#[test]
fn a_path_that_kubeadm_does_not_mount_is_never_written() {
    let with_wal = |local| {
        let situation = node("1.34.3", "3.6.18", local).option("m1", "wal-dir", "/mnt/wal");
        situation.every_facts(|facts| facts.data_dir.wal_dir = Some("/mnt/wal".to_owned()))
    };
    assert!(matches!(planned(&with_wal("")), Err(Mismatch::NotMounted(_))));
    let with_log = node("1.34.3", "3.6.18", "").option("m1", "log-outputs", "stderr,/var/log/etcd/etcd.log");
    assert!(matches!(planned(&with_log), Err(Mismatch::NotMounted(_))));
    let stale = node("1.34.3", "3.6.18", "    extraArgs:\n    - {name: wal-dir, value: /mnt/wal}\n");
    assert_eq!(planned(&stale).unwrap(), ["etcd.local.extraArgs.wal-dir goes"]);
    assert_eq!(planned(&with_wal("    extraArgs:\n    - {name: wal-dir, value: /mnt/wal}\n")).unwrap(), [""; 0]);
}

#[test]
fn an_option_in_extra_envs_stays_there() {
    let local = "    extraEnvs:\n    - name: ETCD_HEARTBEAT_INTERVAL\n      value: \"200\"\n";
    let with = |value| {
        node("1.34.3", "3.6.18", local).option_from("m1", "heartbeat-interval", value, OptionSource::Environment)
    };
    assert_eq!(planned(&with("200")).unwrap(), [""; 0]);
    let patched = node("1.34.3", "3.6.18", "").option_from("m1", "max-wals", "9", OptionSource::Environment);
    assert_eq!(planned(&patched).unwrap(), ["etcd.local.extraEnvs.ETCD_MAX_WALS 9"]);
    let raised = with("250");
    assert_eq!(planned(&raised).unwrap(), ["etcd.local.extraEnvs.ETCD_HEARTBEAT_INTERVAL 250"]);
    let changes = changes(&raised.cluster, &raised.inventory, &KNOWLEDGE).unwrap();
    assert_eq!(
        edit(&config("3.6.18", local), &changes).unwrap().trim_end(),
        config("3.6.18", local).replace("200", "250").trim_end()
    );
}

#[test]
fn a_renamed_option_keeps_one_name() {
    let local = "    extraArgs:\n    - {name: experimental-compaction-batch-limit, value: '500'}\n";
    let renamed = node("1.34.3", "3.6.18", local).option("m1", "compaction-batch-limit", "500");
    assert_eq!(
        planned(&renamed).unwrap(),
        [
            "etcd.local.extraArgs.compaction-batch-limit 500",
            "etcd.local.extraArgs.experimental-compaction-batch-limit goes"
        ]
    );
    let interval = |kubeadm, name| planned(&node(kubeadm, "3.6.18", "").option("m1", name, "10s"));
    assert!(interval("1.34.3", "watch-progress-notify-interval").is_ok());
    for (kubeadm, name) in [
        ("1.33.4", "watch-progress-notify-interval"),
        ("1.33.4", "experimental-watch-progress-notify-interval"),
        ("1.34.3", "experimental-watch-progress-notify-interval"),
    ] {
        assert!(matches!(interval(kubeadm, name), Err(Mismatch::BothNames { .. })), "{kubeadm} {name}");
    }
}

#[test]
fn a_pinned_image_is_reported_before_kubeadm_outgrows_it() {
    let is_outgrown = |kubeadm, etcd| {
        let situation = node(kubeadm, etcd, "");
        outgrown_image(&situation.cluster, &situation.inventory).is_some()
    };
    assert!(is_outgrown("1.36.1", "3.5.37") && is_outgrown("1.35.2", "3.5.37"));
    assert!(!is_outgrown("1.34.3", "3.5.37") && !is_outgrown("1.36.1", "3.6.18"));
}
