//! Makes a container of Bitnami's chart run etcd without the image's scripts, which delete data and change the member list
//! by themselves. No I/O.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use url::Url;

use super::object::CLIENT_PORT;
use super::takeover::StartedBy;
use super::{Launch, SetPod};
use crate::kubernetes::fields::{Container, Variable, set_field, text};
use crate::units::image;

/// etcd logs every variable with its prefix that it does not know.
const PASSWORD: &str = "ETCD_ROOT_PASSWORD";
const CONFIG_DIR: &str = "/opt/bitnami/etcd/conf";
const USER_OF_IMAGE: u64 = 1001;
pub(super) const PROBES: [&str; 3] = ["livenessProbe", "readinessProbe", "startupProbe"];
const OTHER_FIELDS: [&str; 2] = ["lifecycle", "securityContext"];

/// etcd's container as the chart has made it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ChartContainer {
    image: String,
    /// Those that are adapted, and are not part of a launch.
    fields: Value,
    /// The user that owns the data, if only the image names it.
    user: Option<u64>,
}

impl Launch {
    pub fn is_from_bitnami_chart(&self) -> bool {
        self.variable("ETCD_ON_K8S").is_some() || self.variable("BITNAMI_DEBUG").is_some()
    }

    pub fn has_bitnami_layout(&self) -> bool {
        self.is_from_bitnami_chart() || self.image.contains("bitnami")
    }

    /// Bitnami's image runs its script unless the container's command is etcd itself.
    pub fn runs_bitnami_script(&self) -> bool {
        self.has_bitnami_layout() && self.arguments().is_none()
    }

    pub fn has_password_that_etcd_logs(&self) -> bool {
        self.variable(PASSWORD).is_some()
    }
}

impl ChartContainer {
    /// Returns `None` for another layout, or if etcd needs the script.
    pub fn of(template: &SetPod) -> Option<Self> {
        let launch = template.etcd().launch();
        if !launch.has_bitnami_layout() || (launch.runs_bitnami_script() && gets_options_from_script(template)) {
            return None;
        }
        let mut fields = json!({});
        copy_fields(template.etcd().0, &mut fields);
        Some(Self { image: launch.image, fields, user: None })
    }

    /// Only a pod shows whether admission assigns a user, as on OpenShift.
    pub fn record_user_of(&mut self, pod: &SetPod) {
        let is_from_image = pod.exists() && pod.declared_user_of(&pod.container).is_none();
        if is_from_image && self.user.is_none() {
            self.user = Some(pod.user_of(&pod.container).unwrap_or(USER_OF_IMAGE));
        }
    }

    /// `container` has just been given its launch.
    pub fn adapt(&self, container: &mut Value, started_by: StartedBy) {
        copy_fields(&self.fields, container);
        let mut launch = Launch::of(container);
        if image::leaves_bitnami_scripts(&self.image, &launch.image) {
            self.remove_scripts(container, &mut launch);
        }
        if started_by == StartedBy::Run {
            bypass_scripts(container, &mut launch);
        }
        launch.write_to(container);
    }

    /// The result needs no program but etcd's own, so it also works in Bitnami's image.
    fn remove_scripts(&self, container: &mut Value, launch: &mut Launch) {
        launch.args = launch.arguments().unwrap_or_default();
        launch.command = vec!["etcd".to_owned()];
        if launch.has_password_that_etcd_logs() {
            give_password_to_etcdctl(launch);
        }
        remove_stop_hook(container);
        for name in PROBES {
            let program = text(&container[name]["exec"]["command"][0]);
            if !program.is_empty() && program != "etcdctl" {
                replace_check(&mut container[name], launch, name == "readinessProbe");
            }
        }
        if let Some(user) = self.user {
            container["securityContext"]["runAsUser"] = json!(user);
        }
    }
}

fn copy_fields(from: &Value, to: &mut Value) {
    for name in PROBES.into_iter().chain(OTHER_FIELDS) {
        set_field(to, name, from[name].clone());
    }
}

/// The script has defaults of its own, and passes on a config file that it finds or writes.
fn gets_options_from_script(template: &SetPod) -> bool {
    let launch = template.etcd().launch();
    let has_own_script = !launch.words().is_empty();
    let needs_defaults =
        ["ETCD_DATA_DIR", "ETCD_LISTEN_CLIENT_URLS"].iter().any(|name| launch.variable(name).is_none());
    let writes_file = launch.env.iter().any(|variable| variable.name().starts_with("ETCD_CFG_"));
    let mut mounts = template.etcd().mounts().into_iter().filter(|mount| mount.path().starts_with(CONFIG_DIR));
    let has_file = mounts.any(|mount| !template.volume(mount.volume()).belongs_to_one_pod());
    has_own_script || needs_defaults || writes_file || has_file
}

fn bypass_scripts(container: &mut Value, launch: &mut Launch) {
    if launch.words().is_empty() {
        // The probes still need the password.
        launch.command = ["env", "-u", PASSWORD, "etcd"].map(str::to_owned).into();
    }
    remove_stop_hook(container);
    // The chart allows the script a minute, during which the member would get no clients.
    if let Some(probe) = container.get_mut("readinessProbe") {
        set_field(probe, "initialDelaySeconds", Value::Null);
    }
}

fn remove_stop_hook(container: &mut Value) {
    if !Container(container).pre_stop_command().iter().any(|word| word.contains("/prestop")) {
        return;
    }
    set_field(&mut container["lifecycle"], "preStop", Value::Null);
    if container["lifecycle"] == json!({}) {
        set_field(container, "lifecycle", Value::Null);
    }
}

fn give_password_to_etcdctl(launch: &mut Launch) {
    launch.env.retain(|variable| !matches!(variable.name(), "ETCDCTL_USER" | "ETCDCTL_PASSWORD"));
    for variable in launch.env.iter_mut().filter(|variable| variable.name() == PASSWORD) {
        variable.rename("ETCDCTL_PASSWORD");
    }
    launch.env.push(Variable::new("ETCDCTL_USER", "root"));
}

/// Only readiness needs a quorum. A restart would not bring one back.
fn replace_check(probe: &mut Value, launch: &Launch, is_readiness: bool) {
    let listener = |variable| Url::parse(launch.variable(variable)?.split(',').next()?).ok();
    let plain_metrics = listener("ETCD_LISTEN_METRICS_URLS").filter(|url| url.scheme() == "http");
    let url = plain_metrics.or(listener("ETCD_LISTEN_CLIENT_URLS"));
    let scheme = url.as_ref().map_or("http", Url::scheme);
    let port = url.as_ref().and_then(Url::port_or_known_default).unwrap_or(CLIENT_PORT);
    let needs_certificate = scheme == "https" && launch.variable("ETCD_TRUSTED_CA_FILE").is_some();
    set_field(probe, "exec", Value::Null);
    if !needs_certificate {
        let path = if is_readiness { "/health" } else { "/health?exclude=NOSPACE&serializable=true" };
        probe["httpGet"] = json!({"path": path, "port": port, "scheme": scheme.to_uppercase()});
    } else if is_readiness {
        probe["exec"] = json!({"command": [
            "etcdctl", "endpoint", "health",
            format!("--endpoints=https://127.0.0.1:{port}"),
            // The certificate need not name the loopback address.
            "--insecure-skip-tls-verify",
            "--cert=$(ETCD_CERT_FILE)",
            "--key=$(ETCD_KEY_FILE)",
        ]});
    } else {
        probe["tcpSocket"] = json!({"port": port});
    }
}
