//! Edits a member's files to take back manual changes.

use std::collections::BTreeMap;

use super::{FEATURE_GATES, RequiredOptions, Rewrite, rewrite};
use crate::erased::CollectMap as _;
use crate::facts::inventory::{HostFacts, MemberFacts, OptionSource};
use crate::facts::redaction::is_redacted;
use crate::facts::reverts::{DefinitionSource, Reverts};
use crate::facts::settings::{FileEdit, SettingsChange, SettingsFile, SettingsKind};
use crate::formats::options::Sources;
use crate::knowledge::Knowledge;
use crate::site::{CreateSpec, UnitTemplate, container_mounts, layout, member_args};
use crate::spec::model::Cluster;
use crate::units::{MemberName, Version, option_variable};

/// etcd reads it only as a variable.
pub(crate) const ARCH_OPTION: &str = "unsupported-arch";

/// The directories with the drop-ins that an administrator has made for one unit.
const DROP_IN_ROOTS: [&str; 4] =
    ["/etc/systemd/system", "/run/systemd/system", "/etc/systemd/system.control", "/run/systemd/system.control"];

/// A member at the version that it runs.
#[derive(Clone, Copy)]
pub(crate) struct Reverter<'a> {
    pub cluster: &'a Cluster,
    pub name: &'a MemberName,
    pub host: &'a HostFacts,
    pub version: &'a Version,
    pub knowledge: &'a Knowledge,
}

impl Reverter<'_> {
    /// Returns the facts of the next start once the files have these reverts. One that cannot be made is left out.
    pub fn apply(&self, facts: &MemberFacts, reverts: &Reverts) -> MemberFacts {
        let restored = reverts.definition.as_ref().and_then(|source| self.restore_definition(facts, source));
        self.set_options(restored.as_ref().unwrap_or(facts), &reverts.options).after
    }

    pub fn set_options(&self, facts: &MemberFacts, options: &BTreeMap<String, String>) -> Rewrite {
        let set = |facts: &MemberFacts, declared| {
            let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
            rewrite(facts, (Some(self.version), self.version), &wanted, self.knowledge)
        };
        if !options.contains_key(FEATURE_GATES) {
            return set(facts, options.clone());
        }
        // A new value would be merged with the gates that were added by hand.
        let cleared = set(facts, BTreeMap::from([(FEATURE_GATES.to_owned(), String::new())]));
        let mut rewritten = set(&cleared.after, options.clone());
        rewritten.unfit.extend(cleared.unfit);
        rewritten
    }

    /// Writes the unit or the manifest from its template, with the options that the member has, and drops the drop-ins that
    /// quorate has not written. Returns `None` if the member might not start from the result: it has another binary or account
    /// than the template gives it, a config file, other mounts, or a value that is hidden.
    pub fn restore_definition(&self, facts: &MemberFacts, source: &DefinitionSource) -> Option<MemberFacts> {
        let is_definition = |file: &&SettingsFile| {
            matches!(file.kind, SettingsKind::Unit | SettingsKind::ContainerUnit | SettingsKind::Manifest)
        };
        let main = facts.files.iter().find(is_definition)?;
        let spec = self.as_created(facts, source, main)?;
        let has_own_place = match &facts.container {
            None => {
                let account = self.host.vitals.account.as_deref();
                spec.locate().ok()?.binary == facts.binary.path && spec.runtime.service_account() == account
            }
            Some(container) => {
                let wanted = container_mounts(&spec).ok()?;
                container.mounts.len() == wanted.len()
                    && container
                        .mounts
                        .iter()
                        .all(|mount| mount.host == mount.inner && wanted.contains_key(&mount.host))
            }
        };
        let text = layout(&spec.runtime).definition(&spec)?.ok()?;
        if !has_own_place || facts.config_file.is_some() || facts.started_by_other || is_redacted(&text) {
            return None;
        }

        // The options of the environment files are arguments now.
        let stays = |file: &&SettingsFile| file.kind == SettingsKind::Unit && !self.is_added_drop_in(&file.path);
        let drop_ins = facts.files.iter().filter(|file| file.path != main.path).filter(stays).cloned();
        let files = std::iter::once(SettingsFile { text, ..main.clone() }).chain(drop_ins).collect();
        let args = member_args(&spec).ok()?;
        let environment = Vec::from_iter(spec.environment);
        let options = Sources { args: args.clone(), environment }.options(None, self.knowledge);
        Some(MemberFacts { files, args, options, next_start: None, ..facts.clone() })
    }

    /// Drop-ins that apply to every service belong to the distribution.
    pub fn is_added_drop_in(&self, path: &str) -> bool {
        let Some((directory, name)) = path.rsplit_once('/') else { return false };
        let Some(unit) = &self.host.unit else { return false };
        !name.starts_with("quorate-") && DROP_IN_ROOTS.iter().any(|root| directory == format!("{root}/{}.d", unit.name))
    }

    /// Describes the member as if it were created with the options that it has.
    fn as_created(&self, facts: &MemberFacts, source: &DefinitionSource, main: &SettingsFile) -> Option<CreateSpec> {
        let is_read = |name: &str, source: &OptionSource| {
            *source == OptionSource::Argument || self.knowledge.has_flag(name, self.version)
        };
        let effective = facts.options.iter().filter(|option| option.effective && is_read(&option.name, &option.source));
        let mut settings = effective.map(|option| (option.name.clone(), option.value.clone())).collect_map();
        let mut take = |name: &str| settings.remove(name);
        let peer = |entry: &str| {
            let (name, url) = entry.split_once('=')?;
            Some((name.parse().ok()?, url.to_owned()))
        };
        let arch = facts.option(ARCH_OPTION).map(|arch| (option_variable(ARCH_OPTION), arch.value.clone()));
        Some(CreateSpec {
            name: take("name")?.parse().ok().filter(|name| name == self.name)?,
            runtime: self.cluster.runtime_of(self.name),
            version: self.version.clone(),
            data_dir: Some(take("data-dir")?),
            listen_client_urls: vec![take("listen-client-urls")?],
            advertise_client_urls: vec![take("advertise-client-urls")?],
            listen_peer_urls: vec![take("listen-peer-urls")?],
            advertise_peer_urls: vec![take("initial-advertise-peer-urls")?],
            initial_cluster: take("initial-cluster")?.split(',').map(peer).collect::<Option<_>>()?,
            token: take("initial-cluster-token")?,
            joins: take("initial-cluster-state")? == "existing",
            environment: arch.into_iter().collect_map(),
            // A unit that was created for an old version keeps its type through upgrades.
            tells_ready: !main.text.lines().any(|line| line == "Type=simple"),
            unit_template: match source {
                DefinitionSource::BuiltIn => None,
                DefinitionSource::Template(text) => Some(UnitTemplate { name: main.path.clone(), text: text.clone() }),
            },
            copied: None,
            settings,
        })
    }
}

/// Returns the change from a member's files to those of `after`, or `None` if they are the same. The error says why the
/// edit is not allowed.
pub(crate) fn change_between(before: &MemberFacts, after: &MemberFacts) -> Result<Option<SettingsChange>, String> {
    let as_drop_in = |file: &SettingsFile, text: &str| SettingsFile {
        path: file.path.clone(),
        kind: SettingsKind::DropIn,
        text: text.to_owned(),
    };
    let mut files = Vec::new();
    for old in &before.files {
        match after.files.iter().find(|new| new.path == old.path) {
            Some(new) => files.push(FileEdit::between(old, &new.text)?),
            None if old.kind == SettingsKind::Unit => files.push(FileEdit::between(&as_drop_in(old, &old.text), "")?),
            // An environment file that is no longer read may have other readers.
            None => {}
        }
    }
    for new in after.files.iter().filter(|new| before.files.iter().all(|old| old.path != new.path)) {
        files.push(FileEdit::between(&as_drop_in(new, ""), &new.text)?);
    }
    files.retain(|edit| edit.before != edit.after);
    Ok((!files.is_empty()).then(|| SettingsChange {
        files,
        args_before: before.args.clone(),
        args: after.args.clone(),
    }))
}
