//! Which of the things on a host is the declared member, and how it is set up. Pure functions of the probe's answer.
//!
//! The member is what its runtime says it is: the unit's process, or the process of the pid file. Another etcd on the
//! host is listed and never taken for it, whatever its name or address.

use std::collections::BTreeMap;

use crate::knowledge::Knowledge;
use crate::observe::answer::{Answer, Process};
use crate::observe::config_file;
use crate::observe::inventory::{OptionFact, OptionSource};
use crate::observe::options::Sources;
use crate::observe::runtimes::observer;
use crate::spec::model::{Member, Runtime};
use crate::units::{Version, absolute};

/// Something that the host is asked to look at.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Data,
    Binary,
    Config,
    Cert,
    Key,
    Env,
    /// A file whose whole text is wanted: for the connection to etcd, kept in memory only.
    Secret,
}

impl Kind {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::Binary => "binary",
            Self::Config => "config",
            Self::Cert => "cert",
            Self::Key => "key",
            Self::Env => "env",
            Self::Secret => "secret",
        }
    }
}

pub type Look = (Kind, String);

/// What is declared and known of a member before its host is looked at.
#[derive(Clone, Copy)]
pub struct Declared<'a> {
    pub member: &'a Member,
    pub runtime: &'a Runtime,
    pub knowledge: &'a Knowledge,
    /// Options that the spec declares: what a member will have that is still to be made.
    pub settings: &'a BTreeMap<String, String>,
}

/// How the declared member is set up, as far as the answer tells.
#[derive(Debug, Clone, Default)]
pub struct Setup {
    /// Pid of the member's process.
    pub pid: Option<u32>,
    /// The file that is started.
    pub binary: Option<String>,
    /// What it runs with, or would run with while it is stopped.
    pub sources: Option<Sources>,
    /// What its unit or arguments file would start it with, where that is known.
    pub next: Option<Sources>,
    /// Folder that relative paths start at.
    pub base: String,
    /// The account that its unit starts it as, where that is not root.
    pub account: Option<Account>,
    /// The environment of its process could not be read: what its unit says stands for it.
    pub environment_unread: bool,
    /// The member runs, but its service starts a wrapper instead of etcd.
    pub started_by_wrapper: bool,
    /// Environment files of its unit.
    pub environment_files: Vec<String>,
    /// Things a person should know.
    pub notes: Vec<String>,
}

/// As a unit declares it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    pub user: String,
    /// Empty: the user's own.
    pub group: String,
    /// Further groups, with spaces between.
    pub groups: String,
}

/// Options together with the paths among them.
#[derive(Debug, Clone)]
pub struct Resolved {
    pub options: Vec<OptionFact>,
    pub config_file: Option<String>,
    pub config_text: Option<Vec<u8>>,
}

impl Resolved {
    /// Of a member that is to be made.
    pub fn declared(settings: &BTreeMap<String, String>) -> Self {
        let set = |(name, value): (&String, &String)| OptionFact {
            name: name.clone(),
            value: value.clone(),
            source: OptionSource::Argument,
            effective: true,
        };
        Self { options: settings.iter().map(set).collect(), config_file: None, config_text: None }
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        let fact = self.options.iter().find(|option| option.effective && option.name == name)?;
        Some(fact.value.as_str()).filter(|value| !value.is_empty())
    }

    pub fn data_dir(&self, base: &str) -> String {
        match self.value("data-dir") {
            Some(path) => absolute(path, base),
            None => absolute(&format!("{}.etcd", self.value("name").unwrap_or("default")), base),
        }
    }
}

/// Finds the member in the answer.
pub fn find(answer: &Answer, declared: &Declared<'_>) -> Setup {
    let member = declared.member;
    let mut setup = observer(declared.runtime).find_member(answer);
    for lacking in &answer.lacks {
        setup.notes.push(format!("`{lacking}` is not installed: some facts cannot be seen"));
    }
    if answer.more_processes {
        setup.notes.push("more than 64 processes look like etcd; the others were not looked at".to_owned());
    }
    let name = setup.sources.as_ref().and_then(|sources| {
        let resolved = resolve(answer, &setup, sources, declared.knowledge).ok()?;
        Some(resolved.value("name").unwrap_or("default").to_owned())
    });
    if let Some(name) = name.filter(|name| name != member.name.as_str()) {
        setup.notes.push(format!("the member calls itself {name:?}; the spec calls it {:?}", member.name.as_str()));
    }
    setup
}

pub(super) fn run_by(setup: &mut Setup, process: &Process) {
    setup.pid = Some(process.pid);
    if process.cwd.starts_with('/') {
        setup.base.clone_from(&process.cwd);
    }
    if process.environment.is_none() {
        setup.environment_unread = true;
        setup.notes.push(format!(
            "the environment of process {} cannot be read by the account that quorate uses: what its unit says is taken",
            process.pid
        ));
    }
    let of_unit = || setup.next.as_ref().map(|next| next.environment.clone()).unwrap_or_default();
    let environment = process.environment.clone().unwrap_or_else(of_unit);
    setup.sources = Some(Sources { args: process.argv.iter().skip(1).cloned().collect(), environment });
}

/// The options that some sources come to, with the config file that they name.
pub fn resolve(answer: &Answer, setup: &Setup, sources: &Sources, knowledge: &Knowledge) -> Result<Resolved, String> {
    let version = setup.binary.as_ref().and_then(|path| version_of(answer, path));
    let config_file = sources.config_file(version.as_ref(), knowledge).map(|path| absolute(&path, &setup.base));
    let Some(path) = config_file else {
        return Ok(Resolved { options: sources.options(None, knowledge), config_file: None, config_text: None });
    };
    let file = answer.file("config", &path).filter(|file| !file.missing && !file.unreadable);
    let file =
        file.ok_or_else(|| format!("the config file {path} cannot be read: the member's options are not known"))?;
    let text = std::str::from_utf8(&file.content).map_err(|_| format!("the config file {path} is not UTF-8"))?;
    let entries = config_file::parse(text).map_err(|error| format!("the config file {path}: {error}"))?;
    Ok(Resolved {
        options: sources.options(Some(config_file::options(&entries, version.as_ref(), knowledge)), knowledge),
        config_text: Some(file.content.clone()),
        config_file: Some(path),
    })
}

/// What the answer does not hold and the facts need.
pub fn missing(answer: &Answer, setup: &Setup, declared: &Declared<'_>) -> Vec<Look> {
    let mut looks: Vec<Look> = Vec::new();
    let mut need = |kind: Kind, path: String| {
        let there = match kind {
            Kind::Data => answer.data.contains_key(&path),
            Kind::Binary => answer.binaries.contains_key(&path),
            _ => answer.file(kind.word(), &path).is_some(),
        };
        // A path with a line break cannot be asked for.
        if !there && path.starts_with('/') && !path.contains('\n') && !looks.contains(&(kind, path.clone())) {
            looks.push((kind, path));
        }
    };
    for path in &setup.environment_files {
        need(Kind::Env, path.clone());
    }
    if let Some(path) = &setup.binary {
        need(Kind::Binary, path.clone());
    }
    let Some(sources) = &setup.sources else {
        need(Kind::Data, declared_data_dir(declared.member, declared.runtime));
        if let Some(path) = declared.runtime.shared_install_path() {
            need(Kind::Binary, path);
        }
        let keys = CERTIFICATES.map(|(_, key)| key);
        let files = CERTIFICATES.map(|(option, _)| option).into_iter().chain(AUTHORITIES).chain(keys);
        for (option, path) in files.filter_map(|option| Some((option, declared.settings.get(option)?))) {
            need(if keys.contains(&option) { Kind::Key } else { Kind::Cert }, path.clone());
        }
        return looks;
    };
    match resolve(answer, setup, sources, declared.knowledge) {
        Ok(resolved) => {
            need(Kind::Data, resolved.data_dir(&setup.base));
            if let Some(wal) = resolved.value("wal-dir") {
                need(Kind::Data, absolute(wal, &setup.base));
            }
            for (option, key) in CERTIFICATES {
                for (kind, name) in [(Kind::Cert, option), (Kind::Key, key)] {
                    if let Some(path) = resolved.value(name) {
                        need(kind, absolute(path, &setup.base));
                    }
                }
            }
            for option in AUTHORITIES {
                if let Some(path) = resolved.value(option) {
                    need(Kind::Cert, absolute(path, &setup.base));
                }
            }
        }
        Err(_) => {
            if let Some(path) = sources.config_file(None, declared.knowledge) {
                need(Kind::Config, absolute(&path, &setup.base));
            }
        }
    }
    looks
}

/// Options that name a member's own certificates, and those that name their keys.
pub const CERTIFICATES: [(&str, &str); 3] =
    [("cert-file", "key-file"), ("peer-cert-file", "peer-key-file"), ("peer-client-cert-file", "peer-client-key-file")];

/// Options that name certificates to check others by.
pub const AUTHORITIES: [&str; 2] = ["trusted-ca-file", "peer-trusted-ca-file"];

/// Where the member's data is expected before there is a member.
pub fn declared_data_dir(member: &Member, runtime: &Runtime) -> String {
    member.data_dir.as_ref().map_or_else(|| runtime.default_data_dir(&member.name), |path| absolute(path, "/"))
}

pub fn version_of(answer: &Answer, path: &str) -> Option<Version> {
    etcd_version(answer.versions.get(answer.binaries.get(path)?.inode.as_ref()?)?)
}

/// `etcd Version: 3.2.32`; 2.0 wrote `etcd version 2.0.13`.
pub fn etcd_version(line: &str) -> Option<Version> {
    let mut words = line.split_ascii_whitespace();
    let named = words.next()?.eq_ignore_ascii_case("etcd");
    let version = words.next()?.trim_end_matches(':').eq_ignore_ascii_case("version");
    (named && version).then(|| words.next()?.parse().ok()).flatten()
}
