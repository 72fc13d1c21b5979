//! Says what a change of URLs means for clients, and what it leaves for the user to do.

use super::edit::Edit;
use super::shared_port;
use crate::diff::{UrlChange, tls};
use crate::facts::inventory::{HostAddresses, MemberFacts};
use crate::facts::survey::Survey;
use crate::facts::url_list;
use crate::health::address::Locator;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::Note;
use crate::plan::preconditions::checks::gateway;
use crate::plan::rules::PlanRule;
use crate::plan::steps::clients;
use crate::spec::model::{Cluster, TlsMode};
use crate::units::{Problem, fix, listed, quorate};

/// Returns warnings about URLs that are no difference from the spec, but may not be what the user means.
pub(crate) fn notes(input: &Input<'_>) -> Vec<Note> {
    let locator = input.locator();
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    for declared in &input.cluster.members {
        let Some(member) = survey.member(&declared.name).filter(|member| member.facts().is_some()) else { continue };
        let name = &declared.name;
        let outdated = locator.outdated_attributes(declared);
        if !outdated.is_empty() {
            let text = format!("its `address` has changed, but not its {}, so it keeps that URL", listed(outdated));
            findings.rule(PlanRule::UrlsAsDeclared).member(name).warn(text);
        }
        if let Some(problem) = locator.unused_address(member)
            && !locator.may_mean_move(member)
        {
            findings.rule(PlanRule::UrlsAsDeclared).member(name).warn(problem);
        }
    }
    shared_port::warn(input.cluster, &survey, &mut findings);
    findings.warnings
}

pub(super) fn of_change(change: UrlChange, input: &Input<'_>, edits: &[Edit<'_>]) -> Vec<Note> {
    let locator = input.locator();
    let loses_all =
        change == UrlChange::Addresses && replaces_all_endpoints(locator, edits) && !clients::has_hooks(input);
    let requires_tls = change == UrlChange::Clients && input.cluster.tls() == Some(TlsMode::Required);
    let rule = if loses_all {
        PlanRule::EndpointsReplaced
    } else if requires_tls && Survey::from_inventory(input.inventory).watch_streams() > 0 {
        // etcd does not report how a client has connected.
        PlanRule::ClientsLockedOut
    } else {
        PlanRule::ClientUrls
    };
    let mut notes = Vec::from_iter(for_clients(change, locator, edits).map(|text| Note::warning(rule, text)));
    if change == UrlChange::Addresses {
        notes.extend(old_addresses(locator, edits));
        notes.extend(for_kubeadm(locator.cluster));
    }
    let checks_names = |facts: &MemberFacts| tls::is_on(facts, "client-cert-auth");
    let begins_to_check = |edit: &Edit<'_>| checks_names(&edit.after) && !edit.member.facts().is_some_and(checks_names);
    let mut responses = locator.inventory.members.iter().filter_map(|view| view.etcd.known());
    if edits.iter().any(begins_to_check) && responses.any(|etcd| etcd.auth_enabled == Some(true)) {
        notes.push(gateway::warning());
    }
    notes
}

/// Where a host has lost its old address, the clients are cut off already, and the move is a repair.
fn replaces_all_endpoints(locator: Locator<'_>, edits: &[Edit<'_>]) -> bool {
    let loses_endpoint = |edit: &Edit<'_>| {
        let Some(facts) = edit.member.facts() else { return false };
        let keeps_none = clients::advertised(facts).is_disjoint(&clients::advertised(&edit.after));
        keeps_none && edit.member.etcd().is_some() && locator.on_host(&edit.member) != HostAddresses::OnlyDeclared
    };
    edits.len() == locator.cluster.members.len() && edits.iter().all(loses_endpoint)
}

fn for_clients(change: UrlChange, locator: Locator<'_>, edits: &[Edit<'_>]) -> Option<String> {
    let advertised = |facts: &MemberFacts| url_list::urls(facts, url_list::ADVERTISE_CLIENT).join(",");
    let new_url = |edit: &Edit<'_>| {
        let old = advertised(edit.member.facts()?);
        let new = advertised(&edit.after);
        (old != new).then(|| format!("{new} instead of {old}"))
    };
    let new_urls: Vec<String> = edits.iter().filter_map(new_url).collect();
    match (change, locator.cluster.tls()) {
        (UrlChange::Addresses, _) if new_urls.is_empty() => None,
        (UrlChange::Addresses, _) => Some(format!(
            "clients must use {}. Quorate tries only the peer ports, so try these from a client before you remove an old \
             address",
            new_urls.join(", and ")
        )),
        (UrlChange::Clients, Some(TlsMode::Required)) => Some(
            "plain HTTP clients will be cut off, and so will those without a certificate from the CA, including health \
             checks. To move them first, apply tls = \"optional\""
                .to_owned(),
        ),
        (UrlChange::Clients, _) => Some(
            "the members will serve and advertise plain HTTP, to clients without a certificate. Clients that discover \
             the members will switch to it"
                .to_owned(),
        ),
        (UrlChange::ServeTls | UrlChange::PeerTls, _) => None,
    }
}

/// etcd cannot choose the source address of its connections, and the kernel prefers the one that the host has had longer.
fn old_addresses(locator: Locator<'_>, edits: &[Edit<'_>]) -> Option<Note> {
    let stays = |edit: &&Edit<'_>| {
        locator.on_host(&edit.member) != HostAddresses::OnlyDeclared
            && locator
                .moved(&edit.member)
                .is_some_and(|moved| url_list::is_ip(&moved.from) && !url_list::is_loopback(&moved.from))
    };
    let text = Problem::observed(
        "remove each old address only while its member is stopped, and then restart it: peer connections keep \
             coming from that address, and hang if it goes away",
    )
    .fix(fix!(
        "After this run, on one host at a time: stop etcd, remove the old address, and run ",
        quorate!("apply"),
        " to restart the member"
    ));
    if locator.cluster.members.len() <= 1 {
        return None;
    }
    edits.iter().find(stays).map(|_| Note::warning(PlanRule::OldAddress, text))
}

fn for_kubeadm(cluster: &Cluster) -> Option<Note> {
    let text = "quorate moves only etcd. If the node's address changes, also change it in: the annotation \
                kubeadm.kubernetes.io/etcd.advertise-client-urls of etcd's manifest; the API server's manifest and certificate; \
                the kubeconfig files in /etc/kubernetes; the kubelet's --node-ip; and the ConfigMaps kubeadm-config, kube-proxy and \
                cluster-info";
    cluster.runtime.serves_kubernetes().then(|| Note::warning(PlanRule::KubeadmConfig, text))
}
