//! Recognizes members that Docker or podman runs, for a unit, for Compose, or by their own restart policy.

use super::listed::MemberList;
use super::runner::{candidates, stopped_runner};
use super::text::quoted;
use super::{ImportRequest, Obstacles, RunBy, Target};
use crate::erased::Order as _;
use crate::facts::inventory::{HostFacts, Inventory, Launcher, ListedMember, MemberView};
use crate::facts::urls::host_of;
use crate::spec::model::{Container, store_dir};
use crate::units::Problem;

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

/// Records what starts the containers that the last observation did not take for members. Running ones decide first,
/// because a stopped one may be a leftover.
pub(super) fn record_launchers(request: &mut ImportRequest, inventory: &Inventory) -> Result<(), Obstacles> {
    let hosts = || inventory.members.iter().enumerate().filter_map(|(index, it)| Some((index, it, it.host.known()?)));
    for (index, view, host) in hosts() {
        let processes = candidates(host, request.targets.get(index));
        if !processes.iter().any(|process| process.is_declared_member) {
            let is_running = |launcher: &&Launcher| processes.iter().any(|process| Some(process.pid) == launcher.pid);
            record(request, (index, view, host), host.launch.launchers.iter().filter(is_running).collect())?;
        }
    }
    let is_undecided = !hosts().any(|(_, _, host)| shows_other_runner(host));
    for (index, view, host) in hosts().filter(|(_, _, host)| host.launch.launchers.iter().all(|it| it.pid.is_none())) {
        let fits = |launcher: &&Launcher| match &request.run_by {
            RunBy::Unit(_) => is_undecided,
            RunBy::Container(known) => is_alike(known, &container(host, launcher)),
            RunBy::Folder(_) | RunBy::StaticPod(_) => false,
        };
        let launchers: Vec<&Launcher> = host.launch.launchers.iter().filter(fits).collect();
        // Only a Compose file shows that stopped containers belong together.
        let file = launchers.first().and_then(|first| compose_file(first));
        if launchers.len() == 1 || (file.is_some() && launchers.iter().all(|other| compose_file(other) == file)) {
            record(request, (index, view, host), launchers)?;
        }
    }
    Ok(())
}

/// Whether something other than a stopped container may be the member. In a restart loop, a container's process can be gone
/// before its engine is asked.
fn shows_other_runner(host: &HostFacts) -> bool {
    let has_unit = host.launch.launchers.iter().any(|launcher| launcher.unit.is_some());
    host.processes.iter().any(|process| !process.in_container)
        || !host.etcd_manifests.is_empty()
        || (!has_unit && (host.member.is_some() || stopped_runner(host).is_some()))
}

/// Whether one `runtime` block covers both.
fn is_alike(one: &Container, other: &Container) -> bool {
    one.compose_file == other.compose_file && one.unit.is_some() == other.unit.is_some()
}

/// Records which of the launchers on a host starts its member.
fn record(
    request: &mut ImportRequest,
    (index, view, host): (usize, &MemberView, &HostFacts),
    mut launchers: Vec<&Launcher>,
) -> Result<(), Obstacles> {
    // A member that was found next to another keeps its container, even if that is stopped.
    let Some(target) = request.targets.get(index).filter(|target| target.container.is_none()) else { return Ok(()) };
    let requested = request.unit_of(target).map(str::to_owned);
    if launchers.iter().any(|launcher| launcher.unit.is_some() && launcher.unit == requested) {
        launchers.retain(|launcher| launcher.unit == requested);
    }
    launchers.order_by_key(|launcher| &launcher.name);
    let Some(&launcher) = launchers.first() else { return Ok(()) };
    if launchers[1..]
        .iter()
        .any(|other| other.unit.is_some() || launcher.unit.is_some() || compose_file(other) != compose_file(launcher))
    {
        return Err(several(view));
    }
    if launchers.len() > 1 {
        request.targets[index].container = Some(own_name(launcher));
    }
    let found = container(host, launcher);
    let RunBy::Container(known) = &mut request.run_by else {
        request.run_by = RunBy::Container(found);
        return Ok(());
    };
    if !is_alike(known, &found) {
        let here = found.definition_path();
        let there = known.definition_path();
        let seen = format!("{}: {here} starts etcd, but {there} does on another host", view.host_label);
        let hint = "start all members by units, or by Compose files at the same path";
        return Err(Obstacles(vec![Problem::observed(seen).fix(hint)]));
    }
    // Without `service`, each host's own etcd service is taken.
    known.service = known.service.take().filter(|service| found.service.as_ref() == Some(service));
    if found.name != known.name {
        request.targets[index].container = found.name;
    }
    request.targets[index].unit = found.unit.filter(|unit| known.unit.as_ref() != Some(unit));
    Ok(())
}

/// A detached container shows no sign of its unit, so an active unit of the requested name is assumed to start it. The next
/// observation checks that.
fn container(host: &HostFacts, launcher: &Launcher) -> Container {
    let (compose_file, service) = launcher.compose.clone().unzip();
    let active = host.unit.as_ref().filter(|unit| unit.active_state == "active" && compose_file.is_none());
    let unit = launcher.unit.clone().or_else(|| Some(active?.name.clone()));
    let name = (unit.is_none() && compose_file.is_none()).then(|| launcher.name.clone());
    Container { unit, compose_file, service, name, engine: None, store_dir: store_dir() }
}

fn compose_file(launcher: &Launcher) -> Option<&String> {
    launcher.compose.as_ref().map(|(file, _)| file)
}

/// Explains why none of a host's stopped containers was taken for its member, if it has several.
pub(super) fn explain_stopped(view: &MemberView) -> Option<Problem> {
    let names: Vec<&str> = view.host.known()?.launch.launchers.iter().map(|it| it.name.as_str()).collect();
    let seen = format!("{}: no etcd is running, and any of {} could be the member", view.host_label, names.join(", "));
    let hint = "name a host whose member is running, or write a spec with runtime \"container\" by hand";
    (names.len() > 1).then(|| Problem::observed(seen).fix(hint))
}

fn own_name(launcher: &Launcher) -> String {
    launcher.compose.as_ref().map_or(&launcher.name, |(_, service)| service).clone()
}

fn several(view: &MemberView) -> Obstacles {
    let seen = format!("{}: several containers run etcd, and not for one cluster", view.host_label);
    Obstacles(vec![Problem::observed(seen).fix("select one with -unit, or name each host by its endpoint URL")])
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
            host.processes.iter().any(|it| {
                Some(it.pid) == launcher.pid && !it.is_declared_member && it.name.as_ref() == Some(&listed.name)
            })
        };
        let running =
            if target.container.is_some() { host.launch.launchers.iter().find(is_listed).map(own_name) } else { None };
        // Members that address each other by the names of their containers share a network, and so a host.
        let own = super::listed::facts(view)?.container.as_ref()?;
        let by_name =
            own.ports.is_some() && own.name == peer_host(&list.entry(view)?) && own.hides(listed.peer_urls.first()?);
        let container = running.or_else(|| if by_name { peer_host(listed) } else { None })?;
        Some(Target { container: Some(container), ..target.clone() })
    })
}

/// The first of several containers on a host was taken on the assumption that all are members of one cluster.
pub(super) fn check_none_left_out(request: &ImportRequest, inventory: &Inventory) -> Result<(), Obstacles> {
    for (view, target) in
        inventory.members.iter().zip(&request.targets).take(1).filter(|(_, it)| it.container.is_some())
    {
        let is_left_out = |launcher: &Launcher| {
            launcher.pid.is_some() && request.targets.iter().all(|it| it.container != Some(own_name(launcher)))
        };
        if target.client_port.is_none()
            && view.host.known().is_some_and(|host| host.launch.launchers.iter().any(is_left_out))
        {
            return Err(several(view));
        }
    }
    Ok(())
}
