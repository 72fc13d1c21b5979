//! Finds data that would end with its container.

use crate::facts::inventory::MemberView;
use crate::units::{Problem, fix, quorate};

pub(crate) fn missing_volume(view: &MemberView) -> Option<Problem> {
    let host = view.host.known()?;
    let path = host.member.as_ref()?.data_dir.path_without_volume()?;
    let observed =
        format!("the data of {} in {path} is on no lasting volume, so it is lost with the container", view.name);
    Some(Problem::new("a member's data outlives its container", observed).fix(fix!(
        "save it first, with ",
        quorate!("backup"),
        ". Unless the container is removed when it stops, stop it, copy {path} out with `docker cp`, and mount the copy. \
         Otherwise stop the clients, back up again, mount a named volume there, and restore that backup"
    )))
}
