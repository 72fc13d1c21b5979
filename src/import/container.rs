//! Recognizes members that Docker or podman runs, for a unit, for Compose, or by their own restart policy.

use super::listed::MemberList;
use super::runner::candidates;
use super::text::quoted;
use super::{ImportRequest, Obstacles, RunBy, Target};
use crate::facts::inventory::{HostFacts, Inventory, Launcher, ListedMember, MemberView};
use crate::plan::host_of;
use crate::spec::model::{Container, store_dir};
use crate::units::Advised;

pub(super) fn spec_block(container: &Container) -> String {
    let attributes = [
        ("unit", &container.unit),
        ("compose_file", &container.compose_file),
        ("service", &container.service),
        ("name", &container.name),
    ];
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
        // A member that was found next to another keeps its container, even if that is stopped.
        if target.container.is_some() {
            continue;
        }
        launchers.sort_by_key(|launcher| &launcher.name);
        let Some(&launcher) = launchers.first() else { continue };
        let file = |launcher: &Launcher| launcher.compose.as_ref().map(|(file, _)| file.clone());
        if launchers[1..]
            .iter()
            .any(|other| other.unit.is_some() || launcher.unit.is_some() || file(other) != file(launcher))
        {
            return Err(several(view));
        }
        if launchers.len() > 1 {
            request.targets[index].container = Some(own_name(launcher));
        }
        let found = container(host, launcher);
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
        if found.name != known.name {
            request.targets[index].container = found.name;
        }
        request.targets[index].unit = found.unit.filter(|unit| known.unit.as_ref() != Some(unit));
    }
    Ok(())
}

/// A detached container shows no sign of its unit, so an active unit of the requested name is assumed to start it. The next
/// observation checks that.
fn container(host: &HostFacts, launcher: &Launcher) -> Container {
    let (compose_file, service) = launcher.compose.clone().unzip();
    let active = host.unit.as_ref().filter(|unit| unit.active_state == "active" && compose_file.is_none());
    let unit = launcher.unit.clone().or_else(|| Some(active?.name.clone()));
    let name = (unit.is_none() && compose_file.is_none()).then(|| launcher.name.clone());
    Container { unit, compose_file, service, name, store_dir: store_dir() }
}

fn own_name(launcher: &Launcher) -> String {
    launcher.compose.as_ref().map_or(&launcher.name, |(_, service)| service).clone()
}

fn several(view: &MemberView) -> Obstacles {
    let seen = format!("{}: several containers run etcd, and not for one cluster", view.host_label);
    Obstacles(vec![Advised::new(seen, "select one with -unit, or name each host by its endpoint URL")])
}

/// Returns the target of a listed member whose container is on the host of a known one.
pub(super) fn neighbor(
    request: &ImportRequest,
    inventory: &Inventory,
    (list, listed): (&MemberList, &ListedMember),
) -> Option<Target> {
    matches!(&request.run_by, RunBy::Container(container) if container.unit.is_none()).then_some(())?;
    let peer_host = |entry: &ListedMember| host_of(entry.peer_urls.first()?).map(str::to_owned);
    inventory.members.iter().zip(&request.targets).find_map(|(view, target)| {
        let host = view.host.known()?;
        let is_listed = |launcher: &&Launcher| {
            host.processes
                .iter()
                .any(|it| it.pid == launcher.pid && !it.is_declared_member && it.name.as_ref() == Some(&listed.name))
        };
        let running = host.launch.launchers.iter().find(is_listed).filter(|_| target.container.is_some()).map(own_name);
        // Members that address each other by the names of their containers share a network, and so a host.
        let own = super::listed::facts(view)?.container.as_ref()?;
        let by_name =
            own.ports.is_some() && own.name == peer_host(&list.entry(view)?) && own.hides(listed.peer_urls.first()?);
        let container = running.or_else(|| peer_host(listed).filter(|_| by_name))?;
        Some(Target { container: Some(container), ..target.clone() })
    })
}

/// The first of several containers on a host was taken on the assumption that all are members of one cluster.
pub(super) fn check_none_left_out(request: &ImportRequest, inventory: &Inventory) -> Result<(), Obstacles> {
    for (view, target) in
        inventory.members.iter().zip(&request.targets).take(1).filter(|(_, it)| it.container.is_some())
    {
        let is_member = |launcher: &Launcher| request.targets.iter().any(|it| it.container == Some(own_name(launcher)));
        if target.client_port.is_none()
            && view.host.known().is_some_and(|host| !host.launch.launchers.iter().all(is_member))
        {
            return Err(several(view));
        }
    }
    Ok(())
}
