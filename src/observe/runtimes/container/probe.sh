# Reports how Docker or podman runs etcd.

# What `container inspect` prints of a container and of what starts it.
launcher_format="name={{.Name}}
image={{.Config.Image}}
unit={{index .Config.Labels \"PODMAN_SYSTEMD_UNIT\"}}
compose-files={{index .Config.Labels \"$compose_label.project.config_files\"}}
compose-dir={{index .Config.Labels \"$compose_label.project.working_dir\"}}
compose-service={{index .Config.Labels \"$compose_label.service\"}}"

# Sets $cgroup_engine, $cgroup_container and $cgroup_unit from the cgroups of a process.
read_cgroups() { # PID
    cgroup_engine='' cgroup_container='' cgroup_unit=''
    while IFS= read -r line; do
        case $line in
            *libpod-conmon-* | *kubepods*) ;;
            # An account chooses the names of its own units.
            */user@*.service/*.service) ;;
            *libpod-*) cgroup_engine=podman cgroup_container=${line##*libpod-} ;;
            */docker[/-]*) cgroup_engine=docker cgroup_container=${line##*/docker[/-]} ;;
            *:name=systemd:*.service | 0::*.service) cgroup_unit=${line##*/} ;;
        esac
    done 2>/dev/null <"/proc/$1/cgroup"
    cgroup_container=${cgroup_container#payload-}
    cgroup_container=${cgroup_container%%[!0-9a-f]*}
}

# Sets $found to a value in $inspected.
inspected_value() { # KEY
    found=$nl$inspected$nl
    found=${found#*"$nl$1="}
    found=${found%%"$nl"*}
}

# Docker's containers are not in the cgroup of the unit that starts them, but an attached client is. Adds the unit of
# that client to $inspected.
find_attached_unit() {
    inspected_value name && container_name=${found#/}
    inspected_value image && container_image=$found
    inspected_value compose-dir && project_dir=$found
    for client in $exes; do
        case $client in *'/exe -> '*/docker | *'/exe -> '*/docker-compose | *'/exe -> '*'/docker (deleted)') ;; *) continue ;; esac
        client=${client%%/exe -> *}
        client=${client##*/proc/}
        words=$nl$(tr '\0' '\n' 2>/dev/null <"/proc/$client/cmdline" | sed 's/^--name=/--name\
/')$nl
        case $project_dir:$words in
            :*"${nl}run$nl"*"--name$nl$container_name$nl"* | :*"${nl}start$nl"*"$container_name$nl"*) ;;
            :*"${nl}run$nl"*"--name$nl"*) continue ;;
            :*"${nl}run$nl$container_image$nl"* | :*"${nl}run$nl"*"$nl$container_image$nl"*) ;;
            /*:*"$project_dir/"*"${nl}up$nl"*) ;;
            /*:*"${nl}up$nl"*) [ "$(readlink "/proc/$client/cwd")" = "$project_dir" ] || continue ;;
            *) continue ;;
        esac
        read_cgroups "$client"
        [ -z "$cgroup_unit" ] || inspected=$inspected${nl}unit=$cgroup_unit
    done
}

# Reports the container of each etcd process.
report_containers() {
    for pid in $reported_pids; do
        read_cgroups "$pid"
        [ "${#cgroup_container}" = 64 ] || continue
        live_containers=$live_containers$cgroup_container$nl
        inspected=$(timeout 10 "$cgroup_engine" container inspect --format "image-id={{.Image}}
command={{json .Config.Cmd}}
{{range .Config.Env}}env={{json .}}{{println}}{{end}}ports={{json .NetworkSettings.Ports}}
once={{index .Config.Labels \"quorate.once\"}}
mounts={{json .Mounts}}
$launcher_format" "$cgroup_container" 2>/dev/null) || continue
        if [ "$mode" = container ]; then
            inspected_value image-id
            inspected=$inspected$nl$(timeout 10 "$cgroup_engine" image inspect --format \
                '{{range .Config.Env}}image-env={{json .}}{{println}}{{end}}image-command={{json .Config.Cmd}}' "$found" 2>/dev/null)
        fi
        inspected=$(printf '%s\n' "$inspected" | awk '!/^(image-)?env=/ || (/^[a-z-]*="ETCD_/ && toupper($0) !~ /^[^=]*=[^=]*(PASSWORD|SECRET)/)')
        if [ "$cgroup_engine" = docker ]; then find_attached_unit; fi
        emit_text "launch-container $pid" "$inspected"
    done
}

# Reports a file that may start the container, and queues the environment files that it names.
report_launch_file() { # PATH
    [ -f "$1" ] && [ -r "$1" ] || return 0
    read_file "$1" | encode "launch-file $1"
    # shellcheck disable=SC2013 # a line each
    for word in $(from_file "$1" grep -aoE -e "--env-file[= ]+[\"']?/[^ \"'\\]+"); do want env "/${word#*/}"; done
    launch_files=$launch_files$1$nl
}

# Reports where the named volumes are. Their mount options are left out, because they can contain a password.
report_volumes() { # ENGINE
    command -v "$1" >/dev/null 2>&1 || return 0
    volumes=$(timeout 10 "$1" volume ls -q 2>/dev/null | grep -vE '^[0-9a-f]{64}$' | head -n 256)
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    [ -z "$volumes" ] || emit_text "launch-volumes $1" "$(timeout 10 "$1" volume inspect --format \
        '{{.Name}}|{{.Driver}}|{{index .Options "type"}}|{{index .Options "device"}}|{{.Mountpoint}}' $volumes 2>/dev/null)"
}

report_compose() { # FILE
    if ! find_compose_project "$1" ''; then
        emit_text launch-compose-error "$compose_error"
        return 0
    fi
    for file in $(printf '%s\n' "$compose_files" | tr , '\n'); do report_launch_file "$file"; done
    emit launch-compose-dir "$compose_dir"
    file=${compose_env##*,}
    file=${file:-${compose_dir%/}/.env}
    [ ! -f "$file" ] || read_file "$file" | encode "launch-env-file $file"
    [ -z "$compose_project" ] || report_container_state docker "$(docker ps -a --format '{{.ID}} {{.Image}}' \
        --filter "label=$compose_label.project=$compose_project" --filter "label=$compose_label.service${container:+=$container}" \
        --filter "label=$compose_label.oneoff=False" 2>/dev/null | awk -v named="$container" 'named != "" || /etcd/ { print $1; exit }')"
    # Warnings, such as of an obsolete `version`, go to standard error even on success.
    if config=$(compose 20 --profile '*' config --format json 2>/dev/null); then
        printf '%s\n' "$config" | head -c "$((4 * max))" | encode launch-compose
        case $config in *'"type": "volume"'*) report_volumes docker ;; esac
    else
        emit_text launch-compose-error "$(compose 20 config --quiet --format json 2>&1 | tail -n 1)"
    fi
}

# Reports the state and the restart policy of the member's container, and remembers them for report_container_exit.
report_container_state() { # ENGINE CONTAINER
    own_engine=$1
    own_state=$(timeout 10 "$1" container inspect --format \
        '{{.State.Status}} {{.State.OOMKilled}} {{.State.ExitCode}} {{.RestartCount}} {{.Id}} log={{.HostConfig.LogConfig.Type}} {{.HostConfig.RestartPolicy.Name}}' \
        -- "$2" 2>/dev/null) || return 0
    emit launch-state "${own_state%% *}" "${own_state##* }"
}

# To print the end of a log in the journal, podman reads all of it, which takes too long after minutes in a restart loop.
print_container_log() { # ID log=DRIVER
    if [ "$own_engine $2" = 'podman log=journald' ]; then
        timeout 5 journalctl -q --no-pager -o cat -n 3000 "CONTAINER_ID_FULL=$1" 2>/dev/null | grep -av '^$'
    else
        timeout 5 "$own_engine" logs --tail 3000 -- "$1" 2>&1
    fi
}

# In a restart loop, a process often exits while the engine is asked about it. It must not count as a member that hangs.
report_exited_processes() {
    live_containers=
    for pid in $reported_pids; do
        [ -d "/proc/$pid" ] || emit process-exited "$pid"
        read_cgroups "$pid"
        live_containers=$live_containers$cgroup_container$nl
    done
}

report_container_exit() {
    split "$own_state"
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    set -- $words
    case ${1:-created}:${2-}:${3-} in
        # podman restarts a container at once, and then no longer has its exit status.
        created:* | initialized:* | running:*)
            [ "${4:-0}" != 0 ] && ! in_list "$live_containers" "$5" || return 0
            emit ended unknown
            print_container_log "$5" "$6" | report_exit_reason no
            ;;
        *:0) ;;
        *:true:*) emit ended memory ;;
        *:137 | *:143) emit ended signal "$(($3 - 128))" ;;
        *)
            emit ended status "$3"
            print_container_log "$5" "$6" | report_exit_reason yes
            ;;
    esac
}

# Reports a container that only its engine starts. Its successor has the second name until the old one has given up the first.
report_bare() {
    for engine_name in docker podman; do
        command -v "$engine_name" >/dev/null 2>&1 || continue
        for own_name in "$container" "$container.quorate-new"; do
            inspected=$(timeout 10 "$engine_name" container inspect -- "$own_name" 2>/dev/null) || continue
            printf '%s\n' "$inspected" | encode "launch-bare $engine_name"
            timeout 10 "$engine_name" image inspect -- "$("$engine_name" container inspect --format '{{.Image}}' -- "$own_name")" 2>/dev/null |
                encode launch-bare-image
            file=$store/containers/$container.$engine_name.quorate-container
            report_launch_file "$file"
            [ ! -r "$file.state" ] || from_file "$file.state" encode launch-bare-state
            report_volumes "$engine_name"
            report_container_state "$engine_name" "$own_name"
            return 0
        done
    done
    [ -n "$brief" ] || report_stopped_containers ''
}

# Sets $script to the script that the unit runs, if any. It is the program, or the first argument of a shell.
find_unit_script() {
    script=
    for file in $exec_words; do
        case $file in */sh | */bash | */dash) continue ;; esac
        [ ! -f "$file" ] || [ "$(from_file "$file" head -c 4 | tr -d '\0' | cut -c 2-4)" = ELF ] || script=$file
        break
    done
}

# The container runtime. $name is the unit and $dir is the Compose file. Either may be a dash.
report_launch() {
    launch_files='' own_state=''
    if [ "$name$dir" = -- ]; then
        report_bare
        return 0
    fi
    [ "$name" = - ] || report_unit
    if [ "$dir" != - ]; then
        report_compose "$dir"
        return 0
    fi
    [ -n "$unit_files" ] || return 0
    # A unit that Quadlet generates is edited in its source.
    source_path=$(systemctl show --no-pager -p SourcePath -- "$name" 2>/dev/null)
    case $source_path in SourcePath=/*) report_launch_file "${source_path#*=}" ;; esac
    for file in $unit_files; do report_launch_file "$file"; done
    find_unit_script
    report_launch_file "$script"
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    if grep -aqsE -e "(-v|--volume|source|src)[= ]+[\"']?[^/\"' ]" /dev/null $launch_files; then
        for engine_name in docker podman; do
            # shellcheck disable=SC2086
            ! grep -aqsF "$engine_name" /dev/null $launch_files || report_volumes "$engine_name"
        done
    fi
}
