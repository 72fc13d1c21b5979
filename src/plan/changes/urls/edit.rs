//! The change of one member's options, and the certificates that it needs for them.

use std::collections::BTreeMap;

use crate::diff::certificates::hosts_with_tls;
use crate::diff::may_edit;
use crate::erased::CollectMap as _;
use crate::facts::inventory::{CertificateFacts, Inventory, MemberFacts, MemberView, Observed};
use crate::facts::settings::{SettingsChange, SettingsKind};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::tls_files::{Purpose, Side, TLS_OPTIONS};
use crate::facts::url_list::{self, ADVERTISE_CLIENT, ADVERTISE_PEER, LISTEN_CLIENT, Options};
use crate::facts::urls::host_of;
use crate::formats::manifest::Manifest;
use crate::health::address::{Locator, can_change_urls};
use crate::knowledge::Knowledge;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Certification, MembershipChange, Step};
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::plan::steps::action;
use crate::settings::{RequiredOptions, adapted_probes, rewrite};
use crate::site::layout;
use crate::spec::model::Cluster;
use crate::units::{MemberName, Problem, Version, absolute};

const INITIAL_CLUSTER: &str = "initial-cluster";

pub(super) struct Edit<'a> {
    pub member: SurveyedMember<'a>,
    /// `None` if its files already have the options.
    pub change: Option<SettingsChange>,
    pub after: MemberFacts,
    /// Set if its peer URLs change.
    pub peer_urls: Option<Vec<String>>,
    certification: Option<Certification>,
}

/// Returns the edits for the members that have new options.
pub(super) fn all<'a>(
    input: &Input<'_>,
    wanted: Vec<(SurveyedMember<'a>, Options)>,
    findings: &mut Findings,
) -> Vec<Edit<'a>> {
    let peers = wanted
        .iter()
        .filter_map(|(member, options)| Some((member.view.name.to_string(), options.get(ADVERTISE_PEER)?.clone())));
    let peers: BTreeMap<String, String> = peers.collect_map();
    let changing = wanted.into_iter().filter(|(_, options)| !options.is_empty());
    changing.filter_map(|(member, options)| Edit::new(input, member, options, &peers, findings)).collect()
}

/// Gives the members in an `initial-cluster` their new URLs.
fn with_peers(list: &str, peers: &BTreeMap<String, String>) -> String {
    let entry = |entry: &str| match entry.trim().split_once('=').and_then(|(name, _)| peers.get_key_value(name)) {
        Some((name, urls)) => urls.split(',').map(|url| format!("{name}={url}")).collect(),
        None => vec![entry.to_owned()],
    };
    let all: Vec<String> = list.split(',').flat_map(entry).collect();
    all.iter()
        .enumerate()
        .filter(|(index, entry)| !all[..*index].contains(entry))
        .map(|(_, entry)| entry.as_str())
        .collect::<Vec<_>>()
        .join(",")
}

/// Returns the edits of `initial-cluster` for the members that are not restarted, where that is possible.
pub(super) fn for_the_others(input: &Input<'_>, survey: &Survey<'_>, edits: &[Edit<'_>]) -> Vec<Step> {
    let peers = edits
        .iter()
        .filter_map(|edit| Some((edit.name().to_string(), edit.peer_urls.as_ref()?.join(","))))
        .collect_map();
    let step = |member: &SurveyedMember<'_>| {
        let facts = at_start(member.facts()?);
        let declared = Options::from([(
            INITIAL_CLUSTER.to_owned(),
            with_peers(url_list::value(&facts, INITIAL_CLUSTER)?, &peers),
        )]);
        let version = facts.binary.version.as_ref()?;
        let wanted = RequiredOptions { declared, ..Default::default() };
        let change = rewrite(&facts, (Some(version), version), &wanted, input.knowledge).change?;
        let why = "if it ever starts without data, it must find the other members";
        Some(Step::new(action(&member.view.name, MembershipChange::SetInitialCluster(change)), why))
    };
    let others = survey.members.iter().filter(|member| edits.iter().all(|edit| *edit.name() != member.view.name));
    if !input.cluster.runtime.edits_without_restart() {
        return Vec::new();
    }
    others.filter_map(step).collect()
}

impl<'a> Edit<'a> {
    fn new(
        input: &Input<'_>,
        member: SurveyedMember<'a>,
        options: Options,
        peers: &BTreeMap<String, String>,
        findings: &mut Findings,
    ) -> Option<Self> {
        let facts = at_start(member.facts()?);
        let version = facts.binary.version.as_ref().unwrap_or(&input.cluster.version);
        let mut declared = options.clone();
        declared.extend(
            url_list::value(&facts, INITIAL_CLUSTER).map(|list| (INITIAL_CLUSTER.to_owned(), with_peers(list, peers))),
        );
        let rewritten = rewrite(
            &facts,
            (Some(version), version),
            &RequiredOptions { declared, ..Default::default() },
            input.knowledge,
        );
        let peer_urls = options.contains_key(ADVERTISE_PEER).then(|| url_list::urls(&rewritten.after, ADVERTISE_PEER));
        let mut edit =
            Self { member, change: rewritten.change, after: rewritten.after, peer_urls, certification: None };
        let unset =
            options.iter().find(|(option, value)| url_list::value(&edit.after, option).unwrap_or_default() != *value);
        let problem = if !can_change_urls(version) {
            Err((format!("it runs etcd {version}"), "upgrade to 3.4 or later first".to_owned()))
        } else if let Some((option, value)) = unset {
            let why = rewritten
                .unfit
                .iter()
                .find(|unfit| unfit.option == *option)
                .map_or("its file was not found", |unfit| &unfit.why);
            Err((format!("{option} cannot be set: {why}"), format!("set {option}={value} by hand, and restart it")))
        } else {
            edit.check_probes(&facts, &options, version, input.knowledge)
                .and_then(|()| edit.certification(input, &facts, &options))
        };
        match problem {
            Ok(certification) => edit.certification = certification,
            Err((why, hint)) => findings.rule(PlanRule::UrlsAsDeclared).member(member.view).refuse(
                Problem::observed(format!("the URLs of {} cannot be changed, because {why}", member.view.name))
                    .expected("a member must be able to start with its new URLs")
                    .fix(hint),
            ),
        }
        Some(edit)
    }

    pub fn name(&self) -> &'a MemberName {
        &self.member.view.name
    }

    /// The kubelet kills a member whose probe fails.
    fn check_probes(
        &self,
        before: &MemberFacts,
        options: &Options,
        version: &Version,
        knowledge: &Knowledge,
    ) -> Result<(), Obstacle> {
        let text = |facts: &MemberFacts| {
            facts.files.iter().find(|file| file.kind == SettingsKind::Manifest).map(|file| file.text.clone())
        };
        let Some((old, new)) = text(before).zip(text(&self.after)) else { return Ok(()) };
        let hint = || "have the kubelet probe http://127.0.0.1:2381, and set that in listen-metrics-urls".to_owned();
        adapted_probes(&old, &new, version, knowledge).map_err(|why| (why, hint()))?;
        let manifest = Manifest::parse(&new).map_err(|why| (why, hint()))?;
        let listeners = url_list::urls(&self.after, LISTEN_CLIENT);
        if options.contains_key(LISTEN_CLIENT) {
            for probe in manifest.probes() {
                let Some(port) = manifest.probe_port(probe).map(|port| &port.text) else { continue };
                let host = probe.get("httpGet").get("host").text().unwrap_or(url_list::ANY_ADDRESS);
                let is_served = [host, url_list::ANY_ADDRESS]
                    .iter()
                    .any(|host| listeners.contains(&format!("http://{host}:{port}")));
                if !is_served && listeners.iter().any(|url| url.ends_with(&format!(":{port}"))) {
                    return Err((format!("the kubelet probes the client port {port}"), hint()));
                }
            }
        }
        Ok(())
    }

    fn certification(
        &self,
        input: &Input<'_>,
        before: &MemberFacts,
        options: &Options,
    ) -> Result<Option<Certification>, Obstacle> {
        let cluster = input.cluster;
        let is_on = |option: &str| url_list::value(before, option).is_some_and(|value| value != "false");
        let new_files: Vec<_> =
            options.iter().filter(|(option, value)| option.ends_with("-file") && !value.is_empty()).collect();
        if new_files.is_empty() {
            return self.extension(cluster, before);
        }
        if let Some(option) = ["auto-tls", "peer-auto-tls"].into_iter().find(|option| is_on(option)) {
            return Err((
                format!("it has {option}, whose certificates no CA has signed"),
                "remove `tls` from the `certificates` block".to_owned(),
            ));
        }
        let mut files = BTreeMap::new();
        for (option, value) in new_files {
            let shares_ca = |other: &str| {
                option.ends_with("ca-file")
                    && other.ends_with("ca-file")
                    && cluster.certificates.iter().all(|policy| policy.peer.is_none())
            };
            let hint = || format!("set {option} to another path in `settings`");
            if let Some(other) =
                before.options.iter().find(|set| set.value == *value && set.name != *option && !shares_ca(&set.name))
            {
                return Err((format!("{value} is already its {}", other.name), hint()));
            }
            let path = absolute(value, &layout(&cluster.runtime).working_dir(self.name()));
            let on_host = before.container.as_ref().map_or(Some(path.clone()), |container| container.host_path(&path));
            let unmounted = || {
                (
                    format!("its container has no volume for {path}"),
                    format!("mount a directory of the host there, or {}", hint()),
                )
            };
            files.insert(option.clone(), on_host.ok_or_else(unmounted)?);
        }
        let declared = cluster
            .members
            .iter()
            .find(|member| member.name == *self.name())
            .map(|member| member.address.trim_matches(['[', ']']));
        let hosts = |option: &str| {
            let urls = url_list::urls(&self.after, option);
            let hosts = urls.iter().filter_map(|url| host_of(url)).filter(|host| *host != url_list::ANY_ADDRESS);
            hosts.chain(declared).map(str::to_owned).collect()
        };
        let process =
            self.member.host().and_then(|host| host.processes.iter().find(|process| process.is_declared_member));
        let user = process.map_or(&before.data_dir.owner, |process| &process.user);
        Ok(Some(Certification {
            files,
            client_hosts: hosts(ADVERTISE_CLIENT),
            peer_hosts: hosts(ADVERTISE_PEER),
            peer_name: url_list::value(before, "peer-cert-allowed-cn")
                .and_then(|names| names.split(',').next())
                .map(str::to_owned),
            user: cluster.runtime.has_dedicated_hosts().then(|| user.clone()),
            extends: false,
            has_new_keys: false,
        }))
    }

    /// Returns the renewal of the certificates that lack a new host.
    fn extension(&self, cluster: &Cluster, before: &MemberFacts) -> Result<Option<Certification>, Obstacle> {
        let mut extension = Certification { extends: true, ..Certification::default() };
        // A CA names no host, and neither does a certificate that only clients of other services see.
        let names_hosts =
            |(option, _, purpose): &(&str, Side, Purpose)| *purpose != Purpose::Trust && *option != "client-cert-file";
        for (option, side, _) in TLS_OPTIONS.into_iter().filter(names_hosts) {
            let Some(certificate) =
                before.certificates.iter().find(|file| file.option == option && file.problem.is_none())
            else {
                continue;
            };
            let old = hosts_with_tls(before, side);
            let mut missing = hosts_with_tls(&self.after, side);
            missing.retain(|host| !old.contains(host) && !covers(certificate, host));
            let Some(first) = missing.first() else { continue };
            if cluster.certificates.is_none() {
                let hint =
                    "add a `certificates` block with its CA, or replace the certificate with one for both addresses";
                return Err((format!("{} is not valid for {first}", certificate.path), hint.to_owned()));
            }
            extension.files.insert(option.to_owned(), certificate.path.clone());
            if side == Side::Client { &mut extension.client_hosts } else { &mut extension.peer_hosts }.extend(missing);
        }
        Ok(Some(extension).filter(|extension| !extension.files.is_empty()))
    }

    pub fn certify(&self) -> Option<Step> {
        let certify = action(self.name(), MembershipChange::Certify(self.certification.clone()?));
        Some(Step::new(certify, "its certificates must fit the new URLs before it uses them"))
    }

    /// Returns the step that edits its files while it is down.
    pub fn set_urls(&self) -> Option<Step> {
        Some(Step::new(
            action(self.name(), MembershipChange::SetUrls(self.change.clone()?)),
            "its next start is with the declared URLs",
        ))
    }

    /// Gives the member its new options in an inventory.
    pub fn project(&self, inventory: &mut Inventory) {
        let view = inventory.members.iter_mut().find(|view| view.name == *self.name());
        if let Some(MemberView { host: Observed::Known(host), .. }) = view {
            host.member = Some(self.after.clone());
            host.crash = None;
        }
    }
}

/// Why a member cannot be changed, and the hint.
type Obstacle = (String, String);

fn covers(certificate: &CertificateFacts, host: &str) -> bool {
    let parent = host.split_once('.').map(|(_, parent)| parent);
    let mut names = certificate.dns_names.iter().chain(&certificate.ip_addresses);
    names.any(|name| {
        url_list::is_same_host(name, host)
            || (!url_list::is_ip(host) && parent.is_some() && name.strip_prefix("*.") == parent)
    })
}

/// Refuses the edits of an adopted cluster whose spec does not allow them.
pub(super) fn check_allowed(locator: Locator<'_>, edits: &[Edit<'_>], findings: &mut Findings) {
    if !may_edit(locator.cluster) {
        for edit in edits.iter().take(1) {
            findings.rule(PlanRule::UrlsAsDeclared).refuse(
                Problem::observed(format!(
                    "the spec declares TLS or an address that the options of {} do not have",
                    edit.name()
                ))
                .expected("quorate edits the files of an adopted member only if the spec allows it")
                .fix(
                    "set settings = \"rewrite\" in the `rollout` block. If only the way to a host has changed, set \
                 `host` in the member's `connection` block and keep its `address`",
                ),
            );
        }
    }
}
