# Container images. This is the only place that knows the engines' commands. The probe and the runtime's scripts share it. A function
# that fails leaves the reason in $output.

# Sets $image_tool to the program that reads the images of ENGINE: kubelet, docker or podman.
find_image_tool() { # ENGINE
    image_tool=$1
    if [ -n "${QUORATE_HELPER:-}" ]; then
        image_tool=helper
        return 0
    fi
    if [ "$1" = kubelet ]; then
        if [ -S /run/cri-dockerd.sock ] || [ -S /run/dockershim.sock ]; then
            image_tool=docker
        elif [ -S /run/crio/crio.sock ]; then
            # CRI-O and podman share their image store.
            image_tool=podman
        else
            image_tool=ctr
        fi
    fi
    output="$image_tool is not installed, and is needed to read the image"
    command -v "$image_tool" >/dev/null 2>&1
}

# In a helper pod, each image runs as an idle container. Sets $image_process to its directory in /proc.
find_open_image() { # IMAGE
    set +f
    image_process=$(grep -lsxzF "QUORATE_IMAGE=$1" /proc/[0-9]*/environ | head -n 1)
    set -f
    image_process=${image_process%/environ}
    output="the helper pod does not run $1"
    [ -n "$image_process" ]
}

# Sets $full_name to the name under which containerd stores an image. Unlike the kubelet, ctr does not complete short names.
complete_image_name() { # IMAGE
    case ${1%%/*} in
        "$1") full_name=docker.io/library/$1 ;;
        *[.:]* | localhost) full_name=$1 ;;
        *) full_name=docker.io/$1 ;;
    esac
    case ${full_name##*/} in
        *:*@*)
            full_name=${full_name%@*}
            full_name=${full_name%:*}@${1#*@}
            ;;
        *:*) ;;
        *) full_name=$full_name:latest ;;
    esac
}

# Sets $image_id to the image's digest, or fails if the host does not have the image.
image_id() { # IMAGE
    if [ "$image_tool" = ctr ]; then
        complete_image_name "$1"
        output=$(ctr -n k8s.io images ls 2>&1) || return 1
        # containerd also lists an image under its ID, which does not depend on how it reached the host.
        image_id=$(printf '%s\n' "$output" | NAME=$full_name awk '
            $1 == ENVIRON["NAME"] { manifest = $3 }
            $1 ~ /^sha256:/ { id[$3] = $1 }
            END { print (manifest in id) ? id[manifest] : manifest }')
    else
        image_id=$("$image_tool" image inspect --format '{{.Id}}' -- "$1" 2>/dev/null)
    fi
    image_id=${image_id#sha256:}
    output="the host does not have $1"
    [ -n "$image_id" ]
}

# Pulls an image unless the host has it, and sets $image_id.
image_pull() { # ENGINE IMAGE
    find_image_tool "$1" || return 1
    if [ "$image_tool" = helper ]; then
        find_open_image "$2"
        return
    fi
    ! image_id "$2" || return 0
    # crictl pulls with the kubelet's mirrors and credentials.
    if [ "$1" = kubelet ] && command -v crictl >/dev/null 2>&1; then
        output=$(crictl pull "$2" 2>&1)
    elif [ "$image_tool" = ctr ]; then
        output=$(pull_with_ctr 2>&1)
    else
        output=$("$image_tool" pull -q -- "$2" 2>&1)
    fi || {
        output=$(printf '%s\n' "$output" | tail -n 1)
        return 1
    }
    image_id "$2"
}

# ctr does not read containerd's registry settings by itself.
pull_with_ctr() {
    config=/etc/containerd/config.toml
    hosts_dir=$(sed -n "s|^ *config_path *= *[\"']\(/[^\"':]*\).*|\1|p" "$config" 2>/dev/null | head -n 1)
    set -- "$full_name"
    [ -z "$hosts_dir" ] || set -- --hosts-dir "$hosts_dir" "$@"
    ! grep -qsF "\"http://${full_name%%/*}\"" "$config" || set -- --plain-http "$@"
    ctr -n k8s.io images pull "$@" >/dev/null
}

program_dirs() {
    printf '%s\n' /usr/local/bin /opt/bitnami/etcd/bin /usr/bin /bin /.
}

# Copies those of the programs that the image has into an empty, private directory, by its pinned name.
# Nothing in the image is started.
# check-scripts: the directory is private
image_copy() { # IMAGE DIR PROGRAM...
    copy_image=$1 copy_dir=$2
    # An engine may leave the work to another process, which does not have this one's descriptors.
    case $copy_dir in /proc/self/*) copy_dir=/proc/$$/${copy_dir#/proc/self/} ;; esac
    shift 2
    if [ "$image_tool" = ctr ]; then
        complete_image_name "$copy_image"
        output=$(mkdir -- "$copy_dir/root" 2>&1 && ctr -n k8s.io images mount "$full_name" "$copy_dir/root" 2>&1) || return 1
    elif [ "$image_tool" = helper ]; then
        find_open_image "$copy_image" || return 1
    else
        output=$("$image_tool" create --network none --entrypoint etcd -- "$copy_image" 2>&1) || return 1
        copy_container=$(printf '%s\n' "$output" | grep -xE '[0-9a-f]{64}')
    fi
    copy_errors=
    for copy_program in "$@"; do
        for copy_from in $(program_dirs); do
            ! output=$(copy_program "$copy_from/$copy_program" "$copy_dir/$copy_program" 2>&1) || break
            rm -f -- "$copy_dir/$copy_program"
            case $output in *'No space left'* | *'Read-only'*) copy_errors=$output ;; esac
        done
    done
    if [ "$image_tool" = ctr ]; then
        ctr -n k8s.io images unmount --rm "$copy_dir/root" && rmdir -- "$copy_dir/root"
    elif [ "$image_tool" != helper ]; then
        "$image_tool" rm -v "$copy_container"
    fi >/dev/null 2>&1
    output=${copy_errors:-"$copy_image has no $1 in /usr/local/bin or /usr/bin"}
    [ -z "$copy_errors" ] && [ -f "$copy_dir/$1" ]
}

# check-scripts: the directory is private
copy_program() { # PATH-IN-IMAGE TO
    case $image_tool in
        docker) docker cp -L "$copy_container:$1" "$2" ;;
        podman) podman cp "$copy_container:$1" "$2" ;;
        *)
            inner=$1 copy_root=$copy_dir/root
            [ "$image_tool" != helper ] || copy_root=$image_process/root
            # An absolute link points into the image, not into the host.
            for _ in 1 2 3 4; do
                target=$(readlink -- "$copy_root$inner") || break
                case $target in /*) inner=$target ;; *) inner=${inner%/*}/$target ;; esac
            done
            cp -- "$copy_root$inner" "$2"
            ;;
    esac && [ -f "$2" ] && chmod 0755 -- "$2"
}

