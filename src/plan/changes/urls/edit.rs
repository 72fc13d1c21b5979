//! The change of one member's options, and the certificates that it needs for them.

use std::collections::{BTreeMap, BTreeSet};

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
use crate::plan::preconditions::checks::options::check_edit;
use crate::plan::preconditions::preparation::settings::{at_start, set_options};
use crate::plan::rules::PlanRule;
use crate::settings::adapted_probes;
use crate::site::layout;
use crate::spec::model::{Cluster, Member};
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
    let peers =
        wanted.iter().filter_map(|(member, options)| Some((member.to_string(), options.get(ADVERTISE_PEER)?.clone())));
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
    let mut entries: Vec<String> = list.split(',').flat_map(entry).collect();
    let mut seen = BTreeSet::new();
    entries.retain(|entry| seen.insert(entry.clone()));
    entries.join(",")
}

/// Returns the edits of `initial-cluster` for the members that are not restarted, where that is possible.
pub(super) fn for_the_others(input: &Input<'_>, survey: &Survey<'_>, edits: &[Edit<'_>]) -> Vec<Step> {
    let new_urls = |edit: &Edit<'_>| Some((edit.name().to_string(), edit.peer_urls.as_ref()?.join(",")));
    let peers = edits.iter().filter_map(new_urls).collect_map();
    let step = |member: &SurveyedMember<'_>| {
        let facts = at_start(member.facts()?);
        let list = with_peers(url_list::value(&facts, INITIAL_CLUSTER)?, &peers);
        let declared = Options::from([(INITIAL_CLUSTER.to_owned(), list)]);
        let change = set_options(&facts, facts.binary.version.as_ref()?, declared, input.knowledge).change?;
        let why = "if it ever starts without data, it must find the other members";
        Some(Step::membership(&member.view.name, MembershipChange::SetInitialCluster(change), why))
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
        let list = url_list::value(&facts, INITIAL_CLUSTER);
        declared.extend(list.map(|list| (INITIAL_CLUSTER.to_owned(), with_peers(list, peers))));
        let rewritten = set_options(&facts, version, declared, input.knowledge);
        check_edit(&member, &rewritten.after, version, input.knowledge, findings);
        let peer_urls = options.contains_key(ADVERTISE_PEER).then(|| url_list::urls(&rewritten.after, ADVERTISE_PEER));
        let mut edit =
            Self { member, change: rewritten.change, after: rewritten.after, peer_urls, certification: None };
        let unset =
            options.iter().find(|(option, value)| url_list::value(&edit.after, option).unwrap_or_default() != *value);
        let problem = if !can_change_urls(version) {
            Err((format!("it runs etcd {version}"), "upgrade to 3.4 or later first".to_owned()))
        } else if let Some((option, value)) = unset {
            let unfit = rewritten.unfit.iter().find(|unfit| unfit.option == *option);
            let why = unfit.map_or("its file was not found", |unfit| &unfit.why);
            Err((format!("{option} cannot be set: {why}"), format!("set {option}={value} by hand, and restart it")))
        } else {
            edit.check_probes(&facts, &options, version, input.knowledge)
                .and_then(|()| edit.certification(input, &facts, &options))
        };
        match problem {
            Ok(certification) => edit.certification = certification,
            Err((why, hint)) => findings.rule(PlanRule::UrlsAsDeclared).member(member.view).refuse(
                Problem::observed(format!("the URLs of {member} cannot be changed, because {why}"))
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
            let hint = "remove `tls` from the `certificates` block".to_owned();
            return Err((format!("it has {option}, whose certificates no CA has signed"), hint));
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
            let Some(on_host) = on_host else {
                let hint = format!("mount a directory of the host there, or {}", hint());
                return Err((format!("its container has no volume for {path}"), hint));
            };
            files.insert(option.clone(), on_host);
        }
        let user = self.member.own_process().map_or(&before.data_dir.owner, |process| &process.user);
        let user = cluster.runtime.has_dedicated_hosts().then(|| user.clone());
        Ok(Some(Certification {
            files,
            user,
            ..names_to_certify(before, &self.after, cluster.present_member(self.name()))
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
        let certify = MembershipChange::Certify(self.certification.clone()?);
        Some(Step::membership(self.name(), certify, "its certificates must fit the new URLs before it uses them"))
    }

    /// Returns the step that edits its files while it is down.
    pub fn set_urls(&self) -> Option<Step> {
        let change = MembershipChange::SetUrls(self.change.clone()?);
        Some(Step::membership(self.name(), change, "its next start is with the declared URLs"))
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

/// Returns a certification with only the names, for a member whose options go from `before` to `after`.
pub(in crate::plan) fn names_to_certify(
    before: &MemberFacts,
    after: &MemberFacts,
    declared: Option<&Member>,
) -> Certification {
    let address = declared.map(|member| member.address.trim_matches(['[', ']']));
    let hosts = |option: &str| {
        let urls = url_list::urls(after, option);
        let hosts = urls.iter().filter_map(|url| host_of(url)).filter(|host| *host != url_list::ANY_ADDRESS);
        hosts.chain(address).map(str::to_owned).collect()
    };
    let peer_name = url_list::value(before, "peer-cert-allowed-cn").and_then(|names| names.split(',').next());
    Certification {
        client_hosts: hosts(ADVERTISE_CLIENT),
        peer_hosts: hosts(ADVERTISE_PEER),
        peer_name: peer_name.map(str::to_owned),
        ..Certification::default()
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
    if !may_edit(locator.cluster)
        && let Some(edit) = edits.first()
    {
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
