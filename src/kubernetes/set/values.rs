//! The Helm values and the patch with which a StatefulSet of Bitnami's chart stays on an image without the scripts. No I/O.

use serde_json::{Value, json};

use super::SetObject;
use super::bitnami::PROBES;
use crate::kubernetes::fields::set_field;
use crate::units::image;

const PROBE_VALUES: [&str; 3] = ["customLivenessProbe", "customReadinessProbe", "customStartupProbe"];

pub(crate) struct SourceFile {
    pub name: &'static str,
    pub text: String,
}

impl SetObject {
    /// Returns none while the template needs Bitnami's image.
    pub fn source_files(&self) -> Vec<SourceFile> {
        let launch = self.template();
        if !launch.is_from_bitnami_chart() || launch.command != ["etcd"] {
            return Vec::new();
        }
        let values = self.values();
        vec![
            file("values.yaml", "For a release of Bitnami's etcd chart itself.", &values),
            file("subchart-values.yaml", "For a chart that includes etcd, as Milvus does.", &json!({"etcd": values})),
            file("patch.yaml", "A strategic merge patch, for Kustomize or a rendered manifest.", &self.patch()),
        ]
    }

    fn values(&self) -> Value {
        let template = self.pod_template();
        let etcd = template.etcd();
        let (registry, repository) = image::registry_and_path(etcd.image());
        let tag = image::tag(etcd.image()).unwrap_or("latest");
        let digest = etcd.image().split_once('@').map_or("", |(_, digest)| digest);
        let mut values = json!({
            "image": {"registry": registry, "repository": repository, "tag": tag, "digest": digest},
            // The chart's name for any image that is not Bitnami's.
            "global": {"security": {"allowInsecureImages": true}},
            "command": ["etcd"],
            "args": etcd.launch().args,
            "replicaCount": self.pod_names().len(),
            "removeMemberOnContainerTermination": false,
            "preUpgradeJob": {"enabled": false},
            "usePasswordFiles": true,
        });
        for (probe, value) in PROBES.into_iter().zip(PROBE_VALUES) {
            set_field(&mut values, value, etcd.0[probe].clone());
        }
        if let Some(user) = template.declared_user_of(&self.container) {
            values["podSecurityContext"] = json!({"enabled": true, "runAsUser": user});
        }
        values
    }

    /// It has no variable with a literal value, which may be a secret.
    fn patch(&self) -> Value {
        let template = self.pod_template();
        let etcd = template.etcd();
        let mut container = json!({"lifecycle": etcd.0["lifecycle"]});
        for field in ["name", "image", "command", "args", "securityContext"] {
            set_field(&mut container, field, etcd.0[field].clone());
        }
        for probe in PROBES.into_iter().filter(|probe| etcd.0[probe].is_object()) {
            container[probe] = etcd.0[probe].clone();
            // Null deletes the script's.
            container[probe]["exec"] = etcd.0[probe]["exec"].clone();
        }
        let mut variables = etcd.launch().env.into_iter();
        if let Some(password) = variables.find(|it| it.name() == "ETCDCTL_PASSWORD" && it.literal().is_empty()) {
            container["env"] = json!([
                {"name": "ETCD_ROOT_PASSWORD", "$patch": "delete"},
                password,
                {"name": "ETCDCTL_USER", "value": "root"},
            ]);
        }
        json!({
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": {"name": self.name()},
            "spec": {"template": {"spec": {"containers": [container]}}},
        })
    }
}

fn file(name: &'static str, purpose: &str, content: &Value) -> SourceFile {
    let mut text =
        format!("# Keeps etcd on its present image. Quorate updates this file after each change.\n# {purpose}");
    write_yaml(&mut text, content, 0);
    SourceFile { name, text: text + "\n" }
}

/// Indents the maps. All else is JSON, which is valid YAML.
fn write_yaml(text: &mut String, value: &Value, indent: usize) {
    let Some(fields) = value.as_object().filter(|fields| !fields.is_empty()) else {
        text.push_str(&format!(" {value}"));
        return;
    };
    for (name, inner) in fields {
        text.push_str(&format!("\n{:indent$}{name}:", ""));
        write_yaml(text, inner, indent + 2);
    }
}
