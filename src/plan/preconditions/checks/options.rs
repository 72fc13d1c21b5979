//! Checks that the new binary accepts every option of every member, using the flags and config rules in `modules/etcd`.

use std::borrow::Cow;
use std::collections::BTreeSet;

use crate::facts::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::facts::peer_identity;
use crate::facts::survey::SurveyedMember;
use crate::health::exposure::version_of;
use crate::knowledge::{ConfigRule, ConfigRuleKind, Effect, Knowledge, Replacement, YamlType};
use crate::plan::base::findings::{Findings, names_with_verb};
use crate::plan::base::input::Input;
use crate::plan::base::transition;
use crate::plan::base::transition::Transition;
use crate::plan::model::{Note, Refusal};
use crate::plan::preconditions::checks::config_keys;
use crate::plan::preconditions::checks::dropped_options::DroppedOptions;
use crate::plan::preconditions::checks::values::{WrongValue, wrong_values};
use crate::plan::preconditions::preparation::settings;
use crate::plan::preconditions::preparation::settings::option_turned_off;
use crate::plan::rules::{FactRule, PlanRule};
use crate::settings::{FEATURE_GATES, Rewrite, gates};
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{Problem, RuleId, Version};

/// One member on its way to the target of `path`.
#[derive(Clone, Copy)]
pub(super) struct OptionCheck<'a> {
    pub cluster: &'a Cluster,
    pub path: &'a Transition,
    pub knowledge: &'a Knowledge,
    pub member: &'a SurveyedMember<'a>,
}

/// Checks the members that have not been changed yet.
pub fn check(input: &Input<'_>, path: &Transition, members: &[SurveyedMember<'_>], findings: &mut Findings) {
    let Input { cluster, knowledge, .. } = *input;
    let before = findings.refusals.len();
    let mut options = 0;
    for member in members.iter().filter(|member| path.left.contains(&member.view.name)) {
        let check = OptionCheck { cluster, path, knowledge, member };
        if cluster.rollout.settings == SettingsPolicy::Rewrite {
            let rewritten = settings::proposed(cluster, path, member, knowledge);
            options += check_member(check, rewritten.as_ref(), findings);
            continue;
        }
        let mut own = Findings::default();
        options += check_member(check, None, &mut own);
        offer_rewrite(check, &mut own);
        findings.refusals.extend(own.refusals);
        findings.warnings.extend(own.warnings);
    }
    if findings.refusals.len() == before && options > 0 {
        findings.pass(
            FactRule::OptionsAccepted,
            format!("{options} options across all members are recognized by {}", path.to),
        );
        if members.iter().any(|member| transition::needs_change(member, path)) {
            findings.later(
                FactRule::OptionsAccepted,
                format!("the options are tested against the flag parser of {} before any member is stopped", path.to),
            );
        }
    }
}

/// Names `settings = "rewrite"` in those of a member's findings that it resolves, and shows its diff once.
fn offer_rewrite(check: OptionCheck<'_>, findings: &mut Findings) {
    const OFFER: &str = "set settings = \"rewrite\" in the `rollout` block to have quorate edit the file as shown during the \
                         member's step, and revert the edit on rollback";
    let OptionCheck { cluster, path, knowledge, member } = check;
    let Some(facts) = member.facts().map(settings::at_start) else { return };
    let dropped = DroppedOptions::find(member, &facts, path, knowledge);
    if findings.refusals.is_empty() && dropped.is_empty() {
        return;
    }
    let has_step = path.from != path.to || !fatal_at_next_start(cluster, member, knowledge).is_empty();
    if !has_step {
        return;
    }
    let Some(rewritten) = settings::proposed(cluster, path, member, knowledge) else { return };
    let Some(change) = &rewritten.change else { return };
    let after_rewrite = |path: &Transition| {
        let mut remaining = Findings::default();
        check_member(OptionCheck { path, ..check }, Some(&rewritten), &mut remaining);
        remaining
    };

    // Where the diff is the whole edit, it takes the place of every other advice for these files.
    let is_whole = !dropped.is_empty() && DroppedOptions::find(member, &rewritten.after, path, knowledge).is_empty();
    let one_fix = is_whole.then(|| {
        let restart = Transition::restart(current_version(member, path), [member.view.name.clone()].into());
        format!("{OFFER}; or {}", dropped.by_hand(change, after_rewrite(&restart).refusals.is_empty()))
    });
    let remaining = after_rewrite(path);
    let is_resolved = |problem: &&mut Refusal| {
        let mut others = remaining.refusals.iter().chain(&remaining.warnings);
        !others.any(|other| other.rule == problem.rule && other.observed == problem.observed)
    };
    let is_about_option =
        |note: &&mut Note| note.is(PlanRule::OptionTurnedOff) || note.is(PlanRule::OptionWithoutEffect);
    let refusals: Vec<_> = findings.refusals.iter_mut().filter(is_resolved).collect();
    let notes: Vec<_> = findings.warnings.iter_mut().filter(is_about_option).filter(is_resolved).collect();
    // A refused plan shows no warnings, so each list needs the diff.
    for mut resolved in [refusals, notes] {
        for problem in &mut resolved {
            match &one_fix {
                Some(fix) => problem.set_fix(fix.into()),
                None => problem.extend_fix(format!("; or {OFFER}")),
            }
        }
        if let Some(last) = resolved.pop() {
            last.diff.extend(change.diff());
        }
    }
}

/// Checks the options that the member would start with, after applying `rewritten` if given. Returns the number of
/// options.
pub(super) fn check_member(check: OptionCheck<'_>, rewritten: Option<&Rewrite>, findings: &mut Findings) -> usize {
    let OptionCheck { path, knowledge, member, .. } = check;
    let Some(facts) = member.facts() else { return 0 };
    let at_start = match rewritten {
        Some(rewrite) => Cow::Borrowed(&rewrite.after),
        None => settings::at_start(facts),
    };
    config_keys::check(check, &at_start, findings);
    refuse_unknown_arguments(check, &at_start, findings);
    DroppedOptions::find(member, &at_start, path, knowledge).report(rewritten, findings);
    if let Some(change) = rewritten.and_then(|rewrite| rewrite.change.as_ref()) {
        let files: Vec<&str> = change.files.iter().map(|file| file.path.as_str()).collect();
        let text = format!("{} of {member} is edited in the member's step, which shows the diff", files.join(" and "));
        findings.pass(PlanRule::SettingsRewritten, text);
    }
    for rule in knowledge.config_rules(&path.to) {
        let broken = violations(check, rule, &at_start);
        let before = if broken.is_empty() || rewritten.is_none() {
            Vec::new()
        } else {
            violations(check, rule, &settings::at_start(facts))
        };
        for broken in broken {
            // The member does not have this violation yet, so the spec introduces it.
            let is_declared = rewritten.is_some() && !before.contains(&broken);
            report(check, rule, &broken, is_declared, &at_start, findings);
        }
    }
    at_start.options.len()
}

/// Refuses an argument that no version is known to have. One that the process already runs with must be of a later release.
fn refuse_unknown_arguments(check: OptionCheck<'_>, at_start: &MemberFacts, findings: &mut Findings) {
    let OptionCheck { path, knowledge, member, .. } = check;
    if !member.has_process() {
        return;
    }
    let Some(running) = member.facts() else { return };
    let is_unknown = |option: &&OptionFact| {
        option.source == OptionSource::Argument
            && knowledge.flag(&option.name).is_none()
            && running.options.iter().all(|own| own.name != option.name || own.source != OptionSource::Argument)
    };
    for OptionFact { name, .. } in at_start.options.iter().filter(is_unknown) {
        findings.rule(PlanRule::OptionRemoved).member(member.view).refuse(
            Problem::observed(format!("its next start has the argument --{name}"))
                .expected(format!("{} does not recognize this option and would exit with code 2", path.to))
                .fix("correct or remove it. If a release that quorate does not know has added it, describe it in `modules_dir`"),
        );
    }
}

/// Checks that the member's previous binary would start with its current config file. The flag parser test before the
/// first stop does not read that file.
pub fn check_file(member: &SurveyedMember<'_>, back_to: &Version, knowledge: &Knowledge, findings: &mut Findings) {
    let Some(facts) = member.facts().map(settings::at_start) else { return };
    for rule in knowledge.config_rules(back_to).filter(|rule| rule.effect == Effect::Exits) {
        let ConfigRuleKind::ConfigKeyType { keys, yaml_type } = &rule.rule else { continue };
        for (key, actual) in config_types(&facts, keys, *yaml_type) {
            findings.fact(&rule.fact).member(member.view).refuse(
                Problem::observed(describe_wrong_type(key, actual, member))
                    .expected(rule.fact.what.clone())
                    .fix(rule.fact.fix.clone().unwrap_or_default()),
            );
        }
    }
}

/// Refuses an edit of a member's options after which `version` would reject a value that it accepts today. For example, the
/// list of ciphers must fit HTTP/2 only once clients connect with TLS.
pub fn check_edit(
    member: &SurveyedMember<'_>,
    after: &MemberFacts,
    version: &Version,
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    let Some(before) = member.facts().map(settings::at_start) else { return };
    let is_enforced =
        |rule: &&ConfigRule| rule.effect == Effect::Exits && rule.looks_at.covers(after.config_file.is_some());
    for rule in knowledge.config_rules(version).filter(is_enforced) {
        if !describe_wrong_values(rule, &before, member).is_empty() {
            continue;
        }
        for broken in describe_wrong_values(rule, after, member) {
            let fix = rule.fact.fix.as_deref().unwrap_or("Correct it.");
            let fix = format!("{fix} Apply that first, without the other changes of this member");
            let problem = Problem::observed(broken).expected(rule.fact.what.clone()).fix(fix);
            findings.fact(&rule.fact).member(member.view).refuse(problem);
        }
    }
}

pub(super) fn is_in_file(option: &OptionFact) -> bool {
    matches!(option.source, OptionSource::ConfigFile { .. })
}

/// Returns the member's version at the start of the rung.
pub(in crate::plan) fn current_version<'a>(member: &SurveyedMember<'a>, path: &'a Transition) -> &'a Version {
    version_of(member).unwrap_or(&path.from)
}

pub fn describe_source(option: &OptionFact, member: &SurveyedMember<'_>) -> String {
    match &option.source {
        OptionSource::Argument => "as an argument".to_owned(),
        OptionSource::Environment => "in its environment".to_owned(),
        OptionSource::ConfigFile { key, .. } => {
            let file = member.facts().and_then(|facts| facts.config_file.as_deref()).unwrap_or("its config file");
            format!("as {key} in {file}")
        }
    }
}

fn report(
    check: OptionCheck<'_>,
    rule: &ConfigRule,
    broken: &str,
    is_declared: bool,
    facts: &MemberFacts,
    findings: &mut Findings,
) {
    const IN_THE_SPEC: &str = "correct it in the spec's `settings`; no member runs with that value yet";
    let OptionCheck { path, member, .. } = check;
    let fact = &rule.fact;
    let instead = match &rule.rule {
        ConfigRuleKind::FeatureGatesKnown { gates } => {
            facts.option(FEATURE_GATES).map(|set| unknown_gates_hint(set, gates))
        }
        _ => None,
    };
    match rule.effect {
        Effect::Exits | Effect::RefusesConnections => findings.fact(fact).member(member.view).refuse(
            Problem::observed(broken)
                .expected(match rule.versions.since(&path.to) {
                    Some(since) if !rule.versions.is_all() => format!("since {since}: {}", fact.what),
                    _ => fact.what.clone(),
                })
                .fix(match (&fact.fix, instead) {
                    // The other option of the conflict may be one that the spec does not declare.
                    (Some(fix), _) if is_declared && !rule.when.is_empty() => format!("{IN_THE_SPEC}. {fix}"),
                    _ if is_declared => IN_THE_SPEC.to_owned(),
                    (_, Some(instead)) => instead,
                    (Some(fix), None) => fix.clone(),
                    (None, None) => "change it while the member still runs its current version".to_owned(),
                }),
        ),
        // A rule that also applies to the running version is not introduced by this rung.
        Effect::TakesAnother | Effect::Warns if !rule.versions.contains(&path.from) => {
            findings.fact(fact).member(member.view).warn(format!("{broken}. {}", fact.what));
        }
        Effect::TakesAnother if is_declared => {
            let problem = Problem::observed(format!("{broken}. {}", fact.what));
            findings.fact(fact).member(member.view).warn(problem.fix(fact.fix.clone().unwrap_or_default()));
        }
        Effect::TakesAnother | Effect::Warns => {}
        // The quota of an existing member is compared with its database (`quota.rs`).
        Effect::RejectsWrites => {}
    }
}

/// Returns the hint for feature gates that the target version does not recognize.
fn unknown_gates_hint(set: &OptionFact, known: &[String]) -> String {
    let remaining: Vec<String> = gates(&set.value)
        .filter(|(gate, _)| known.iter().any(|known| known == gate))
        .map(|(gate, value)| format!("{gate}={value}"))
        .collect();
    let write = match remaining.as_slice() {
        [] => format!("remove {FEATURE_GATES}"),
        remaining => format!("write {FEATURE_GATES}={} instead", remaining.join(",")),
    };
    format!("{write}, restart the member on its current version, then plan again")
}

/// Returns one sentence for each violation of `rule` in the member's configuration.
fn violations(check: OptionCheck<'_>, rule: &ConfigRule, facts: &MemberFacts) -> Vec<String> {
    let OptionCheck { cluster, path, knowledge, member } = check;
    if !rule.looks_at.covers(facts.config_file.is_some()) {
        return Vec::new();
    }
    let name = &member.view.name;
    let value = |option: &str| facts.option(option).map(|set| set.value.as_str());
    match &rule.rule {
        ConfigRuleKind::SetInOnePlace {} => set_twice(facts)
            .into_iter()
            .map(|option| format!("{option} is set both as an argument and in the environment of {name}"))
            .collect(),
        ConfigRuleKind::ConfigKeyType { keys, yaml_type } => config_types(facts, keys, *yaml_type)
            .map(|(key, actual)| describe_wrong_type(key, actual, member))
            .collect(),
        ConfigRuleKind::ConfigKeysHaveValues { keys } => config_keys::without_value(facts, keys)
            .map(|key| format!("{key} has no value in the config file of {name}"))
            .collect(),
        ConfigRuleKind::OffInConfigFile { .. } => option_turned_off(rule, facts, &path.from)
            .map(|option| {
                format!("the config file of {name} does not set {option}, which is on by default in {}", path.from)
            })
            .into_iter()
            .collect(),
        ConfigRuleKind::DataDirMode { mode } => {
            let actual = facts.data_dir.mode.trim_start_matches('0');
            let wrong = facts.data_dir.has_member && actual != mode.trim_start_matches('0');
            wrong.then(|| format!("{} has mode {}", facts.data_dir.path, facts.data_dir.mode)).into_iter().collect()
        }
        ConfigRuleKind::PeerCertificatesNameHosts { unless } => {
            if is_on(unless, facts, &path.to, knowledge) {
                Vec::new()
            } else {
                peer_certificate(cluster, member, facts)
            }
        }
        ConfigRuleKind::CertificatesHaveNames {} => facts
            .certificates
            .iter()
            .filter(|certificate| certificate.problem.is_none() && !certificate.option.contains("ca"))
            // Only server certificates need a name.
            .filter(|certificate| !certificate.option.contains("client"))
            .filter(|certificate| certificate.dns_names.is_empty() && certificate.ip_addresses.is_empty())
            .map(|certificate| format!("{} ({}) has no subject alternative name", certificate.path, certificate.option))
            .collect(),
        ConfigRuleKind::OneNameOfARenamedOption {} => replaced(facts, knowledge)
            .filter_map(|(option, by)| match by {
                Replacement::Renamed { to } => {
                    // In a config file, a key counts even without a value.
                    let is_set = |set: &OptionFact| set.name == *to && (set.effective || is_in_file(set));
                    facts.options.iter().any(is_set).then(|| format!("{option} and {to} are both set on {name}"))
                }
                _ => None,
            })
            .collect(),
        ConfigRuleKind::OptionOrItsFeatureGate {} => replaced(facts, knowledge)
            .filter_map(|(option, by)| match by {
                // etcd searches the text, so it also takes LeaseCheckpointPersist for LeaseCheckpoint.
                Replacement::FeatureGate { gate } => gates(value(FEATURE_GATES).unwrap_or_default())
                    .find(|(set, _)| set.contains(gate.as_str()))
                    .map(|(set, _)| format!("{option} and its feature gate {set} are both set on {name}")),
                _ => None,
            })
            .collect(),
        // These are reported for each option, with its location (`dropped_options.rs`).
        ConfigRuleKind::UnknownConfigKeys {}
        | ConfigRuleKind::ConfigKeysGuard { .. }
        | ConfigRuleKind::UnknownEnvironment {} => Vec::new(),
        _ => describe_wrong_values(rule, facts, member),
    }
}

fn describe_wrong_values(rule: &ConfigRule, facts: &MemberFacts, member: &SurveyedMember<'_>) -> Vec<String> {
    let describe = |WrongValue { option, why, .. }: WrongValue<'_>| {
        let subject = match facts.option(option) {
            Some(set) => format!("{option} is \"{}\", set {}", set.value, describe_source(set, member)),
            None => format!("{option} is not set on {}", member.view.name),
        };
        match why {
            Some(why) => format!("{subject}: {why}"),
            None => subject,
        }
    };
    let wrong = wrong_values(rule, |option| facts.option(option).map(|set| set.value.as_str()));
    wrong.into_iter().map(describe).collect()
}

/// Returns whether version `to` reads `switch` as true, under any name that it recognizes.
fn is_on(switch: &str, facts: &MemberFacts, to: &Version, knowledge: &Knowledge) -> bool {
    let Some(flag) = knowledge.flag(switch) else { return false };
    let renamed = match &flag.replacement {
        Some(Replacement::Renamed { to }) => knowledge.flag(to),
        _ => None,
    };
    std::iter::once(flag).chain(renamed).filter(|flag| flag.versions.contains(to)).any(|flag| {
        facts
            .option(&flag.name)
            .is_some_and(|set| set.value == "true" && (!is_in_file(set) || flag.is_read_from_config(to)))
    })
}

/// Returns the member's options that have a replacement in a later version.
fn replaced<'f>(facts: &'f MemberFacts, knowledge: &'f Knowledge) -> impl Iterator<Item = (&'f str, &'f Replacement)> {
    let by = |name: &str| knowledge.flag(name)?.replacement.as_ref();
    facts.options.iter().filter_map(move |option| Some((option.name.as_str(), by(&option.name)?)))
}

fn set_twice(facts: &MemberFacts) -> Vec<String> {
    let from = |source: fn(&OptionSource) -> bool| -> BTreeSet<&str> {
        facts.options.iter().filter(|option| source(&option.source)).map(|option| option.name.as_str()).collect()
    };
    let environment = from(|source| matches!(source, OptionSource::Environment));
    if environment.is_empty() {
        return Vec::new();
    }
    let arguments = from(|source| matches!(source, OptionSource::Argument));
    arguments.intersection(&environment).map(|&name| name.to_owned()).collect()
}

fn describe_wrong_type(key: &str, actual: &str, member: &SurveyedMember<'_>) -> String {
    format!("{key} in the config file of {member} has type {actual}")
}

fn config_types<'f>(
    facts: &'f MemberFacts,
    keys: &'f [String],
    wanted: YamlType,
) -> impl Iterator<Item = (&'f str, &'f str)> {
    facts.options.iter().filter_map(move |option| match &option.source {
        OptionSource::ConfigFile { key, yaml_type } if keys.contains(key) && !wanted.takes(yaml_type) => {
            Some((key.as_str(), yaml_type.as_str()))
        }
        _ => None,
    })
}

/// The options that make a member require certificates from its peers. Without one of them, no peer presents a
/// certificate.
const PEER_AUTH_OPTIONS: [&str; 2] = ["peer-client-cert-auth", "peer-ca-file"];

/// Checks that a member's peer certificate names the address that it connects from, or a DNS name that resolves to it.
fn peer_certificate(cluster: &Cluster, member: &SurveyedMember<'_>, facts: &MemberFacts) -> Vec<String> {
    let is_enabled = |name: &&str| facts.option(name).is_some_and(|set| !set.value.is_empty() && set.value != "false");
    let Some(certificate) = peer_identity::shown_to_peers(&facts.certificates) else {
        return Vec::new();
    };
    if !PEER_AUTH_OPTIONS.iter().any(is_enabled) {
        return Vec::new();
    }
    let name = &member.view.name;
    let declared = cluster.present_member(name).map_or("", |found| &found.address);
    let Some(address) = peer_identity::peer_address(member.etcd(), declared) else { return Vec::new() };
    // etcd does not check a certificate that has no names.
    let nameless = certificate.ip_addresses.is_empty() && certificate.dns_names.is_empty();
    if certificate.problem.is_some() || nameless || peer_identity::names_address(certificate, address) {
        return Vec::new();
    }
    let named = certificate.ip_addresses.iter().chain(&certificate.dns_names).map(String::as_str).collect::<Vec<_>>();
    let named = named.join(", ");
    let path = &certificate.path;
    if certificate.dns_names.is_empty() {
        return vec![format!("{path} names [{named}], but {name} connects to its peers from {address}")];
    }
    if certificate.not_found_by.is_empty() {
        return Vec::new();
    }
    let resolvers = names_with_verb(&certificate.not_found_by, "resolves", "resolve");
    vec![format!(
        "{path} names [{named}], but {resolvers} none of these names to {address}, from which {name} connects to its \
         peers"
    )]
}

/// Finds options that a running member has been given since its start, and with which its own version would exit.
pub(crate) fn fatal_at_next_start(
    cluster: &Cluster,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
) -> Vec<Refusal> {
    let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else { return Vec::new() };
    if facts.next_start.is_none() && !facts.restart.config_is_newer {
        return Vec::new();
    }
    let version = &etcd.server_version;
    let restart = Transition::restart(version, [member.view.name.clone()].into());
    let mut findings = Findings::default();
    check_member(OptionCheck { cluster, path: &restart, knowledge, member }, None, &mut findings);
    let exits = |refusal: &Refusal| {
        let mut rules = knowledge.config_rules(version);
        refusal.is(PlanRule::OptionRemoved)
            || rules.any(|rule| rule.effect == Effect::Exits && refusal.rule == RuleId::from(&rule.fact))
    };
    findings.refusals.into_iter().filter(exits).collect()
}
