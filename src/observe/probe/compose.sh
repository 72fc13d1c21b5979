# Runs Docker Compose for a file, as its containers were created. The runtime's scripts use this too.

compose_label=com.docker.compose

# Sets the compose_* variables from the labels of an existing container, because another project name or set of files
# would create a second container with empty volumes. Fails with $compose_error if the project is ambiguous.
find_compose_project() { # FILE SERVICE
    compose_files=$1 compose_project='' compose_dir=${1%/*}/ compose_env=''
    compose_rows=$(docker ps -a --filter "label=$compose_label.service${2:+=$2}" --format \
        "{{.Label \"$compose_label.project.config_files\"}}|{{.Label \"$compose_label.project\"}}|{{.Label \"$compose_label.project.working_dir\"}}|{{.Label \"$compose_label.project.environment_file\"}}" 2>&1) || {
        compose_error=$compose_rows
        return 1
    }
    compose_rows=$(printf '%s\n' "$compose_rows" |
        FILE=$1 awk -F '|' 'index("," $1 ",", "," ENVIRON["FILE"] ",") && !seen[$2]++')
    case $compose_rows in
        *"$nl"*)
            compose_error="several Compose projects use $1"
            return 1
            ;;
        ?*)
            compose_files=${compose_rows%%|*} compose_rows=${compose_rows#*|}
            compose_project=${compose_rows%%|*} compose_rows=${compose_rows#*|}
            compose_dir=${compose_rows%%|*} compose_env=${compose_rows#*|}
            ;;
        *) [ ! -f "${1%.*}.override.${1##*.}" ] || compose_files=$1,${1%.*}.override.${1##*.} ;;
    esac
}

compose() { # SECONDS ARG...
    compose_seconds=$1
    shift
    for compose_list in "--env-file=$compose_env" "--file=$compose_files"; do
        compose_rest=,${compose_list#*=}
        while [ -n "${compose_rest#,}" ]; do
            set -- "${compose_list%%=*}" "${compose_rest##*,}" "$@"
            compose_rest=${compose_rest%,*}
        done
    done
    set -- --project-directory "$compose_dir" ${compose_project:+"--project-name=$compose_project"} "$@"
    if command -v docker-compose >/dev/null 2>&1 && ! docker compose version >/dev/null 2>&1; then
        timeout "$compose_seconds" docker-compose "$@"
    else
        timeout "$compose_seconds" docker compose "$@"
    fi
}
