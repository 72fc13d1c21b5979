# Reports what would start etcd in a container where none is running, so that `import` can recognize a broken cluster.

# Reports the containers of an etcd image that are not running, except the kubelet's and those that a run has left.
report_stopped_containers() { # UNIT that runs Compose in the foreground, or nothing
    for engine_name in docker podman; do
        # Asking would start Docker's daemon through its socket, or create podman's storage.
        case $engine_name in
            docker) case $exes in */dockerd*) ;; *) false ;; esac ;;
            podman) [ -d /var/lib/containers/storage ] ;;
        esac || continue
        stopped=$(timeout 10 "$engine_name" ps -a --no-trunc --format '{{.ID}} {{.Names}} {{.Image}} {{.Command}}' 2>/dev/null |
            awk '$3 ~ /(^|\/)etcd(-(amd64|arm64))?([:@]|$)/ && $2 !~ /^k8s_|[.-]quorate-|^quorate-/ && !/etcd[cu]tl/ { print $1 }' | head -n 16)
        for id in $stopped; do
            ! in_list "$live_containers" "$id" || continue
            inspected=$(timeout 10 "$engine_name" container inspect --format "$launcher_format" "$id" 2>/dev/null) || continue
            case $1:$inspected in
                ?*:*"${nl}compose-files=/"*) emit_text launch-stopped "$inspected${nl}unit=$1" ;;
                :*) emit_text launch-stopped "$inspected" ;;
            esac
        done
    done
}

# Succeeds if the unit's command, or a line of its script, has a word that ends in PROGRAM and later the word VERB.
unit_runs() { # PROGRAM VERB
    {
        printf '%s' "$exec_words" | tr '\n' ' '
        echo
        [ -z "$script" ] || read_file "$script"
    } | grep -aqE "^[^#]*($1)\"?[[:space:]]([^#]*[[:space:]])?$2([[:space:]]|\$)"
}

report_stopped_launchers() {
    case $nl$unit_state in
        *"${nl}LoadState=loaded$nl"*)
            find_unit_script
            if unit_runs compose '(-d|--detach|--wait)'; then
                report_stopped_containers ''
            elif unit_runs compose up; then
                report_stopped_containers "$name"
            elif unit_runs 'docker|podman' run; then
                emit_text launch-stopped "unit=$name"
            fi
            ;;
        *) report_stopped_containers '' ;;
    esac
}
