//! Chooses where a member's missing files come from: its own record in a backup, the spec, or another member.

use super::Incomplete;
use crate::facts::inventory::{Inventory, Observed};
use crate::facts::missing_parts::MissingPart;
use crate::facts::redaction::is_redacted;
use crate::facts::setup::{FileContent, FileRole, MemberSetup};
use crate::facts::survey::Survey;
use crate::health::member_list;
use crate::health::missing_parts::can_be_derived;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::create;
use crate::plan::changes::membership::{derived_cluster, joining, paths};
use crate::plan::model::{CreateAction, FileSource};
use crate::plan::rules::PlanRule;
use crate::site::CopiedFile;
use crate::spec::model::{Cluster, Member};
use crate::units::{Fix, MemberName, Problem, fix, is_below, quorate};

pub(super) struct Files {
    pub source: FileSource,
    pub paths: Vec<String>,
    /// Empty if a backup has the files.
    pub texts: Vec<CopiedFile>,
}

pub(super) fn choose(
    input: &Input<'_>,
    incomplete: &Incomplete<'_>,
    recorded: Option<&MemberSetup>,
    findings: &mut Findings,
) -> Files {
    let cluster = input.cluster;
    let survey = Survey::from_inventory(input.inventory);
    let is_derived = |part: &&MissingPart| can_be_derived(cluster, &survey, part);
    // Its own files are better than copies of another member's.
    let prefers_record =
        |part: &&MissingPart| recorded.is_some() && part.has_options() && !cluster.runtime.is_managed();
    let from_record: Vec<&MissingPart> =
        incomplete.parts.iter().filter(|part| !is_derived(part) || prefers_record(part)).collect();
    if !from_record.is_empty() {
        let paths = recorded_paths(cluster, incomplete, &from_record, recorded, findings);
        return Files { source: FileSource::Backup, paths, texts: Vec::new() };
    }
    let none = Files { source: FileSource::Spec, paths: Vec::new(), texts: Vec::new() };
    if !incomplete.parts.iter().any(MissingPart::has_options) {
        return none;
    }
    derived_files(input, &survey, incomplete, findings).unwrap_or(none)
}

fn refuse(incomplete: &Incomplete<'_>, observed: String, fix: Fix, findings: &mut Findings) {
    let problem = Problem::observed(observed).expected("a member must have all its parts to start").fix(fix);
    findings.rule(PlanRule::MemberComplete).member(incomplete.member.view).refuse(problem);
}

/// Also returns the directories above those files, which may be all that protects them.
fn recorded_paths(
    cluster: &Cluster,
    incomplete: &Incomplete<'_>,
    parts: &[&MissingPart],
    recorded: Option<&MemberSetup>,
    findings: &mut Findings,
) -> Vec<String> {
    let name = incomplete.name();
    let is_at_address = |setup: &&MemberSetup| {
        cluster.members.iter().any(|member| member.name == *name && member.address == setup.address)
    };
    let files = recorded.filter(is_at_address).map_or(&[][..], |setup| &setup.files);
    let mut paths = Vec::new();
    for part in parts {
        let is_wanted = |role: FileRole, path: &String| match part {
            // Its drop-ins and options may have gone with it.
            MissingPart::Unit { .. } => role.configures(),
            MissingPart::Options { path: own } | MissingPart::TlsFile { path: own } => own == path,
            MissingPart::Account { .. } | MissingPart::Binary { .. } => false,
        };
        let wanted: Vec<_> = files.iter().filter(|file| is_wanted(file.role, &file.path)).collect();
        if wanted.iter().any(|file| file.content == FileContent::Sealed) {
            let observed = format!("{name} lacks {part}, and the backup's copy is encrypted");
            refuse(incomplete, observed, fix!("add -age-key=FILE"), findings);
        } else if wanted.iter().all(|file| file.content == FileContent::Omitted) {
            let observed = format!("{name} lacks {part}, and no backup has it");
            refuse(incomplete, observed, fix!("install it on that host again"), findings);
        }
        for file in wanted.into_iter().filter(|file| file.content != FileContent::Omitted) {
            if matches!(file.content, FileContent::Partial(_)) {
                let text = format!(
                    "{} lacks the variables that may be secret, because the backup is not encrypted",
                    file.path
                );
                findings.rule(PlanRule::BackupRebuilds).member(name).warn(text);
            }
            paths.push(file.path.clone());
        }
    }
    let directories = files.iter().filter(|file| file.role == FileRole::Directory).map(|file| &file.path);
    let above: Vec<String> = directories.filter(|dir| paths.iter().any(|path| is_below(path, dir))).cloned().collect();
    above.into_iter().chain(paths).collect()
}

/// Returns the files that the member would get if it joined today.
fn derived_files(
    input: &Input<'_>,
    survey: &Survey<'_>,
    incomplete: &Incomplete<'_>,
    findings: &mut Findings,
) -> Option<Files> {
    let name = incomplete.name();
    let declared = input.cluster.present_member(name)?;
    let by_hand =
        fix!("install it on that host again, or take it from a backup with ", quorate!("restore", "-missing-files"));
    let Some(action) = creation(input, survey, declared, incomplete, findings) else {
        refuse(incomplete, format!("no other member shows how {name} was set up"), by_hand, findings);
        return None;
    };
    let copied = action.spec.copied.as_ref();
    let available = copied.map_or(&[][..], |copied| &copied.files);
    let mut texts = Vec::new();
    for part in incomplete.parts {
        match part {
            MissingPart::Unit { name: unit } if !action.args.iter().any(|argument| is_redacted(argument)) => {
                texts.extend_from_slice(available);
                texts.push(CopiedFile { path: format!("/etc/systemd/system/{unit}"), text: action.unit_file.clone()? });
            }
            MissingPart::Options { path } if let Some(file) = available.iter().find(|file| file.path == *path) => {
                texts.push(file.clone());
            }
            MissingPart::Unit { .. } | MissingPart::Options { .. } => {
                let observed = format!("{name} lacks {part}, and that of another member cannot be copied");
                refuse(incomplete, observed, by_hand.clone(), findings);
            }
            MissingPart::Account { .. } | MissingPart::Binary { .. } | MissingPart::TlsFile { .. } => {}
        }
    }
    let source = copied.map_or(FileSource::Spec, |copied| FileSource::Member { name: copied.from.clone() });
    Some(Files { source, paths: texts.iter().map(|file| file.path.clone()).collect(), texts })
}

fn creation(
    input: &Input<'_>,
    survey: &Survey<'_>,
    declared: &Member,
    incomplete: &Incomplete<'_>,
    findings: &mut Findings,
) -> Option<CreateAction> {
    let whole = input.cluster;
    let as_new = without_member(input.inventory, &declared.name);
    let mut cluster = match derived_cluster(whole, &as_new, declared, input.knowledge) {
        Some(derived) => derived,
        None if whole.runtime.is_managed() => Cluster { members: vec![declared.clone()], ..whole.clone() },
        None => return None,
    };
    // The spec may be ahead of the version that runs.
    cluster.settings.retain(|option, _| input.knowledge.has_flag(option, &whole.version));
    let list = member_list::newest(survey);
    // It stays the member that it was, so the member list knows its URLs better than another member does.
    if let Some(entry) = list.and_then(|list| incomplete.member.entry_in(list)) {
        let own = cluster.members.first_mut()?;
        if !whole.runtime.is_managed() && own.peer_url.as_ref() != entry.peer_urls.first() {
            own.peer_url = entry.peer_urls.first().cloned();
        }
        if !whole.runtime.is_managed() && !entry.client_urls.iter().any(|url| own.client_url.as_ref() == Some(url)) {
            own.client_url = entry.client_urls.first().or(own.client_url.as_ref()).cloned();
        }
    }
    let inventory = as_new.only(|name| *name == declared.name);
    let peer_url_of = |member: &Member| {
        let entry = list.and_then(|list| survey.member(&member.name)?.entry_in(list));
        let url = entry.and_then(|entry| entry.peer_urls.first().cloned());
        (member.name.clone(), url.unwrap_or_else(|| whole.peer_url(member)))
    };
    let token = survey.members.iter().find_map(|member| member.facts()?.option("initial-cluster-token"));
    let alone = Input { cluster: &cluster, inventory: &inventory, ..*input };
    let mut action = create::actions(&alone, &Survey::from_inventory(&inventory), findings, |spec| {
        spec.initial_cluster = whole.members.iter().map(peer_url_of).collect();
        // If it ever loses its data too, it must not create a cluster.
        spec.joins = true;
        create::compaction::set_as_in(spec, &as_new, input.knowledge);
        if let Some(token) = token {
            spec.token.clone_from(&token.value);
        }
    })
    .pop()?;
    if !whole.runtime.is_managed() {
        joining::copy_files(input, declared, &mut action, findings);
        paths::explain(input, declared, findings);
    }
    Some(action)
}

/// What is left of the member says nothing about the files that it has lost, and is in the way of none.
fn without_member(inventory: &Inventory, name: &MemberName) -> Inventory {
    let mut inventory = inventory.clone();
    for view in inventory.members.iter_mut().filter(|view| view.name == *name) {
        if let Observed::Known(host) = &mut view.host {
            host.member = None;
            host.binary_without_member = None;
        }
    }
    inventory
}
