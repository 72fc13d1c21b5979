//! Observes a member of a StatefulSet: its pod through the API server, and its etcd through a forwarded port.

mod chart;
mod container;
mod credentials;
pub(crate) mod files;
mod hook;
mod host;
mod options;
mod started;
mod trouble;

use std::sync::Arc;
use std::time::Duration;

use container::ContainerView;
use started::StartReport;

use crate::clock::TimedWait;
use crate::etcd::{Client, Dialer, Endpoint};
use crate::facts::inventory::{EtcdFacts, FailureKind, MemberView, Observed, Unobserved};
use crate::facts::pod::{MemberPod, PodTrouble, PodTroubleKind};
use crate::host::{ByteStream, Host};
use crate::kubernetes::{KubeError, Launch, Namespace, PodSet, SetObject, SetPod};
use crate::observe::endpoint::not_asked;
use crate::observe::{ObserveOptions, access, external};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, Member, StatefulSet};
use crate::units::{Hinted, Problem};

const CLIENT_PORT: i32 = 2379;
/// How long a plan waits for a pod that is just being stopped or started.
const TRANSITION_TIMEOUT: Duration = Duration::from_secs(20);

/// `host` is the member's helper pod, why that did not start, or this machine if the command needs none.
pub(super) async fn observe(
    cluster: &Cluster,
    set: &StatefulSet,
    member: &Member,
    host: &Result<Host, Unobserved>,
    access: MemberAccess,
    options: &ObserveOptions<'_>,
) -> (MemberView, Option<Client>) {
    let observer = Observer { cluster, set, member, options, pods: PodSet::new(set) };
    let label = format!("{}/{}", set.namespace, StatefulSet::pod_of(member));
    let mut view = MemberView::unobserved(member.name.clone(), label, access);
    let client = observer.fill_in(&mut view, access, host).await;
    let client = client.map_err(|unobserved| external::set_unobserved(&mut view, unobserved)).ok();
    (view, client)
}

/// Nothing is known of the member, which may well serve its clients.
fn inaccessible(problem: Problem) -> Unobserved {
    problem.under(FailureKind::NotAsked)
}

impl From<KubeError> for Unobserved {
    fn from(error: KubeError) -> Self {
        inaccessible(error.problem())
    }
}

struct Observer<'a> {
    cluster: &'a Cluster,
    set: &'a StatefulSet,
    member: &'a Member,
    options: &'a ObserveOptions<'a>,
    pods: PodSet,
}

struct Found {
    set: SetObject,
    pod: SetPod,
    /// What the member's next start runs.
    launch: Launch,
}

impl Found {
    /// Returns the pod of the next start. It keeps the present address, which options may refer to.
    fn next_pod(&self) -> SetPod {
        self.set.next_pod(self.pod.name(), &self.launch).in_place_of(&self.pod)
    }
}

impl Observer<'_> {
    /// Leaves what it has learned in `view`, even if it fails.
    async fn fill_in(
        &self,
        view: &mut MemberView,
        access: MemberAccess,
        host: &Result<Host, Unobserved>,
    ) -> Result<Client, Unobserved> {
        let found = self.find(access == MemberAccess::HelperPod && host.is_ok()).await?;
        let pod = view.pod.insert(Box::new(self.pod_facts(&found).await));
        let mut container = ContainerView::read(&self.pods.namespace, &found.pod).await?;
        let mut report = self.start_report(&found.pod).await;
        let mut starts = self.record_options(&found, &mut container, &report, pod).await?;
        let host = host.as_ref().map_err(Unobserved::clone)?;
        let why_down = if pod.is_running { None } else { pod.trouble.as_ref() };
        let why_down = why_down.map(|trouble| Unobserved::no_answer(trouble.evidence.clone()));
        if access == MemberAccess::EtcdApi
            && let Some(why) = why_down.clone()
        {
            return Err(why);
        }
        let endpoint = self.endpoint(&mut container, pod).await?;
        pod.user = endpoint.login.as_ref().map(|login| login.user.clone());
        pod.secrets = container.secrets_read();
        let client = Client::new(endpoint);
        let answer = match why_down {
            Some(why) => Err(why),
            None => self.query(client.clone(), pod).await,
        };
        if let Ok((client, _)) = &answer
            && report.command_line.is_none()
        {
            report.command_line = client.command_line().await;
            starts = self.record_options(&found, &mut container, &report, pod).await?;
        }
        if let Some(helper) = host.helper() {
            view.host = Observed::Known(Box::pin(self.host_facts(host, helper, &found, starts, pod)).await?);
        }
        match answer {
            Ok((client, facts)) => {
                view.etcd = Observed::Known(facts);
                Ok(client)
            }
            Err(why) if access == MemberAccess::EtcdApi => Err(why),
            Err(why) => {
                view.set_unobserved(why);
                Ok(client)
            }
        }
    }

    /// An interrupted run may have just stopped or replaced the pod. What counts for a change is the state that follows.
    async fn find(&self, is_for_change: bool) -> Result<Found, KubeError> {
        let wait = TimedWait::up_to(TRANSITION_TIMEOUT);
        loop {
            let set = self.pods.read().await?;
            let pod = self.pods.pod(&set, StatefulSet::pod_of(self.member)).await?;
            let is_in_transition = match pod.is_stopped() {
                true => pod.is_running() || (pod.is_terminating() && !pod.has_finalizer()),
                false if pod.is_terminating() => true,
                false => set.is_taken_over() && pod.exists() && !pod.is_ready() && pod.age() < TRANSITION_TIMEOUT,
            };
            if !is_for_change || !is_in_transition || wait.pause_or(String::new).await.is_err() {
                return Ok(Found { launch: set.launch_of(&pod), set, pod });
            }
        }
    }

    async fn start_report(&self, pod: &SetPod) -> StartReport {
        // The log of a pod whose node is lost would take long to fail.
        if !pod.is_running() || pod.has_lost_node() {
            return StartReport::default();
        }
        let log =
            tokio::time::timeout(self.options.etcd_deadline, self.pods.namespace.log_start(pod.name(), &pod.container));
        match log.await {
            Ok(Ok(lines)) => StartReport::from_log(&lines),
            _ => StartReport::default(),
        }
    }

    async fn pod_facts(&self, found: &Found) -> MemberPod {
        let Found { set, pod, .. } = found;
        let namespace = &self.pods.namespace;
        let knowledge = self.options.knowledge;
        let trouble = match pod.exists() {
            true => trouble::find(namespace, pod, knowledge).await,
            false => {
                Some(PodTrouble { kind: PodTroubleKind::Missing, evidence: self.why_missing(set, pod.name()).await })
            }
        };
        MemberPod {
            name: pod.name().to_owned(),
            container: pod.container.clone(),
            node: pod.node().map(str::to_owned),
            is_running: pod.is_running(),
            trouble,
            set: chart::set_facts(set),
            image: found.launch.image.clone(),
            hazard: chart::hazard(&found.next_pod()),
            ..MemberPod::default()
        }
    }

    async fn query(&self, client: Client, pod: &MemberPod) -> Result<(Client, EtcdFacts), Unobserved> {
        let answer = external::query(client, self.options).await;
        if answer.as_ref().is_err_and(|unobserved| unobserved.rule.is_unresponsive()) {
            // A port that cannot be forwarded says nothing about the member.
            self.pods.namespace.forward(&pod.name, self.target(pod)?.port).await?;
        }
        answer
    }

    async fn why_missing(&self, set: &SetObject, pod: &str) -> String {
        let replicas = set.pod_names().len();
        let warnings = self.pods.namespace.warnings(set.uid()).await.unwrap_or_default();
        let warning = warnings.into_iter().filter_map(|event| event.message).rfind(|message| message.contains(pod));
        warning.unwrap_or_else(|| format!("there is no pod {pod}, and the StatefulSet has replicas: {replicas}"))
    }

    /// Takes the port on which the member listens, and the name that it advertises, for which its certificate is.
    fn target(&self, pod: &MemberPod) -> Result<access::Target, Unobserved> {
        if let Some(url) = &self.member.client_url {
            return access::declared_target(url).map_err(not_asked);
        }
        let first_of = |option: &str| pod.option(option)?.split(',').find_map(|url| access::declared_target(url).ok());
        let advertised = first_of("advertise-client-urls");
        let Some(mut target) = first_of("listen-client-urls").or(advertised.clone()) else {
            let scheme = if pod.option("cert-file").is_some() { "https" } else { "http" };
            return access::declared_target(&format!("{scheme}://localhost:{CLIENT_PORT}")).map_err(not_asked);
        };
        if let Some(advertised) = advertised.and_then(|advertised| advertised.tls_server_name) {
            target.tls_server_name = target.tls_server_name.and(Some(advertised));
        }
        Ok(target)
    }

    async fn endpoint(&self, view: &mut ContainerView<'_>, pod: &MemberPod) -> Result<Endpoint, Unobserved> {
        let target = self.target(pod)?;
        let tls = match target.tls_server_name {
            Some(server_name) => Some(credentials::tls(view, pod, &self.cluster.client, server_name).await?),
            None => None,
        };
        let login = match access::declared_login(self.cluster) {
            Some(login) => Some(login),
            None => credentials::login(view).await?,
        };
        Ok(Endpoint {
            label: format!("{} (port {} of its pod)", self.member.name, target.port),
            dial: dialer(self.pods.namespace.clone(), pod.name.clone(), target.port),
            tls,
            http: Vec::new(),
            login,
            deadline: self.options.etcd_deadline,
        })
    }
}

fn dialer(namespace: Namespace, pod: String, port: u16) -> Dialer {
    Arc::new(move || {
        let namespace = namespace.clone();
        let pod = pod.clone();
        Box::pin(async move {
            let stream = namespace.forward(&pod, port).await.map_err(std::io::Error::other)?;
            Ok(Box::new(stream) as Box<dyn ByteStream>)
        })
    })
}
