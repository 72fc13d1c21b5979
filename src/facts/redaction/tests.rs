use proptest::prelude::*;

use super::*;

const PLANTED: &str = "Zq7-planted-9f";

#[test]
fn an_unknown_value_is_redacted_wherever_it_is() {
    for place in [
        "Environment=ETCDCTL_USER=root:%",
        "Environment=\"DB=correct horse %\" GOGC=50",
        "Environment=ETCD_NAME=m1 'ETCD_ADMIN=%'",
        "Environment=HTTPS_PROXY=http://%@proxy:3128",
        "ETCD_DISCOVERY_PROXY=http://me:%@proxy:3128",
        "SetCredential=id:%",
        "StandardInputText=%",
        "X-Note=%",
        "ExecStartPre=-/usr/bin/mysql -p% -h db",
        "ExecStartPre=/usr/local/bin/login bob %",
        "ExecStartPost=/usr/bin/curl https://hooks.example.com/services/%",
        "ExecStartPost=/usr/bin/curl https://example.com/?k=%",
        "ExecStartPost=/usr/bin/curl -H 'X-Auth: %' http://registry",
        "ExecStartPre=/bin/sh -c 'docker rm etcd1; docker login -p %'",
        "ExecStart=/bin/sh -c \"GOMAXPROCS=2 LOGIN=% /usr/bin/etcd\"",
        "ExecStart=/usr/bin/docker run -e A=% --label b=% --env=C=% etcd",
        "ExecStart=/usr/bin/etcd --debug --own-flag % --other=%",
        "DAEMON_ARGS=\"--name m1 --own-flag %\"",
        "export KEY='it\"s %'",
        "#Environment=OLD=%",
        "# the login was %",
        "    - name: LOGIN\n      value: %",
        "    - {name: LOGIN, value: %}",
        "  annotations:\n    example.com/note: \"%\"",
        "    command: [\"etcdctl\", \"--user\", \"root:%\"]",
        "{\"name\":\"m1\",\"extra\":\"%\"}",
        "  text: |\n    %",
    ] {
        let redacted = redact(&place.replace('%', PLANTED));
        assert!(!redacted.contains("planted") && !redacted.contains("horse"), "{redacted}");
        assert_ne!(redacted, redact(&place.replace('%', "Zq7-another-9f")), "{place}");
        assert_eq!(redact(&redacted), redacted);
    }
}

#[test]
fn a_path_may_have_spaces() {
    for line in ["--data-dir=/a big disk/m1", "ETCD_DATA_DIR=/a disk/m1", "Environment=\"ETCD_DATA_DIR=/a disk/m1\""] {
        assert_eq!(redact(line), line);
    }
    assert!(!redact(&format!("--data-dir=/disk --own-flag {PLANTED}")).contains(PLANTED));
}

#[test]
fn ordinary_files_stay_as_they_are() {
    let unit = "[Unit]\nDescription=etcd - highly-available key value store\nDocumentation=https://etcd.io/docs/v3.5\n\
        After=network-online.target\n\n[Service]\nEnvironment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H\n\
        EnvironmentFile=-/etc/default/%p\nType=notify\nPermissionsStartOnly=true\n\
        #ExecStart=/bin/sh -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd $DAEMON_ARGS\"\n# Start it again, but only after a crash.\n\
        ExecStartPre=-/usr/bin/docker rm -f etcd1\nExecStartPre=/bin/chown -R etcd:etcd /ssd/etcd\n\
        ExecStart=/usr/bin/docker run --rm --net=host -v /etc/ssl:/etc/ssl:ro -p 2379:2379 --name etcd1 \\\n\
        -e ETCD_DATA_DIR=/data quay.io/coreos/etcd:v3.5.37 /usr/local/bin/etcd \\\n\
        --initial-cluster m1=https://10.0.0.1:2380,m2=https://10.0.0.2:2380 --initial-cluster-token=prod-1 --debug\n\
        Restart=on-abnormal\nLimitNOFILE=1048576\n\n[Install]\nWantedBy=multi-user.target\nAlias=etcd2.service\n";
    let manifest = "apiVersion: v1\nkind: Pod\nmetadata:\n  annotations:\n    \
        kubeadm.kubernetes.io/etcd.advertise-client-urls: https://10.0.0.1:2379\n  creationTimestamp: null\n  labels:\n    \
        tier: control-plane\nspec:\n  containers:\n  - command:\n    - etcd\n    - --name=node-1\n    env:\n    \
        - name: ETCD_LOG_LEVEL\n      value: debug\n    image: registry.k8s.io/etcd:3.5.21-0\n    livenessProbe:\n      \
        failureThreshold: 8\n      httpGet:\n        path: /health?exclude=NOSPACE&serializable=true\n        scheme: HTTP\n    \
        resources:\n      requests:\n        memory: 100Mi\n  hostNetwork: true\n  priority: 2000001000\n  securityContext:\n    \
        seccompProfile:\n      type: RuntimeDefault\nstatus: {}\n";
    let config = "name: 'infra-1'\ninitial-cluster: infra-1=https://a:2380,infra-2=https://b:2380\n\
        peer-transport-security:\n  cert-file: certs/peer.crt\n  auto-tls: false\n  allowed-cn: etcd-peer\n";
    let script = "#!/bin/bash\nset -euo pipefail\nexec /usr/bin/docker run --restart=on-failure:5 \
        --env-file=/etc/etcd.env --memory=512M --blkio-weight=1000 --name=etcd1 __IMAGE__ /usr/local/bin/etcd \"$@\"\n";
    for text in [unit, manifest, config, script] {
        assert_eq!(unknown_values(text).collect::<Vec<_>>(), [""; 0]);
    }
}

#[test]
fn only_etcds_own_options_keep_their_values() {
    assert_eq!(redact_option("initial-cluster-token", PLANTED), PLANTED);
    assert_eq!(redact_option("discovery-password", PLANTED), HIDDEN);
    assert_eq!(redact_option("admin-login", PLANTED), digest(PLANTED));
    assert_eq!(redact_option("admin-login", &digest(PLANTED)), digest(PLANTED));
    assert_eq!(redact_option("option-of-a-later-release", "10s"), "10s");
}

#[test]
fn a_stored_file_loses_only_what_it_can_do_without() {
    let kept = "[Service]\nEnvironment=NODE=infra-1\nExecStart=/usr/bin/etcd --name ${NODE}\n";
    let stored = |added: &str| StorableText::of(&format!("{kept}{}\n", added.replace('%', PLANTED)), &["infra-1"]);
    assert_eq!(stored("# it was %"), StorableText::Complete(kept.to_owned()));
    assert_eq!(stored("Environment=LOGIN=%"), StorableText::Partial(kept.to_owned()));
    for needed in ["Environment=ETCD_DEBUG=true LOGIN=%", "ExecStart=/bin/run %", "A=\"%\nb\"", "  value: %"] {
        assert_eq!(stored(needed), StorableText::Unusable, "{needed}");
    }
}

proptest! {
    #[test]
    fn the_values_can_be_put_back(text in "([ -~]|ä|\n|Environment=|--name |name: |://a:bcde@){0,30}") {
        let redacted = redact(&text);
        prop_assert_eq!(redacted.split('\n').count(), text.split('\n').count());
        prop_assert_eq!(RedactedValues::of(&text).reveal(&redacted), text);
    }
}
