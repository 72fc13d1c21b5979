//! `release` blocks: where to get etcd releases.

use std::collections::BTreeMap;

use super::super::model::{ImageSource, ReleaseSource, ToolPolicy, UrlSource};
use super::super::section::{check_characters, wrong_type};
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::Site;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{Sha256, Version, image};

pub const SCHEMA: Schema =
    Schema { attributes: &["url", "sha256", "sha256sums", "image", "tools", "require_sandbox"], blocks: &[] };
/// The template names that are filled in when a release is fetched.
const TEMPLATE_NAMES: [&str; 3] = ["version", "arch", "os"];

/// What the `release` blocks of a cluster declare together.
pub(super) struct Releases {
    pub sources: Vec<ReleaseSource>,
    pub tools: ToolPolicy,
    /// `None` if no block sets it.
    pub requires_sandbox: Option<bool>,
}

pub(super) fn read_all(cluster: &Section, version: Option<&Version>, runtime: &Runtime, cx: &mut Cx) -> Releases {
    let mut sources = Vec::new();
    let mut tools = None;
    let mut requires_sandbox = None;
    for block in cluster.blocks("release") {
        let section = Section::from_block(cluster.file, block, "release block", cx).with_schema(&SCHEMA);
        if !block.labels.is_empty() {
            let detail = "A release block takes no labels: release { url = … }.";
            cx.reports.error(SpecRule::Label, section.site, "Extraneous label for release", detail);
        }
        sources.extend(read_source(&section, version, runtime, cx));
        tools = read_tools(&section, tools, runtime, cx).or(tools);
        // If the blocks disagree, the stricter one applies.
        requires_sandbox = requires_sandbox.max(section.flag("require_sandbox", cx).map(|flag| flag.value));
    }
    if sources.is_empty() {
        sources.push(ReleaseSource::Upstream);
    }
    let has_installed_tools = runtime.is_managed() && runtime.is_host_service();
    let tools = tools.unwrap_or(if has_installed_tools { ToolPolicy::Update } else { ToolPolicy::Keep });
    Releases { sources, tools, requires_sandbox }
}

/// `earlier` is what another block has set.
fn read_tools(section: &Section, earlier: Option<ToolPolicy>, runtime: &Runtime, cx: &mut Cx) -> Option<ToolPolicy> {
    let policy = section.choice("tools", &[("keep", ToolPolicy::Keep), ("update", ToolPolicy::Update)], cx)?;
    let site = section.site_of_attribute("tools");
    if earlier.is_some_and(|earlier| earlier != policy) {
        let detail = "It applies to the whole cluster, whichever source has the release. Set it in one release block.";
        cx.reports.error(SpecRule::Release, site, "Conflicting values of tools", detail);
    }
    if policy == ToolPolicy::Update && (runtime.uses_images() || !runtime.has_hosts()) {
        let detail = "Quorate installs no binary on the hosts of this runtime, so there are no tools beside one.";
        cx.reports.warning(SpecRule::NoEffect, Some(site), "tools has no effect", detail);
        return None;
    }
    Some(policy)
}

/// Returns `None` if the block is invalid, or only sets what applies to the whole cluster.
fn read_source(section: &Section, version: Option<&Version>, runtime: &Runtime, cx: &mut Cx) -> Option<ReleaseSource> {
    let mark = cx.scope.mark();
    for name in TEMPLATE_NAMES {
        cx.scope.bind(name, Value::String(UrlSource::placeholder(name)));
    }
    section.expect(cx);
    let inspected =
        ["url", "sha256sums", "image"].map(|attribute| report_inspected_placeholder(section, attribute, version, cx));
    if inspected.contains(&true) {
        cx.scope.unbind_to(mark);
        return None;
    }
    if section.has("image") {
        let source = image_source(section, runtime, cx);
        cx.scope.unbind_to(mark);
        return source;
    }
    let pinned = section.has("sha256") || section.has("sha256sums");
    if !pinned && !section.has("tools") && !section.has("require_sandbox") {
        section.require("url", "url = \"https://mirror.example/etcd-v${version}-linux-${arch}.tar.gz\"", cx);
    }
    let url = template(section, "url", cx);
    let sums = template(section, "sha256sums", cx);
    cx.scope.unbind_to(mark);
    let sha256 = digests(section, version, cx);
    let sha256sums = sums.map(|sums| sums.value);
    if pinned && !section.has("url") {
        return Some(ReleaseSource::Url(UrlSource { url: UrlSource::upstream_url(), sha256, sha256sums }));
    }
    let Placed { value: url, site } = url?;
    if url.starts_with("http://") && !pinned {
        let detail = "A download over plain http can be modified in transit. Use https, or pin sha256.";
        cx.reports.error(SpecRule::Release, site, "Missing release checksum", detail);
    }
    if !TEMPLATE_NAMES.iter().any(|name| url.contains(&UrlSource::placeholder(name))) {
        let detail = "The URL contains neither ${version} nor ${arch}, so it can serve only one release.";
        cx.reports.warning(SpecRule::Release, Some(site), "The URL is the same for every version", detail);
    }
    Some(ReleaseSource::Url(UrlSource { url, sha256, sha256sums }))
}

/// Reports a URL that uses `version`, `arch` or `os` other than by plain interpolation, and returns whether it did.
/// These names are filled in only when a release is fetched, so conditions and functions cannot inspect them.
fn report_inspected_placeholder(section: &Section, attribute: &str, version: Option<&Version>, cx: &mut Cx) -> bool {
    // Any two versions and architectures work, because only the text is compared. Include the declared version, because
    // a condition would most likely test for it.
    let any = Version::new(1, 2, 3);
    let other = Version::new(4, 5, 6);
    let declared = version.unwrap_or(&any);
    let releases = [(declared, "amd64"), (declared, "arm64"), (&other, "amd64")];
    let report_count = cx.reports.count();
    let text = |cx: &mut Cx| {
        section.plain_value(attribute, cx).and_then(|placed| Some((placed.value.to_text()?, placed.site)))
    };
    let template = text(cx);
    let mut differs = None;
    for (version, arch) in releases {
        let mark = cx.scope.mark();
        for (name, value) in TEMPLATE_NAMES.into_iter().zip([version.to_string(), arch.to_owned(), "linux".to_owned()])
        {
            cx.scope.bind(name, Value::String(value));
        }
        let evaluated = text(cx);
        cx.scope.unbind_to(mark);
        // An error that also occurs with real values is reported later in the normal way.
        let Some((evaluated, site)) = evaluated else { break };
        let expanded = template.as_ref().map(|(template, _)| UrlSource::expand(template, version, arch, "linux"));
        if expanded.as_ref() != Some(&evaluated) {
            differs = Some(site);
        }
    }
    cx.reports.forget_after(report_count);
    if let Some(site) = differs {
        let detail = "version, arch and os are filled in only when a release is fetched. They can be interpolated, as in \
             etcd-v${version}-linux-${arch}.tar.gz, but cannot be used in a condition, index or function call. If \
             your files are named differently, serve or link them under names of this form.";
        cx.reports.error(SpecRule::Value, site, "Value is not known yet", detail);
    }
    differs.is_some()
}

/// Reads a URL template. It is stored in plans, so sensitive values are rejected.
fn template(section: &Section, name: &str, cx: &mut Cx) -> Option<Placed<String>> {
    let Placed { value, site } = section.plain_value(name, cx)?;
    let Some(url) = value.to_text() else {
        wrong_type(site, name, "a string", &value, cx);
        return None;
    };
    let without_names = TEMPLATE_NAMES
        .iter()
        .fold(url.clone(), |url, known| url.replace(&UrlSource::placeholder(known), &format!("${{{known}}}")));
    check_characters(site, name, &without_names, cx).ok()?;
    check_url(&without_names).map_err(|why| cx.reports.error(SpecRule::Value, site, "Invalid URL", why)).ok()?;
    Some(Placed { value: url, site })
}

fn check_url(url: &str) -> Result<(), String> {
    let shown = text::quoted(url);
    if let Some(path) = url.strip_prefix("file://") {
        return if path.starts_with('/') {
            Ok(())
        } else {
            Err(format!(
                "{shown} is not absolute. file:// must be followed by an absolute path. Use ${{path.module}} for the \
                 spec directory."
            ))
        };
    }
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let rest = rest.ok_or_else(|| format!("{shown} does not start with https://, http:// or file://."))?;
    let host = rest.split(['/', '?', '#']).next().unwrap_or_default();
    if host.is_empty() {
        return Err(format!("{shown} has no host."));
    }
    if host.contains('@') {
        return Err(
            "The URL contains a user or password, which would be stored in plans and journals. Use a mirror that \
             needs no login, or a directory: file:///…"
                .to_owned(),
        );
    }
    if rest.contains(char::is_whitespace) {
        return Err(format!("{shown} contains a space. Encode it as %20."));
    }
    Ok(())
}

/// Reads `sha256`: a map keyed by version and architecture, or a single digest for the cluster's version.
fn digests(section: &Section, version: Option<&Version>, cx: &mut Cx) -> BTreeMap<String, Sha256> {
    let mut digests = BTreeMap::new();
    let Some(Placed { value, site }) = section.plain_value("sha256", cx) else { return digests };
    if let Value::String(text) = &value {
        if let (Some(digest), Some(version)) = (digest(text, site, cx), version) {
            digests.insert(version.to_string(), digest);
        }
        return digests;
    }
    let Value::Map(..) = value else {
        wrong_type(site, "sha256", "a digest or a map of digests keyed by \"VERSION-ARCH\"", &value, cx);
        return digests;
    };
    for (key, Placed { value, site }) in section.map("sha256", cx).unwrap_or_default() {
        let (release, arch) = key.split_once('-').map_or((key.as_str(), None), |(release, arch)| (release, Some(arch)));
        let arch_is_plain =
            arch.is_none_or(|arch| !arch.is_empty() && arch.bytes().all(|byte| byte.is_ascii_alphanumeric()));
        if let Err(reason) = release.parse::<Version>() {
            cx.reports.error(
                SpecRule::Value,
                site,
                "Invalid version",
                format!("In the key {}: {reason}.", text::quoted(&key)),
            );
        } else if !arch_is_plain {
            let detail =
                format!("{} must have the form \"VERSION-ARCH\", such as \"3.2.32-amd64\".", text::quoted(&key));
            cx.reports.error(SpecRule::Value, site, "Invalid key", detail);
        }
        match value.to_text() {
            Some(text) => digests.extend(digest(&text, site, cx).map(|digest| (key, digest))),
            None => {
                wrong_type(site, "A digest", "a string", &value, cx);
            }
        }
    }
    digests
}

fn digest(text: &str, site: Site, cx: &mut Cx) -> Option<Sha256> {
    let digest = text.parse();
    if digest.is_err() {
        let detail = format!(
            "{} is not a valid SHA-256 digest. Expected 64 hexadecimal digits, but got {} characters.",
            text::quoted(text),
            text.chars().count()
        );
        cx.reports.error(SpecRule::Value, site, "Invalid digest", detail);
    }
    digest.ok()
}

/// Reads the `image` attribute, with the template's names bound to their placeholders.
fn image_source(section: &Section, runtime: &Runtime, cx: &mut Cx) -> Option<ReleaseSource> {
    for name in ["url", "sha256", "sha256sums"].into_iter().filter(|name| section.has(name)) {
        let detail = format!("{name} applies to an archive. To pin an image, append @sha256:DIGEST to its name.");
        cx.reports.error(SpecRule::Release, section.site_of_attribute(name), "Both an image and an archive", detail);
    }
    let Placed { value, site } = section.plain_value("image", cx)?;
    let Some(template) = value.to_text() else {
        wrong_type(site, "image", "a string", &value, cx);
        return None;
    };
    if !runtime.uses_images() {
        let detail = "Members of this runtime run a binary. Use url, or declare a runtime for containers.";
        cx.reports.error(SpecRule::Release, site, "This runtime does not use images", detail);
        return None;
    }
    let example = UrlSource::expand(&template, &Version::new(3, 6, 0), "${arch}", "${os}");
    if !image::is_valid(&example) || (image::tag(&example).is_none() && !example.contains('@')) {
        let detail = format!(
            "{} is not an image name with a tag, in which only the version varies. Write it like \"registry.k8s.io/etcd:${{version}}-0\".",
            text::quoted(&example)
        );
        cx.reports.error(SpecRule::Value, site, "Invalid image", detail);
        return None;
    }
    Some(ReleaseSource::Image(ImageSource { image: template }))
}
