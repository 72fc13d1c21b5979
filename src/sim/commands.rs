//! The commands that an operator runs, and what the real planner decides for them.

use std::collections::BTreeMap;
use std::path::Path;

use crate::observe::inventory::Inventory;
use crate::plan::membership::recover;
use crate::plan::model::{Plan, Refusal};
use crate::plan::restore::{Begin, RestoreInput};
use crate::plan::rollback::{Rollback, RollbackInput, RollbackMethod, RollbackRequest};
use crate::plan::{Creation, Input, membership, plan, restore, rollback};
use crate::runtime::Templates;
use crate::sim::controller::{Applied, Command, Halt, Sim};
use crate::sim::scenario::KNOWLEDGE;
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

    /// Plans as a session does: first for the member list, and otherwise without the absent members.
    pub(super) fn decide(&self, command: Command, replace: &[MemberName], inventory: &mut Inventory) -> Decision {
        let templates = Templates::default();
        if command == Command::Apply {
            let history = self.past.membership_history(&self.scenario.cluster);
            let input = Input { cut_off: history.is_interrupted, ..self.input(inventory, &templates) };
            if let Some(planned) = membership::plan(&input, &history.split_done(replace, inventory).1) {
                return planned.map_or_else(Decision::Refused, |plan| Decision::Plan(Box::new(plan)));
            }
        }
        if command == Command::Recover {
            let mut request = self.recovery_request(inventory);
            loop {
                match recover::plan(&self.input(inventory, &templates), &request) {
                    Ok(recover::Decision::Plan(plan)) => return Decision::Plan(plan),
                    Ok(recover::Decision::Prove(name, proof)) => {
                        request.verdicts.insert(name.clone(), self.prove(&name, &proof));
                    }
                    Err(refusals) => return Decision::Refused(refusals),
                }
            }
        }
        self.drop_absent(inventory);
        let input = self.input(inventory, &templates);
        match command {
            Command::Apply | Command::Recover => match plan(&input) {
                Ok(plan) if plan.is_empty() => Decision::Nothing,
                Ok(plan) => Decision::Plan(Box::new(plan)),
                Err(refusals) => Decision::Refused(refusals),
            },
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
                };
                match rollback::plan(&from) {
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
        match restore::plan(&RestoreInput { input, backup: &backup, begin, packed: &packed }) {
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
