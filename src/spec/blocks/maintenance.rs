//! The `maintenance` block.

use hcl_edit::structure::Block;

use super::super::maintenance::{DefragThreshold, Maintenance, Window, seconds_after_midnight};
use super::lists::keywords;
use super::policies::size;
use crate::spec::capabilities::BootStart;
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::FileId;
use crate::spec::text;
use crate::units::Bytes;

const SCHEMA: Schema =
    Schema { attributes: &["renew_certificates", "reboot", "replace_damaged"], blocks: &["window", "defrag"] };
const WINDOW: Schema = Schema { attributes: &["days", "from", "to", "zone"], blocks: &[] };
const DEFRAG: Schema = Schema { attributes: &["free", "min_gain"], blocks: &[] };

const DAYS: [(&str, i8); 7] = [("mon", 0), ("tue", 1), ("wed", 2), ("thu", 3), ("fri", 4), ("sat", 5), ("sun", 6)];
const DEFAULT_FREE_PERCENT: u8 = 45;
const DEFAULT_MIN_GAIN: Bytes = Bytes::mebi(100);

pub fn read(cluster: &Section, runtime: &Runtime, cx: &mut Cx) -> Option<Maintenance> {
    let file = cluster.file;
    let block = cluster.block("maintenance", cx)?;
    let section = Section::from_block(file, block, "maintenance block", cx).checked_against(&SCHEMA, cx);
    let maintenance = Maintenance {
        window: section.block("window", cx).and_then(|block| window(file, block, cx)),
        defrag: section.block("defrag", cx).map(|block| defrag(file, block, cx)),
        renew_certificates: section.flag("renew_certificates", cx).is_some_and(|flag| flag.value),
        reboot_if_required: section.choice("reboot", &[("if-required", true), ("never", false)], cx).unwrap_or(false),
        replace_damaged: section.flag("replace_damaged", cx).is_some_and(|flag| flag.value),
    };
    let mut reject = |attribute: &str, reason: &str| {
        let detail = format!("{reason} Remove {attribute}.");
        cx.reports.error(SpecRule::NoEffect, section.site_of_attribute(attribute), "Impossible maintenance", detail);
    };
    if maintenance.renew_certificates && cluster.blocks("certificates").is_empty() {
        reject("renew_certificates", "Without a certificates block, there is no CA to renew them with.");
    }
    if maintenance.reboot_if_required && runtime.boot_start() == BootStart::Nothing {
        reject("reboot", "Hosts are only rebooted under the systemd, static_pod and container runtimes.");
    }
    if maintenance.replace_damaged && !runtime.has_hosts() {
        reject("replace_damaged", "Quorate cannot replace a member that another tool runs.");
    }
    Some(maintenance)
}

fn window(file: FileId, block: &Block, cx: &mut Cx) -> Option<Window> {
    let section = Section::from_block(file, block, "window block", cx).checked_against(&WINDOW, cx);
    let days = keywords(&section, "days", &DAYS, cx).unwrap_or_else(|| DAYS.map(|(_, day)| day).to_vec());
    let from = time_of_day(&section, "from", cx);
    let to = time_of_day(&section, "to", cx);
    let zone = section.text("zone", cx);
    if let Some(Placed { value, site }) = zone.as_ref().filter(|zone| jiff::tz::TimeZone::get(&zone.value).is_err()) {
        let detail =
            format!("{} is not a time zone. Use a name such as \"Europe/Berlin\" or \"UTC\".", text::quoted(value));
        cx.reports.error(SpecRule::Value, *site, "Invalid time zone", detail);
    }
    Some(Window { days, from: from?, to: to?, zone: zone.map_or_else(|| "UTC".to_owned(), |zone| zone.value) })
}

fn time_of_day(section: &Section, name: &str, cx: &mut Cx) -> Option<i32> {
    section.require(name, &format!("{name} = \"03:00\""), cx);
    let Placed { value, site } = section.text(name, cx)?;
    if name == "to" && value == "24:00" {
        return Some(0);
    }
    let time = ["%H:%M", "%H:%M:%S"].into_iter().find_map(|format| jiff::civil::Time::strptime(format, &value).ok());
    if time.is_none() {
        let detail = format!("{} is not a time of day. Use the 24-hour clock, as in \"22:30\".", text::quoted(&value));
        cx.reports.error(SpecRule::Value, site, "Invalid time", detail);
    }
    time.map(seconds_after_midnight)
}

fn defrag(file: FileId, block: &Block, cx: &mut Cx) -> DefragThreshold {
    let section = Section::from_block(file, block, "defrag block", cx).checked_against(&DEFRAG, cx);
    DefragThreshold {
        free_percent: percentage(&section, "free", cx).unwrap_or(DEFAULT_FREE_PERCENT),
        min_gain: size(&section, "min_gain", cx).unwrap_or(DEFAULT_MIN_GAIN),
    }
}

fn percentage(section: &Section, name: &str, cx: &mut Cx) -> Option<u8> {
    let Placed { value, site } = section.text(name, cx)?;
    let number = value.strip_suffix('%').and_then(|number| number.trim().parse().ok());
    let percentage = number.filter(|number| *number < 100);
    if percentage.is_none() {
        let detail = format!("{name} must be a whole percentage below 100, such as \"45%\".");
        cx.reports.error(SpecRule::Value, site, "Invalid percentage", detail);
    }
    percentage
}
