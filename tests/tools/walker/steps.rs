//! The steps of a walk, as data. Each makes sense in any state, so that a route can lose any of them.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::Checked;
use crate::hosts::{Layout, SLOTS};
use crate::random::Random;
use crate::spec::{Tls, Users, VERSIONS};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Route {
    pub seed: u64,
    pub layout: Layout,
    /// An index into [`VERSIONS`].
    pub first_version: usize,
    pub steps: Vec<Step>,
}

/// A member is given as a number, which counts around those that the step can apply to.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Step {
    Edit(Vec<Edit>),
    /// Goes back to the spec of this many edits ago.
    Revert(usize),
    Apply(Option<Cut>),
    /// Runs `apply -refresh-only`.
    Accept,
    /// Removes the state directory.
    FreshCheckout,
    ByHand(HandChange, usize),
    Break {
        faults: Vec<(Fault, usize)>,
        /// Otherwise the team carries on with a broken cluster.
        is_repaired: bool,
    },
    Rollback {
        by_points: bool,
    },
    /// Restores the backup that is this many before the newest.
    Restore(usize),
    Restart,
    Defrag,
    Maintain(Option<Cut>),
    /// Only in the lab. Among plain processes it is a restart.
    Reboot(Option<Cut>),
    /// Stops and starts a member by hand, if `prepare-stop` allows that.
    PrepareStop(usize),
    /// Gives one order with the second cluster's address in place of this member's, or without a member, of all.
    Mistype(Option<usize>, Order),
    /// Keeps the backups where the second cluster does.
    ShareStore {
        restores: bool,
    },
    EmptyCluster,
    /// Erases etcd from every host, and restores a backup.
    Rebuild,
    /// Applies an edit, erases every host, and restores the backup from before the edit.
    RebuildAfter(Edit, Option<Cut>),
    /// Builds a copy on the spare host, and destroys it.
    Drill(Option<Cut>),
    /// Rebuilds the cluster on the spare host while its members are off, and then starts those again.
    OldHostsReturn,
    /// Uses the spec and the state of this many edits ago.
    StaleCheckout {
        age: usize,
        /// The team goes on with that state, and the current spec.
        keeps_state: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    Apply,
    Replace,
    Restore,
    Recover,
    Restart,
    Maintain,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Edit {
    Upgrade(usize),
    Downgrade,
    /// Sets the quota, in GiB. A member's metrics show its value, whatever file has the option.
    Quota(u64),
    /// Sets `client-cert-auth = false`, as `import` does for some clusters.
    LenientClients,
    AddMember,
    RemoveMember(usize),
    Move(usize),
    /// Gives a member the other of its two data directories.
    MoveData(usize),
    Tls(Tls),
    RotateCa {
        trusts_old: bool,
    },
    Users(Users),
}

/// Sends a signal once the journals of an apply have this many entries.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Cut {
    pub signal: Signal,
    pub entries: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Signal {
    Interrupt,
    Kill,
    /// A kill that the hosts of a lab do not notice, as when a laptop is closed.
    Vanish,
    /// The link is lost for longer than a restart timer waits. Among plain processes, the controller is suspended.
    LoseLink,
}

impl Signal {
    /// Such a signal also waits for a member to be stopped.
    pub fn is_absence(self) -> bool {
        matches!(self, Self::Vanish | Self::LoseLink)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandChange {
    WrongPeerUrl,
    RemoveMember,
    ChangePassword,
    /// Edits the member's quota, and restarts it.
    ChangeQuota,
    Undeclared(Tweak),
}

/// A change by hand that the spec says nothing about. The member is restarted for an option.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Tweak {
    /// Sets `enable-pprof`. The member's response shows that, whatever file has the option.
    Profiling,
    /// Changes `auto-compaction-retention`, which even a created cluster compares with the baseline.
    Compaction,
    UnitEdited,
    UnitDisabled,
}

impl Tweak {
    pub fn is_option(self) -> bool {
        matches!(self, Self::Profiling | Self::Compaction)
    }

    pub fn all(is_adopted: bool) -> &'static [Self] {
        match is_adopted {
            true => &[Self::Profiling, Self::UnitEdited, Self::UnitDisabled],
            false => &[Self::Profiling, Self::Compaction],
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fault {
    Stopped,
    DataGone,
    DbTruncated,
    WalCorrupt,
    UnstartedVoter,
    LeftoverLearner,
    /// The links of one host drop large packets. Only in the lab.
    SmallMtu,
}

impl Route {
    pub fn from_seed(seed: u64, length: usize, layouts: &[Layout]) -> Self {
        let mut random = Random::new(seed);
        let layout = random.pick(layouts);
        let first_version = random.below(VERSIONS.len());
        let mut steps: Vec<Step> = Vec::new();
        while steps.len() < length {
            steps.push(next_step(&mut random, layout, steps.last()));
        }
        Self { seed, layout, first_version, steps }
    }

    pub fn read(file: &Path) -> Checked<Self> {
        Ok(serde_json::from_slice(&std::fs::read(file)?)?)
    }

    /// Writes one step on each line, so that a route is easy to edit.
    pub fn write(&self, file: &Path) -> Checked {
        let Self { seed, layout, first_version, steps } = self;
        let steps = steps.iter().map(serde_json::to_string).collect::<Result<Vec<_>, _>>()?.join(",\n  ");
        let layout = serde_json::to_string(layout)?;
        let head = format!(r#""seed": {seed}, "layout": {layout}, "first_version": {first_version}"#);
        Ok(std::fs::write(file, format!("{{{head}, \"steps\": [\n  {steps}\n]}}\n"))?)
    }

    pub fn name(&self) -> String {
        format!("{}-{}", self.layout, self.seed)
    }

    pub fn version(&self) -> &'static str {
        VERSIONS[self.first_version]
    }
}

/// People mostly apply what they have edited, and often regret a run that they have interrupted.
fn next_step(random: &mut Random, layout: Layout, previous: Option<&Step>) -> Step {
    match previous {
        None => return edit(random),
        Some(Step::Edit(_) | Step::Revert(_)) if random.percent(80) => return apply(random),
        Some(Step::Apply(Some(_))) if random.percent(40) => return Step::Revert(1),
        Some(Step::Break { is_repaired: false, .. }) if random.percent(40) => return Step::Maintain(maybe_cut(random)),
        Some(Step::ByHand(HandChange::Undeclared(_), _)) if random.percent(75) => return after_tweak(random),
        _ => {}
    }
    match random.below(245) {
        0..36 => edit(random),
        36..44 => Step::Revert(1 + random.below(3)),
        44..52 => apply(random),
        52..59 => Step::FreshCheckout,
        59..68 => {
            use HandChange::{ChangePassword, ChangeQuota, RemoveMember, WrongPeerUrl};
            Step::ByHand(random.pick(&[WrongPeerUrl, RemoveMember, ChangePassword, ChangeQuota]), random.below(SLOTS))
        }
        68..86 => {
            let faults = (0..1 + random.below(2)).map(|_| (fault(random), random.below(SLOTS))).collect();
            Step::Break { faults, is_repaired: random.percent(60) }
        }
        86..90 => Step::Rollback { by_points: random.percent(50) },
        90..92 => Step::Restore(random.below(3)),
        92..94 => Step::Rebuild,
        94..97 => Step::Restart,
        97..100 => Step::Defrag,
        100..105 => Step::Maintain(maybe_cut(random)),
        105..110 => Step::Reboot(maybe_cut(random)),
        110..115 => Step::PrepareStop(random.below(SLOTS)),
        115..130 => {
            use Order::{Apply, Maintain, Recover, Replace, Restart, Restore};
            let member = random.percent(60).then_some(random.below(SLOTS));
            Step::Mistype(member, random.pick(&[Apply, Replace, Restore, Recover, Restart, Maintain]))
        }
        130..141 => Step::ShareStore { restores: random.percent(60) },
        141..152 => Step::EmptyCluster,
        152..167 => Step::Drill(maybe_early_cut(random)),
        167..182 => Step::OldHostsReturn,
        182..197 => {
            let edits = [
                Edit::Quota(3),
                Edit::Tls(Tls::Required),
                Edit::RotateCa { trusts_old: true },
                Edit::Move(1),
                Edit::AddMember,
            ];
            Step::RebuildAfter(random.pick(&edits), maybe_early_cut(random))
        }
        197..210 => Step::StaleCheckout { age: random.below(3), keeps_state: random.percent(50) },
        210..215 => Step::Accept,
        _ => {
            let tweak = random.pick(Tweak::all(layout != Layout::Processes));
            Step::ByHand(HandChange::Undeclared(tweak), random.below(SLOTS))
        }
    }
}

/// Returns a step that may revert a manual change, or accept it.
fn after_tweak(random: &mut Random) -> Step {
    match random.below(12) {
        0..2 => apply(random),
        2..5 => Step::Accept,
        5..7 => Step::Edit(vec![Edit::Upgrade(1)]),
        7 => Step::Restart,
        8 => Step::Rollback { by_points: random.percent(50) },
        9 => Step::Restore(random.below(3)),
        10 => Step::Defrag,
        _ => Step::Maintain(maybe_cut(random)),
    }
}

fn apply(random: &mut Random) -> Step {
    Step::Apply(maybe_cut(random))
}

fn maybe_cut(random: &mut Random) -> Option<Cut> {
    // A rolling pass over three members has about 60 entries.
    use Signal::{Interrupt, Kill, LoseLink, Vanish};
    let cut = Cut {
        signal: random.pick(&[Interrupt, Kill, Interrupt, Kill, Vanish, LoseLink]),
        entries: 1 + random.below(90),
    };
    random.percent(45).then_some(cut)
}

/// A rebuild of one member has about 40 entries.
fn maybe_early_cut(random: &mut Random) -> Option<Cut> {
    maybe_cut(random).map(|cut| Cut { entries: cut.entries.div_ceil(2), ..cut })
}

fn edit(random: &mut Random) -> Step {
    let one = |random: &mut Random| match random.below(100) {
        0..14 => Edit::Upgrade(random.pick(&[1, 1, 1, 2])),
        14..18 => Edit::Downgrade,
        18..27 => Edit::Quota(random.pick(&[1, 3, 4])),
        27..30 => Edit::LenientClients,
        30..38 => Edit::AddMember,
        38..44 => Edit::RemoveMember(random.below(SLOTS)),
        44..54 => Edit::Move(random.below(SLOTS)),
        54..64 => Edit::MoveData(random.below(SLOTS)),
        64..80 => Edit::Tls(random.pick(&[Tls::Optional, Tls::Required])),
        80..87 => Edit::RotateCa { trusts_old: random.percent(70) },
        _ => Edit::Users(Users { is_enabled: random.percent(75), password: random.below(3) }),
    };
    Step::Edit((0..1 + random.below(3)).map(|_| one(random)).collect())
}

fn fault(random: &mut Random) -> Fault {
    use Fault::{DataGone, DbTruncated, LeftoverLearner, SmallMtu, Stopped, UnstartedVoter, WalCorrupt};
    random.pick(&[Stopped, Stopped, DataGone, DbTruncated, WalCorrupt, UnstartedVoter, LeftoverLearner, SmallMtu])
}
