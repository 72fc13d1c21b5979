//! Finds data that would end with its container.

use crate::facts::inventory::MemberView;
use crate::units::{Problem, fix, quorate};

pub(crate) fn missing_volume(view: &MemberView) -> Option<Problem> {
    let host = view.host.known()?;
    let path = host.member.as_ref()?.data_dir.path_without_volume()?;
    let observed = format!("the data of {} in {path} is on no volume, so it is lost with the container", view.name);
    Some(Problem::new("a member's data outlives its container", observed).fix(fix!(
        "save it first, with ",
        quorate!("backup"),
        ". Then mount a volume at {path}, and restore the backup. A container that stays after a stop needs no restore: \
         stop it, copy the directory out with `docker cp`, and mount the copy"
    )))
}
