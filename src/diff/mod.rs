//! Compares the spec with the live cluster. No I/O, no clock, and nothing from the state is needed.
//!
//! `drift` reports the differences, and the planner turns them into stages. A comparison that cannot be made is unknown,
//! like a check of [`crate::health`].

pub(crate) mod auth;
pub(crate) mod certificates;
pub(crate) mod data;
mod declared_urls;
pub(crate) mod images;
pub(crate) mod kubeadm;
pub(crate) mod members;
pub(crate) mod obsolete;
pub(crate) mod options;
mod reverts;
pub(crate) mod tls;
pub(crate) mod tools;
mod urls;
mod versions;

use std::collections::BTreeMap;

pub(crate) use urls::UrlChange;

use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::health::address::Locator;
pub(crate) use crate::health::address::may_edit;
use crate::health::{Judged, NotMade};
use crate::knowledge::Knowledge;
use crate::spec::model::{Cluster, ToolPolicy};
use crate::units::{MemberName, Problem};

/// What the spec declares, and what was observed.
#[derive(Clone, Copy)]
pub(crate) struct DiffInput<'a> {
    pub cluster: &'a Cluster,
    /// May include the members that are declared absent.
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    /// `None` if the spec has no `certificates` block, or they were not observed.
    pub certificates: Option<&'a certificates::Observed>,
}

/// What a difference is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Aspect {
    /// The member list lacks a declared voter or has another member, or an absent member is still on its host.
    Membership,
    /// A member is stopped.
    Running,
    /// The version that a member runs, and the repository of a pod's image.
    Version,
    /// The cluster version lags, a downgrade is enabled, or a member would start on another binary.
    UnfinishedVersion,
    Options,
    /// A manual change of a member's options, unit or binary that `apply` reverts, or an option that the spec has dropped.
    ManualChange,
    /// The modes of a created member's files.
    Modes,
    /// A member's unit would not start at boot.
    Disabled,
    DataDir,
    Certificates,
    /// The member list has other peer URLs than the member's options.
    ListedUrls,
    /// Options with URLs or TLS files that quorate can edit.
    Urls(UrlChange),
    /// A declared port, scheme or host that no stage changes.
    FixedUrls,
    /// Members differ from each other in their use of TLS, and the spec does not say which is right.
    TlsAgreement,
    /// A member does not use its `address`, which may be meant only for SSH.
    UnusedAddress,
    /// The `etcdctl` and `etcdutl` beside a member's binary.
    Tools,
    Users,
    /// The ConfigMap from which kubeadm writes the manifests.
    Kubeadm,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Difference<'d> {
    pub aspect: Aspect,
    /// `None` if it is about the whole cluster.
    pub member: Option<&'d MemberName>,
    pub problem: &'d Problem,
}

/// The result of every comparison, for the cluster and for each member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Diff(BTreeMap<(Aspect, Option<MemberName>), Judged>);

impl Diff {
    pub fn between(input: &DiffInput<'_>) -> Self {
        let present = input.inventory.without_absent(input.cluster);
        let cluster = obsolete::without_obsolete_settings(input.cluster, &present, input.knowledge).cluster;
        let locator = Locator { cluster: &cluster, inventory: &present };
        let survey = Survey::from_inventory(&present);
        let mut results = BTreeMap::new();
        results.insert((Aspect::Membership, None), members::compare(input, &survey));
        results.insert((Aspect::UnfinishedVersion, None), versions::unfinished(&survey));
        results.insert((Aspect::Users, None), auth::compare(&cluster, &present));
        results.insert((Aspect::Kubeadm, None), kubeadm::compare(&cluster, &present, input.knowledge));
        let usual_tls = tls::Usage::most_common(&survey);
        for member in &survey.members {
            let mut record = |aspect, judged| results.insert((aspect, Some(member.view.name.clone())), judged);
            record(Aspect::Running, members::running(member));
            record(Aspect::Version, versions::running(&cluster, member));
            record(Aspect::Options, options::compare(&cluster, member, input.knowledge));
            for (aspect, problems) in reverts::differences(member) {
                record(aspect, Ok(problems));
            }
            record(Aspect::DataDir, data::compare(&cluster, member));
            record(Aspect::ListedUrls, locator.compare_listed(member));
            for change in UrlChange::ALL {
                record(Aspect::Urls(change), change.compare(locator, member));
            }
            record(Aspect::FixedUrls, declared_urls::compare(locator, member));
            record(Aspect::UnusedAddress, locator.compare_unused(member));
            record(Aspect::TlsAgreement, tls::compare(&cluster, member, usual_tls.as_ref()));
            if cluster.tools == ToolPolicy::Update {
                record(Aspect::Tools, tools::compare(&cluster, member, input.knowledge));
            }
            if let Some(observed) = input.certificates {
                record(Aspect::Certificates, certificates::compare(input, observed, member));
            }
        }
        Self(results)
    }

    /// Returns the differences, in the order of [`Aspect`].
    pub fn differences(&self) -> impl Iterator<Item = Difference<'_>> {
        self.0.iter().flat_map(|((aspect, member), judged)| {
            let difference = |problem| Difference { aspect: *aspect, member: member.as_ref(), problem };
            judged.iter().flatten().map(difference)
        })
    }

    pub fn has(&self, aspect: Aspect) -> bool {
        self.differences().any(|difference| difference.aspect == aspect)
    }

    /// Returns why the aspect could not be compared, for the cluster or for one of its members.
    pub fn why_unknown(&self, aspect: Aspect) -> Option<&str> {
        self.0.iter().find_map(|((own, _), judged)| match judged {
            Err(NotMade::Unknown(why)) if *own == aspect => Some(why.as_str()),
            _ => None,
        })
    }

    /// Returns the result of one comparison. `member` is `None` for those of the whole cluster.
    pub fn judged(&self, aspect: Aspect, member: Option<&MemberName>) -> Judged {
        let result = self.0.get(&(aspect, member.cloned()));
        result.cloned().unwrap_or_else(|| Err(NotMade::not_applicable("the spec does not declare it")))
    }

    /// Drops the comparisons of the other aspects.
    pub fn only(mut self, is_wanted: impl Fn(Aspect) -> bool) -> Self {
        self.0.retain(|(aspect, _), _| is_wanted(*aspect));
        self
    }

    /// Drops the comparisons that `is_removed` chooses by their aspect and member.
    pub fn without(mut self, is_removed: impl Fn(Aspect, Option<&MemberName>) -> bool) -> Self {
        self.0.retain(|(aspect, member), _| !is_removed(*aspect, member.as_ref()));
        self
    }
}
