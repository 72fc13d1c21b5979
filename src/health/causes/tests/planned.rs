//! Advice is planned before it is given.

use super::*;
use crate::plan::Input;
use crate::plan::commands::apply::{ApplyRequest, Past};
use crate::plan::commands::cure_trial::AdvicePlanner;

fn planned_cause(situation: &Situation) -> Cause {
    revised(situation, status(situation).causes)
}

fn revised(situation: &Situation, mut causes: Vec<Cause>) -> Cause {
    situation.with_input(|input| {
        let history = &Default::default();
        let apply = ApplyRequest {
            replace: &[],
            history,
            is_partly_destroyed: false,
            certificates: None,
            past: &Past::default(),
        };
        AdvicePlanner { input: Input { releases: &[], ..*input }, apply, forced: None }.revise(&mut causes);
    });
    causes.remove(0)
}

#[test]
fn a_command_that_has_a_plan_is_offered_as_it_is() {
    assert_eq!(cures(&planned_cause(&cluster().down("m1"))), "apply");
    assert_eq!(cures(&planned_cause(&cluster().emptied("m1"))), REPLACE_OR_REMOVE);
}

#[test]
fn the_fix_of_a_refusal_comes_before_the_command() {
    let cause = planned_cause(&cluster().option("m1", "force-new-cluster", "true").emptied("m1"));
    assert_eq!(cures(&cause), "MeetPrecondition, apply -replace=m1 | SetState, apply");
    assert!(cause.cures[0].steps[0].text.contains("force-new-cluster"), "{cause:?}");
}

#[test]
fn the_refusal_of_a_later_stage_comes_before_the_command() {
    let removing = || with_members("3.5.37", 4).managed().absent("m4");
    let planned = |situation: Situation| {
        let present = situation.inventory.without_absent(&situation.cluster).into_owned();
        revised(&situation, status_at(&situation.cluster, &present, &KNOWLEDGE, NOW).causes)
    };
    assert_eq!(cures(&planned(removing()))[..5], *"apply");
    assert_eq!(cures(&planned(removing().to("3.6.18")))[..5], *"apply");
    let cause = planned(removing().to("3.4.23"));
    assert!(cures(&cause).starts_with("MeetPrecondition, apply"), "{cause:?}");
    assert!(cause.cures[0].steps[0].text.contains("declare 3.4.32 or a newer patch"), "{cause:?}");
}
