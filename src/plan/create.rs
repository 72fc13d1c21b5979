//! Create: a new cluster, where nothing is there at all. A new, empty cluster is never put in place of an old one.

use std::collections::{BTreeMap, BTreeSet};

use crate::knowledge::Feature;
use crate::observe::inventory::{HostFacts, MemberView, kept_silent};
use crate::plan::findings::{Findings, Words, whom};
use crate::plan::hosts::certificates_hold;
use crate::plan::model::{
    Action, CreateAction, Gate, Kind, PLAN_FORMAT, Plan, Refusal, ReleasePin, Rung, Step, StepId, Summary, Undo,
};
use crate::plan::releases::pins;
use crate::plan::survey::{Standing, Survey, Surveyed};
use crate::plan::upgrade::release_size;
use crate::plan::{Creation, Input, basis, declared, estimate, health, layout, room, start, target};
use crate::runtime::{CreateSpec, Site, member_args, render_unit};
use crate::spec::model::{Cluster, Member, Runtime};
use crate::spec::schemes::{self, Misfit};
use crate::units::{MemberName, Span, Version};

/// No declared host has anything of the declared member: no unit, no process, no data directory.
pub fn nothing_is_there(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    survey.members.iter().all(|member| match member.standing {
        Standing::Absent { host } => in_the_way(cluster, host).is_empty(),
        _ => false,
    })
}

/// Takes a member that quorate made and that never served for one that is down: it only has to be started. Without data it
/// is one of its cluster still, for as long as nobody ever heard of it: a member that has served has told its client
/// URLs, and the others list them for good.
pub fn take_in_never_served(cluster: &Cluster, survey: &mut Survey<'_>) {
    let unheard: BTreeSet<MemberName> = survey
        .members
        .iter()
        .filter(|member| matches!(member.standing, Standing::NeverStarted { facts } if is_made(cluster, member.view, &facts.args)))
        .map(|member| member.view.name.clone())
        .filter(|name| {
            let listed = || survey.serving_together().flat_map(|(_, etcd)| &etcd.members).filter(|one| one.name == name.as_str());
            survey.anybody_serves() && listed().next().is_some() && listed().all(|one| one.client_urls.is_empty())
        })
        .collect();
    for member in &mut survey.members {
        if let Standing::NeverStarted { facts } = member.standing
            && unheard.contains(&member.view.name)
        {
            member.standing = Standing::Stopped { facts };
        }
    }
}

/// Whether a member has the very arguments that quorate gives it.
fn is_made(cluster: &Cluster, view: &MemberView, args: &[String]) -> bool {
    // Each creation has a token of its own.
    let token = args.iter().find_map(|arg| arg.strip_prefix("--initial-cluster-token="));
    let Some(token) = token.filter(|token| token.starts_with(&token_of_all(cluster))) else { return false };
    let expected = |declared| {
        let mut spec = create_spec(cluster, declared, BTreeMap::new());
        token.clone_into(&mut spec.token);
        member_args(&spec).ok()
    };
    cluster.runtime.is_managed()
        && cluster
            .members
            .iter()
            .find(|declared| declared.name == view.name)
            .and_then(expected)
            .is_some_and(|expected| expected == args)
}

/// How the tokens of all clusters begin that quorate makes of this spec.
fn token_of_all(cluster: &Cluster) -> String {
    format!("quorate-{}", cluster.name)
}

/// Every member is there as quorate makes it, and none has ever served: a creation that was cut short; or the cluster is down as a
/// whole, and every member has its data, whoever made it.
pub fn made_but_not_started(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    // One that could not be asked may serve others well.
    let may_serve =
        |member: &Surveyed<'_>| matches!(member.standing, Standing::Silent { why, .. } if !kept_silent(why));
    let has_data = |member: &Surveyed<'_>| member.facts().is_some_and(|facts| facts.data_dir.has_member);
    (cluster.runtime.is_managed() || survey.members.iter().all(has_data))
        && !survey.members.iter().any(may_serve)
        && survey.members.iter().any(|member| !matches!(member.standing, Standing::Absent { .. }))
        && survey.members.iter().any(|member| !matches!(member.standing, Standing::Silent { .. }))
        && survey.members.iter().all(|member| match member.standing {
            Standing::Absent { host } => in_the_way(cluster, host).is_empty(),
            // With data it is what it is, however the spec has changed since: it is started as it was.
            Standing::Stopped { facts } | Standing::Silent { facts, .. } if facts.data_dir.has_member => true,
            Standing::NeverStarted { facts } | Standing::Stopped { facts } | Standing::Silent { facts, .. } => {
                is_made(cluster, member.view, &facts.args)
            }
            Standing::Serving { .. } | Standing::HostUnknown { .. } => false,
        })
}

/// A creation was cut off before anybody served, and the spec has changed since: nothing was ever written, and what there is of its
/// members, by their token, is made anew.
pub fn made_otherwise(input: &Input<'_>, survey: &Survey<'_>) -> bool {
    let cluster = input.cluster;
    let is_ours = |args: &[String]| {
        let token = args.iter().find_map(|arg| arg.strip_prefix("--initial-cluster-token="));
        token.is_some_and(|token| token.starts_with(&token_of_all(cluster)))
    };
    let differs =
        |member: &Surveyed<'_>| member.facts().is_some_and(|facts| !is_made(cluster, member.view, &facts.args));
    cluster.runtime.is_managed()
        && input.creation == Creation::CutOff
        && survey.members.iter().any(differs)
        && survey.members.iter().all(|member| match member.standing {
            Standing::Absent { host } => in_the_way(cluster, host).is_empty(),
            Standing::NeverStarted { facts } => is_ours(&facts.args),
            Standing::Silent { facts, .. } => is_ours(&facts.args) && member.is_starting_without_data(),
            Standing::Stopped { .. } | Standing::Serving { .. } | Standing::HostUnknown { .. } => false,
        })
}

/// What on a host looks like an etcd member, though it is not the declared one, wherever that is.
pub fn in_the_way(cluster: &Cluster, host: &HostFacts) -> Vec<String> {
    let mut found = leftovers(cluster, host);
    found.extend(host.elsewhere.units.iter().map(|path| format!("the unit {path}, which starts an etcd")));
    let declared = host.data_without_member.as_ref().map(|data| data.path.as_str());
    let others = host.elsewhere.data.iter().filter(|path| Some(path.as_str()) != declared);
    found.extend(others.map(|path| format!("member data in {path}")));
    found
}

/// The same, where the declared member would be.
pub fn leftovers(cluster: &Cluster, host: &HostFacts) -> Vec<String> {
    let mut found = Vec::new();
    if let Some(data) = &host.data_without_member
        && data.has_member
    {
        found.push(format!("member data in {}", data.path));
    }
    found.extend(host.managed.iter().map(|managed| format!("the folder {}", managed.dir)));
    // Plain processes share a host with others of their kind; a host that systemd runs has one etcd.
    if matches!(cluster.runtime, Runtime::Systemd(_)) {
        found.extend(
            host.processes.iter().map(|process| format!("a running etcd, pid {} ({})", process.pid, process.exe)),
        );
        if let Some(unit) = host.unit.as_ref().filter(|unit| unit.load_state != "not-found") {
            found.push(format!("the unit {} ({})", unit.name, unit.load_state));
        }
    }
    found
}

/// Members of this cluster that the spec does not declare, by the token that quorate gave them.
fn renamed(cluster: &Cluster, survey: &Survey<'_>) -> Vec<MemberName> {
    let ours = format!("{}-", token_of_all(cluster));
    // What follows the name is the moment of the creation: a cluster whose name goes on has a dash there.
    let is_ours = |token: &str| token.strip_prefix(&ours).is_some_and(|moment| !moment.contains('-'));
    let hosts = survey.members.iter().filter_map(|member| match member.standing {
        Standing::Absent { host } => Some(host),
        _ => None,
    });
    let beside = hosts.flat_map(|host| &host.beside).filter(|(_, token)| is_ours(token));
    let names: BTreeSet<MemberName> = beside.filter_map(|(name, _)| name.parse().ok()).collect();
    names.into_iter().filter(|name| cluster.members.iter().all(|declared| declared.name != *name)).collect()
}

/// For a saved plan that creates: why it may not be done any more.
pub fn refused(input: &Input<'_>) -> Vec<Refusal> {
    let (survey, mut findings) = (Survey::of(input.inventory), Findings::default());
    created_once(input, &survey, &mut findings);
    disks_mounted(&survey, &mut findings);
    health::hosts_empty(input.cluster, &survey, &mut findings);
    start::ports_free(input.cluster, &survey, &mut findings);
    findings.refusals
}

/// No member has any data, and yet the cluster has served: by what the state remembers, or by the copies that a run has left
/// beside the data.
pub fn created_once(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    let copied = survey
        .members
        .iter()
        .filter(|member| member.facts().is_some_and(|facts| !facts.data_dir.rollback_points.is_empty()));
    let copied: Vec<MemberName> = copied.map(|member| member.view.name.clone()).collect();
    let renamed = renamed(input.cluster, survey);
    let why = if !renamed.is_empty() {
        let who = whom(&renamed, "has", "have");
        format!("{who} data of this cluster beside where its members are to be: were they given other names?")
    } else if input.creation == Creation::Done {
        format!("the runs in {} tell that this cluster has served", input.state_dir.display())
    } else if input.creation == Creation::Started {
        format!(
            "a run in {} was cut off once it had started its members: they may have served since",
            input.state_dir.display()
        )
    } else if input.creation == Creation::NotKnown
        && survey.members.iter().any(|member| matches!(member.standing, Standing::NeverStarted { .. }))
    {
        format!(
            "its members are made already, and no run in {} tells that they never served",
            input.state_dir.display()
        )
    } else if input.creation == Creation::NotReadable {
        format!(
            "a run in {} that cannot be read may tell that this cluster has served",
            input.state_dir.join("runs").display()
        )
    } else if !copied.is_empty() {
        format!("{} copies of data beside it, from an earlier run", whom(&copied, "has", "have"))
    } else {
        return;
    };
    findings.refuse(
        "created-once",
        None,
        Words {
            seen: format!("no member has any data, and {why}"),
            must: "a new, empty cluster is never put in the place of one that has served".to_owned(),
            fix: format!(
                "see whether the disks with the data are mounted; where it is lost, `quorate restore BACKUP`; for a new, empty \
                 cluster, choose another name for it, or move {}/runs away, and what was made of its members",
                input.state_dir.display()
            ),
        },
        None,
    );
}

/// What a creation started, and what has never formed a cluster, runs with what the spec said then: correcting that changes nothing
/// of it.
pub fn tell_how_to_begin_anew(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) {
    if input.creation != Creation::Started || survey.anybody_serves() {
        return;
    }
    for refusal in findings.refusals.iter_mut().filter(|refusal| refusal.rule == "member-answers") {
        refusal.fix.push_str(&format!(
            "; where this new cluster has never served anybody, correct the spec, end the processes of its members, move away what \
             was made of them and {}/runs, and apply again",
            input.state_dir.display()
        ));
    }
}

/// A member that is made with certificates serves with them, or is not made.
fn certificates_fit_urls(cluster: &Cluster, findings: &mut Findings) {
    for member in &cluster.members {
        for (of_peers, url) in [(false, cluster.client_url(member)), (true, cluster.peer_url(member))] {
            let Some(misfit) = schemes::misfit(&url, of_peers, &cluster.settings) else { continue };
            let (Misfit::InClear { why, fix } | Misfit::WithoutCertificate { why, fix }) = misfit;
            findings.refuse(
                "certificates-fit-urls",
                None,
                Words { seen: format!("member {} is to be at {url}", member.name), must: why, fix },
                None,
            );
        }
    }
}

/// The plan of a creation.
pub fn plan(input: &Input<'_>, survey: &Survey<'_>, mut findings: Findings) -> Result<Plan, Vec<Refusal>> {
    let cluster = input.cluster;
    created_once(input, survey, &mut findings);
    if !cluster.runtime.is_managed() {
        findings.refuse(
            "nothing-to-adopt",
            None,
            Words {
                seen: "no declared host has a unit, a process or a data directory of etcd".to_owned(),
                must: "`adopt = true` takes over a cluster that exists".to_owned(),
                fix: "check addresses and unit name; to create a new cluster, set `adopt = false`".to_owned(),
            },
            None,
        );
    }
    target::known_release(cluster, input.knowledge, &mut findings);
    let pins = pins(input, survey, &mut findings);
    let size = pins.values().map(|pin| release_size(pin)).max().unwrap_or_default();
    room::check_store(input, survey, size, &mut findings);
    declared::check_all(&cluster.settings, &cluster.version, input.knowledge, &mut findings);
    certificates_fit_urls(cluster, &mut findings);
    start::ports_free(cluster, survey, &mut findings);
    disks_mounted(survey, &mut findings);
    let fix = readable_by_its_account(cluster);
    for (view, host) in survey.members.iter().filter_map(|member| Some((member.view, member.host()?))) {
        certificates_hold(view, &host.certificates_without_member, &fix, &mut findings);
    }
    for member in survey.members.iter().filter(|member| member.host().is_some_and(|host| host.elsewhere.unfinished)) {
        let text = "there was no time to look for an old member in all folders of its host: see that there is none";
        findings.warn("hosts-empty", Some(&member.view.name), text.to_owned(), None);
    }
    let actions = actions(input, survey, &mut findings);
    if !findings.refusals.is_empty() {
        return Err(findings.refusals);
    }
    let mut steps = vec![stage_step(input, survey, size)];
    steps.extend(preflight(&cluster.version, &actions));
    for action in actions {
        let why = format!("{} is made from the release that was staged; it is not started yet", action.member);
        steps.push(step(
            Action::CreateMember(Box::new(action)),
            why,
            Vec::new(),
            Undo::RemoveCreated,
            Span::from_secs(1),
        ));
    }
    steps.extend(start::steps(input, survey, &cluster.version));
    Ok(assemble(input, survey, findings, steps, pins.into_values().cloned().collect()))
}

/// A member that begins beside the disk that is meant for it is hidden when that is mounted, as after a reboot; and the disk may hold
/// data of a member already.
pub fn disks_mounted(survey: &Survey<'_>, findings: &mut Findings) {
    for member in &survey.members {
        let data = match member.standing {
            Standing::Absent { host } => host.data_without_member.as_ref(),
            _ => member.facts().map(|facts| &facts.data_dir),
        };
        let Some((data, place)) = data.and_then(|data| Some((data, data.unmounted.as_ref()?))) else { continue };
        findings.refuse(
            "data-disk-mounted",
            Some(member.view),
            Words {
                seen: format!(
                    "/etc/fstab has a disk for {place}, which is not mounted, and {} would be made below it",
                    data.path
                ),
                must: "a new member is put on the disk that is meant for it, once that is seen to be empty".to_owned(),
                fix: format!("`mount {place}`, and see why it was not; or take the line out of /etc/fstab"),
            },
            None,
        );
    }
}

/// What to do about a certificate or key that a new member could not use.
fn readable_by_its_account(cluster: &Cluster) -> String {
    let files = "put certificates and keys on the host first: quorate makes none";
    match &cluster.runtime {
        Runtime::Systemd(systemd) => {
            let user = &systemd.user;
            format!(
                "{files}. They have to be readable by the account {user}: where it is not there yet, make it (`useradd --system \
                 --user-group --no-create-home --shell /usr/sbin/nologin {user}`), then `chown {user}` the keys"
            )
        }
        Runtime::Process(_) => files.to_owned(),
    }
}

pub(super) fn step(action: Action, why: String, after: Vec<Gate>, undo: Undo, estimate: Span) -> Step {
    Step { id: StepId(0), action, why, before: Vec::new(), after, undo, estimate }
}

/// The options of members that are not there yet, read by the binary that will.
pub(super) fn preflight(version: &Version, to_make: &[CreateAction]) -> Option<Step> {
    let members: Vec<MemberName> = to_make.iter().map(|create| create.member.clone()).collect();
    let why = "an option or a value that this version does not accept is found before anything is made";
    let action = Action::Preflight { version: version.clone(), members };
    (!to_make.is_empty()).then(|| step(action, why.to_owned(), Vec::new(), Undo::NothingToUndo, Span::from_secs(1)))
}

fn stage_step(input: &Input<'_>, survey: &Survey<'_>, size: crate::units::Bytes) -> Step {
    step(
        Action::Stage {
            version: input.cluster.version.clone(),
            members: survey.members.iter().map(|member| member.view.name.clone()).collect(),
            folder: input.cluster.runtime.store(),
            programs: programs(input.releases),
        },
        "the binaries are on all hosts, checked, before anything is made of them".to_owned(),
        Vec::new(),
        Undo::NothingToUndo,
        estimate::transfer(size),
    )
}

/// A new member's host gets the tools as well: people work there.
pub fn programs<'a>(releases: impl IntoIterator<Item = &'a ReleasePin>) -> Vec<String> {
    let all: BTreeSet<&String> = releases.into_iter().flat_map(|pin| pin.binaries.keys()).collect();
    all.into_iter().cloned().collect()
}

/// What is there of the name may be used by somebody: nothing is put over it, but the very same build is as good as our own.
fn another_build(input: &Input<'_>, surveyed: &Surveyed<'_>, findings: &mut Findings) {
    let Standing::Absent { host } = surveyed.standing else { return };
    let Some(there) = &host.binary_without_member else { return };
    let version = &input.cluster.version;
    let pin = input.releases.iter().find(|pin| pin.version == *version && pin.arch == host.arch);
    let Some(ours) = pin.and_then(|pin| pin.binaries.get("etcd")) else { return };
    if there.sha256 == Some(ours.sha256) {
        return;
    }
    let what = match &there.version {
        Some(other) if other == version => format!("another build of etcd {other} than the one that would go there"),
        Some(other) => format!("etcd {other}"),
        None => "which does not say that it is etcd".to_owned(),
    };
    findings.refuse(
        "hosts-empty",
        Some(surveyed.view),
        Words {
            seen: format!("there is a {} already, {what}", there.path),
            must: format!("the new member's etcd {version} goes to that path, and nothing is put over what is there"),
            fix: "remove it or give it another name, where nobody uses it; or name another folder, by `bin_dir` in the `runtime` \
                  block"
                .to_owned(),
        },
        None,
    );
}

pub fn actions(input: &Input<'_>, survey: &Survey<'_>, findings: &mut Findings) -> Vec<CreateAction> {
    let features = input.knowledge.features(&input.cluster.version);
    let token = token(input, survey);
    let mut actions = Vec::new();
    for declared in &input.cluster.members {
        let surveyed = survey.member(&declared.name);
        if let Some(surveyed) = surveyed {
            another_build(input, surveyed, findings);
        }
        let arch = surveyed.and_then(|member| member.host()).map(|host| host.arch.clone()).unwrap_or_default();
        let needs_switch = features.has(Feature::NeedsUnsupportedArchSwitch) && arch != "amd64";
        let environment = needs_switch.then(|| ("ETCD_UNSUPPORTED_ARCH".to_owned(), arch)).into_iter().collect();
        let mut spec = create_spec(input.cluster, declared, environment);
        spec.unit_template = input.templates.own_unit();
        spec.tells_ready = features.has(Feature::TellsReady);
        spec.token.clone_from(&token);
        let unit_file = match &input.cluster.runtime {
            Runtime::Systemd(_) => render_unit(&spec).map(Some),
            Runtime::Process(_) => Ok(None),
        };
        match member_args(&spec).and_then(|args| Ok((args, unit_file?, spec.site()?))) {
            Ok((args, unit_file, site)) => actions.push(CreateAction {
                member: declared.name.clone(),
                version: input.cluster.version.clone(),
                binary_path: site.binary,
                staged_dir: layout::release_dir(&input.cluster.runtime, &input.cluster.version),
                user: match &input.cluster.runtime {
                    Runtime::Systemd(systemd) => Some(systemd.user.clone()),
                    Runtime::Process(_) => None,
                },
                data_dir: site.data_dir,
                args,
                unit_file,
                spec,
            }),
            Err(error) => findings.refuse(
                "member-can-be-made",
                surveyed.map(|member| member.view),
                Words {
                    seen: error.to_string(),
                    must: "arguments and unit of a new member can be written".to_owned(),
                    fix: "correct the spec".to_owned(),
                },
                None,
            ),
        }
    }
    actions
}

/// etcd makes the cluster's id of it and of the members' URLs. A cluster that is made anew under the same name is another one: what
/// the first left behind is not its own. Members that a creation which was cut off has made already have theirs.
fn token(input: &Input<'_>, survey: &Survey<'_>) -> String {
    let made =
        survey.members.iter().filter_map(Surveyed::facts).find_map(|facts| facts.option("initial-cluster-token"));
    made.map_or_else(
        || {
            let moment: String = input
                .inventory
                .taken_at
                .chars()
                .take_while(|c| *c != '.')
                .filter(char::is_ascii_alphanumeric)
                .collect();
            format!("{}-{moment}", token_of_all(input.cluster))
        },
        |option| option.value.clone(),
    )
}

/// Where data and log of a declared member go when it is made.
pub fn site(cluster: &Cluster, name: &MemberName) -> Option<Site> {
    let declared = cluster.members.iter().find(|member| member.name == *name)?;
    create_spec(cluster, declared, BTreeMap::new()).site().ok()
}

/// What a new member is made from.
fn create_spec(cluster: &Cluster, declared: &Member, environment: BTreeMap<String, String>) -> CreateSpec {
    let peers = cluster.members.iter().map(|member| (member.name.clone(), cluster.peer_url(member))).collect();
    let client = cluster.client_url(declared);
    let peer = cluster.peer_url(declared);
    // On a host of its own a member also listens on loopback, for those who look at it there.
    let mut listen_client = vec![bindable(&client)];
    if let Some((scheme, port)) = scheme_and_port(&client)
        && matches!(cluster.runtime, Runtime::Systemd(_))
        && !is_loopback(&client)
        && listen_client[0] == client
    {
        listen_client.push(format!("{scheme}://127.0.0.1:{port}"));
    }
    CreateSpec {
        name: declared.name.clone(),
        runtime: cluster.runtime_of(&declared.name),
        version: cluster.version.clone(),
        data_dir: declared.data_dir.clone(),
        listen_client_urls: listen_client,
        advertise_client_urls: vec![client],
        listen_peer_urls: vec![bindable(&peer)],
        advertise_peer_urls: vec![peer],
        initial_cluster: peers,
        token: String::new(),
        settings: cluster.settings.clone(),
        environment,
        tells_ready: true,
        unit_template: None,
    }
}

/// Where to listen for what is reached at a URL: on all addresses where the URL has a name, because etcd binds to
/// addresses only (3.2+ exits on a name).
fn bindable(url: &str) -> String {
    match (crate::plan::options::host_of(url), scheme_and_port(url)) {
        (Some(host), Some((scheme, port))) if host != "localhost" && host.parse::<std::net::IpAddr>().is_err() => {
            format!("{scheme}://0.0.0.0:{port}")
        }
        _ => url.to_owned(),
    }
}

pub(super) fn scheme_and_port(url: &str) -> Option<(&str, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let (_, port) = rest.rsplit_once(':')?;
    Some((scheme, port.trim_end_matches('/')))
}

fn is_loopback(url: &str) -> bool {
    crate::plan::options::host_of(url)
        .is_some_and(|host| host == "localhost" || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback()))
}

pub(super) fn assemble(
    input: &Input<'_>,
    survey: &Survey<'_>,
    findings: Findings,
    mut steps: Vec<Step>,
    releases: Vec<ReleasePin>,
) -> Plan {
    for (number, step) in (1..).zip(&mut steps) {
        step.id = StepId(number);
    }
    let estimate = estimate::total(steps.iter());
    Plan {
        format: PLAN_FORMAT,
        made_by: env!("CARGO_PKG_VERSION").to_owned(),
        kind: Kind::Create,
        cluster: input.cluster.name.clone(),
        state_dir: input.state_dir.to_owned(),
        modules_dir: input.modules_dir.map(std::path::Path::to_owned),
        declared: input.cluster.sealed(),
        basis: basis::of(input.inventory),
        summary: Summary {
            from: None,
            to: input.cluster.version.clone(),
            members: survey.members.len(),
            leader: None,
            db_size: None,
            v2_keys: None,
            v3_keys: None,
            revision: None,
            estimate,
        },
        releases,
        rungs: vec![Rung {
            from: None,
            to: input.cluster.version.minor(),
            steps,
            no_return: None,
            clients: Vec::new(),
            advisories: Vec::new(),
        }],
        given: Default::default(),
        later: Vec::new(),
        checks: findings.checks,
        warnings: findings.warnings,
    }
}
