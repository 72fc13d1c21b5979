//! Copies the unit, script or Compose file of a member in a container, for a new member on another host.

use super::changes::MemberChange;
use super::copy::storable_copy;
use super::copy::{MAX_BYTES, Obstacle, adapt_other_lines, changed_options};
use super::derive::{Model, replace_word};
use crate::erased::Order as _;
use crate::facts::inventory::ContainerFacts;
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::formats::definition;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::CreateAction;
use crate::plan::preconditions::preparation::settings::at_start;
use crate::plan::rules::PlanRule;
use crate::settings::{RequiredOptions, rewrite};
use crate::site::moves::MOUNT_DROP_IN_PREFIX;
use crate::site::{CopiedFile, CopiedService, CreateSpec};
use crate::spec::model::{Member, Runtime};
use crate::units::Problem;

/// The options in which members differ. The others are in the copied files, with the container's paths.
const OWN_OPTIONS: [&str; 7] = [
    "name",
    "listen-client-urls",
    "advertise-client-urls",
    "listen-peer-urls",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
];

fn refuse(change: &MemberChange<'_>, why: &str, findings: &mut Findings) {
    findings.rule(PlanRule::ContainerMembership).member(change.member.view).refuse(
        Problem::observed(format!("{} has no container yet, and {why}", change.name()))
            .expected("a new member's container must exist, or be a copy of one on another host")
            .fix(
                "define its container with its own name, URLs and volume, and create it without starting it \
                 (`docker create` or `docker compose create SERVICE`); then apply again",
            ),
    );
}

/// Refuses a new member whose container cannot be a copy.
pub(super) fn can_create(input: &Input<'_>, change: &MemberChange<'_>, findings: &mut Findings) -> bool {
    let Runtime::Container(runtime) = &input.cluster.runtime else { return true };
    if input.cluster.runtime.is_managed() {
        return true;
    }
    let shares_host =
        |other: &Member| other.name != change.declared.name && other.connection == change.declared.connection;
    let why = match &runtime.name {
        Some(_) => "a container without a unit or Compose file has no files to copy",
        None if input.cluster.members.iter().any(shares_host) => "quorate does not add a service next to other members",
        None if change.member.host().is_some_and(|host| !host.launch.files.is_empty()) => {
            "its files give it no data directory on a volume"
        }
        None => return true,
    };
    refuse(change, why, findings);
    false
}

pub(super) fn copy_files(
    input: &Input<'_>,
    change: &MemberChange<'_>,
    action: &mut CreateAction,
    findings: &mut Findings,
) {
    let survey = Survey::from_inventory(input.inventory);
    let Some(model) = Model::find(input.cluster, &survey, change.declared) else { return };
    let name = change.name();
    let from = &model.declared.name;
    let files = survey.member(from).and_then(SurveyedMember::host).map_or(&[][..], |host| &host.launch.files);
    match copy(&model, files, change.declared, &action.spec, input) {
        Ok(copied) => {
            findings.pass(PlanRule::MemberFiles, format!("{name} gets the files that start the container of {from}"));
            action.binary_path.clone_from(&model.facts.binary.path);
            action.spec.copied = Some(copied);
        }
        Err(obstacle) => refuse(change, &format!("the files of {from} cannot be copied, because {obstacle}"), findings),
    }
}

fn copy(
    model: &Model<'_>,
    files: &[SettingsFile],
    new: &Member,
    spec: &CreateSpec,
    input: &Input<'_>,
) -> Result<CopiedService, Obstacle> {
    let facts = &*at_start(model.facts);
    if facts.started_by_other {
        return Err(Obstacle::Wrapper);
    }
    let container = facts.container.as_ref().ok_or(Obstacle::Wrapper)?;
    let mut declared = changed_options(facts, spec);
    declared.retain(|option, _| OWN_OPTIONS.contains(&option.as_str()));
    if container.ports.is_some() {
        declared.retain(|option, _| !option.starts_with("listen-"));
    }
    let fixed = |option: &str, why: &str| Obstacle::Fixed { option: option.to_owned(), why: why.to_owned() };
    if spec.advertise_peer_urls.iter().any(|url| container.hides(url)) {
        return Err(fixed("the peer port", "the container does not publish it"));
    }
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let rewritten = rewrite(facts, (Some(model.version), &spec.version), &wanted, input.knowledge);
    if let Some(unfit) = rewritten.unfit.first() {
        return Err(fixed(&unfit.option, &unfit.why));
    }
    let config_files: Vec<_> = facts.files.iter().filter(|file| file.kind == SettingsKind::ConfigFile).collect();
    if files.is_empty() || facts.config_file.is_some() == config_files.is_empty() {
        return Err(Obstacle::Unread);
    }
    let old_dir = &facts.data_dir.path;
    let new_dir = spec.data_dir.as_ref().unwrap_or(&facts.data_dir.path);
    let mut copies = Vec::new();
    for file in files.iter().filter(|file| !file.path.contains(MOUNT_DROP_IN_PREFIX)).chain(config_files) {
        let mut text = file.text.clone();
        for edit in rewritten.change.iter().flat_map(|change| &change.files).filter(|edit| edit.path == file.path) {
            text = if edit.kind.names_image() { definition::edited(&text, edit) } else { edit.apply(&text) }
                .ok_or(Obstacle::Changed)?;
        }
        let text = adapt_other_lines(model, new, &SettingsFile { text, ..file.clone() });
        copies.push(CopiedFile { path: file.path.clone(), text: replace_word(&text, old_dir, new_dir) });
    }
    copies.order_by_key(|copy| copy.path != facts.binary.path);
    let mentions = |word: &str| copies.iter().any(|copy| replace_word(&copy.text, word, "") != copy.text);
    if new_dir != old_dir && !mentions(new_dir) {
        return Err(fixed("the data directory", &format!("they do not name {old_dir}")));
    }
    let name = container.name.as_ref().map(|name| if mentions(name) { name.clone() } else { model.substitute(name) });
    for copy in &mut copies {
        copy.text = storable_copy(&copy.text, facts, spec).ok_or(Obstacle::Unread)?;
    }
    if copies.iter().map(|copy| copy.text.len()).sum::<usize>() > MAX_BYTES {
        return Err(Obstacle::TooLarge);
    }

    let container = Some(ContainerFacts { name, ..container.clone() });
    Ok(CopiedService { from: model.declared.name.clone(), unit: String::new(), files: copies, container })
}
