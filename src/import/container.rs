//! Recognizes members that Docker or podman runs, for a unit or for Compose.

use super::runner::candidates;
use super::text::quoted;
use super::{ImportRequest, Obstacles, RunBy};
use crate::facts::inventory::{HostFacts, Inventory, Launcher};
use crate::spec::model::{Container, store_dir};
use crate::units::Advised;

pub(super) fn spec_block(container: &Container) -> String {
    let attributes =
        [("unit", &container.unit), ("compose_file", &container.compose_file), ("service", &container.service)];
    let lines =
        attributes.into_iter().filter_map(|(name, value)| Some(format!("    {name} = {}\n", quoted(value.as_ref()?))));
    format!("  runtime \"container\" {{\n{}  }}\n", lines.collect::<String>())
}

/// Records what starts the containers that the last observation did not take for members.
pub(super) fn record_launchers(request: &mut ImportRequest, inventory: &Inventory) -> Result<(), Obstacles> {
    for (index, view) in inventory.members.iter().enumerate() {
        let (Some(host), Some(target)) = (view.host.known(), request.targets.get(index)) else { continue };
        let processes = candidates(host, Some(target));
        if processes.iter().any(|process| process.is_declared_member) {
            continue;
        }
        let requested = request.unit_of(target).map(str::to_owned);
        let mut launchers: Vec<&Launcher> = host.launch.launchers.iter().collect();
        launchers.retain(|launcher| processes.iter().any(|process| process.pid == launcher.pid));
        if launchers.iter().any(|launcher| launcher.unit.is_some() && launcher.unit == requested) {
            launchers.retain(|launcher| launcher.unit == requested);
        }
        let error =
            |seen: &str, hint: &str| Obstacles(vec![Advised::new(format!("{}: {seen}", view.host_label), hint)]);
        let launcher = match launchers[..] {
            [] => continue,
            [launcher] => launcher,
            _ => {
                return Err(error(
                    "several containers run etcd",
                    "select one with -unit, or name each host by its endpoint URL",
                ));
            }
        };
        let Some(found) = container(host, launcher) else { continue };
        let RunBy::Container(known) = &mut request.run_by else {
            request.run_by = RunBy::Container(found);
            continue;
        };
        if known.compose_file != found.compose_file || known.unit.is_some() != found.unit.is_some() {
            let seen = format!(
                "{} starts etcd, but {} does on another host",
                found.definition_path(),
                known.definition_path()
            );
            return Err(error(&seen, "start all members by units, or by Compose files at the same path"));
        }
        // Without `service`, each host's own etcd service is taken.
        known.service = known.service.take().filter(|service| found.service.as_ref() == Some(service));
        request.targets[index].unit = found.unit.filter(|unit| known.unit.as_ref() != Some(unit));
    }
    Ok(())
}

/// Returns `None` for a container that was started by hand. A detached one shows no sign of its unit, so an active unit of the
/// requested name is assumed to start it. The next observation checks that.
fn container(host: &HostFacts, launcher: &Launcher) -> Option<Container> {
    let (compose_file, service) = launcher.compose.clone().unzip();
    let active = host.unit.as_ref().filter(|unit| unit.active_state == "active" && compose_file.is_none());
    let unit = launcher.unit.clone().or_else(|| Some(active?.name.clone()));
    (unit.is_some() || compose_file.is_some()).then(|| Container {
        unit,
        compose_file,
        service,
        store_dir: store_dir(),
    })
}
