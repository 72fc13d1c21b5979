//! Loads a directory into a [`Spec`], and defines the order of the loading stages.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use hcl_edit::structure::{Block, Structure};

use super::blocks::output::OutputValue;
use super::diagnostic::{Diagnostic, Diagnostics, Severity};
use super::eval::site_of;
use super::instance::Evaluation;
use super::model::Spec;
use super::module_files::{self, Directory};
use super::source::{self, Shown};
use super::takes::OptionName;
use super::variables::{self, Unset};
use super::{blocks, dynamic, parse};
use crate::erased::{CollectMap as _, Order as _};
use crate::spec::diagnostic::Reports;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::source::{FileId, Sources};
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{Minor, Version, has_extension, listed, quorate};

/// The maximum number of spec files in one directory.
pub const MAX_FILES: usize = 256;
const TOP_LEVEL: [&str; 6] = ["quorate", "variable", "locals", "cluster", "module", "output"];

/// The sources of variable values other than the files in the spec directory.
#[derive(Debug, Clone, Default)]
pub struct Inputs {
    /// The `-var` and `-var-file` arguments in order. A later one overrides an earlier one of either kind.
    pub given: Vec<VarArgument>,
    /// The environment. Only `QUORATE_VAR_…`, `TF_VAR_…` (for a warning) and `HOME` (to expand `~` in paths) are used.
    pub env: Vec<(String, String)>,
    /// The names defined outside the spec, such as etcd options.
    pub names: Names,
    /// The command connects to neither the hosts nor etcd, so it does without the secrets for that.
    pub is_offline: bool,
}

/// Returns the etcd settings that would prevent a version from starting.
pub type Unfit = fn(&BTreeMap<String, String>, &Version) -> Vec<UnfitSetting>;

/// A setting that a version of etcd rejects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfitSetting {
    pub option: String,
    /// Whether the version has the option but rejects this value.
    pub is_value: bool,
    /// Whether an earlier version accepted it and an upgrade can rewrite it.
    pub is_obsolete: bool,
    /// Whether it is rejected only beside the default of an option that is not declared.
    pub assumes_default: bool,
    /// The reason and the suggested replacement, as full sentences.
    pub detail: String,
}

/// The names that a spec can use but does not define. An empty list disables the corresponding validation.
#[derive(Debug, Clone, Default)]
pub struct Names {
    pub options: Vec<OptionName>,
    /// The drift checks that can be ignored.
    pub checks: Vec<&'static str>,
    /// All drift checks. Any may be ignored while it is unknown.
    pub all_checks: Vec<&'static str>,
    /// Validates settings for commands that contact no host. A plan reports these problems in more detail.
    pub unfit: Option<Unfit>,
    /// The latest known release of a minor version, for hints.
    pub latest: Option<fn(Minor) -> Option<Version>>,
}

/// A command-line argument that sets variables.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VarArgument {
    /// `-var-file` with a pipe, and its contents or the read error.
    Piped(PathBuf, Result<Vec<u8>, String>),
    /// `-var name=value`.
    Value { name: String, value: String },
    /// `-var-file`: HCL, or JSON if the name ends in `.json`.
    File(PathBuf),
}

/// A valid spec, with the warnings and secrets found while loading it.
#[derive(Debug)]
pub struct Loaded {
    pub spec: Spec,
    pub warnings: Vec<Diagnostic>,
    /// Private keys and the values of sensitive variables. They must be redacted from everything that is shown or
    /// stored.
    pub secrets: Vec<String>,
    /// Names of the variables that are declared sensitive.
    pub sensitive: Vec<String>,
}

/// Loads the spec in a directory.
pub fn load(dir: &Path, inputs: &Inputs) -> Result<Loaded, Diagnostics> {
    parse::with_stack(|| load_on_current_stack(dir, inputs)).unwrap_or_else(|failure| Err(Diagnostics(vec![failure])))
}

/// Validates a spec as far as possible without the values of unset variables. Returns the warnings.
pub fn check(dir: &Path, inputs: &Inputs) -> Result<Vec<Diagnostic>, Diagnostics> {
    let check = || {
        let ((), read) = read(dir, inputs, |blocks, files, found, cx| {
            cx.unset_is_unknown = true;
            cx.is_offline = true;
            evaluate(blocks, files, inputs, found, cx);
        })?;
        if read.failed { Err(Diagnostics(read.diagnostics)) } else { Ok(read.diagnostics) }
    };
    parse::with_stack(check).unwrap_or_else(|failure| Err(Diagnostics(vec![failure])))
}

/// Returns the sorted names of the clusters that are known without any variable values, even if the spec has errors.
pub fn cluster_names(dir: &Path) -> Vec<String> {
    declared_clusters(dir, &Inputs::default()).names
}

/// The names of a spec's clusters.
#[derive(Default)]
pub(crate) struct DeclaredClusters {
    pub names: Vec<String>,
    /// Whether there may be more, whose names depend on an unset variable or an invalid expression.
    pub is_partial: bool,
}

/// Returns the names of the clusters, as far as errors and unset variables allow.
pub(crate) fn declared_clusters(dir: &Path, inputs: &Inputs) -> DeclaredClusters {
    let find =
        || read(dir, inputs, |blocks, files, found, cx| evaluate(blocks, files, inputs, found, cx).declared).ok();
    parse::with_stack(find).ok().flatten().map(|(declared, _)| declared).unwrap_or_default()
}

/// Evaluates the spec's `output` blocks.
pub(crate) fn outputs(dir: &Path, inputs: &Inputs) -> Result<BTreeMap<String, OutputValue>, Diagnostics> {
    let find = || {
        let (outputs, read) =
            read(dir, inputs, |blocks, files, found, cx| evaluate(blocks, files, inputs, found, cx).outputs)?;
        match outputs {
            Some(outputs) if !read.failed => {
                Ok(outputs.iter().map(|(name, value)| (name.clone(), value.into())).collect_map())
            }
            _ => Err(Diagnostics(ensure_error(read.diagnostics))),
        }
    };
    parse::with_stack(find).unwrap_or_else(|failure| Err(Diagnostics(vec![failure])))
}

/// Returns the variables that have no value, in declaration order. Returns none if the spec or a variable file has
/// errors, because those must be fixed first.
pub fn unset_variables(dir: &Path, inputs: &Inputs) -> Vec<Unset> {
    let find = |blocks: &[Blocks], files: &variables::Files, _: &SpecFiles, cx: &mut Cx| {
        let declared = variables::declarations(blocks[0].of_type("variable"), cx);
        variables::unset(&declared, files, &inputs.env, cx)
    };
    match parse::with_stack(|| read(dir, inputs, find)) {
        Ok(Ok((unset, ReadOutcome { failed: false, .. }))) => unset,
        _ => Vec::new(),
    }
}

fn load_on_current_stack(dir: &Path, inputs: &Inputs) -> Result<Loaded, Diagnostics> {
    let (spec, read) = read(dir, inputs, |blocks, files, found, cx| evaluate(blocks, files, inputs, found, cx).spec)?;
    match spec {
        Some(spec) if !read.failed => {
            Ok(Loaded { spec, warnings: read.diagnostics, secrets: read.secrets, sensitive: read.sensitive })
        }
        _ => Err(Diagnostics(ensure_error(read.diagnostics))),
    }
}

/// The diagnostics and secrets collected while reading a spec.
struct ReadOutcome {
    diagnostics: Vec<Diagnostic>,
    failed: bool,
    secrets: Vec<String>,
    sensitive: Vec<String>,
}

/// Reads and parses all files, then calls `then` with their contents.
fn read<T>(
    dir: &Path,
    inputs: &Inputs,
    then: impl FnOnce(&[Blocks], &variables::Files, &SpecFiles, &mut Cx) -> T,
) -> Result<(T, ReadOutcome), Diagnostics> {
    let mut sources = Sources::default();
    let mut reports = Reports::default();
    let Some(found) = find_files(dir, &mut reports) else {
        return Err(Diagnostics(reports.finish(&sources, &[])));
    };
    let directories = module_files::read(dir, &found.spec, &mut sources, &mut reports);
    let group = |(index, directory)| Blocks::group(directory, index == 0, &sources, &mut reports);
    let blocks: Vec<Blocks> = directories.iter().enumerate().map(group).collect();
    let declarations = blocks.iter().flat_map(|blocks| blocks.of_type("variable"));
    // A file that does not parse could declare a sensitive variable, so values are hidden in that case too.
    let shown = match variables::declares_secrets(declarations.map(|(_, block)| *block)) {
        false if !reports.has_errors() => Shown::Yes,
        _ => Shown::No,
    };
    let files = variables::read_files(&found.auto, &inputs.given, shown, &mut sources, &mut reports);
    let absolute = std::path::absolute(dir).unwrap_or_else(|_| dir.to_owned());
    let mut cx = Cx::new(&absolute, &sources, reports);
    cx.home = inputs.env.iter().find(|(name, _)| name == "HOME").map(|(_, home)| home.clone());
    cx.is_offline = inputs.is_offline;
    let result = then(&blocks, &files, &found, &mut cx);
    let Cx { reports, mut secrets, sensitive, .. } = cx;
    secrets.retain(|secret| !secret.is_empty());
    // Redact the longest first, so that a secret that contains another one is removed completely.
    secrets.order_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
    secrets.dedup();
    let failed = reports.has_errors();
    let diagnostics = reports.finish(&sources, &secrets);
    Ok((result, ReadOutcome { diagnostics, failed, secrets, sensitive }))
}

/// Adds an internal error if loading failed without reporting one, which should never happen.
fn ensure_error(mut diagnostics: Vec<Diagnostic>) -> Vec<Diagnostic> {
    if !diagnostics.iter().any(|diagnostic| diagnostic.severity == Severity::Error) {
        diagnostics.push(Diagnostic::internal(
            "Failed to load the spec",
            "No cause was recorded. This is a bug in quorate. Please report it and include the spec.",
        ));
    }
    diagnostics
}

struct SpecFiles {
    spec: Vec<PathBuf>,
    auto: Vec<PathBuf>,
}

fn visible_paths(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut paths: Vec<PathBuf> = std::fs::read_dir(dir)?.filter_map(Result::ok).map(|entry| entry.path()).collect();
    paths.order();
    paths.retain(|path| !path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.')));
    Ok(paths)
}

fn is_spec_file(path: &Path) -> bool {
    has_extension(path, "hcl") && !path.is_dir()
}

/// Returns the .hcl files of a module.
pub fn spec_files(dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    Ok(visible_paths(dir)?.into_iter().filter(|path| is_spec_file(path)).collect())
}

fn find_files(dir: &Path, reports: &mut Reports) -> Option<SpecFiles> {
    let shown = dir.display().to_string();
    let paths = match visible_paths(dir) {
        Ok(paths) => paths,
        Err(error) => {
            let reason = match error.kind() {
                std::io::ErrorKind::NotFound => "The directory does not exist.".to_owned(),
                std::io::ErrorKind::NotADirectory => {
                    "The path is a file. Specify the directory that contains the spec.".to_owned()
                }
                _ => format!("{error}."),
            };
            reports.error_outside(SpecRule::Files, format!("Cannot read directory {shown}"), reason);
            return None;
        }
    };
    let spec: Vec<PathBuf> = paths.iter().filter(|path| is_spec_file(path)).cloned().collect();
    let auto = paths.iter().filter(|path| variables::is_auto_file(path)).cloned().collect();
    if spec.is_empty() {
        let detail = format!(
            "A spec consists of one or more .hcl files. Select its directory with -chdir, write a new spec, or \
             run {} to generate one from an existing cluster.",
            quorate!("import")
        );
        reports.error_outside(SpecRule::Files, format!("No spec files in {shown}"), detail);
        return None;
    }
    if spec.len() > MAX_FILES {
        let detail = format!("The directory contains {} .hcl files, but the limit is {MAX_FILES}.", spec.len());
        reports.error_outside(SpecRule::Files, format!("Too many files in {shown}"), detail);
        return None;
    }
    Some(SpecFiles { spec, auto })
}

/// The blocks of one directory, grouped by type, in file and line order.
pub struct Blocks<'a> {
    pub directory: &'a Directory,
    by_kind: BTreeMap<&'a str, Vec<(FileId, &'a Block)>>,
}

impl<'a> Blocks<'a> {
    pub fn of_type(&self, kind: &str) -> &[(FileId, &'a Block)] {
        self.by_kind.get(kind).map_or(&[], Vec::as_slice)
    }

    /// Groups blocks by type and reports anything that is not allowed at the top level.
    fn group(directory: &'a Directory, is_root: bool, sources: &Sources, reports: &mut Reports) -> Self {
        let mut blocks = Self { directory, by_kind: BTreeMap::new() };
        let bodies = &directory.bodies;
        for (file, structure) in bodies.iter().flat_map(|(file, body)| body.iter().map(|item| (*file, item))) {
            match structure {
                Structure::Block(block) if !is_root && block.has_ident("quorate") => {
                    let site = site_of(file, &block.ident, sources.whole(file));
                    let detail = "A module cannot have a quorate block. Move it to the spec that uses the module.";
                    reports.error(SpecRule::UnknownSetting, site, "Unsupported block type", detail);
                }
                Structure::Block(block) if TOP_LEVEL.contains(&block.ident.as_str()) => {
                    blocks.by_kind.entry(block.ident.as_str()).or_default().push((file, block));
                }
                Structure::Block(block) => {
                    let site = site_of(file, &block.ident, sources.whole(file));
                    // Treat it as the intended block, because its body may have errors too and other blocks may depend
                    // on it.
                    if let Some(near) = text::did_you_mean(block.ident.as_str(), TOP_LEVEL) {
                        blocks.by_kind.entry(near).or_default().push((file, block));
                    }
                    reports.error(
                        SpecRule::UnknownSetting,
                        site,
                        "Unsupported block type",
                        describe_unknown(block.ident.as_str()),
                    );
                }
                Structure::Attribute(attribute) => {
                    let site = site_of(file, &attribute.key, sources.whole(file));
                    let detail = format!(
                        "An argument named {} is not expected at the top level. Move it into locals {{ … }} or \
                         another block. If this file sets variables, name it *.auto.hclvars, or pass it with \
                         -var-file under a name that does not end in .hcl.",
                        text::quoted(attribute.key.as_str())
                    );
                    reports.error(SpecRule::UnknownSetting, site, "Argument outside of a block", detail);
                }
            }
        }
        blocks
    }
}

fn describe_unknown(name: &str) -> String {
    let shown = text::quoted(name);
    if name == dynamic::KEYWORD {
        return format!("{} To repeat a cluster or a module, set for_each in its block.", dynamic::WHERE_ALLOWED);
    }
    if blocks::IN_CLUSTER.blocks.contains(&name) {
        return format!("A {shown} block must be inside a cluster block: cluster \"NAME\" {{ {name} … }}.");
    }
    match text::did_you_mean(name, TOP_LEVEL) {
        Some(near) => format!("Blocks of type {shown} are not expected here. Did you mean {near}?"),
        None => format!(
            "Blocks of type {shown} are not expected here. The top-level block types are {}.",
            listed(TOP_LEVEL)
        ),
    }
}

/// What a spec declares. The parts that an error or an unset variable affects are missing.
struct Evaluated {
    spec: Option<Spec>,
    declared: DeclaredClusters,
    outputs: Option<BTreeMap<String, Value>>,
}

/// `blocks` starts with the spec's own directory.
fn evaluate(blocks: &[Blocks], files: &variables::Files, inputs: &Inputs, found: &SpecFiles, cx: &mut Cx) -> Evaluated {
    cx.scope.module_path = cx.dir.display().to_string();
    let declared = variables::declarations(blocks[0].of_type("variable"), cx);
    variables::resolve(&declared, files, &inputs.env, cx);
    let mut evaluation = Evaluation::new(blocks, &inputs.names, cx);
    let outputs = evaluation.directory(0, &declared, cx);
    cx.reports.add(std::mem::take(&mut cx.needed));
    let Evaluation { settings, clusters: decoded, is_partial, .. } = evaluation;
    let is_empty = decoded.is_empty() && !is_partial;
    let mut clusters = Vec::new();
    let mut drift = BTreeMap::new();
    let mut placement = BTreeMap::new();
    let mut names = BTreeMap::new();
    let mut by_lower_case = BTreeMap::new();
    let mut taken = Vec::new();
    for read in decoded {
        if let Some(name) = &read.name
            && let Some(first) = names.insert(name.clone(), read.site)
        {
            let detail = if first == read.site {
                format!("This block declares \"{name}\" more than once. Give each cluster its own name: name = …")
            } else {
                let line = cx.sources.describe_line(read.site.file, first);
                format!(
                    "A cluster named \"{name}\" was already declared on {line}. Cluster names must be unique within a \
                     spec."
                )
            };
            cx.reports.error(SpecRule::Duplicate, read.site, "Duplicate cluster", detail);
        }
        if let Some(name) = &read.name
            && let Some(other) = by_lower_case.insert(name.as_str().to_ascii_lowercase(), name.clone())
            && other != *name
        {
            let detail = format!(
                "\"{name}\" and \"{other}\" are two clusters. Correct the name if they are one. Otherwise rename one, \
                 because their state would collide on a file system that ignores case."
            );
            cx.reports.warning(SpecRule::Duplicate, Some(read.site), "Cluster names differ only in case", detail);
        }
        taken.extend(read.name.map(|name| (name, read.taken)));
        drift.extend(read.cluster.as_ref().map(|cluster| (cluster.name.clone(), read.drift)));
        placement.extend(read.cluster.as_ref().map(|cluster| (cluster.name.clone(), read.placement)));
        clusters.extend(read.cluster);
    }
    blocks::compare_clusters(&taken, cx);
    // A caller may have discarded the error, and whatever was evaluated after it is missing.
    if cx.budget.is_exhausted() && !cx.reports.has_errors() {
        let detail = "Look for a list or string that grows exponentially.";
        cx.reports.error_outside(SpecRule::Limits, "Evaluation limit exceeded", detail);
    }
    if is_empty {
        let files: Vec<String> = found.spec.iter().map(|path| source::shown_path(path)).collect();
        let detail = format!(
            "No cluster is declared in {}. Add a block such as cluster \"prod\" {{ … }}.",
            listed(files.iter().map(String::as_str).take(5))
        );
        let is_repeated = blocks.iter().any(|blocks| !blocks.of_type("cluster").is_empty());
        let detail = if is_repeated {
            "for_each is empty, but a spec requires at least one cluster.".to_owned()
        } else {
            detail
        };
        if !cx.reports.has_errors() {
            cx.reports.error_outside(SpecRule::Missing, "Missing cluster block", detail);
        }
    }
    let spec = (!clusters.is_empty()).then_some(Spec { settings, clusters, drift, placement });
    let declared = DeclaredClusters { names: names.keys().map(ToString::to_string).collect(), is_partial };
    Evaluated { spec, declared, outputs }
}
