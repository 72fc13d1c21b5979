# Reports static pods and images.

report_pod() {
    locate_definition "$name"
    emit manifest-path "$name"
    ! is_kubelet_running || emit manifest-kubelet
    ! is_control_plane || emit manifest-control-plane
    [ -e "$name" ] || [ "$definition" != "$parked" ] || emit manifest-parked "$parked"
    [ -f "$definition" ] || return 0
    [ -r "$definition" ] || { emit manifest-unreadable; return 0; }
    read_file "$definition" | encode manifest
    emit manifest-kubeadm "$(kubeadm_version 2>/dev/null)"
    pod=$(pod_name "$definition")
    for file in $(stray_manifests "$name" "$pod"); do emit manifest-stray "$file"; done
}

kubeadm_version() {
    file=$(command -v kubeadm) && open_program "$file" && run_program 5 -- version -o short
}

# An API server with several members uses external etcd. Its manifest is often moved away during a restore.
is_control_plane() {
    [ -e /etc/kubernetes/admin.conf ] || [ -e "${name%/*}/kube-apiserver.yaml" ] || return
    ! grep -s -e '--etcd-servers=' "${name%/*}/kube-apiserver.yaml" | grep -vE '127[.]0[.]0[.]1|::1' | grep -q ,
}

# Succeeds if an etcd in a container has this directory mounted at the same path.
is_used_by_container() { # PATH
    for pid in $reported_pids; do
        # shellcheck disable=SC3013 # every supported shell has -ef
        if [ ! "/proc/$pid/root" -ef / ] && [ "/proc/$pid/root$1" -ef "$1" ]; then return 0; fi
    done
    return 1
}

find_pod_log() {
    [ -f "$name" ] && [ -n "${pod:-}" ] || return 1
    set +f
    # shellcheck disable=SC2012 # the kubelet chooses these names
    file=$(ls -td /var/log/pods/*_"$pod"-*/*/*.log 2>/dev/null | head -n 1)
    set -f
    [ -n "$file" ]
}

print_pod_log() { find_pod_log && from_file "$file" tail -c 262144 2>/dev/null | cut -d ' ' -f 4-; }

report_pod_exit() {
    find_pod_log || return 0
    emit ended unknown
    print_pod_log | report_exit_reason no
}

# Reports the static pods that run etcd, so that `import` can recognize them.
report_etcd_manifests() {
    [ -d /etc/kubernetes ] || return 0
    place=$(sed -n 's/^staticPodPath: *"\{0,1\}\([^"]*\).*/\1/p' /var/lib/kubelet/config.yaml 2>/dev/null)
    place=${place:-/etc/kubernetes/manifests}
    set +f
    for file in "${place%/}"/*.yaml "${place%/}"/*.yml "${place%/}"/*.json "${place%/}"/*.manifest; do
        # Only root can read what kubeadm writes.
        if grep -qsE 'image"?:.*etcd' "$file" || { [ ! -r "$file" ] && [ "${file##*/}" = etcd.yaml ]; }; then emit etcd-manifest "$file"; fi
    done
    set -f
    locate_definition "${place%/}/etcd.yaml"
    [ "$definition" != "$parked" ] || [ ! -f "$parked" ] || emit etcd-manifest "${place%/}/etcd.yaml"
}

# Reports the etcd in an image as the binary `image:IMAGE`. It is read from a temporary copy or, if the host no longer has the image,
# from the copy that a run has saved.
report_image() { # "ENGINE IMAGE STORE"
    image=${1#* }
    image_store=${image#* } image=${image%% *}
    emit binary "image:$image"
    copy='' work=''
    if [ -n "${QUORATE_HELPER:-}" ]; then
        ! find_open_image "$image" || copy=$image_process/exe
    elif find_image_tool "${1%% *}" && image_id "$image" && make_work_dir && pin_private_dir 6 "$work" 2>/dev/null &&
        image_copy "$image" "$pinned" etcd; then
        copy=$work/etcd
    else
        set +f
        for file in "$image_store"/*/etcd*.image; do
            recorded=$(from_file "$file" head -n 1 2>/dev/null)
            [ "${recorded#* }" != "$image" ] || copy=${file%.image}
        done
        set -f
    fi
    if [ -f "$copy" ]; then
        emit file "image:$image" "$(stat -L -c '%s %a %u %U' "$copy")"
        report_digest "image:$image" "$copy"
        report_version "image:$image" "$copy" open_unprivileged
    fi
    [ -z "$work" ] || remove_tree "$work"
}

# Sets $work to a new private directory, in the store if that exists.
make_work_dir() {
    for work in "$image_store/.image.$nonce" "/var/tmp/quorate-image.$nonce"; do
        ! make_private_dir "$work" 2>/dev/null || return 0
    done
    work=
    return 1
}

