//! Finds the options that a pod's etcd runs with, and those of its next start.

use super::container::ContainerView;
use super::started::{StartReport, next_start, take_unresolved};
use super::{Found, Observer};
use crate::facts::pod::{MemberPod, PodHazard, Successor};
use crate::facts::urls::host_of;
use crate::formats::options::Sources;
use crate::kubernetes::KubeError;

const PEER_URLS: &str = "initial-advertise-peer-urls";

/// Neither has a value that is unknown.
pub(super) struct Starts {
    pub running: Sources,
    pub next: Sources,
}

impl Observer<'_> {
    pub(super) async fn record_options(
        &self,
        found: &Found,
        container: &mut ContainerView<'_>,
        report: &StartReport,
        pod: &mut MemberPod,
    ) -> Result<Starts, KubeError> {
        let knowledge = self.options.knowledge;
        let present = container.defined(knowledge);
        let mut running = report.running(&present.sources, knowledge);
        let next_pod = found.next_pod();
        let mut next_container = container.of_successor(&next_pod).await?;
        let mut next = next_start(next_container.defined(knowledge), &present, &running);
        take_unresolved(&mut running, knowledge);
        pod.unresolved = take_unresolved(&mut next, knowledge);
        pod.options = container.options(&running, knowledge).await?;

        let peer_host = pod.option(PEER_URLS).and_then(host_of);
        if peer_host.is_some() && peer_host == found.pod.own_address() {
            pod.unresolved.insert(PEER_URLS.to_owned());
        }
        let loses_file = running.config_file(None, knowledge).is_some() && next.config_file(None, knowledge).is_none();
        if loses_file && present.launch.runs_bitnami_script() {
            pod.hazard = Some(PodHazard::ConfigFromScript);
        }
        if !found.set.is_current(&found.pod) {
            let options = next_container.options(&next, knowledge).await?;
            pod.successor = Some(Successor { image: next_pod.image().to_owned(), options });
        }
        Ok(Starts { running, next })
    }
}
