# Helpers for a trial start, which runs etcd in a scratch directory until it serves. The member's own data is only read.

# Sets $trial and $trial_wal to the scratch directories, and fills them with the member's data if COPY is yes. They go inside the
# data directory, so that etcd meets its disk, owner and mode. A directory that the real start would first have to create or give to
# the account is left alone, because a member in a restart loop could then start empty.
open_trial() { # DATA WAL COPY ACCOUNT
    # Only this script removes the directories, so it goes on if the connection is lost.
    trap '' HUP INT PIPE TERM
    real=$(readlink -f -- "$1" 2>/dev/null) || real=$1
    while [ ! -d "${real%/*}/" ]; do real=${real%/*}; done
    trial=$real.quorate-trial-$nonce trial_wal=
    if [ -d "$real/member" ] || is_writable_by "${4:-$(id -u)}" "$real"; then trial=$real/member.quorate-trial-$nonce; fi
    case $2 in
        '') ;;
        "$1"/*) trial_wal=$trial/wal ;;
        *)
            # This refuses a WAL directory that could not be moved aside.
            [ "$3" = yes ] || [ ! -d "${2%/*}/" ] || unit_of_wal "$2"
            trial_wal=$2.quorate-trial-$nonce
            ;;
    esac
    remove_trials "$real" "$real/member" ${2:+"$2"}
    output=$(make_trial_dir "$@" 2>&1) || {
        close_trial
        refuse_failed "preparing $trial" "$output"
    }
}

make_trial_dir() { # DATA WAL COPY ACCOUNT
    if [ "$3" = yes ]; then
        # The database goes first, because it must not be ahead of the WAL if the member is running.
        mkdir_like "$real" "$trial" && mkdir_like "$real/member" "$trial/member" && copy_tree "$real/member/snap" "$trial/member/snap" &&
            copy_tree "${2:-$real/member/wal}" "${trial_wal:-$trial/member/wal}"
    elif [ "${trial%/*}" != "$real" ]; then
        mkdir -- "$trial" && { [ -z "$4" ] || give_to "$4" "$trial"; }
    fi
}

mkdir_like() { # MODEL DIR
    mkdir -- "$2" && set_owner -- "$(stat -L -c %u:%g -- "$1")" "$2" && chmod -- "$(stat -L -c %a -- "$1")" "$2"
}

# Links are followed, or the trial would write to the originals.
copy_tree() { # FROM TO
    if cp --help 2>&1 | grep -q -e --sparse=; then set -- --reflink=auto --sparse=always -- "$@"; fi
    cp -RLp "$@"
}

# Removes the directories of trials that were killed.
remove_trials() ( # PATH...
    set +f
    for path in "$@"; do rm -rf -- "$path".quorate-trial-* 2>/dev/null; done
)

close_trial() {
    rm -rf -- "$trial" ${trial_wal:+"$trial_wal" "$trial_wal.tmp"} 2>/dev/null
}

# Sets $unshare to the option of unshare that gives a command a network of its own, or ends the script if there is none.
require_own_network() {
    for unshare in -n -rn; do
        ! unshare "$unshare" true 2>/dev/null || return 0
    done
    emit outcome not-isolated
    finish ok
}

# Runs a trial without a service manager. HOME is the working directory if it exists. A BINARY in it gets the variables of its `env`.
try_program() { # DATA WAL COPY SECONDS LINES ACCOUNT HOME ARCH BINARY ARGUMENT...
    data=$1 wal=$2 copies=$3 seconds=$4 lines=$5 account=$6 home=$7 arch=$8
    shift 8
    open_trial "$data" "$wal" "$copies" "$account"
    # shellcheck disable=SC2016 # the inner shells expand these
    set -- env -i "PATH=$PATH" ${arch:+"ETCD_UNSUPPORTED_ARCH=$arch"} sh -c '
        cd "${0:-/}" 2>/dev/null || cd /
        [ "$1" != "$0/etcd" ] || [ ! -f env ] || while IFS= read -r word || [ -n "$word" ]; do
            case $word in [A-Za-z_]*=*) command export "$word" ;; esac
        done <env
        exec "$@"' "$home" "$@" "--data-dir=$trial" ${trial_wal:+"--wal-dir=$trial_wal"}
    if [ -n "$account" ] && [ "$account" != "$(id -un)" ]; then
        if command -v setpriv >/dev/null 2>&1; then
            set -- setpriv --reuid "$account" --regid "$(id -g -- "$account")" --init-groups -- "$@"
        else
            set -- runuser -u "$account" -- "$@"
        fi
    fi
    # shellcheck disable=SC2016
    [ "$copies" = no ] || set -- unshare "$unshare" sh -c 'ip link set lo up 2>/dev/null; exec "$@"' sh "$@"
    ! command -v timeout >/dev/null 2>&1 || set -- timeout -s KILL "$seconds" "$@"
    now
    start_time=$now
    # shellcheck disable=SC2016
    output=$(setsid sh -c 'echo $$; exec "$@"' sh "$@" 2>&1 | read_until_ready)
    code=$?
    close_trial
    now
    if [ "$code" = 0 ]; then
        emit outcome served
    elif [ "$((now - start_time))" -ge "$((seconds * 100))" ]; then
        emit outcome timeout
    else
        emit outcome exited
    fi
    printf '%s\n' "$output" | newest_lines "$lines" | emit_lines log
}

# Reads a process group's ID and then its log, and kills it once it serves. Fails if it ends before that.
read_until_ready() {
    read -r group
    served=1
    while IFS= read -r line; do
        printf '%s\n' "$line"
        case $served:$line in 1:*'ready to serve client requests'*) served=0 && kill -s KILL -- "-$group" ;; esac
    done
    return "$served"
}
