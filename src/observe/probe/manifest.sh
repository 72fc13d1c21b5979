# The files of a static pod. The probe and the runtime's scripts share this.

# Sets $parked to where the manifest is kept while its member is stopped, $once to the temporary manifest that it may link to for a
# single start, and $definition to the file that holds the member's own manifest. Other runtimes' files are never parked.
locate_definition() { # PATH
    parked=${1%/*}
    parked=${parked%/*}/${1##*/}.quorate-stopped
    once=/run/quorate/${1##*/}.once
    definition=$1
    if [ -f "$parked" ] && { [ ! -e "$1" ] || is_started_once "$1"; }; then definition=$parked; fi
}

is_started_once() { # MANIFEST
    [ -L "$1" ] && [ "$(readlink -- "$1")" = "$once" ]
}

# Prints the name of the pod in a YAML or JSON manifest.
pod_name() { # FILE
    from_file "$1" head -c 262144 2>/dev/null | tr -d "\"',\\r" | awk '
        $1 == "metadata:" { inside = 1; depth = 0; next }
        inside && NF && $1 !~ /^#/ {
            match($0, /^ */)
            if (!depth) depth = RLENGTH
            if (RLENGTH == depth && $1 == "name:") { print $2; exit }
        }'
}

# Prints the other files in the manifest's directory that define the same pod. The kubelet reads every file there that is not hidden.
stray_manifests() { # MANIFEST POD
    [ -n "$2" ] || return 0
    set +f
    for stray in "${1%/*}"/*; do
        [ "$stray" = "$1" ] || [ ! -f "$stray" ] || [ "$(pod_name "$stray")" != "$2" ] || printf '%s\n' "$stray"
    done
    set -f
}

is_kubelet_running() {
    set +f
    set -- /proc/[0-9]*/comm
    set -f
    grep -qsxE 'kubelet|hyperkube' "$@"
}

