# Helpers for static pods. The kubelet runs a pod for as long as its manifest is in the folder, so a stop moves the manifest out and a
# start moves it back in.

# Sets $manifest, $data, $pod, and the variables of locate_definition.
open_pod() { # MANIFEST DATA
    manifest=$1 data=$2
    locate_definition "$manifest"
    pod=$(pod_name "$definition")
}

# Prints the log directories of the pod, one for each manifest that it has had. A name such as etcd-events also starts with etcd-, so
# pods that run another etcd are skipped.
pod_log_dirs() {
    others=
    for other in $(container_pids); do
        has_data_dir "$other" "$data" || others=$others$(cat "/proc/$other/cgroup" 2>/dev/null)
    done
    set +f
    set -- /var/log/pods/*_"${pod:-etcd}"-*_*
    set -f
    for directory in "$@"; do
        case $others in *"pod${directory##*_}"*) continue ;; esac
        [ ! -d "$directory" ] || printf '%s\n' "$directory"
    done
}

# Prints the pod's log files, oldest first.
pod_logs() {
    for directory in $(pod_log_dirs); do
        find "$directory" -name '*.log' -exec stat -L -c '%Y %n' {} + 2>/dev/null
    done | sort -n | cut -d ' ' -f 2-
}

# Waits until the kubelet's worker for the old pod has ended. A manifest that arrives before then is put off for ten seconds.
#
# The worker's last step is to remove the pod's cgroup, after the kubelet's next listing of containers, of which there is one a second.
# The kubelet's housekeeping may remove the cgroup earlier, and then removes the pod's directory too.
await_pod_removed() {
    now
    removal_deadline=$((now + 2000)) has_ended=yes is_seen=no
    for directory in $(pod_log_dirs); do
        uid=${directory##*_}
        # A pod that the API server owns has dashes in its UID.
        case $uid in *-*) continue ;; esac
        [ "$is_seen" = yes ] || has_ended=unknown
        cgroups=$(set +f && find /sys/fs/cgroup/memory/ /sys/fs/cgroup/kube*/ -maxdepth 4 -type d -name "*pod$uid*" -prune 2>/dev/null)
        for cgroup in $cgroups; do
            while [ -d "$cgroup" ] && now && [ "$now" -lt "$removal_deadline" ]; do short_sleep 05; done
            is_seen=yes has_ended=unknown
            [ ! -d "/var/lib/kubelet/pods/$uid" ] || has_ended=yes
        done
    done
    [ "$has_ended" = yes ] || { sleep 1 && short_sleep 3; }
}

# Waits for $pid to exit, or fails after the given hundredths of a second.
await_exit() { # HUNDREDTHS
    exiting_started=$started
    now
    exit_deadline=$((now + $1))
    while read_process "$pid" && [ "$started" = "$exiting_started" ]; do
        now
        [ "$now" -lt "$exit_deadline" ] || return 1
        short_sleep 02
    done
}

park_manifest() {
    if is_started_once "$manifest"; then
        remove_file "$manifest" "$once"
    elif [ -e "$manifest" ]; then
        case $(readlink -- "$manifest") in
            '' | /*) ;;
            *) refuse failed "$manifest is a relative symbolic link, which cannot be moved; make it absolute" ;;
        esac
        # Something else wrote a manifest while the member was stopped. That one counts, and the older one is kept.
        [ ! -e "$parked" ] || rename_path "$parked" "${parked%.quorate-stopped}.quorate-replaced-$(date +%Y%m%d%H%M%S)"
        must "moving $manifest to $parked" rename_path "$manifest" "$parked"
    fi
}

unpark_manifest() {
    must "moving $parked to $manifest" rename_path "$parked" "$manifest"
}

require_kubelet() {
    is_kubelet_running || refuse failed 'the kubelet is not running, so it would not act on the manifest'
    strays=$(stray_manifests "$manifest" "$pod")
    [ -z "$strays" ] || refuse exists "$strays defines the pod $pod too; move it out of ${manifest%/*}"
}
