//! Advice that depends on what the spec already sets, and on the account that quorate uses.

use crate::observe::inventory::HostFacts;
use crate::plan::steps::v2_content;
use crate::plan::survey::Survey;
use crate::spec::model::{Cluster, SettingsPolicy, V2Content};

const REWRITE: &str = "settings = \"rewrite\"";

/// For a host where quorate's commands do not run as root.
pub const BECOME_ROOT: &str = "run as root on the host: set `become = \"sudo\"` in the `connection` block";

/// What to do about a member that quorate cannot take over.
pub const IN_A_CONTAINER: &str = "quorate upgrades members that systemd runs on the host itself; one in a container gets its version where the image \
                                  is named (a unit or compose file, the manifest of a static pod)";

/// What to do if the member's process was found but its configuration could not be read.
pub fn for_unreadable_member(host: &HostFacts) -> Option<String> {
    let runs = host.member.is_none() && host.processes.iter().any(|process| process.is_declared_member);
    let fix = if host.unprivileged { BECOME_ROOT } else { "fix the member's configuration as reported above" };
    runs.then(|| format!("{fix}, then plan again"))
}

/// The attributes of `rollout` that are still missing before quorate may delete v2 keys.
pub fn missing_to_delete_v2_keys(cluster: &Cluster) -> Option<String> {
    let delete = (cluster.rollout.v2_content != V2Content::Delete).then_some("v2_content = \"delete\"");
    let rewrite = (cluster.rollout.settings != SettingsPolicy::Rewrite).then_some(REWRITE);
    let missing: Vec<&str> = delete.into_iter().chain(rewrite).collect();
    (!missing.is_empty()).then(|| format!("{} in the `rollout` block", missing.join(" and ")))
}

/// How to have quorate turn the v2 API off and remove its keys before the upgrade. A full sentence.
pub fn to_retire_v2_api(cluster: &Cluster, survey: &Survey<'_>) -> String {
    match missing_to_delete_v2_keys(cluster).filter(|_| !v2_content::is_given_up(cluster, survey)) {
        None => "Quorate does this itself only while all members run the same release: declare the newest patch of \
                 their minor version and apply that first."
            .to_owned(),
        Some(_) if v2_content::is_known_empty(survey) => format!(
            "Or set {REWRITE} in the `rollout` block: quorate then restarts the members without the v2 API before the \
             upgrade."
        ),
        Some(missing) => format!(
            "Or, to give the v2 keys up, set {missing}: quorate then backs them up, deletes them and turns the v2 API \
             off before the upgrade."
        ),
    }
}

/// How to have the members serve the v2 API again.
pub fn to_serve_v2_again(cluster: &Cluster) -> String {
    let rewrite = match cluster.rollout.settings {
        SettingsPolicy::Keep => format!(", set {REWRITE} in the `rollout` block"),
        SettingsPolicy::Rewrite => String::new(),
    };
    format!(
        "declare the version that the members run and `settings = {{ enable-v2 = \"true\" }}`{rewrite}, and apply: the \
         members are restarted with the v2 API one by one"
    )
}
