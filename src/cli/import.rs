//! `quorate import`: writes the first spec of a cluster that is there.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use super::args::ImportArgs;
use super::context::{Format, Screen};
use super::exit::Exit;
use super::failure::Failure;
use super::session::failure_of;
use crate::import::{Asked, BecomeSudo, PASSWORD, Reach, RunBy, Target};
use crate::session::{CommandRule, import};
use crate::spec::{Inputs, Severity, cluster_names, default_state_dir};
use crate::state::State;
use crate::view::{import_json, import_text, json_line};

pub fn run(
    args: &ImportArgs,
    chdir: Option<&Path>,
    screen: &Screen,
    environment: &[(String, String)],
) -> Result<Exit, Failure> {
    let asked = asked(args)?;
    password_is_there(args, environment)?;
    // Found before anybody is asked for anything: a look takes time.
    let is_for_output = args.out.as_os_str() == "-";
    if !is_for_output && args.out.symlink_metadata().is_ok() {
        return Err(there_already(&args.out));
    }
    let inputs = Inputs { env: environment.to_vec(), ..Inputs::default() };
    let imported = super::runtime()?.block_on(import(&asked, &inputs)).map_err(failure_of)?;
    if is_for_output {
        screen.out.write(&imported.text);
        return Ok(if imported.problems.is_empty() { Exit::Success } else { Exit::Found });
    }
    if cluster_names(folder_of(&args.out)).iter().any(|name| name == asked.cluster.as_str()) {
        return Err(declared_already(&args.out, &asked));
    }
    let held = crate::spec::check(folder_of(&args.out), &inputs).is_ok();
    write_new(&args.out, &imported.text)?;
    if let Some(why) = does_not_fit_in(folder_of(&args.out), &inputs).filter(|_| held) {
        // It was made a moment ago, by this very command.
        let _ = std::fs::remove_file(&args.out);
        return Err(fits_not(&args.out, &why));
    }
    if let Some(Ok(as_left)) = imported.as_left.as_ref().map(serde_json::to_vec) {
        State::at(&default_state_dir(folder_of(&args.out))).keep_as_left(&asked.cluster, &as_left);
    }
    screen.out.write(&match screen.format {
        Format::Json => json_line(&import_json(&args.out, asked.cluster.as_str(), &imported)),
        Format::Human => {
            import_text(&args.out, asked.cluster.as_str(), &imported, &plan_of(args, chdir, &asked), screen.style())
        }
    });
    Ok(if imported.problems.is_empty() { Exit::Success } else { Exit::Found })
}

fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// All files of a folder are one spec: with two clusters of one name neither could be planned.
fn declared_already(out: &Path, asked: &Asked) -> Failure {
    Failure::Ruled {
        rule: CommandRule::FileUsable,
        message: format!("{}: the spec in this folder declares a cluster \"{}\" already", out.display(), asked.cluster),
        todo: vec!["where it is another cluster, give it another name: -name=NAME; or write to a folder of its own: -out=FOLDER/FILE".to_owned()],
    }
}

/// Why the spec of a folder does not hold together with the file that was just written into it.
fn does_not_fit_in(folder: &Path, inputs: &Inputs) -> Option<String> {
    let wrong = crate::spec::check(folder, inputs).err()?;
    let first = wrong.0.into_iter().find(|one| one.severity == Severity::Error)?;
    Some(format!("{}: {}", first.summary, first.detail))
}

fn fits_not(out: &Path, why: &str) -> Failure {
    Failure::Ruled {
        rule: CommandRule::FileUsable,
        message: format!("{}: not written, as the spec in this folder would not hold with it: {why}", out.display()),
        todo: vec![
            "where the cluster is declared here already, keep that; or name a folder of its own: -out=FOLDER/FILE"
                .to_owned(),
        ],
    }
}

/// The command that plans it: beside other files of a spec the cluster has to be named.
fn plan_of(args: &ImportArgs, chdir: Option<&Path>, asked: &Asked) -> String {
    let folder = folder_of(&args.out);
    let is_of_spec = |entry: &std::fs::DirEntry| crate::units::has_extension(&entry.path(), "hcl");
    let files = std::fs::read_dir(folder).map_or(0, |entries| entries.flatten().filter(is_of_spec).count());
    let from_here: PathBuf = chdir.into_iter().chain(args.out.parent()).collect();
    let mut plan =
        super::again::program(Some(from_here.components().as_path()).filter(|dir| !dir.as_os_str().is_empty()));
    plan.words.push("plan".to_owned());
    plan.words.extend((files > 1).then(|| format!("-cluster={}", asked.cluster)));
    plan.command()
}

/// The password comes from where it will come from when the spec is used.
fn password_is_there(args: &ImportArgs, environment: &[(String, String)]) -> Result<(), Failure> {
    let variable = format!("QUORATE_VAR_{PASSWORD}");
    if args.etcd_user.is_none() || environment.iter().any(|(name, _)| *name == variable) {
        return Ok(());
    }
    Err(Failure::Usage(format!("-etcd-user: the password of that user belongs into the environment, as {variable}")))
}

fn asked(args: &ImportArgs) -> Result<Asked, Failure> {
    let is_for_ssh = args.user.is_some() || args.sudo || args.ssh_config.is_some() || args.identity.is_some();
    // An endpoint on this machine says which etcd is meant, and needs no ssh.
    let is_endpoint_here = |target: &Target| target.is_plainly_here() && target.client_port.is_some();
    let is_here = args.local
        || !is_for_ssh
            && (args.process.is_some() && args.hosts.is_empty()
                || !args.hosts.is_empty() && args.hosts.iter().all(is_endpoint_here));
    let run_by = match &args.process {
        Some(dir) if is_here || dir.is_absolute() => RunBy::Folder(absolute(dir)?),
        Some(dir) => {
            let message = format!("-process={}: of a folder on a host the whole path is needed: /…", dir.display());
            return Err(Failure::Usage(message));
        }
        None => RunBy::Unit(args.unit.clone()),
    };
    let reach = if is_here {
        Reach::Local
    } else {
        Reach::Ssh {
            user: args.user.clone(),
            become_sudo: if args.sudo { BecomeSudo::Yes } else { BecomeSudo::No },
            config_file: args.ssh_config.as_deref().map(absolute).transpose()?,
            identity_file: args.identity.as_deref().map(absolute).transpose()?,
        }
    };
    let targets = match (&reach, run_by.members_dir(), args.hosts.as_slice()) {
        (Reach::Local, None, []) => vec![Target::unnamed_here()],
        (Reach::Ssh { .. }, _, []) => {
            return Err(Failure::Usage("no host is named: quorate import m1=10.0.0.11 …, or -local".to_owned()));
        }
        (Reach::Ssh { .. }, _, hosts) if !is_for_ssh && hosts.iter().any(Target::is_plainly_here) => {
            let message = "this machine is looked at without ssh: quorate import -local; or -process=FOLDER, where quorate runs \
                           the members there as plain processes (to go by ssh all the same, say -user)";
            return Err(Failure::Usage(message.to_owned()));
        }
        (Reach::Local, _, hosts) => {
            hosts.iter().map(|target| Target { destination: String::new(), ..target.clone() }).collect()
        }
        (Reach::Ssh { .. }, _, hosts) => hosts.to_vec(),
    };
    Ok(Asked {
        cluster: args.name.clone(),
        reach,
        run_by,
        targets,
        release_url: args.release.clone(),
        etcd_user: args.etcd_user.clone(),
        certificates: [("ca", &args.client_ca), ("cert", &args.client_cert), ("key", &args.client_key)]
            .into_iter()
            .filter_map(|(name, path)| Some((name, path.clone()?)))
            .collect(),
    })
}

fn absolute(path: &Path) -> Result<String, Failure> {
    let absolute = std::path::absolute(path)
        .map_err(|error| Failure::ruled(CommandRule::FileUsable, format!("{}: {error}", path.display())))?;
    let text = absolute.to_str().map(str::to_owned);
    text.ok_or_else(|| {
        Failure::ruled(CommandRule::FileUsable, format!("{}: a spec can only hold paths that are text", path.display()))
    })
}

fn there_already(path: &Path) -> Failure {
    Failure::Ruled {
        rule: CommandRule::FileUsable,
        message: format!("{}: it is there already, and nothing is ever written over", path.display()),
        todo: vec!["name another file: -out=FILE".to_owned()],
    }
}

/// A folder that is not there yet is made: each spec has one of its own.
fn write_new(path: &PathBuf, text: &str) -> Result<(), Failure> {
    let opened = std::fs::create_dir_all(folder_of(path))
        .and_then(|()| OpenOptions::new().write(true).create_new(true).open(path));
    let written = opened.and_then(|mut file| {
        file.write_all(text.as_bytes())?;
        file.sync_all()
    });
    written.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => there_already(path),
        _ => Failure::Ruled {
            rule: CommandRule::FileUsable,
            message: format!("{}: cannot be written: {error}", path.display()),
            todo: vec!["name a file in a folder that can be written to: -out=FILE".to_owned()],
        },
    })
}
