//! The commands that an operator runs, and what the real planner decides for them.

use std::collections::BTreeMap;
use std::path::Path;

use crate::facts::inventory::Inventory;
use crate::plan::commands::decision::Decision as _;
use crate::plan::commands::restore::{Begin, RestoreInput};
use crate::plan::commands::rollback::{Rollback, RollbackInput, RollbackMethod, RollbackRequest};
use crate::plan::commands::{apply, recover, restore, rollback};
use crate::plan::model::{Plan, Refusal};
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, NoPlan, PlanResult, needs};
use crate::plan::rules::PlanRule;
use crate::plan::{Creation, Input};
use crate::runtime::Templates;
use crate::sim::controller::{Applied, Command, Halt, Sim};
use crate::testing::KNOWLEDGE;
use crate::units::MemberName;

/// The planner's decision.
pub(super) enum Decision {
    Plan(Box<Plan>),
    Nothing,
    /// The cluster version has changed. `points` is whether all members have their rollback points.
    Choices {
        points: bool,
    },
    Refused(Vec<Refusal>),
}

impl Sim {
    fn input<'a>(&'a self, inventory: &'a Inventory, templates: &'a Templates) -> Input<'a> {
        Input {
            cluster: &self.scenario.cluster,
            state_dir: Path::new("/srv/.quorate"),
            inventory,
            knowledge: &KNOWLEDGE,
            releases: &self.scenario.pins,
            missing_releases: &[],
            held: self.held.as_ref(),
            creation: Creation::NotKnown,
            cut_off: self.cut_off,
            until: None,
            modules_dir: None,
            templates,
        }
    }

    /// Calls a planner until it has what it needs, as a session does. The inventory already has every fact.
    fn gather(&self, input: &Input<'_>, planner: impl Fn(&Input<'_>, &Gathered) -> PlanResult) -> Decision {
        let pins = &self.scenario.pins;
        let releases = pins.iter().map(|pin| (pin.version.clone(), pin.arch.clone())).collect();
        let mut gathered = Gathered {
            controller_arch: pins[0].arch.clone(),
            met: needs(&releases, &[Lookup::Packages, Lookup::PeerNames, Lookup::NewMembers, Lookup::HiddenV2Keys]),
            releases: pins.clone(),
            ..Gathered::default()
        };
        loop {
            let needs = match planner(&Input { releases: &[], ..*input }, &gathered)
                .and_then(|plan| Ok(plan.reviewed(input)?))
            {
                Ok(plan) if plan.is_empty() => return Decision::Nothing,
                Ok(plan) => return Decision::Plan(Box::new(plan)),
                Err(NoPlan::Refused(refusals)) => return Decision::Refused(refusals),
                Err(NoPlan::Needs(needs)) => needs,
            };
            for need in needs {
                assert!(!gathered.met.contains(&need), "the planner asks for {need:?} again");
                match &need {
                    Need::Proof(name, proof) => drop(gathered.verdicts.insert(name.clone(), self.prove(name, proof))),
                    Need::PastChanges(_) => gathered.past.runs.extend(self.past.last(&self.scenario.cluster.name)),
                    Need::Release(..)
                    | Need::Lookup(_)
                    | Need::Target(..)
                    | Need::DatabaseRevision(_)
                    | Need::StoredData(_) => {}
                }
                gathered.met.push(need);
            }
        }
    }

    /// Plans a command. Unless members change, it also drops the absent members from the inventory.
    pub(super) fn decide(&self, command: Command, replace: &[MemberName], inventory: &mut Inventory) -> Decision {
        let templates = Templates::default();
        if matches!(command, Command::Rollback(_) | Command::Restore(_)) {
            self.drop_absent(inventory);
        }
        if command == Command::Apply {
            self.find_reverts(inventory);
        }
        let recovery = if command == Command::Recover { self.recovery_request(inventory) } else { Default::default() };
        let input = self.input(inventory, &templates);
        match command {
            Command::Apply => {
                let history = &self.past.membership_history(&self.scenario.cluster);
                let request = apply::ApplyRequest {
                    replace,
                    history,
                    is_partly_destroyed: false,
                    certificates: None,
                    past: &apply::Past::default(),
                };
                let decision = self.gather(&input, |input, gathered| apply::plan(input, &request, gathered));
                if matches!(&decision, Decision::Plan(plan) if !plan.kind.changes_members()) {
                    self.drop_absent(inventory);
                }
                decision
            }
            Command::Recover => self.gather(&input, |input, gathered| recover::decide(input, &recovery, gathered)),
            Command::Rollback(by) => {
                let last = self.past.last(&self.scenario.cluster.name);
                let asked = RollbackRequest { to: None, by };
                let input = Input { releases: &[], held: None, ..input };
                let from = RollbackInput {
                    input,
                    runs: last.as_slice(),
                    backups: &BTreeMap::new(),
                    asked: &asked,
                    is_unproved: false,
                    skips_backup: false,
                };
                let mut planned = rollback::plan(&from);
                // As in `rollback::decide`: the backup of v2 keys needs the running release.
                if planned
                    .as_ref()
                    .is_err_and(|refusals| refusals.iter().any(|refusal| refusal.is(PlanRule::ReleaseAvailable)))
                {
                    let running =
                        inventory.members.iter().filter_map(|view| Some(&view.etcd.known()?.server_version)).max();
                    let pins: Vec<_> =
                        self.scenario.pins.iter().filter(|pin| Some(&pin.version) == running).cloned().collect();
                    planned = rollback::plan(&RollbackInput { input: Input { releases: &pins, ..input }, ..from });
                }
                match planned.and_then(|decided| decided.reviewed(&input)) {
                    Ok(Rollback::Plan(plan)) => Decision::Plan(plan),
                    Ok(Rollback::Nothing(_)) => Decision::Nothing,
                    Ok(Rollback::Choices(choices)) => Decision::Choices { points: choices.points.is_ok() },
                    Err(refusals) => Decision::Refused(refusals),
                }
            }
            Command::Restore(begin) => self.decide_restore(input, begin),
        }
    }

    fn decide_restore(&self, input: Input<'_>, begin: Begin) -> Decision {
        let Some(backup) = self.source() else { return Decision::Nothing };
        let packed = |run: &str| self.packed.contains_key(run);
        let input = Input { held: None, ..input };
        match restore::plan(&RestoreInput {
            input,
            backup: &backup,
            begin,
            choices: Default::default(),
            omits_leased_keys: false,
            is_copy: false,
            has_leases: false,
            packed: &packed,
        })
        .and_then(|plan| plan.reviewed(&input))
        {
            Ok(plan) => Decision::Plan(Box::new(plan)),
            Err(refusals) => Decision::Refused(refusals),
        }
    }

    /// Runs `quorate rollback`, and chooses the rollback points if it reports that writes would be lost.
    pub(super) fn roll_back(&mut self) -> Result<Applied, Halt> {
        match self.run_command(Command::Rollback(RollbackMethod::Swap))? {
            Applied::Choices { points: true } => self.run_command(Command::Rollback(RollbackMethod::Points)),
            Applied::Refused(why) if why.iter().any(|refusal| refusal.rule == "served-meanwhile") => {
                self.run_command(Command::Rollback(RollbackMethod::Points))
            }
            other => Ok(other),
        }
    }
}
