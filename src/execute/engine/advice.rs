//! What a person can do when a run has ended before its end: the words that go with a failure.

use super::{Engine, Failure, has_way_back};
use crate::execute::by_hand;
use crate::plan::model::{Action, Gate, Kind, ReplacementKind, Step, StepId};
use crate::units::{MemberName, Span};

impl Engine<'_> {
    /// It goes on when this is said: how long it was in the end stands in the report.
    pub(super) fn stall_too_long(&self, bound_ms: u64) -> Failure {
        let bound = Span::from_millis(bound_ms);
        let reason = format!(
            "no member answered for more than {bound}, the longest that the spec bears (rollout, slo, max_stall)"
        );
        let mut todo = vec![
            "see which members answered when (the report of the run shows it), and what else the hosts were busy with"
                .to_owned(),
            format!(
                "where clients bear such a stall, raise max_stall: `{}` goes on with what is left, and halts at the next one \
                 that is longer",
                self.command()
            ),
        ];
        if self.plan.kind == Kind::Upgrade {
            let only_options = self.plan.summary.from.as_ref() == Some(&self.plan.summary.to);
            todo.push(if only_options {
                "to go back instead: declare the options that were there before, and apply".to_owned()
            } else {
                "to go back instead: `quorate rollback` shows which ways there are".to_owned()
            });
        }
        Failure { reason, todo }
    }

    /// What holds on where a way down ends in its middle: etcd stays told.
    pub(super) fn on_the_way_down(&self, id: StepId) -> Option<String> {
        let from = self.plan.summary.from.as_ref().filter(|_| self.plan.kind == Kind::Downgrade)?;
        let to = self.plan.summary.to.minor();
        // Where etcd has no call for it, members bear the cluster version by an option, and there is nothing to cancel.
        let by_call = |step: &Step| step.before.iter().any(|gate| matches!(gate, Gate::StorageReadable { .. }));
        if !self.plan.steps().any(by_call) {
            return Some(format!(
                "until then members of two versions serve, and nothing is lost; to go back up instead, declare version = \
                 \"{from}\" and apply"
            ));
        }
        let stays = match self.plan.steps().find(|step| matches!(step.action, Action::EnableDowngrade(_))) {
            Some(step) if self.done.contains(&step.id) => {
                "as etcd was told (the downgrade is still enabled)".to_owned()
            }
            Some(step) if step.id == id => "where etcd was told (then the downgrade is still enabled)".to_owned(),
            Some(_) => return None,
            // Told by an earlier run; or there are members of the lower version, and the others wait for them.
            None => "where it is already (a downgrade that was enabled before is so still)".to_owned(),
        };
        Some(format!(
            "until then the cluster stays at {to}, {stays}, and nothing is lost; to go back up instead, declare version = \
             \"{from}\" and apply: that cancels it"
        ))
    }

    /// What to do where members that are not in hand keep gates from holding.
    pub(super) fn bring_back(&self, culprits: &[MemberName]) -> Vec<String> {
        let named = culprits.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ");
        let first = if named.is_empty() {
            "see that all members are healthy and agree on a leader".to_owned()
        } else {
            format!("see why {named} is not as it must be (host, process, log), and bring it back to health")
        };
        vec![first, self.again()]
    }

    pub(super) fn command(&self) -> String {
        format!("quorate {}", self.plan.finished_by().join(" "))
    }

    /// The last thing to do after most failures.
    pub(super) fn again(&self) -> String {
        format!("then `{}` again: it looks at what is there, and does what is left", self.command())
    }

    /// What a person can do when a whole cluster was stopped and is not back yet.
    pub(super) fn while_down(&self) -> Vec<String> {
        let Some(replacement) = self.plan.replacement().filter(|_| self.cluster_is_down()) else {
            return Vec::new();
        };
        let command = self.command();
        let mut todo =
            vec![format!("do not start members by hand: `{command}` looks again, and finishes in a safe order")];
        for (name, member) in &replacement.members {
            todo.push(format!(
                "nothing was deleted: the data that {name} had is at {0}, or at {0}.quorate-replaced-{1}",
                member.data_dir,
                replacement.id.as_deref().unwrap_or("RUN"),
            ));
        }
        if replacement.kind == ReplacementKind::Rollback {
            todo.push(format!(
                "where `{command}` ends like this again, the rollback points do not make a cluster: declare the version of a \
                 backup (`quorate backup list`), and `quorate restore -anew BACKUP` makes one of it"
            ));
        }
        todo
    }

    /// What a person can do when quorate could not bring a member back.
    pub(super) fn by_hand(&self, id: StepId) -> Vec<String> {
        if self.cluster_is_down() {
            return self.while_down();
        }
        let Some(Action::Member(action)) = self.plan.step(id).map(|step| &step.action) else {
            return Vec::new();
        };
        if let Some(readd) = &action.readd {
            return by_hand::by_readding(action, readd);
        }
        if let Some(change) = action.settings.as_ref().filter(|_| action.keeps_its_binary()) {
            let files: Vec<&str> = change.files.iter().map(|file| file.path.as_str()).collect();
            return vec![
                format!(
                    "correct the option in the spec, then `quorate apply`: it starts {} with what is declared then",
                    action.member
                ),
                format!("or change {} on its host back, as the plan shows, and start the member", files.join(" and ")),
                "then `quorate plan` shows what is left".to_owned(),
            ];
        }
        if !has_way_back(action) {
            return by_hand::without_old(action, self.plan.summary.from.as_ref());
        }
        let put_it_back = if action.from.minor() > action.to.minor() {
            format!("put it back at {}, start the member, see it healthy", action.binary.path)
        } else {
            format!(
                "while the cluster version is still {}: put it back at {}, start the member, see it healthy; later than \
                 that only {} can run",
                action.from.minor(),
                action.binary.path,
                action.to
            )
        };
        vec![
            format!(
                "`quorate apply` once its host can be reached, and what its log says is mended: it brings {} up; where that fails, by hand:",
                action.member
            ),
            format!("look at {}: is its process there, what does its log say", action.member),
            format!("the binary that it had before is kept at {} (version {})", action.binary.kept, action.from),
            put_it_back,
            "then `quorate plan` shows what is left".to_owned(),
        ]
    }
}
