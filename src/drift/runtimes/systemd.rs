//! Drift checks of a member's systemd unit.

use crate::drift::Check;
use crate::drift::manual::ManualChanges;
use crate::facts::inventory::UnitFacts;
use crate::facts::survey::{MemberState, SurveyedMember};
use crate::health::member::{host, no_response};
use crate::health::missing_parts;
use crate::health::{Judged, NotMade, one};
use crate::spec::model::Systemd;
use crate::units::Problem;

pub(super) fn checks(systemd: &Systemd, member: &SurveyedMember<'_>, manual: &ManualChanges) -> Vec<(Check, Judged)> {
    vec![
        (Check::UnitLoaded, unit_loaded(member)),
        (Check::UnitReloaded, unit_reloaded(member)),
        (Check::UnitEnabled, unit_enabled(member)),
        (Check::MemberInUnit, in_unit(systemd, member)),
        (Check::UnitUnchanged, unit(member).and_then(|_| manual.definition.clone())),
    ]
}

fn unit<'a>(member: &SurveyedMember<'a>) -> Result<&'a UnitFacts, NotMade> {
    host(member)?.unit.as_ref().ok_or_else(|| NotMade::unknown("systemd on its host does not respond"))
}

fn unit_loaded(member: &SurveyedMember<'_>) -> Judged {
    let host = host(member)?;
    if !host.systemd {
        let found = format!("{} does not run systemd", host.hostname);
        return one(Some(Problem::new("the member's unit must be able to start", found)));
    }
    let unit = unit(member)?;
    if missing_parts::lacks_unit(member) && unit.load_state == "loaded" {
        return one(Some(missing_parts::deleted_unit(&unit.name)));
    }
    // With no sign of another unit, the name is not at fault.
    if unit.load_state == "not-found"
        && host.member.is_none()
        && host.elsewhere.units.is_empty()
        && host.processes.is_empty()
    {
        return Err(NotMade::not_applicable("the member is not installed"));
    }
    one((unit.load_state != "loaded")
        .then(|| Problem::new(format!("{} can be started", unit.name), format!("it is {}", unit.load_state))))
}

fn unit_reloaded(member: &SurveyedMember<'_>) -> Judged {
    let unit = unit(member)?;
    one((unit.need_daemon_reload && !missing_parts::lacks_unit(member)).then(|| {
        Problem::new(
            format!("systemd has loaded the current {}", unit.name),
            "it changed on disk and has not been reloaded",
        )
    }))
}

fn unit_enabled(member: &SurveyedMember<'_>) -> Judged {
    let unit = unit(member)?;
    one((unit.file_state == "disabled").then(|| {
        Problem::new(format!("{} is enabled", unit.name), "it is disabled, so the member will not start after a reboot")
    }))
}

fn in_unit(systemd: &Systemd, member: &SurveyedMember<'_>) -> Judged {
    // A unit that is declared by an alias runs under its real name.
    let own = unit(member)?.name.as_str();
    let MemberState::Serving { running, .. } = member.status else { return Err(no_response(member)) };
    let owning_unit = running.and_then(|process| process.unit.as_deref());
    if owning_unit.is_some_and(|unit| unit == systemd.unit || unit == own) {
        return Ok(Vec::new());
    }
    let found = match running {
        Some(process) => format!("pid {} belongs to {}", process.pid, process.owner()),
        None => "it responds, but the unit has no running process".to_owned(),
    };
    one(Some(Problem::new(format!("the member is run by {}", systemd.unit), found)))
}
