//! From a directory to a [`Spec`]: the order in which everything is read.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use hcl_edit::structure::{Block, Body, Structure};

use super::blocks;
use super::diagnostic::{Diagnostic, Diagnostics, Reports, Severity};
use super::eval::{Cx, site_of};
use super::locals;
use super::model::Spec;
use super::parse;
use super::rule::SpecRule;
use super::source::{self, FileId, Shown, Sources};
use super::takes::OptionName;
use super::text;
use super::variables::{self, Unset};
use crate::units::{Minor, Version, has_extension};

/// More files than this in one directory are not a spec.
const MAX_FILES: usize = 256;
const TOP_LEVEL: [&str; 4] = ["quorate", "variable", "locals", "cluster"];

/// Where the values of variables come from, besides the files of the directory.
#[derive(Debug, Clone, Default)]
pub struct Inputs {
    /// What the command line gives, in order: the later wins, whichever of the two it is.
    pub given: Vec<GivenOnLine>,
    /// The environment: only `QUORATE_VAR_…` is looked at, and `HOME`, which `~` stands for in paths.
    pub env: Vec<(String, String)>,
    /// What else quorate has names for.
    pub names: Names,
}

/// What a version would not start with, of options of etcd and their values.
pub type Unfit = fn(&BTreeMap<String, String>, &Version) -> Vec<UnfitSetting>;

/// One of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfitSetting {
    pub option: String,
    /// The version has such an option, and refuses this value.
    pub is_value: bool,
    /// An earlier version accepted it, and an upgrade can rewrite it.
    pub is_obsolete: bool,
    /// Why, and what to write instead, as sentences.
    pub detail: String,
}

/// Names that a spec may use and that it does not make itself. Where there are none, none is checked.
#[derive(Debug, Clone, Default)]
pub struct Names {
    pub options: Vec<OptionName>,
    /// Of checks that `drift` can do without.
    pub checks: Vec<&'static str>,
    /// Asked where no host is looked at: a plan tells more.
    pub unfit: Option<Unfit>,
    /// The latest known release of a minor version, for hints.
    pub latest: Option<fn(Minor) -> Option<Version>>,
}

/// One option of the command line that gives values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GivenOnLine {
    /// `-var-file` with a pipe, and what came through it or why nothing did.
    Piped(PathBuf, Result<Vec<u8>, String>),
    /// `-var name=value`.
    Value { name: String, value: String },
    /// `-var-file`: HCL, or JSON where the name ends in `.json`.
    File(PathBuf),
}

/// A spec that holds, and what came up on the way.
#[derive(Debug)]
pub struct Loaded {
    pub spec: Spec,
    pub warnings: Vec<Diagnostic>,
    /// Values of sensitive variables and private keys: to be taken out of everything that is shown or stored.
    pub secrets: Vec<String>,
    /// Names of the variables that are declared sensitive.
    pub sensitive: Vec<String>,
}

/// Reads the spec in a directory.
pub fn load(dir: &Path, inputs: &Inputs) -> Result<Loaded, Diagnostics> {
    parse::with_stack(|| load_here(dir, inputs)).unwrap_or_else(|failure| Err(Diagnostics(vec![failure])))
}

/// Checks a spec as far as it can be told without the values that nobody has given yet. Says what is worth knowing.
pub fn check(dir: &Path, inputs: &Inputs) -> Result<Vec<Diagnostic>, Diagnostics> {
    let check = || {
        let (_, read) = read(dir, inputs, |blocks, files, found, cx| {
            cx.unset_is_unknown = true;
            evaluate(blocks, files, inputs, found, cx)
        })?;
        if read.failed { Err(Diagnostics(read.diagnostics)) } else { Ok(read.diagnostics) }
    };
    parse::with_stack(check).unwrap_or_else(|failure| Err(Diagnostics(vec![failure])))
}

/// The sorted names of the clusters in the files that parse. No value is evaluated.
#[must_use]
pub fn cluster_names(dir: &Path) -> Vec<String> {
    let read = || {
        let (mut sources, mut reports) = (Sources::default(), Reports::default());
        let found = find_files(dir, &mut reports).map(|found| found.spec).unwrap_or_default();
        let mut names = Vec::new();
        for path in &found {
            let Some(file) = source::read(path, Shown::No, &mut sources, &mut reports) else { continue };
            let body = parse::parse(file, &sources, &mut reports);
            let clusters = body.blocks().filter(|block| block.ident.as_str() == "cluster");
            names.extend(clusters.filter_map(|block| Some(block.labels.first()?.as_str().to_owned())));
        }
        names.sort();
        names.dedup();
        names
    };
    parse::with_stack(read).unwrap_or_default()
}

/// The variables of a spec that nobody has given a value, in the order in which they are declared. None where something is wrong
/// with it, or with a file of values: that comes first.
#[must_use]
pub fn unset_variables(dir: &Path, inputs: &Inputs) -> Vec<Unset> {
    let find = |blocks: &Blocks, files: &variables::Files, _: &Found, cx: &mut Cx| {
        let declared = variables::declarations(blocks.of("variable"), cx);
        variables::unset(&declared, files, &inputs.env, cx)
    };
    match parse::with_stack(|| read(dir, inputs, find)) {
        Ok(Ok((unset, Read { failed: false, .. }))) => unset,
        _ => Vec::new(),
    }
}

fn load_here(dir: &Path, inputs: &Inputs) -> Result<Loaded, Diagnostics> {
    let (spec, read) = read(dir, inputs, |blocks, files, found, cx| evaluate(blocks, files, inputs, found, cx))?;
    match spec {
        Some(spec) if !read.failed => {
            Ok(Loaded { spec, warnings: read.diagnostics, secrets: read.secrets, sensitive: read.sensitive })
        }
        _ => Err(Diagnostics(not_empty(read.diagnostics))),
    }
}

/// What came up while a spec was read.
struct Read {
    diagnostics: Vec<Diagnostic>,
    failed: bool,
    secrets: Vec<String>,
    sensitive: Vec<String>,
}

/// Reads all files, and does something with what is in them.
fn read<T>(
    dir: &Path,
    inputs: &Inputs,
    then: impl FnOnce(&Blocks, &variables::Files, &Found, &mut Cx) -> T,
) -> Result<(T, Read), Diagnostics> {
    let mut sources = Sources::default();
    let mut reports = Reports::default();
    let Some(found) = find_files(dir, &mut reports) else {
        return Err(Diagnostics(reports.finish(&sources, &[])));
    };
    let mut bodies = Vec::new();
    for path in &found.spec {
        match source::read(path, Shown::Yes, &mut sources, &mut reports) {
            Some(file) => bodies.push((file, parse::parse(file, &sources, &mut reports))),
            None => reports.mark_incomplete(),
        }
    }
    let blocks = Blocks::sort(&bodies, &sources, &mut reports);
    // A file that cannot be parsed could declare anything: then, too, values are not shown.
    let shown = match variables::declares_secrets(blocks.of("variable").iter().map(|(_, block)| *block)) {
        false if !reports.has_errors() => Shown::Yes,
        _ => Shown::No,
    };
    let files = variables::read_files(&found.auto, &inputs.given, shown, &mut sources, &mut reports);
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let mut cx = Cx::new(&absolute, &sources, reports);
    cx.home = inputs.env.iter().find(|(name, _)| name == "HOME").map(|(_, home)| home.clone());
    let done = then(&blocks, &files, &found, &mut cx);
    let Cx { reports, mut secrets, sensitive, .. } = cx;
    secrets.retain(|secret| !secret.is_empty());
    // Longest first, so that no part of a secret is left where another one is a part of it.
    secrets.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
    secrets.dedup();
    let failed = reports.has_errors();
    let diagnostics = reports.finish(&sources, &secrets);
    Ok((done, Read { diagnostics, failed, secrets, sensitive }))
}

/// A spec is missing only after an error was reported; should that ever not hold, say so rather than nothing.
fn not_empty(mut diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if !diagnostics.iter().any(|diagnostic| diagnostic.severity == Severity::Error) {
        diagnostics.push(Diagnostic {
            severity: Severity::Error,
            rule: SpecRule::Internal,
            summary: "The spec could not be read".to_owned(),
            detail: "No reason was recorded. This is a mistake in quorate; please report it with the spec.".to_owned(),
            place: None,
        });
    }
    diagnostics
}

struct Found {
    spec: Vec<PathBuf>,
    auto: Vec<PathBuf>,
}

fn find_files(dir: &Path, reports: &mut Reports) -> Option<Found> {
    let shown = dir.display().to_string();
    let entries = match std::fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) => {
            let why = match error.kind() {
                std::io::ErrorKind::NotFound => "There is no such directory.".to_owned(),
                std::io::ErrorKind::NotADirectory => "It is a file. Name the directory that the spec is in.".to_owned(),
                _ => format!("{error}."),
            };
            reports.error_outside(SpecRule::Files, format!("Cannot read directory {shown}"), why);
            return None;
        }
    };
    let mut paths: Vec<PathBuf> = entries.filter_map(Result::ok).map(|entry| entry.path()).collect();
    paths.sort();
    let is_hidden = |path: &PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
    paths.retain(|path| !is_hidden(path));
    let is_spec = |path: &&PathBuf| has_extension(path, "hcl") && !path.is_dir();
    let spec: Vec<PathBuf> = paths.iter().filter(is_spec).cloned().collect();
    let auto = paths.iter().filter(|path| variables::is_auto_file(path)).cloned().collect();
    if spec.is_empty() {
        let detail = "A spec is one or more files that end in .hcl. Name its directory with -chdir, or write one: of a cluster \
                      that is there, `quorate import` does.";
        reports.error_outside(SpecRule::Files, format!("No spec in {shown}"), detail);
        return None;
    }
    if spec.len() > MAX_FILES {
        let detail = format!("It holds {} files that end in .hcl; {MAX_FILES} are read at most.", spec.len());
        reports.error_outside(SpecRule::Files, format!("Too many files in {shown}"), detail);
        return None;
    }
    Some(Found { spec, auto })
}

/// The blocks of all files, by kind, in the order of files and lines.
#[derive(Default)]
struct Blocks<'a> {
    by_kind: BTreeMap<&'a str, Vec<(FileId, &'a Block)>>,
}

impl<'a> Blocks<'a> {
    fn of(&self, kind: &str) -> &[(FileId, &'a Block)] {
        self.by_kind.get(kind).map_or(&[], Vec::as_slice)
    }

    /// Sorts blocks by kind and reports what does not belong at the top of a file.
    fn sort(bodies: &'a [(FileId, Body)], sources: &Sources, reports: &mut Reports) -> Self {
        let mut blocks = Self::default();
        for (file, structure) in bodies.iter().flat_map(|(file, body)| body.iter().map(|item| (*file, item))) {
            match structure {
                Structure::Block(block) if TOP_LEVEL.contains(&block.ident.as_str()) => {
                    blocks.by_kind.entry(block.ident.as_str()).or_default().push((file, block));
                }
                Structure::Block(block) => {
                    let site = site_of(file, &block.ident, sources.whole(file));
                    // It is read as what is meant: what is in it may be wrong as well, and others may need it.
                    if let Some(near) = text::did_you_mean(block.ident.as_str(), TOP_LEVEL) {
                        blocks.by_kind.entry(near).or_default().push((file, block));
                    }
                    reports.error(
                        SpecRule::UnknownSetting,
                        site,
                        "Unknown block",
                        describe_unknown(block.ident.as_str()),
                    );
                }
                Structure::Attribute(attribute) => {
                    let site = site_of(file, &attribute.key, sources.whole(file));
                    let detail = format!(
                        "{} stands outside of any block. In a spec it belongs in locals {{ … }} or another block; a file \
                         of variable values is named *.auto.hclvars, or anything but *.hcl with -var-file.",
                        text::quoted(attribute.key.as_str())
                    );
                    reports.error(SpecRule::UnknownSetting, site, "Attribute outside of a block", detail);
                }
            }
        }
        blocks
    }
}

fn describe_unknown(name: &str) -> String {
    if name == "module" {
        return "Modules are not supported yet. Put the blocks into this directory.".to_owned();
    }
    let shown = text::quoted(name);
    if blocks::IN_CLUSTER.blocks.contains(&name) {
        return format!("{shown} belongs into a cluster block: cluster \"NAME\" {{ {name} … }}.");
    }
    match text::did_you_mean(name, TOP_LEVEL) {
        Some(near) => format!("{shown} is not known here. Did you mean {near}?"),
        None => format!("{shown} is not known here. A spec has {} blocks.", text::listed(TOP_LEVEL)),
    }
}

fn evaluate(blocks: &Blocks, files: &variables::Files, inputs: &Inputs, found: &Found, cx: &mut Cx) -> Option<Spec> {
    cx.scope.module_path = cx.dir.display().to_string();
    let declared = variables::declarations(blocks.of("variable"), cx);
    variables::resolve(&declared, files, &inputs.env, cx);
    locals::resolve(blocks.of("locals"), cx);
    variables::validate(&declared, cx);
    let settings = blocks::read_tool_settings(blocks.of("quorate"), cx);
    cx.names.clone_from(&inputs.names);
    // Who has modules of his own may know more.
    if settings.modules_dir.is_some() {
        (cx.names.options, cx.names.unfit) = (Vec::new(), None);
    }
    let (mut clusters, mut drift) = (Vec::new(), BTreeMap::new());
    let (mut names, mut taken) = (BTreeMap::new(), Vec::new());
    for (file, block) in blocks.of("cluster") {
        let read = blocks::read_cluster(*file, block, &settings.state_dir, cx);
        if let Some(name) = &read.name
            && let Some(first) = names.insert(name.clone(), read.site)
        {
            let line = cx.sources.line_seen_from(*file, first);
            let detail = format!("Another cluster is called \"{name}\" ({line}). Names are unique in a spec.");
            cx.reports.error(SpecRule::Duplicate, read.site, "Cluster declared twice", detail);
        }
        taken.extend(read.name.map(|name| (name, read.taken)));
        drift.extend(read.cluster.as_ref().map(|cluster| (cluster.name.clone(), read.drift)));
        clusters.extend(read.cluster);
    }
    blocks::compare_clusters(&taken, cx);
    if blocks.of("cluster").is_empty() {
        let files: Vec<String> = found.spec.iter().map(|path| source::shown_path(path)).collect();
        let detail = format!(
            "Nothing in {} declares one: cluster \"prod\" {{ … }}.",
            text::listed(files.iter().map(String::as_str).take(5))
        );
        if !cx.reports.has_errors() {
            cx.reports.error_outside(SpecRule::Missing, "No cluster", detail);
        }
    }
    (!clusters.is_empty()).then(|| Spec { dir: cx.dir.to_owned(), settings, clusters, drift })
}
