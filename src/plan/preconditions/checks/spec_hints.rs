//! Advice that depends on what the spec already sets, and on the account that quorate uses.

use crate::facts::survey::Survey;
use crate::plan::preconditions::preparation::v2_content;
use crate::spec::model::{Cluster, SettingsPolicy, V2Content};

const REWRITE: &str = "settings = \"rewrite\"";

/// The hint for a member in a container that the declared runtime does not start.
pub const IN_A_CONTAINER: &str = "have a systemd unit, a Compose file or a static pod manifest start the container, \
     and declare it with runtime \"container\" or runtime \"static_pod\"";

/// Returns the `rollout` attributes that must still be set before quorate may delete v2 keys.
pub fn missing_to_delete_v2_keys(cluster: &Cluster) -> Option<String> {
    let delete = (cluster.rollout.v2_content != V2Content::Delete).then_some("v2_content = \"delete\"");
    let rewrite = (cluster.rollout.settings != SettingsPolicy::Rewrite).then_some(REWRITE);
    let missing: Vec<&str> = delete.into_iter().chain(rewrite).collect();
    (!missing.is_empty()).then(|| format!("{} in the `rollout` block", missing.join(" and ")))
}

/// Returns a full sentence on how to have quorate disable the v2 API and remove its keys before the upgrade.
pub fn to_retire_v2_api(cluster: &Cluster, survey: &Survey<'_>) -> String {
    let missing = if v2_content::may_retire_v2(cluster, survey) { None } else { missing_to_delete_v2_keys(cluster) };
    match missing {
        None => {
            "Quorate can do this only while all members run the same release, so first declare the newest patch of \
             their minor version and apply."
                .to_owned()
        }
        Some(_) if v2_content::is_known_empty(survey) => format!(
            "Or set {REWRITE} in the `rollout` block: quorate then restarts the members without the v2 API before the \
             upgrade."
        ),
        Some(missing) => format!(
            "Or, to discard the v2 keys, set {missing}: quorate then backs them up, deletes them and disables the v2 \
             API before the upgrade."
        ),
    }
}

/// Returns the hint for re-enabling the v2 API.
pub fn to_serve_v2_again(cluster: &Cluster) -> String {
    let rewrite = match cluster.rollout.settings {
        SettingsPolicy::Keep => format!(", set {REWRITE} in the `rollout` block"),
        SettingsPolicy::Rewrite => String::new(),
    };
    format!(
        "declare the version that the members run and `settings = {{ enable-v2 = \"true\" }}`{rewrite}, and apply: \
         quorate restarts the members one at a time with the v2 API enabled"
    )
}
