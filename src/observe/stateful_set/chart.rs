//! Finds what else acts on a StatefulSet and its members: the tool that manages it, and the scripts in its pods. No I/O.

use crate::facts::inventory::StartScript;
use crate::facts::pod::{ChartScripts, PodHazard, SetFacts, SetManager};
use crate::kubernetes::{Launch, SetObject, SetPod};

pub(super) fn set_facts(set: &SetObject) -> SetFacts {
    SetFacts {
        uid: set.uid().to_owned(),
        manager: manager(set),
        pods: set.pod_names(),
        first_ordinal: set.ordinals().start,
        is_bitnami_chart: set.template().is_from_bitnami_chart(),
        original_image: set.original_image(),
        scripts: scripts(&set.template()),
        is_taken_over: set.is_taken_over(),
        uneven_options: set.uneven_options(),
        deletes_claims: set.deletes_claims(),
    }
}

fn manager(set: &SetObject) -> Option<SetManager> {
    let metadata = set.metadata();
    if let Some(owner) = metadata.controller() {
        return Some(SetManager::Operator { kind: owner.kind.to_owned(), name: owner.name.to_owned() });
    }
    let has = |key: &str| metadata.label(key).is_some() || metadata.annotation(key).is_some();
    if has("argocd.argoproj.io/tracking-id") || has("argocd.argoproj.io/instance") {
        Some(SetManager::ArgoCd)
    } else if has("helm.toolkit.fluxcd.io/name") || has("kustomize.toolkit.fluxcd.io/name") {
        Some(SetManager::Flux)
    } else if has("meta.helm.sh/release-name") || metadata.label("app.kubernetes.io/managed-by") == Some("Helm") {
        Some(SetManager::Helm)
    } else {
        None
    }
}

fn scripts(launch: &Launch) -> Option<ChartScripts> {
    let needs_image = launch.has_bitnami_layout() && launch.command != ["etcd"];
    needs_image.then(|| ChartScripts {
        hides_password: launch.has_password_that_etcd_logs(),
        takes_snapshots: is_on(launch, "ETCD_DISASTER_RECOVERY"),
    })
}

pub(super) fn is_on(launch: &Launch, variable: &str) -> bool {
    launch.variable(variable).is_some_and(|value| ["yes", "true", "1"].contains(&value.to_lowercase().as_str()))
}

pub(super) fn start_script(launch: &Launch) -> Option<StartScript> {
    launch.runs_bitnami_script().then(|| StartScript {
        has_peers: launch.variable("ETCD_INITIAL_CLUSTER").is_none_or(|list| list.is_empty() || list.contains(',')),
        recovers: is_on(launch, "ETCD_DISASTER_RECOVERY"),
    })
}

pub(super) fn hazard(next: &SetPod) -> Option<PodHazard> {
    let is_destructive =
        |script: &str| ["member remove", "member add", "rm -r"].iter().any(|words| script.contains(words));
    let launch = next.etcd().launch();
    if start_script(&launch).is_some_and(|script| script.recovers) {
        Some(PodHazard::RestoresAtStart)
    } else {
        is_destructive(&launch.words().join(" ")).then_some(PodHazard::OwnScript)
    }
}
