//! The hints that accompany a failure when a run ends early.

use super::{Engine, can_roll_back};
use crate::execute::engine::manual_recovery;
use crate::journal::Ending;
use crate::plan::model::{Action, ClusterOp, Gate, Kind, ReplacementKind, Step, StepId};
use crate::plan::preconditions::data_swap::why_not_undoable;
use crate::units::{Fix, Invocation, MemberName, Problem, Span, fix, mention, quorate};

impl Engine<'_> {
    /// Describes a stall that exceeded the limit. The stall may still be ongoing, so its final length is only in the
    /// report.
    pub(super) fn stall_too_long(&self, bound_ms: u64) -> Problem {
        let max_stall = Span::from_millis(bound_ms);
        let reason = format!(
            "no member responded for more than {max_stall}, the longest stall that the spec allows (rollout.slo.max_stall)"
        );
        let mut todo = vec![
            fix!(
                "check the run's report for when each member responded, and find out what else the hosts were busy with"
            ),
            fix!(
                "if clients can tolerate such a stall, raise max_stall and run ",
                self.command(),
                ", which continues with the remaining steps and stops at any longer stall"
            ),
        ];
        if self.plan.kind.upgrades() {
            let only_options = self.plan.summary.from.as_ref() == Some(&self.plan.summary.to);
            todo.push(if only_options {
                fix!("to roll back instead, declare the previous options and apply")
            } else {
                fix!("to roll back instead, run ", quorate!("rollback"), " to see the options")
            });
        }
        Problem::observed(reason).fixes(todo)
    }

    /// Describes the state of a downgrade that ends partway. The downgrade stays enabled in etcd.
    pub(super) fn downgrade_hint(&self, id: StepId) -> Option<Fix> {
        if !self.plan.kind.downgrades() {
            return None;
        }
        let from = self.plan.summary.from.as_ref()?;
        let to = self.plan.summary.to.minor();
        // Without the Downgrade API, an option lets members accept the cluster version, so there is nothing to cancel.
        let uses_downgrade_api =
            |step: &Step| step.before.iter().any(|gate| matches!(gate, Gate::StorageReadable { .. }));
        if !self.plan.steps().any(uses_downgrade_api) {
            return Some(fix!(
                "until then, members of both versions keep serving and no data is lost; to return to the newer \
                 version instead, declare version = \"{from}\" and apply"
            ));
        }
        let stays = match self
            .plan
            .steps()
            .find(|step| matches!(step.action, Action::Cluster(ClusterOp::EnableDowngrade(_))))
        {
            Some(step) if self.done.contains(&step.id) => "because the downgrade is still enabled".to_owned(),
            Some(step) if step.id == id => {
                "if etcd accepted the request (in which case the downgrade is still enabled)".to_owned()
            }
            Some(_) => return None,
            // An earlier run enabled it, or some members already run the lower version and the others wait for them.
            None => "where it already is (any downgrade that was enabled earlier is still enabled)".to_owned(),
        };
        Some(fix!(
            "until then, the cluster stays at {to}, {stays}, and no data is lost; to return to the newer version \
             instead, declare version = \"{from}\" and apply, which cancels the downgrade"
        ))
    }

    /// Returns the hints for gates that fail because of members other than the current one.
    pub(super) fn hints_for_culprits(&self, culprits: &[MemberName]) -> Vec<Fix> {
        let named = culprits.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ");
        let first = if named.is_empty() {
            "check that all members are healthy and agree on a leader".to_owned()
        } else {
            format!("check the host, process and log of {named}, and fix the problem")
        };
        vec![Fix::from(first), self.rerun_hint()]
    }

    /// Returns how a run ends that can no longer act on its hosts. Nothing is known about the cluster, so there is no other advice.
    pub(in crate::execute) fn cut_off(&self, step: StepId, reason: String) -> Ending {
        let again = fix!("once the hosts are reachable and no other run is active, run ", self.command());
        Ending::failure(self.plan.step(step).map(|step| step.id), reason, None, vec![again])
    }

    /// Returns how a run ends whose cluster may have been changed by others. Its plan rests on what is past, so repeating its
    /// command could undo their work.
    pub(in crate::execute) fn overtaken(&self, step: StepId, reason: String) -> Ending {
        let check = fix!(
            "the cluster may have changed since this run was planned. Run ",
            quorate!("status"),
            " to see what it needs now"
        );
        Ending::failure(self.plan.step(step).map(|step| step.id), reason, None, vec![check])
    }

    pub(super) fn command(&self) -> Invocation {
        Invocation::new(self.plan.finishing_arguments())
    }

    /// A cluster may need a restore because it is too damaged to be backed up.
    pub(super) fn hint_to_skip_backup(&self, id: StepId) -> Option<Fix> {
        let is_backup =
            matches!(self.plan.step(id)?.action, Action::Cluster(ClusterOp::Backup(_) | ClusterOp::FinalBackup(_)));
        let command = self.command().with_args(["-skip-backup".to_owned()]);
        (is_backup && self.plan.replacement().is_some())
            .then(|| fix!("or go on without this backup, which only moves today's data aside: ", command))
    }

    /// Returns the final hint of most failures.
    pub(super) fn rerun_hint(&self) -> Fix {
        fix!("then run ", self.command(), " again to continue from the current state")
    }

    /// Returns the hints for a cluster that was stopped completely and is not back yet.
    pub(super) fn hints_while_down(&self) -> Vec<Fix> {
        if !self.cluster_is_down() {
            return Vec::new();
        }
        let Some(replacement) = self.plan.replacement() else { return Vec::new() };
        let mut todo = vec![fix!(
            "do not start members manually; run ",
            self.command(),
            ", which checks the current state and finishes in a safe order"
        )];
        for (name, member) in &replacement.members {
            todo.push(Fix::from(format!(
                "nothing was deleted: the previous data of {name} is at {0} or {0}.quorate-replaced-{1}",
                member.data_dir,
                replacement.id.as_deref().unwrap_or("RUN"),
            )));
        }
        if why_not_undoable(replacement).is_none() {
            todo.push(fix!("to get the previous data back instead, run ", quorate!("rollback", "-undo-restore")));
        }
        if replacement.kind == ReplacementKind::Rollback {
            todo.push(fix!(
                "if ",
                self.command(),
                " fails like this again, the rollback points cannot form a cluster; declare the version of a \
                 backup (",
                mention!("backup", "list"),
                ") and restore it with ",
                quorate!("restore", "-from-scratch", "BACKUP")
            ));
        }
        todo
    }

    /// Returns the manual recovery steps for a member that quorate could not recover.
    pub(super) fn manual_recovery_hints(&self, id: StepId) -> Vec<Fix> {
        if self.cluster_is_down() {
            return self.hints_while_down();
        }
        let action = match self.plan.step(id).map(|step| &step.action) {
            Some(Action::Member(action)) if action.data_move.is_none() => action,
            Some(Action::Member(_)) => {
                let fix =
                    "fix the cause, or declare the previous directory. Do not copy the data or edit its path by hand";
                return vec![fix.into(), self.rerun_hint()];
            }
            _ => return Vec::new(),
        };
        if self.plan.declared.runtime.uses_images() {
            return manual_recovery::steps_for_image(action);
        }
        if let Some(readd) = &action.readd {
            return manual_recovery::steps_for_readding(action, readd);
        }
        // No option in the spec is at fault, and reverting the files by hand would leave the member list behind.
        if self.plan.kind == Kind::Urls {
            let member = &action.member;
            let first = format!("fix what the log of {member} reports, and restart it if it runs without responding");
            return vec![Fix::from(first), self.rerun_hint()];
        }
        if let Some(change) = action.settings.as_ref()
            && action.keeps_its_binary()
        {
            let files: Vec<&str> = change.files.iter().map(|file| file.path.as_str()).collect();
            return vec![
                fix!(
                    "correct the option in the spec, then run ",
                    quorate!("apply"),
                    format!(" to start {} with the corrected options", action.member)
                ),
                Fix::from(format!(
                    "or revert the changes that the plan shows for {} on its host, and start the member",
                    files.join(" and ")
                )),
                fix!("then run ", quorate!("plan"), " to see the remaining steps"),
            ];
        }
        if !can_roll_back(action) {
            return manual_recovery::steps_without_old_binary(action, self.plan.summary.from.as_ref());
        }
        let restore_hint = if action.from.minor() > action.to.minor() {
            format!("restore that binary to {}, start the member, and check that it is healthy", action.binary.path)
        } else {
            format!(
                "if the cluster version is still {}, restore that binary to {}, start the member, and check that it \
                 is healthy; otherwise only {} can run",
                action.from.minor(),
                action.binary.path,
                action.to
            )
        };
        vec![
            fix!(
                "make sure that the host is reachable and fix what the member's log reports, then run ",
                quorate!("apply"),
                format!(" to start {}; if that fails, recover manually:", action.member)
            ),
            Fix::from(format!("check whether the process of {} is running, and read its log", action.member)),
            Fix::from(format!("its previous binary is saved at {} (version {})", action.binary.kept, action.from)),
            Fix::from(restore_hint),
            fix!("then run ", quorate!("plan"), " to see the remaining steps"),
        ]
    }
}
