//! Stopped members in containers, of which only their files tell.

use super::*;
use crate::facts::inventory::LaunchProblem;
use crate::observe::access;
use crate::spec::model::{Container, store_dir};
use crate::testing::KNOWLEDGE;

const UNIT: &str = "/etc/systemd/system/etcd.service";
const COMPOSE: &str = "/opt/etcd/compose.yaml";

fn observed(probe: ProbeBuilder, compose_file: Option<&str>) -> HostFacts {
    let unit = compose_file.is_none().then(|| "etcd.service".to_owned());
    let compose_file = compose_file.map(str::to_owned);
    let runtime = Runtime::Container(Container {
        unit,
        compose_file,
        service: None,
        name: None,
        engine: None,
        store_dir: store_dir(),
    });
    probe.data("/srv/data").facts(&runtime).0
}

fn by_script(script: &str) -> HostFacts {
    let probe = ProbeBuilder::host().unit(STOPPED).exec(&["/bin/bash", "/opt/start", "--name=m1"]);
    observed(probe.blob(&format!("launch-file {UNIT}"), "ExecStart=x").blob("launch-file /opt/start", script), None)
}

#[test]
fn a_script_gives_the_image_the_data_and_the_published_port() {
    let facts = by_script(
        "IMAGE=a/etcd:v3.5.33\ndocker run --rm $IMAGE etcdctl version\nexec docker run -v /srv/data:/data -p 10.0.0.1:12379:2379 \\\n  \
         -e ETCD_DATA_DIR=/data $IMAGE etcd --listen-client-urls http://0.0.0.0:2379 \"$@\"\n",
    );
    assert_eq!((&facts.launch.problem, option(&facts, "name")), (&None, "m1"));
    let member = facts.member.as_ref().unwrap();
    assert_eq!((member.binary.path.as_str(), member.data_dir.path.as_str()), ("/opt/start", "/srv/data"));
    assert_eq!(access::target(Some(member), "", &m1(), &KNOWLEDGE).unwrap().url, "http://10.0.0.1:12379");
}

#[test]
fn a_container_whose_image_cannot_be_replaced_is_a_problem() {
    let problem = |script: &str| by_script(script).launch.problem.unwrap();
    assert!(matches!(problem("docker start -a etcd"), LaunchProblem::NoRunCommand { .. }));
    assert!(matches!(problem("docker run $(cat /etc/image)"), LaunchProblem::UnknownWord { .. }));
    assert!(matches!(problem("TAG=1\ndocker run a/etcd:$TAG"), LaunchProblem::ImageNotLiteral { .. }));
    assert!(matches!(problem("docker run --name etcd etcd"), LaunchProblem::ImageNotLiteral { .. }));
}

#[test]
fn the_image_of_a_generated_unit_is_in_its_source() {
    let command = "/usr/bin/podman run --name=etcd -v /srv/data:/default.etcd a/etcd:1";
    let probe = ProbeBuilder::host().unit(STOPPED).exec(&command.split(' ').collect::<Vec<_>>());
    let probe = probe
        .blob("launch-file /etc/containers/systemd/etcd.container", "[Container]\nImage=a/etcd:1\n")
        .blob("launch-file /run/systemd/generator/etcd.service", &format!("[Service]\nExecStart={command}\n"));
    assert_eq!(observed(probe, None).member.unwrap().binary.path, "/etc/containers/systemd/etcd.container");
}

#[test]
fn only_a_volume_with_a_permanent_directory_holds_data() {
    let config = r#"{"volumes": {"data": {"name": "p_data"}}, "services": {"web": {"image": "web:1"}, "db": {"image": "a/etcd:1",
        "command": ["etcd", "--data-dir=/d"], "volumes": [{"type": "volume", "source": "data", "target": "/d"}]}}}"#;
    let data_dir = |volume: &str| {
        let probe = ProbeBuilder::host().blob(&format!("launch-file {COMPOSE}"), "image: a/etcd:1");
        let facts = observed(probe.blob("launch-compose", config).blob("launch-volumes docker", volume), Some(COMPOSE));
        facts.member.map(|member| member.data_dir.path)
    };
    assert_eq!(data_dir("p_data|local|||/srv/data").as_deref(), Some("/srv/data"));
    assert_eq!(
        data_dir("p_data|local|none|/srv/data|/var/lib/docker/volumes/p_data/_data").as_deref(),
        Some("/srv/data")
    );
    assert_eq!(data_dir("p_data|local|nfs|:/export|/srv/data"), None);
}
