//! Copies an adopted member's unit, drop-ins, environment files and config file for a new member.

use std::collections::BTreeMap;

use super::derive::{Model, replace_word};
use crate::erased::CollectMap as _;
use crate::facts::inventory::{MemberFacts, OptionSource};
use crate::facts::redaction::StorableText;
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::knowledge::Knowledge;
use crate::plan::preconditions::preparation::settings::at_start;
use crate::settings::{self, RequiredOptions};
use crate::site::moves::MOUNT_DROP_IN_PREFIX;
use crate::site::{CopiedFile, CopiedService, CreateSpec, member_args};
use crate::spec::model::Member;

const UNIT_DIR: &str = "/etc/systemd/system";

/// The maximum size of all files, because they are sent to the host as the arguments of one script.
pub(super) const MAX_BYTES: usize = 48 * 1024;

/// The unit settings that refer to programs, units or accounts that the new host may lack.
const DEPENDENCIES: [&str; 9] = [
    "ExecCondition",
    "ExecStartPre",
    "ExecStartPost",
    "ExecStop",
    "Requires",
    "Requisite",
    "BindsTo",
    "SupplementaryGroups",
    "LoadCredential",
];

/// Why a member's files cannot be copied.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("its unit starts etcd through a script")]
    Wrapper,
    #[error("its configuration has changed since it started")]
    Changed,
    #[error("it sets {0}, which a joining member must not have")]
    Bootstraps(String),
    #[error("one of them has a value that may be a secret, which a plan cannot store")]
    Unread,
    #[error("they are too large")]
    TooLarge,
    #[error("{option} cannot be changed in them: {why}")]
    Fixed { option: String, why: String },
}

/// Returns the model's files, edited so that they start the member that `spec` describes.
pub fn copy_service(
    model: &Model<'_>,
    new: &Member,
    spec: &CreateSpec,
    model_unit: &str,
    new_unit: &str,
    knowledge: &Knowledge,
) -> Result<CopiedService, Obstacle> {
    // A member that has rejoined still runs with the options of that start, which are in none of its files.
    let facts = &*at_start(model.facts);
    check_is_complete(model.facts)?;
    let declared = changed_options(facts, spec);
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let rewrite = settings::rewrite(&editable(facts), (Some(model.version), &spec.version), &wanted, knowledge);
    if let Some(unfit) = rewrite.unfit.first() {
        return Err(Obstacle::Fixed { option: unfit.option.clone(), why: unfit.why.clone() });
    }
    let is_set = |name: &str, value: &str| {
        settings::is_as_declared(name, settings::live(&rewrite.after, name, knowledge), value)
    };
    if let Some((option, _)) = wanted.declared.iter().find(|(name, value)| !is_set(name, value)) {
        return Err(Obstacle::Fixed { option: option.clone(), why: "the edit would have no effect".to_owned() });
    }

    let binary = spec.locate().map(|site| site.binary).unwrap_or_else(|_| facts.binary.path.clone());
    let adapted = |file: &SettingsFile| replace_word(&adapt_other_lines(model, new, file), &facts.binary.path, &binary);
    let (unit, rest) = rewrite.after.files.split_first().ok_or(Obstacle::Unread)?;
    let files = rest.iter().filter_map(|file| {
        let path = match file.kind {
            SettingsKind::Unit | SettingsKind::DropIn => drop_in_path(&file.path, model_unit, new_unit)?,
            _ => adapt_path(model, &file.path),
        };
        Some(CopiedFile { path, text: adapted(file) })
    });
    let mut copied = CopiedService {
        from: model.declared.name.clone(),
        unit: adapted(unit),
        files: files.collect(),
        container: None,
    };
    for text in copied.files.iter_mut().map(|file| &mut file.text).chain([&mut copied.unit]) {
        *text = storable_copy(text, &rewrite.after, spec).ok_or(Obstacle::Unread)?;
    }
    if copied.files.iter().map(|file| &file.text).chain([&copied.unit]).map(String::len).sum::<usize>() > MAX_BYTES {
        return Err(Obstacle::TooLarge);
    }
    Ok(copied)
}

/// Returns a copied file as the plan can store it, or `None` if it needs a value that may be a secret.
pub(super) fn storable_copy(text: &str, model: &MemberFacts, new: &CreateSpec) -> Option<String> {
    let of_new = new.advertise_peer_urls.iter().chain(&new.advertise_client_urls).map(String::as_str);
    let public: Vec<&str> = model.public_values().chain(of_new).chain([new.name.as_str()]).collect();
    match StorableText::of(text, &public) {
        StorableText::Complete(text) => Some(text),
        StorableText::Partial(_) | StorableText::Unusable => None,
    }
}

/// Returns the lines of the copied unit and its drop-ins that need something besides etcd on the new host.
pub fn dependencies(copied: &CopiedService) -> Vec<&str> {
    let drop_ins = copied.files.iter().filter(|file| file.path.starts_with(UNIT_DIR)).map(|file| &file.text);
    let lines = [&copied.unit].into_iter().chain(drop_ins).flat_map(|text| text.lines()).map(str::trim);
    let is_dependency = |line: &&str| {
        line.split_once('=').is_some_and(|(key, value)| DEPENDENCIES.contains(&key.trim()) && !value.is_empty())
    };
    lines.filter(is_dependency).collect()
}

/// Checks that the files that were read are all that the member needs to start as it runs now.
fn check_is_complete(facts: &MemberFacts) -> Result<(), Obstacle> {
    if facts.started_by_other {
        return Err(Obstacle::Wrapper);
    }
    if facts.changes_at_next_start().is_some() {
        return Err(Obstacle::Changed);
    }
    let mut set = facts.options.iter().filter(|option| option.effective && !matches!(&*option.value, "" | "false"));
    let bootstraps =
        |name: &str| matches!(name, "discovery" | "discovery-srv" | "discovery-token" | "force-new-cluster");
    if let Some(option) = set.clone().find(|option| bootstraps(&option.name)) {
        return Err(Obstacle::Bootstraps(option.name.clone()));
    }
    let of_kind = |kind| facts.files.iter().filter(move |file| file.kind == kind);
    let lines = |kind| of_kind(kind).flat_map(|file| file.text.lines()).map(str::trim);
    let assigns = |variable: &str| {
        let mut all = lines(SettingsKind::Unit).chain(lines(SettingsKind::Environment));
        all.any(|line| !line.starts_with(['#', ';']) && line.contains(&format!("{variable}=")))
    };
    let is_unassigned = set.any(|option| {
        let variable = crate::units::option_variable(&option.name);
        option.source == OptionSource::Environment && !assigns(&variable)
    });
    // systemd expands a variable in the command, so one from an unread file would leave its option empty.
    let words =
        lines(SettingsKind::Unit).filter(|line| !line.starts_with(['#', ';'])).flat_map(|line| line.split('$').skip(1));
    let mut used =
        words.filter_map(|rest| rest.trim_start_matches('{').split(|c: char| !c.is_alphanumeric() && c != '_').next());
    let environment_files = lines(SettingsKind::Unit).filter(|line| line.starts_with("EnvironmentFile=")).count();
    let read = of_kind(SettingsKind::Environment).count();
    let required = lines(SettingsKind::Unit).filter(|line| line.starts_with("EnvironmentFile=/")).count();
    let is_complete = facts.files.first().is_some_and(|file| file.kind == SettingsKind::Unit)
        && facts.config_file.is_some() == of_kind(SettingsKind::ConfigFile).next().is_some()
        && required <= read
        && !is_unassigned
        && (environment_files <= read || used.all(|name| matches!(name, "" | "MAINPID") || assigns(name)));
    if is_complete { Ok(()) } else { Err(Obstacle::Unread) }
}

/// Returns the facts with files that can be edited in place: the copy of a packaged unit is the host's own, and the name
/// is spelled out, because a specifier such as %H need not expand to the new member's name.
fn editable(facts: &MemberFacts) -> MemberFacts {
    let mut copy = facts.clone();
    let name = facts.option("name").map_or("", |option| option.value.as_str());
    for (index, file) in copy.files.iter_mut().enumerate().filter(|(_, file)| file.kind == SettingsKind::Unit) {
        if index == 0 {
            file.path = format!("{UNIT_DIR}/{}", file.path.rsplit('/').next().unwrap_or_default());
        }
        for prefix in ["ETCD_NAME=", "--name=", "--name "] {
            for specifier in ["%H", "%l", "%m", "%i", "%I"] {
                file.text = file.text.replace(&format!("{prefix}{specifier}"), &format!("{prefix}{name}"));
            }
        }
    }
    copy
}

/// Returns the options in which the new member differs from the model.
pub(super) fn changed_options(model: &MemberFacts, spec: &CreateSpec) -> BTreeMap<String, String> {
    let args = member_args(spec).unwrap_or_default();
    let all = args.iter().filter_map(|arg| arg.strip_prefix("--")?.split_once('='));
    let differs = |(name, value): &(&str, &str)| match model.option(name) {
        Some(option) => option.value != *value,
        // The token only matters when a cluster is created.
        None => *name != "initial-cluster-token",
    };
    all.filter(differs).map(|(name, value)| (name.to_owned(), value.to_owned())).collect_map()
}

/// Adapts the lines that mention the model but set no option that was changed, such as a description or the path of a
/// config file. A line that another member has too is kept.
pub(super) fn adapt_other_lines(model: &Model<'_>, new: &Member, file: &SettingsFile) -> String {
    let has = |facts: &MemberFacts, line: &str| facts.files.iter().any(|file| file.text.lines().any(|own| own == line));
    let adapt = |line: &str| match model.other {
        _ if !has(model.facts, line) => line.to_owned(),
        Some(other) if has(other, line) => line.to_owned(),
        Some(_) => model.substitute(line),
        // Without a member to compare with, a name such as `etcd` may mean anything.
        None => replace_word(line, &model.declared.address, &new.address),
    };
    file.text.split('\n').map(adapt).collect::<Vec<_>>().join("\n")
}

pub(super) fn adapt_path(model: &Model<'_>, path: &str) -> String {
    let is_shared = match model.other {
        Some(other) => other.files.iter().any(|file| file.path == path),
        // The unit either names the path, or builds it from a specifier such as %i.
        None => model.facts.files.iter().any(|file| file.text.contains(path)),
    };
    if is_shared { path.to_owned() } else { model.substitute(path) }
}

/// Returns where a drop-in goes, or `None` if it is temporary or applies to all of its host's services.
fn drop_in_path(path: &str, old_unit: &str, new_unit: &str) -> Option<String> {
    let (dir, name) = path.rsplit_once('/')?;
    let owner = dir.rsplit_once('/')?.1.strip_suffix(".d")?;
    let is_own = owner == old_unit || owner.contains('@');
    let is_of_host = path.starts_with("/run/") || name.starts_with(MOUNT_DROP_IN_PREFIX);
    (is_own && !is_of_host).then(|| format!("{UNIT_DIR}/{new_unit}.d/{name}"))
}
