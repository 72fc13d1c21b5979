//! Reads a pod's preStop hook, to find what a stop would do.

use std::time::Duration;

use super::{chart, inaccessible};
use crate::facts::inventory::Unobserved;
use crate::facts::pod::StopHook;
use crate::host::{Host, Privilege, Script};
use crate::kubernetes::{Launch, SetPod};
use crate::units::{Hinted, Problem};

const SCRIPT: &str = concat!(include_str!("../probe/image.sh"), include_str!("hook.sh"));

/// The helper must have opened the pod's image.
pub(super) async fn observe(host: &Host, pod: &SetPod, deadline: Duration) -> Result<StopHook, Unobserved> {
    let command = pod.etcd().pre_stop_command().join(" ");
    // The kubelet runs it only in a container that is running.
    if command.is_empty() || !pod.is_running() {
        return Ok(StopHook::Harmless);
    }
    let words = command.split(|c: char| c.is_whitespace() || ";&|'\"()".contains(c));
    let mut args = vec![pod.image()];
    args.extend(words.filter(|word| word.starts_with('/')));
    let script = Script { name: "read the preStop hook", text: SCRIPT, privilege: Privilege::Elevated, deadline };
    let output = host.script(&script, &args).await.map_err(|error| inaccessible(error.problem()))?;
    if !output.success() {
        return Err(inaccessible(Problem::observed(format!("the preStop hook of {} cannot be read", pod.name()))));
    }
    Ok(judge(&format!("{command}\n{}", String::from_utf8_lossy(&output.stdout)), &pod.etcd().launch()))
}

fn judge(script: &str, launch: &Launch) -> StopHook {
    let code: Vec<&str> = script.lines().filter(|line| !line.trim_start().starts_with('#')).collect();
    let has = |words: &str| code.iter().any(|line| line.contains(words));
    if has("ETCD_DISABLE_PRESTOP") && chart::is_on(launch, "ETCD_DISABLE_PRESTOP") {
        return StopHook::Harmless;
    }
    if has("rm -r") || has("rm -fr") {
        return StopHook::DeletesFiles;
    }
    if !has("member remove") {
        return StopHook::Harmless;
    }
    let reads_file =
        has("/member_id") || (has("get_member_id") && !chart::is_on(launch, "ETCD_DISABLE_STORE_MEMBER_ID"));
    if reads_file && launch.has_bitnami_layout() { StopHook::RemovesRecordedMember } else { StopHook::RemovesMember }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kubernetes::fields::Variable;

    #[test]
    fn a_hook_is_judged_by_its_commands_and_its_switches() {
        let with = |switch| Launch {
            image: "bitnami/etcd".into(),
            env: vec![Variable::new(switch, "yes")],
            ..Launch::default()
        };
        let by_id = "[ -z $ETCD_DISABLE_PRESTOP ] || exit\netcdctl member remove $(get_member_id)";
        assert_eq!(judge("/prestop.sh\n # no member remove", &with("A")), StopHook::Harmless);
        assert_eq!(judge(by_id, &with("A")), StopHook::RemovesRecordedMember);
        assert_eq!(judge(by_id, &with("ETCD_DISABLE_PRESTOP")), StopHook::Harmless);
        assert_eq!(judge(by_id, &with("ETCD_DISABLE_STORE_MEMBER_ID")), StopHook::RemovesMember);
        assert_eq!(judge("etcdctl member remove $ID && rm -rf /data/*", &with("A")), StopHook::DeletesFiles);
    }
}
