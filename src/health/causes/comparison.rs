//! Compares a member in trouble with the healthy members, and with its own last healthy observation.

use std::collections::BTreeSet;
use std::fmt;

use super::{DiagnosisInput, names};
use crate::erased::Order as _;
use crate::facts::profile::{DATA_DIR, DATABASE, Facet, Profile, WAL_DIR};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::units::MemberName;

const MAX_VALUE_CHARS: usize = 70;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Deviation {
    pub facet: Facet,
    pub name: String,
    /// `None` if it is not set.
    pub value: Option<String>,
    pub usual: Option<String>,
    /// The member itself had the usual value when it was last healthy.
    pub has_changed: bool,
    /// The healthy members, if they all have the usual value.
    pub peers: Vec<MemberName>,
}

/// Returns the profile of a member that serves and has a leader.
pub(crate) fn healthy_profile<'a>(survey: &Survey<'a>, member: &SurveyedMember<'a>) -> Option<&'a Profile> {
    let etcd = member.etcd()?;
    let is_healthy = etcd.leader.is_some() && etcd.unhealthy.is_none() && !survey.is_in_other_cluster(etcd);
    is_healthy.then_some(&member.host()?.vitals.profile)
}

/// What has changed comes first, because the member has worked with the rest.
pub(super) fn deviations(
    input: &DiagnosisInput<'_>,
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
) -> Vec<Deviation> {
    let Some(own) = member.host().map(|host| &host.vitals.profile) else { return Vec::new() };
    let past = input.history.healthy.get(&member.view.name);
    let others = survey.members.iter().filter(|other| other.view.name != member.view.name);
    let peers: Vec<_> = others.filter_map(|other| Some((other, healthy_profile(survey, other)?))).collect();
    let profiles = peers.iter().map(|(_, profile)| *profile).chain(past).chain([own]);
    let all_names: BTreeSet<_> = profiles.flat_map(Profile::names).collect();

    let mut found = Vec::new();
    for (facet, name) in all_names.into_iter().filter(|(facet, _)| own.has(*facet)) {
        let value = own.get(facet, name);
        let before = past.filter(|past| past.has(facet)).map(|past| past.get(facet, name));
        let changed_from = before.filter(|before| *before != value);
        let comparable: Vec<_> = peers.iter().filter(|(_, profile)| profile.has(facet)).collect();
        let forms: BTreeSet<_> =
            comparable.iter().map(|(peer, profile)| common_form(input, peer, facet, name, profile)).collect();
        let stands_out = forms.len() == 1 && !forms.contains(&common_form(input, member, facet, name, own));
        let of_peers = stands_out.then(|| comparable[0].1.get(facet, name));
        let Some(usual) = changed_from.or(of_peers) else { continue };
        // The option that names the path is shown instead.
        if facet == Facet::Mount && (value.is_none() || usual.is_none()) {
            continue;
        }
        let agreeing = comparable.iter().filter(|(_, profile)| stands_out && profile.get(facet, name) == usual);
        found.push(Deviation {
            facet,
            name: name.to_owned(),
            value: value.map(str::to_owned),
            usual: usual.map(str::to_owned),
            has_changed: changed_from.is_some(),
            peers: agreeing.map(|(peer, _)| peer.view.name.clone()).collect(),
        });
    }
    // One mount usually holds several paths.
    found.dedup_by(|next, kept| next.facet == Facet::Mount && next.value == kept.value && next.usual == kept.usual);
    found.order_by_key(|deviation| !deviation.has_changed);
    found
}

/// Returns a value without the parts that always differ between members.
fn common_form(
    input: &DiagnosisInput<'_>,
    member: &SurveyedMember<'_>,
    facet: Facet,
    name: &str,
    profile: &Profile,
) -> Option<String> {
    let value = profile.get(facet, name)?;
    if facet == Facet::Boot || (facet == Facet::Option && name == "name") {
        return None;
    }
    if facet == Facet::Option && name.ends_with("-urls") {
        let schemes: BTreeSet<&str> = value.split(',').filter_map(|url| Some(url.split_once(':')?.0)).collect();
        return Some(Vec::from_iter(schemes).join(","));
    }
    if !value.contains('/') {
        return Some(value.to_owned());
    }
    let declared = input.cluster.members.iter().find(|declared| declared.name == member.view.name);
    let own_words = [
        declared.map(|declared| declared.address.as_str()),
        member.host().map(|host| host.hostname.as_str()),
        member.host().and_then(|host| host.hostname.split('.').next()),
        Some(member.view.name.as_str()),
    ];
    let words = own_words.into_iter().flatten().filter(|word| word.len() > 1);
    Some(words.fold(value.to_owned(), |text, word| text.replace(word, "*")))
}

/// Returns a mount point that held part of the member's data when it was last healthy, and does not any more.
pub(super) fn lost_mount<'a>(input: &DiagnosisInput<'a>, member: &SurveyedMember<'_>) -> Option<&'a str> {
    let own = &member.host()?.vitals.profile;
    let past = input.history.healthy.get(&member.view.name)?;
    if [DATA_DIR, WAL_DIR].iter().any(|option| own.get(Facet::Option, option) != past.get(Facet::Option, option)) {
        return None;
    }
    [DATA_DIR, WAL_DIR, DATABASE].into_iter().find_map(|name| {
        let before = past.mount_point(name)?;
        let now = own.mount_point(name)?;
        let is_covered = crate::units::is_below(now, before) || before == "/";
        (now != before && !is_covered).then_some(before)
    })
}

impl Deviation {
    pub fn subject(&self) -> String {
        let name = &self.name;
        match self.facet {
            Facet::Binary => "the binary".to_owned(),
            Facet::Mount => format!("the mount of {name}"),
            Facet::Option => format!("the option {name}"),
            Facet::Environment => format!("the variable {name}"),
            Facet::Unit => format!("the unit's {name}"),
            Facet::Limit => format!("the limit on {name}"),
            Facet::Owner => format!("the owner of {name}"),
            Facet::Certificate => format!("the certificate of {name}"),
            Facet::Kernel => "the kernel".to_owned(),
            Facet::Boot => "the boot time".to_owned(),
        }
    }

    fn describe(&self, value: Option<&str>) -> String {
        match value {
            None if self.facet == Facet::Owner => "none (it is missing)".to_owned(),
            None => "unset".to_owned(),
            Some(value) => match value.char_indices().nth(MAX_VALUE_CHARS) {
                Some((end, _)) => format!("{}…", &value[..end]),
                None => value.to_owned(),
            },
        }
    }
}

impl fmt::Display for Deviation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let usual = self.describe(self.usual.as_deref());
        write!(f, "{} is {}, but ", self.subject(), self.describe(self.value.as_deref()))?;
        match (self.has_changed, self.peers.is_empty()) {
            (true, true) => write!(f, "was {usual} when last healthy"),
            (true, false) => write!(f, "was {usual} when last healthy, as on {}", names(&self.peers)),
            (false, _) => write!(f, "{usual} on {}", names(&self.peers)),
        }
    }
}
