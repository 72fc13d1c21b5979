//! Reads an Ansible inventory, and the `group_vars` and `host_vars` next to it, for `import -inventory`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;

use super::failure::Failure;
use super::screen::Screen;
use super::specs::{absolute, expand_home};
use crate::import::ansible::{self, AnsibleInventory, Overrides, Owner, SshHost, Variables};
use crate::import::{BecomeSudo, Reach, Target};
use crate::session::CommandRule;
use crate::spec::read_data;
use crate::units::has_extension;
use crate::view::ignored_variables_text;
use crate::view::import::Login;

/// A cluster can have at most this many members.
const MAX_HOSTS: usize = 100;
/// How deeply the directories in `group_vars` and `host_vars` are searched.
const MAX_DEPTH: usize = 8;
const YAML_EXTENSIONS: [&str; 3] = ["yml", "yaml", "json"];

/// The SSH options of `import`, which an inventory can also set.
#[derive(Debug, Args)]
pub(super) struct SshOptions {
    /// The SSH user for hosts that do not specify one.
    #[arg(long, value_name = "USER", conflicts_with = "local")]
    pub user: Option<String>,
    /// Run commands on the hosts with `sudo -n`.
    #[arg(long, conflicts_with = "local")]
    pub sudo: bool,
    /// The SSH configuration file to use instead of ~/.ssh/config.
    #[arg(long, value_name = "FILE", conflicts_with = "local")]
    pub ssh_config: Option<PathBuf>,
    /// The SSH private key to use.
    #[arg(long = "ssh-key", value_name = "FILE", conflicts_with = "local")]
    pub identity: Option<PathBuf>,
    /// Use SSH master connections that you have opened, for a login that needs a second factor.
    #[arg(long, conflicts_with = "local")]
    pub use_master: bool,
}

/// Returns the group's hosts, and the SSH settings that all of them share. As in Ansible, the inventory's settings
/// take precedence over the command line's.
pub(super) fn read(
    file: &Path,
    group: &str,
    args: &SshOptions,
    screen: &Screen,
) -> Result<(Reach, Vec<Target>), Failure> {
    connections(file, hosts(&expand_home(file), group, args)?.into_iter().map(|(_, host)| host).collect(), args, screen)
}

/// Returns how [`read`] would have each host reached.
pub(super) fn logins(file: &Path, group: &str, args: &SshOptions, screen: &Screen) -> Result<Vec<Login>, Failure> {
    let (names, hosts): (Vec<_>, _) = hosts(&expand_home(file), group, args)?.into_iter().unzip();
    let (reach, targets) = connections(file, hosts, args, screen)?;
    let Reach::Ssh { user, become_sudo, config_file, identity_file } = reach else { return Ok(Vec::new()) };
    let login = |(host, target): (String, Target)| Login {
        host,
        address: target.destination,
        port: target.port,
        user: target.user.or_else(|| user.clone()),
        sudo: target.sudo || become_sudo == BecomeSudo::Yes,
        identity_file: target.identity_file.or_else(|| identity_file.clone()),
        config_file: config_file.clone(),
    };
    Ok(names.into_iter().zip(targets).map(login).collect())
}

fn connections(
    file: &Path,
    hosts: Vec<SshHost>,
    args: &SshOptions,
    screen: &Screen,
) -> Result<(Reach, Vec<Target>), Failure> {
    let ignored: BTreeSet<&str> = hosts.iter().flat_map(|host| &host.ignored).copied().collect();
    if !ignored.is_empty() {
        screen.err.write(&ignored_variables_text(&ignored, screen.err_terminal.style));
    }
    let config_files: BTreeSet<Option<&str>> = hosts.iter().map(|host| host.config_file.as_deref()).collect();
    if config_files.len() > 1 {
        return Err(invalid(file, "the hosts use different SSH configuration files; name one with -ssh-config=FILE"));
    }
    let config_file = config_files.into_iter().flatten().next().map(spec_path).transpose()?;
    let mut targets: Vec<Target> = hosts.into_iter().map(|host| host.target).collect();
    for target in &mut targets {
        target.identity_file = target.identity_file.as_deref().map(spec_path).transpose()?;
    }
    let sudo = take_shared(&mut targets, |target| &mut target.sudo) || args.sudo;
    let given = |path: &Option<PathBuf>| path.as_deref().map(absolute).transpose();
    let reach = Reach::Ssh {
        user: take_shared(&mut targets, |target| &mut target.user).or_else(|| args.user.clone()),
        become_sudo: if sudo { BecomeSudo::Yes } else { BecomeSudo::No },
        config_file: config_file.or(given(&args.ssh_config)?),
        identity_file: take_shared(&mut targets, |target| &mut target.identity_file).or(given(&args.identity)?),
    };
    Ok((reach, targets))
}

/// If all targets have the same value of a setting, removes it from them and returns it.
fn take_shared<T: Default + PartialEq>(targets: &mut [Target], setting: fn(&mut Target) -> &mut T) -> T {
    let values: Vec<&mut T> = targets.iter_mut().map(setting).collect();
    if values.windows(2).any(|pair| pair[0] != pair[1]) {
        return T::default();
    }
    values.into_iter().fold(T::default(), |_, value| std::mem::take(value))
}

/// Ansible resolves a path against the current directory. A spec understands `~/`, so that stays portable.
fn spec_path(path: &str) -> Result<String, Failure> {
    if path.starts_with("~/") { Ok(path.to_owned()) } else { absolute(Path::new(path)) }
}

/// Returns each host of the group, with its name in the inventory.
fn hosts(file: &Path, group: &str, args: &SshOptions) -> Result<Vec<(String, SshHost)>, Failure> {
    if file.is_dir() {
        return Err(invalid(file, "this is a directory; name the inventory file in it"));
    }
    let inventory = AnsibleInventory::parse(&text_of(file)?, is_yaml(file)).map_err(|error| invalid(file, error))?;
    let names = inventory.hosts_in(group).map_err(|error| invalid(file, error))?;
    if names.len() > MAX_HOSTS {
        let reason = format!("the group has {} hosts; select the hosts of one cluster with -group=NAME", names.len());
        return Err(invalid(file, reason));
    }
    let overrides = Overrides {
        user: args.user.is_some(),
        identity: args.identity.is_some(),
        sudo: args.sudo,
        ssh_config: args.ssh_config.is_some(),
    };
    let mut hosts = Vec::new();
    let mut files = BTreeMap::new();
    for name in names {
        let groups = inventory.groups_of(name).map_err(|error| invalid(file, error))?;
        for owner in groups.iter().copied().map(Owner::Group).chain([Owner::Host(name)]) {
            if let std::collections::btree_map::Entry::Vacant(entry) = files.entry(owner) {
                entry.insert(variables_next_to(file, owner)?);
            }
        }
        let variables = inventory.variables_of(name, &groups, &files);
        hosts.push((name.to_owned(), SshHost::new(name, &variables, overrides).map_err(|error| invalid(file, error))?));
    }
    Ok(hosts)
}

/// Reads the first of `NAME`, `NAME.yml`, `NAME.yaml` and `NAME.json` that exists. It may be a directory.
fn variables_next_to(inventory: &Path, owner: Owner) -> Result<Variables, Failure> {
    let (dir, name) = match owner {
        Owner::Group(name) => ("group_vars", name),
        Owner::Host(name) => ("host_vars", name),
    };
    let mut variables = Variables::new();
    if name.contains('/') || name.starts_with('.') {
        return Ok(variables);
    }
    let names = std::iter::once(name.to_owned()).chain(YAML_EXTENSIONS.map(|extension| format!("{name}.{extension}")));
    if let Some(path) = names.map(|name| inventory.with_file_name(dir).join(name)).find(|path| path.exists()) {
        read_variables(&path, 0, &mut variables)?;
    }
    Ok(variables)
}

fn read_variables(path: &Path, depth: usize, variables: &mut Variables) -> Result<(), Failure> {
    if !path.is_dir() {
        let text = text_of(path)?;
        // A vault usually holds only passwords. A setting that refers to one of its variables is reported.
        if !ansible::is_encrypted(&text) {
            variables.extend(ansible::variable_file(&text).map_err(|error| invalid(path, error))?);
        }
        return Ok(());
    }
    let entries = path.read_dir().map_err(|error| invalid(path, error))?.flatten();
    let is_read = |entry: &std::fs::DirEntry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        !name.starts_with('.') && !name.ends_with('~') && (!name.contains('.') || is_yaml(&entry.path()))
    };
    let paths: BTreeSet<PathBuf> = entries.filter(is_read).map(|entry| entry.path()).collect();
    if depth >= MAX_DEPTH {
        return Ok(());
    }
    paths.iter().try_for_each(|path| read_variables(path, depth + 1, variables))
}

fn is_yaml(path: &Path) -> bool {
    YAML_EXTENSIONS.iter().any(|extension| has_extension(path, extension))
}

fn text_of(path: &Path) -> Result<String, Failure> {
    let unreadable = |why| Failure::ruled(CommandRule::FileUsable, format!("cannot read {}: {why}", path.display()));
    read_data(path).map_err(unreadable)
}

fn invalid(path: &Path, reason: impl std::fmt::Display) -> Failure {
    Failure::hinted(
        CommandRule::ImportClear,
        format!("{}: {reason}", path.display()),
        "correct the inventory, or name the hosts instead of -inventory",
    )
}
