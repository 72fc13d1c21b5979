//! The `quorate` block: the required version of quorate, the state location, and custom modules.

use std::path::{Path, PathBuf};

use hcl_edit::structure::Block;

use super::super::model::ToolSettings;
use super::{paths, store};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::{FileId, Site};
use crate::spec::text;

const SCHEMA: Schema = Schema { attributes: &["required_version", "modules"], blocks: &["state"] };
const STATE: Schema = Schema { attributes: &["path"], blocks: &[] };
/// The default state directory.
const STATE_DIR: &str = ".quorate";

/// Returns the default state directory for the spec in `dir`.
pub fn default_state_dir(dir: &Path) -> PathBuf {
    dir.join(STATE_DIR)
}

pub fn read(blocks: &[(FileId, &Block)], cx: &mut Cx) -> ToolSettings {
    let mut settings = ToolSettings { state_dir: default_state_dir(cx.dir), shared_state: None, modules_dir: None };
    for (index, (file, block)) in blocks.iter().enumerate() {
        let section = Section::from_block(*file, block, "quorate block", cx).with_schema(&SCHEMA);
        if index > 0 {
            cx.reports.error(
                SpecRule::Duplicate,
                section.site,
                "Duplicate block",
                "A spec can have only one quorate block. Merge them.",
            );
        }
        if !block.labels.is_empty() {
            cx.reports.error(
                SpecRule::Label,
                section.site,
                "Extraneous label for quorate",
                "The quorate block takes no labels: quorate { … }.",
            );
        }
        section.without_dynamic_blocks().expect(cx);
        if let Some(Placed { value, site }) = section.text("required_version", cx) {
            check_version(&value, site, env!("CARGO_PKG_VERSION"), cx);
        }
        if let Some(dir) = paths::on_controller(&section, "modules", cx) {
            // Otherwise a misspelled path would silently skip the custom modules.
            if !dir.join("etcd").exists() && !dir.join("runtime").exists() {
                let site = section.site_of_attribute("modules");
                let reason =
                    if dir.is_dir() { "has no \"etcd\" or \"runtime\" subdirectory" } else { "is not a directory" };
                let detail = format!(
                    "{} {reason}. Set modules to the directory that contains your custom modules.",
                    dir.display()
                );
                cx.reports.error(SpecRule::Value, site, "Invalid modules directory", detail);
            }
            settings.modules_dir = Some(dir);
        }
        if let Some(state) = section.block("state", cx) {
            read_state(*file, state, &mut settings, cx);
        }
    }
    settings
}

fn read_state(file: FileId, block: &Block, settings: &mut ToolSettings, cx: &mut Cx) {
    let backend = block.labels.first().and_then(|kind| store::backend(kind.as_str()));
    let schema = backend.as_ref().map_or(&STATE, |backend| backend.schema);
    let section = Section::from_block(file, block, "state block", cx).with_schema(schema);
    match (block.labels.as_slice(), &backend) {
        ([kind], _) if kind.as_str() == "local" => {}
        ([_], Some(backend)) => settings.shared_state = store::shared_state(backend, &section, cx),
        ([kind], None) => {
            let detail = format!(
                "The state type {} is not supported. Use \"local\", \"s3\" or \"azurerm\".",
                text::quoted(kind.as_str())
            );
            cx.reports.error(SpecRule::UnknownSetting, section.site, "Unsupported state type", detail);
            return;
        }
        _ => {
            cx.reports.error(SpecRule::Label, section.site, "Missing state type", "Write state \"local\" { … }.");
        }
    }
    section.expect(cx);
    if let Some(path) = paths::on_controller(&section, "path", cx) {
        settings.state_dir = path;
    }
}

type Triple = (u64, u64, u64);

fn check_version(constraint: &str, site: Site, running: &str, cx: &mut Cx) {
    let (release, _) = running.split_once(['-', '+']).unwrap_or((running, ""));
    // The crate's own version always has three numbers.
    let Some((running_version, _)) = numbers(release) else { return };
    for part in constraint.split(',') {
        match allows(part.trim(), running_version) {
            None => {
                let detail = format!(
                    "{} is not a valid version constraint. Use a constraint such as \">= 0.1\", \"~> 0.1.2\" or \">= \
                     0.1, < 1.0\".",
                    text::quoted(part.trim())
                );
                cx.reports.error(SpecRule::Value, site, "Invalid version constraint", detail);
            }
            Some(false) => {
                let detail = format!(
                    "This is quorate {running}, but the spec requires {}. Use a matching version of quorate, or \
                     change required_version.",
                    text::quoted(part.trim())
                );
                cx.reports.error(SpecRule::RequiredVersion, site, "Unsupported quorate version", detail);
            }
            Some(true) => {}
        }
    }
}

/// Returns whether `running` satisfies one constraint, or `None` if the constraint is invalid.
fn allows(condition: &str, running: Triple) -> Option<bool> {
    let split = condition.find(|c: char| c.is_ascii_digit())?;
    let (operator, version) = condition.split_at(split);
    let (wanted, count) = numbers(version)?;
    Some(match operator.trim() {
        "" | "=" => running == wanted,
        "!=" => running != wanted,
        ">" => running > wanted,
        ">=" => running >= wanted,
        "<" => running < wanted,
        "<=" => running <= wanted,
        // Only the rightmost specified component may increase.
        "~>" => {
            running >= wanted
                && match count {
                    1 => true,
                    2 => running.0 == wanted.0,
                    _ => (running.0, running.1) == (wanted.0, wanted.1),
                }
        }
        _ => return None,
    })
}

fn numbers(version: &str) -> Option<(Triple, usize)> {
    let parts: Vec<u64> = version.split('.').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    match parts.as_slice() {
        [major] => Some(((*major, 0, 0), 1)),
        [major, minor] => Some(((*major, *minor, 0), 2)),
        [major, minor, patch] => Some(((*major, *minor, *patch), 3)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constraints_follow_terraform() {
        for (condition, expected) in [
            (">= 0.1", Some(true)),
            ("0.1.3", Some(true)),
            ("~> 0.1", Some(true)),
            ("~> 0.1.4", Some(false)),
            ("~> 1", Some(false)),
            ("< 0.1.3", Some(false)),
            ("!= 0.1.3", Some(false)),
            ("newest", None),
            (">= 0.1.2.3", None),
            ("^0.1", None),
            ("", None),
        ] {
            assert_eq!(allows(condition, (0, 1, 3)), expected, "{condition}");
        }
    }
}
