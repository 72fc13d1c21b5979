# Helpers for the scripts of the container runtime. The first arguments of each are ENGINE UNIT COMPOSE-FILE NAME FILE DATA, where NAME
# is the container or its Compose service, and FILE names the image. UNIT, COMPOSE-FILE and NAME may be empty.
engine=$1 unit=$2 compose_file=$3 name=$4 image_file=$5 data=$6
shift 6

# Sets $container to the member's container, running or not. Fails if there is none.
find_container() {
    container=
    [ -n "$name" ] || return 1
    if [ -z "$compose_file" ]; then
        container=$name
        return 0
    fi
    find_compose_project "$compose_file" "$name" || refuse failed "$compose_error"
    [ -z "$compose_project" ] || container=$(docker ps -aq --filter "label=$compose_label.project=$compose_project" \
        --filter "label=$compose_label.service=$name" --filter "label=$compose_label.oneoff=False" 2>/dev/null | head -n 1)
    [ -n "$container" ]
}

# Sets $container_status (running, restarting, exited, …) and how $container last exited. Fails if it does not exist.
inspect_container() {
    container_status=$("$engine" container inspect --format '{{.State.Status}} {{.State.OOMKilled}} {{.State.ExitCode}}' \
        -- "$container" 2>/dev/null) || return 1
    container_code=${container_status##* }
    case $container_status in *' true '*) container_code=oom ;; esac
    container_status=${container_status%% *}
}

report_container_exit() {
    case $container_code in
        oom) emit result oom-kill ;;
        137) emit exit-signal 9 ;;
        *) emit exit-code "$container_code" ;;
    esac
}

# Compose deletes a container's log when it replaces the container. The newest lines are saved under this prefix and the container's ID.
saved_log=/run/quorate/compose.$name.log

# The label of the container that stands in for the member during one start.
once_label=quorate.once=$unit$compose_file$name

# Succeeds if $container has no restart policy, as after disable-container.sh.
never_restarts() {
    case $("$engine" container inspect --format '{{.HostConfig.RestartPolicy.Name}}' -- "$container" 2>/dev/null) in '' | no) return 0 ;; esac
    return 1
}
