//! An interrupted replacement of all data is finished before any other operation.

use super::*;

#[test]
fn a_replacement_that_was_cut_off_is_finished_and_nothing_else_is_planned() {
    let there = cut_off(all_down(completed("3.1.20", "3.2.32")), ReplacementPhase::Replacing, &["m1"]);
    assert_snapshot!(there.refused("replacement-under-way"));
    let backup = plan_backup(&Input {
        cluster: &there.cluster,
        state_dir: Path::new("/srv"),
        modules_dir: None,
        templates: &Templates::default(),
        inventory: &there.inventory,
        knowledge: &KNOWLEDGE,
        releases: &[],
        missing_releases: &[],
        held: None,
        creation: Creation::NotKnown,
        cut_off: false,
        until: None,
    });
    assert_eq!(backup.err().unwrap()[0].rule, "replacement-under-way");
    // The marker file is enough: no -points, -to or state is needed.
    let plan = back(there.clone()).plan();
    assert_eq!(shape(&plan), WHOLE);
    assert_eq!(plan.replacement().unwrap().id.as_deref(), Some("20260102T040000Z-bbbbbbbb"));
    // One host is between the two renames, so it has no data directory right now.
    let between = there.facts("m2", |facts| facts.data_dir.has_member = false);
    assert_eq!(shape(&back(between).plan()), WHOLE);
}

#[test]
fn a_start_that_was_cut_off_goes_on_with_those_that_are_down() {
    let down = cut_off(all_down(completed("3.1.20", "3.2.32")), ReplacementPhase::Starting, &NAMES);
    assert_eq!(shape(&back(down).plan()), ["start-together", "mark", "start", "finish", "compare", "end"]);
    // The new phase reached only some hosts, so no member was started.
    let half = cut_off(all_down(completed("3.1.20", "3.2.32")), ReplacementPhase::Starting, &["m1", "m2"]);
    let other = cut_off(all_down(completed("3.1.20", "3.2.32")), ReplacementPhase::Replacing, &["m3"]);
    let text = other.inventory.members[2].host.known().unwrap().member.clone().unwrap().data_dir.replacing;
    let half = half.facts("m3", |facts| facts.data_dir.replacing = text.clone());
    assert_eq!(shape(&back(half).plan()), WHOLE);
    // One member of the first quorum is already running, though not responding yet. Only the other is started.
    let up = |phase| {
        let there = cut_off(completed("3.1.20", "3.2.32"), phase, &NAMES);
        NAMES.iter().fold(there, |there, member| there.runs(member, "3.1.20"))
    };
    let starting = up(ReplacementPhase::Starting);
    let down_again = |phase| {
        let there = cut_off(all_down(completed("3.1.20", "3.2.32")), phase, &NAMES);
        there.every_facts(|facts| facts.data_dir.ran_since = true)
    };
    let mut one = starting.clone().down("m1").down("m3");
    one.view("m2").etcd = Seen::Unknown { why: "connection refused".to_owned() };
    let plan = back(one).plan();
    assert_eq!(shape(&plan), ["start-together", "mark", "start", "finish", "compare", "end"]);
    assert!(
        plan.steps().any(|step| matches!(&step.action, Action::StartTogether { members } if *members == [name("m3")]))
    );
    // A member that was due to start later has run and is down again. It may have been elected.
    let later = down_again(ReplacementPhase::Starting);
    back(later.clone()).refused(&["served-meanwhile"]);
    assert_eq!(shape(&back(later).by_points().plan()), WHOLE);
    // The first quorum is running.
    assert_eq!(shape(&back(starting.clone().down("m1")).plan()), ["mark", "start", "finish", "compare", "end"]);
    // A member outside the first quorum runs before that has served. Start over, with fresh copies for the members that
    // ran.
    let again: Vec<&str> = WHOLE.into_iter().filter(|word| *word != "prepare").collect();
    // That loses the writes accepted since, so the user has to request it.
    for there in [starting.clone().down("m2"), starting.clone()] {
        back(there.clone()).refused(&["served-meanwhile"]);
        assert_eq!(shape(&back(there).by_points().plan()), again);
    }
    // Once the first quorum has served, no data is discarded.
    let joining = up(ReplacementPhase::Joining);
    assert_eq!(shape(&back(joining.clone().down("m2")).plan()), ["start-together", "mark", "finish", "compare", "end"]);
    // Only one host's marker file remains.
    let up = joining;
    let last = up.facts("m1", |facts| facts.data_dir.replacing = None);
    let last = last.facts("m2", |facts| facts.data_dir.replacing = None);
    assert_eq!(shape(&back(last).plan()), ["mark", "finish", "compare", "end"]);
}

#[test]
fn a_saved_plan_is_not_applied_while_something_else_is_under_way() {
    use crate::plan::replacing::differs;
    let there = completed("3.1.20", "3.2.32");
    let fresh = back(there.clone()).by_points().plan();
    assert_eq!(differs(&fresh, &there.inventory), None);
    let under_way = cut_off(there.clone(), ReplacementPhase::Replacing, &["m2"]);
    assert!(differs(&fresh, &under_way.inventory).unwrap().contains("a rollback to 3.1.20 is in progress"));
    let finishing = back(under_way.clone()).by_points().plan();
    assert_eq!(differs(&finishing, &under_way.inventory), None);
    assert!(differs(&finishing, &there.inventory).unwrap().contains("no longer in progress"));
    assert_eq!(fresh.members_changed(), 3);
}

/// After a reboot, members serve the data that the rollback would replace, and clients write to it.
#[test]
fn what_was_taken_in_since_a_rollback_was_cut_off_is_not_lost_unasked() {
    let there = cut_off(completed("3.1.20", "3.2.32"), ReplacementPhase::Replacing, &NAMES);
    assert_snapshot!(back(there.clone()).refused(&["served-meanwhile"]));
    let plan = back(there.clone()).by_points().plan();
    assert!(plan.warnings.iter().any(|note| note.rule == "writes-lost"), "{:?}", plan.warnings);
    // Also refused once they are down again, because the acknowledged writes are on their disks.
    let ran = |members: &[&str]| {
        members
            .iter()
            .fold(all_down(there.clone()), |there, name| there.facts(name, |facts| facts.data_dir.ran_since = true))
    };
    back(ran(&["m1", "m3"])).refused(&["served-meanwhile"]);
    assert_eq!(shape(&back(ran(&["m1"])).plan()), WHOLE, "a single member cannot accept writes");
    let blind = back(all_down(there.clone())).plan();
    assert_eq!(crate::plan::replacing::differs(&blind, &all_down(there.clone()).inventory), None);
    assert!(
        crate::plan::replacing::differs(&blind, &ran(&NAMES).inventory).unwrap().contains("have been started since")
    );
    // Nothing was replaced, so the rollback can be canceled, even while members are down.
    let by_cancel = |there: &Situation| Back { asked: Asked { to: None, by: By::Cancel }, ..back(there.clone()) };
    assert_snapshot!(by_cancel(&there).planned());
    assert_eq!(crate::plan::replacing::differs(&by_cancel(&there).plan(), &there.inventory), None);
    assert_eq!(shape(&by_cancel(&all_down(there.clone())).plan()), ["end"]);
    let id = "20260102T040000Z-bbbbbbbb";
    let begun = there.clone().facts("m3", |facts| facts.data_dir.set_aside = vec!["earlier".to_owned(), id.to_owned()]);
    by_cancel(&begun).refused(&["replacement-under-way"]);
    // Canceling is also refused for an earlier saved plan, for missing data, and after superseding a partial
    // replacement.
    let saved = by_cancel(&there).plan();
    assert!(
        crate::plan::replacing::differs(&saved, &begun.inventory).unwrap().contains("has already replaced the data")
    );
    let away = there.clone().facts("m2", |facts| facts.data_dir.has_member = false);
    assert!(by_cancel(&away).refused(&["replacement-under-way"]).contains("is its disk mounted?"));
    let over = there.clone().facts("m1", |facts| {
        let note = facts.data_dir.replacing.as_mut().unwrap();
        *note = note.replacen("\"source\"", "\"over\":\"earlier\",\"source\"", 1);
    });
    let over =
        over.facts("m2", |facts| facts.data_dir.replacing = None).facts("m3", |facts| facts.data_dir.replacing = None);
    assert!(by_cancel(&over).refused(&["replacement-under-way"]).contains("run earlier had already replaced"));
    assert!(!back(begun.clone()).refused(&["served-meanwhile"]).contains("-cancel"));
    assert!(by_cancel(&completed("3.1.20", "3.2.32")).nothing().contains("no rollback in progress"));
}

#[test]
fn notes_that_do_not_fit_are_not_acted_on() {
    let there = cut_off(all_down(completed("3.1.20", "3.2.32")), ReplacementPhase::Replacing, &NAMES);
    let text = there.inventory.members[0].host.known().unwrap().member.clone().unwrap().data_dir.replacing.unwrap();
    let note: Replacement = serde_json::from_str(&text).unwrap();
    let wrong = |change: &dyn Fn(&mut Replacement)| {
        let mut note = note.clone();
        change(&mut note);
        with_note(there.clone(), &note, &NAMES)
    };
    let garbage = there.clone().facts("m2", |facts| facts.data_dir.replacing = Some("{".to_owned()));
    back(garbage.clone()).refused(&["replacement-note"]);
    garbage.refused("replacement-note");
    back(wrong(&|note| note.format = 9)).refused(&["replacement-note"]);
    back(wrong(&|note| note.id = None)).refused(&["replacement-note"]);
    let mut other = note.clone();
    other.id = Some("another".to_owned());
    back(with_note(there.clone(), &other, &["m3"])).refused(&["replacement-note"]);
    // The marker comes from a host, so paths that are not the member's are rejected.
    back(wrong(&|note| note.members.get_mut(&name("m2")).unwrap().data_dir = "/etc".to_owned()))
        .refused(&["replacement-note"]);
    back(wrong(&|note| note.members.get_mut(&name("m2")).unwrap().copy_of.as_mut().unwrap().data = "/etc".to_owned()))
        .refused(&["replacement-note"]);
    back(wrong(&|note| {
        note.members.get_mut(&name("m2")).unwrap().binary.as_mut().unwrap().path = "/bin/sh".to_owned()
    }))
    .refused(&["replacement-note"]);
    back(wrong(&|note| drop(note.members.remove(&name("m2"))))).refused(&["replacement-note", "replacement-note"]);
    back(there.clone()).to("3.0.17").refused(&["rollback-target"]);
    let restore = wrong(&|note| note.kind = ReplacementKind::Restore);
    back(restore.clone()).refused(&["replacement-under-way"]);
    let given_up = Back { asked: Asked { to: None, by: By::Cancel }, ..back(restore) };
    assert_eq!(shape(&given_up.plan()), ["end"]);
    back(there.unreachable("m3")).refused(&["host-reachable"]);
}

/// The hosts booted without their WAL disks, and the units started the members.
#[test]
fn an_empty_cluster_is_not_taken_for_the_one_that_was_put_back() {
    let serving = cut_off(completed("3.1.20", "3.2.32"), ReplacementPhase::Joining, &NAMES);
    back(serving.clone()).plan();
    back(serving.every_etcd(|etcd| etcd.raft_index = Some(RaftIndex(8)))).refused(&["member-has-data"]);
}

#[test]
fn a_swap_back_that_was_cut_off_after_its_last_member_gives_its_proof() {
    let all_back = Back { is_unproved: true, ..back(healthy("3.1.20")).after_run("3.1.20", "3.2.32") };
    assert_eq!(shape(&all_back.plan()), ["finish", "compare"]);
}
