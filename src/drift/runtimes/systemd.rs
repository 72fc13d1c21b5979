//! Drift checks of a member's systemd unit.

use crate::drift::host::{after_runs, host, silent};
use crate::drift::judge::{Judged, Words, one};
use crate::drift::{Check, Input, as_left};
use crate::observe::inventory::UnitFacts;
use crate::plan::survey::{Standing, Surveyed};
use crate::spec::model::Systemd;
use crate::units::whole_second;

pub(super) fn checks(systemd: &Systemd, input: &Input<'_>, member: &Surveyed<'_>) -> Vec<(Check, Judged)> {
    vec![
        (Check::UnitLoaded, unit_loaded(member)),
        (Check::UnitReloaded, unit_reloaded(member)),
        (Check::UnitEnabled, unit_enabled(member)),
        (Check::MemberInUnit, in_unit(systemd, member)),
        (Check::UnitUnchanged, after_runs(input).and_then(|()| unit_unchanged(input, member))),
    ]
}

fn unit<'a>(member: &Surveyed<'a>) -> Result<&'a UnitFacts, String> {
    host(member)?.unit.as_ref().ok_or_else(|| "systemd does not answer on its host".to_owned())
}

fn unit_loaded(member: &Surveyed<'_>) -> Judged {
    let host = host(member)?;
    if !host.systemd {
        let found = format!("systemd is not what runs {}", host.hostname);
        return one(Some(Words::new("the member's unit can be started", found)));
    }
    let unit = unit(member)?;
    one((unit.load_state != "loaded")
        .then(|| Words::new(format!("{} can be started", unit.name), format!("it is {}", unit.load_state))))
}

fn unit_reloaded(member: &Surveyed<'_>) -> Judged {
    let unit = unit(member)?;
    one(unit.need_daemon_reload.then(|| {
        Words::new(
            format!("systemd has read {} as it is on disk", unit.name),
            "it was changed on disk and not read again",
        )
    }))
}

fn unit_enabled(member: &Surveyed<'_>) -> Judged {
    let unit = unit(member)?;
    one((unit.file_state == "disabled").then(|| {
        Words::new(format!("{} is enabled", unit.name), "it is disabled: after a reboot the member stays down")
    }))
}

fn in_unit(systemd: &Systemd, member: &Surveyed<'_>) -> Judged {
    // Declared by an alias, it runs under the unit's own name.
    let own = unit(member)?.name.as_str();
    let Standing::Serving { running, .. } = member.standing else { return Err(silent(member)) };
    let runs_it = running.and_then(|process| process.unit.as_deref());
    if runs_it.is_some_and(|unit| unit == systemd.unit || unit == own) {
        return Ok(Vec::new());
    }
    let found = match running {
        Some(process) => format!("pid {} belongs to {}", process.pid, process.owner()),
        None => "it answers, and no process of the unit runs".to_owned(),
    };
    one(Some(Words::new(format!("the member is run by {}", systemd.unit), found)))
}

fn unit_unchanged(input: &Input<'_>, member: &Surveyed<'_>) -> Judged {
    let before = as_left::known(input, member)?;
    let unit = member.host().and_then(|host| host.unit.as_ref()).ok_or("systemd does not answer on its host")?;
    let (Some(then), Some(now)) = (before.unit_sha256, unit.sha256) else {
        return Err("its unit file cannot be read".to_owned());
    };
    one((then != now).then(|| {
        let declared =
            format!("{} as it was on {} (sha256 {})", unit.name, whole_second(&before.seen_at), then.short());
        let found = format!("it, or a drop-in of it, was changed since (sha256 {})", now.short());
        Words::new(declared, found).todo(format!("see `systemctl cat {}` on its host; {}", unit.name, as_left::HOW))
    }))
}
