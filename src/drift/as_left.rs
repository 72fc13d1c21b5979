//! What members were started with when somebody last approved of it: at the end of a run, by an `apply` with nothing to do, or at the
//! first look of all. A spec declares few options, and nothing of an adopted unit: what else is changed by hand is told by this.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::drift::Input;
use crate::drift::judge::{Judged, Words, one};
use crate::knowledge::Knowledge;
use crate::observe::inventory::{Inventory, MemberFacts, OptionSource};
use crate::plan::survey::{Survey, Surveyed};
use crate::units::whole_second;
use crate::units::{MemberName, Sha256, Version};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AsLeft {
    members: BTreeMap<MemberName, StartedWith>,
    /// The newest run when somebody approved: whatever that one has changed is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    after_run: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StartedWith {
    /// RFC 3339, UTC.
    pub(super) seen_at: String,
    /// Of the unit file and its drop-ins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unit_sha256: Option<Sha256>,
    /// Options that etcd knows, and their values.
    options: BTreeMap<String, String>,
    /// The environment of the process could not be read, so `options` lacks what is set there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    environment_unread: bool,
    /// What it ran, and the digest of that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    binary: Option<(Version, Sha256)>,
    /// Where its peers reach it, by the cluster's list of members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    peer_urls: Vec<String>,
}

impl StartedWith {
    /// Of one that answers: of another, half of it is not known.
    fn of(member: &Surveyed<'_>, seen_at: &str, knowledge: &Knowledge) -> Option<Self> {
        let (facts, etcd) = (member.facts()?, member.etcd()?);
        let service = member.host()?.service();
        Some(Self {
            seen_at: seen_at.to_owned(),
            unit_sha256: service.and_then(|service| service.definition_sha256()),
            options: options_of(facts, knowledge),
            environment_unread: facts.environment_unread && facts.config_file.is_none(),
            binary: member.running_sha256().map(|sha256| (etcd.server_version.clone(), sha256)),
            peer_urls: peer_urls(member),
        })
    }

    fn is_same(&self, other: &Self) -> bool {
        let without_moment = |one: &Self| Self { seen_at: String::new(), ..one.clone() };
        without_moment(self) == without_moment(other)
    }
}

fn options_of(facts: &MemberFacts, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let is_known = |name: &str| knowledge.flag(name).is_some() && !facts.is_guessed(name);
    let options = facts.options.iter().filter(|option| option.effective && is_known(&option.name));
    options.map(|option| (option.name.clone(), option.value.clone())).collect()
}

fn peer_urls(member: &Surveyed<'_>) -> Vec<String> {
    let listed = member.etcd().and_then(|etcd| etcd.members.iter().find(|listed| listed.id == etcd.member_id));
    let mut urls = listed.map(|listed| listed.peer_urls.clone()).unwrap_or_default();
    urls.sort();
    urls
}

impl AsLeft {
    /// What is seen now, and for members that cannot be seen what was known before.
    #[must_use]
    pub fn renewed(&self, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let survey = Survey::of(inventory);
        let seen = survey.members.iter().filter_map(|member| {
            let now = StartedWith::of(member, &inventory.taken_at, knowledge)?;
            // The moment is that of the first look at it.
            let before = self.members.get(&member.view.name).filter(|before| before.is_same(&now));
            Some((member.view.name.clone(), before.cloned().unwrap_or(now)))
        });
        let mut members = self.members.clone();
        members.extend(seen);
        Self { members, after_run: self.after_run.clone() }
    }

    /// The same, after this run.
    #[must_use]
    pub fn after(self, run: Option<String>) -> Self {
        Self { after_run: run.or(self.after_run), ..self }
    }

    /// Whether somebody has approved of what this run left.
    #[must_use]
    pub fn knows_of(&self, run: &str) -> bool {
        self.after_run.as_deref() == Some(run)
    }

    /// The same, but what is known stays: nobody has approved of what is there now.
    #[must_use]
    pub fn with_new_members(&self, inventory: &Inventory, knowledge: &Knowledge) -> Self {
        let mut next = Self::default().renewed(inventory, knowledge);
        next.members.extend(self.members.clone());
        next.after_run.clone_from(&self.after_run);
        next
    }

    /// Members that are started otherwise than it was known.
    pub fn changed<'a>(&'a self, next: &'a Self) -> impl Iterator<Item = &'a MemberName> {
        let differs = |(name, before): (&'a MemberName, &StartedWith)| {
            next.members.get(name).is_some_and(|now| !now.is_same(before)).then_some(name)
        };
        self.members.iter().filter_map(differs)
    }
}

pub(super) const HOW: &str = "put it back as it was; or, if it is meant, `quorate apply` takes it as it is";

pub(super) fn known<'a>(input: &'a Input<'_>, member: &Surveyed<'_>) -> Result<&'a StartedWith, String> {
    let as_left = input.memory.as_left.as_ref().and_then(|as_left| as_left.members.get(&member.view.name));
    as_left.ok_or_else(|| "no look before this one is remembered".to_owned())
}

/// What it runs, by the digest: another build of the same version.
pub fn binary(input: &Input<'_>, member: &Surveyed<'_>) -> Option<Vec<Words>> {
    let before = known(input, member).ok()?;
    let (version, then) = before.binary.as_ref()?;
    let now = member.running_sha256().filter(|_| member.etcd().is_some_and(|etcd| etcd.server_version == *version))?;
    let declared = || format!("etcd {version} as it was on {}, sha256 {}", whole_second(&before.seen_at), then.short());
    let found = (*then != now).then(|| Words::new(declared(), format!("the process runs sha256 {}", now.short())));
    Some(found.into_iter().collect())
}

pub fn at_peer_urls(input: &Input<'_>, member: &Surveyed<'_>) -> Judged {
    let before = known(input, member)?;
    let now = peer_urls(member);
    if before.peer_urls.is_empty() || now.is_empty() {
        return Err("where its peers reach it is not known".to_owned());
    }
    one((before.peer_urls != now).then(|| {
        let declared = format!("{}, as on {}", before.peer_urls.join(", "), whole_second(&before.seen_at));
        Words::new(declared, now.join(", "))
    }))
}

/// Those that the spec declares are held against that.
pub fn options(input: &Input<'_>, member: &Surveyed<'_>, facts: &MemberFacts) -> Judged {
    let before = known(input, member)?;
    let now = options_of(facts, input.knowledge);
    let names: BTreeSet<&String> = before.options.keys().chain(now.keys()).collect();
    let was_unread = |name: &str| {
        before.environment_unread
            && !before.options.contains_key(name)
            && facts.option(name).is_some_and(|option| option.source == OptionSource::Environment)
    };
    let is_comparable = |name: &str| !facts.is_guessed(name) && !was_unread(name);
    let free = names.into_iter().filter(|name| !input.cluster.settings.contains_key(*name) && is_comparable(name));
    let told = |name: &str, value: Option<&String>| match value {
        Some(value) => format!("{name} = \"{value}\""),
        None => format!("{name} is not set"),
    };
    let differing = free.filter(|name| before.options.get(*name) != now.get(*name)).map(|name| {
        let declared = format!("{}, as on {}", told(name, before.options.get(name)), whole_second(&before.seen_at));
        Words::new(declared, told(name, now.get(name))).about(name).todo(HOW)
    });
    Ok(differing.collect())
}
