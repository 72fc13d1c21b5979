//! Reads the records of `probe/runner.sh` and `probe/inherited.sh`.

use crate::erased::Order as _;
use crate::facts::surroundings::{NearbyData, RunnerFault, RunnerState, Surroundings};
use crate::units::host_text::sanitize;

pub(super) fn read(records: &[String], pid: Option<u32>) -> Surroundings {
    let mut found = Surroundings::default();
    let Some(pid) = pid else {
        found.runner_fault = records.iter().find_map(|record| runner_fault(record.strip_prefix("runner ")?));
        let nearby = records.iter().filter_map(|record| record.strip_prefix("data-nearby ")?.split_once('|'));
        found.data_nearby = nearby
            .map(|(written, path)| NearbyData {
                written: sanitize(written.as_bytes()),
                path: sanitize(path.as_bytes()),
            })
            .collect();
        found.data_nearby.order();
        found.data_nearby.reverse();
        return found;
    };
    let of_kind = |kind: &str| {
        let prefix = format!("{kind} {pid} ");
        records.iter().filter_map(move |record| record.strip_prefix(&prefix))
    };
    for (name, value) in of_kind("environment").filter_map(|text| text.split_once('=')) {
        found.proxies.set(name, value);
    }
    found.next_proxies = found.proxies.clone();
    for (source, assignment) in of_kind("inherits").filter_map(|text| text.split_once('|')) {
        if let Some((name, value)) = assignment.split_once('=') {
            found.next_proxies.set(name, value);
        }
        found.inherited.push(format!("{} from {}", sanitize(assignment.as_bytes()), sanitize(source.as_bytes())));
    }
    found
}

fn runner_fault(record: &str) -> Option<RunnerFault> {
    let mut parts = record.splitn(3, ' ');
    let state = match parts.next()? {
        "failed" => RunnerState::Failed,
        "stopped" => RunnerState::Stopped,
        "masked" => RunnerState::Masked,
        "conflicting" => RunnerState::Conflicting,
        _ => RunnerState::Refusing,
    };
    let unit = sanitize(parts.next()?.as_bytes());
    let error = parts.next().filter(|text| !text.trim().is_empty()).map(|text| sanitize(text.as_bytes()));
    Some(RunnerFault { unit, state, error })
}
