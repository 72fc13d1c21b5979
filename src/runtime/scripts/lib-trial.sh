# Helpers for a trial start, which runs etcd in a scratch directory until it serves. The member's own data is only read.

# Sets $trial and $trial_wal to the scratch directories, and fills them with the member's data if COPY is yes. They go inside the
# data directory, so that etcd meets its disk, owner and mode. A directory that the real start would first have to create or give to
# the account is left alone, because a member in a restart loop could then start empty.
open_trial() { # DATA WAL COPY ACCOUNT [FILL]
    # Only this script removes the directories, so it goes on if the connection is lost.
    trap '' HUP INT PIPE TERM
    must_resolve "$1"
    real=$resolved_path
    while [ ! -d "${real%/*}/" ]; do real=${real%/*}; done
    trial=$real.quorate-trial-$nonce trial_wal=
    if [ -d "$real/member" ] || is_writable_by "${4:-$(id -u)}" "$real"; then trial=$real/member.quorate-trial-$nonce; fi
    case $2 in
        '') ;;
        "$1"/*) trial_wal=$trial/wal ;;
        *)
            # This refuses a WAL directory that could not be moved aside.
            [ "$3" = yes ] || [ ! -d "${2%/*}/" ] || unit_of_wal "$2"
            # The real start creates a parent that is missing.
            if [ -d "${2%/*}/" ]; then trial_wal=$2.quorate-trial-$nonce; else trial_wal=$trial/wal; fi
            ;;
    esac
    remove_trials "$real" "$real/member" ${2:+"$2"}
    output=$("${5:-make_trial_dir}" "$@" 2>&1) || {
        close_trial
        refuse_failed "preparing $trial" "$output"
    }
}

# Like open_trial, with a copy of what a restore has staged. The copy keeps its owner and mode, and goes next to it.
open_staged_trial() { # DATA WAL ID
    trap '' HUP INT PIPE TERM
    data_dir "$1"
    locate_wal "$2"
    staged_wal=${unit:+$unit.quorate-in-$3}
    unit_of_data
    staged=$unit.quorate-in-$3
    wal_in_staged=${wal_inside:-member/wal} staged_member=$staged/member
    [ -z "$inner" ] || wal_in_staged=${wal_in_staged#member/} staged_member=$staged
    trial=$unit.quorate-restoring-$3.quorate-trial-$nonce
    trial_wal=${2:+$trial/wal}
    output=$({ make_dir "$trial" "$staged" && make_dir "$trial/member" "$staged_member" &&
        copy_tree "$staged_member/snap" "$trial/member/snap" &&
        copy_tree "${staged_wal:-$staged/$wal_in_staged}" "${trial_wal:-$trial/member/wal}"; } 2>&1) || {
        close_trial
        refuse_failed "preparing $trial" "$output"
    }
}

make_trial_dir() { # DATA WAL COPY ACCOUNT
    if [ "$3" = yes ]; then
        make_dir "$trial" "$real" && make_dir "$trial/member" "$real/member" && copy_member "$2" "$trial" "$trial_wal"
    elif [ "${trial%/*}" != "$real" ]; then
        make_private_dir "$trial" && { [ -z "$4" ] || give_to "$4" "$trial"; }
    fi
}

# The database goes first, because it must not be ahead of the WAL if the member is running.
copy_member() { # WAL TO TO-WAL
    copy_tree "$real/member/snap" "$2/member/snap" copy_targets && copy_tree "${1:-$real/member/wal}" "${3:-$2/member/wal}" copy_targets
}

# Links are followed, or the trial would write to the originals.
copy_targets() { # NAME...
    copy_entries "$@" || return
    for entry in "$@"; do
        [ ! -L "./$entry" ] || copy_file "$tree/$entry" "./$entry" || return
    done
}

# The name shows an observation that the process is no member.
lent_data=data.quorate-trial-$nonce

# A program that runs as neither root nor the member's account can reach none of the member's files. It gets copies in $trial/lent.
make_lent_dir() { # DATA WAL COPY
    enter_new_dir "$trial" && make_private_dir ./lent && make_private_dir "./lent/$lent_data" || return
    [ "$3" = yes ] || return 0
    make_private_dir "./lent/$lent_data/member" && copy_member "$2" "./lent/$lent_data" ''
}

# Removes the directories of trials that were killed.
remove_trials() ( # PATH...
    set +f
    for path in "$@"; do remove_tree "$path".quorate-trial-* 2>/dev/null; done
)

close_trial() {
    remove_tree "$trial" ${trial_wal:+"$trial_wal" "$trial_wal.tmp"} 2>/dev/null
}

# Sets $unshare to the option of unshare that gives a command a network of its own, or ends the script if there is none.
require_own_network() {
    for unshare in -n -rn; do
        ! unshare "$unshare" true 2>/dev/null || return 0
    done
    emit outcome not-isolated
    finish ok
}

# Runs a trial without a service manager. HOME is the working directory if it exists. The BINARY ./etcd, after enter_home, gets the
# variables of its `env`. If the caller has set $program_account, that runs the trial instead of ACCOUNT.
try_program() { # DATA WAL COPY SECONDS LINES ACCOUNT HOME ARCH BINARY ARGUMENT...
    data=$1 wal=$2 copies=$3 seconds=$4 lines=$5 account=$6 home=$7 arch=$8
    shift 8
    if [ -z "$program_account" ]; then
        open_trial "$data" "$wal" "$copies" "$account"
        set -- "$@" "--data-dir=$trial" ${trial_wal:+"--wal-dir=$trial_wal"}
    else
        open_trial "$data" "$wal" "$copies" "$account" make_lent_dir
        enter_dir "$trial" || refuse_trial "cannot enter $trial"
        require_private . "$trial" || refuse_trial "$trial was replaced by another account"
        index=0
        for word in "$@"; do
            shift
            lend_file_of "$word"
            set -- "$@" "$word"
        done
        lend_dir ./lent || refuse_trial "cannot give $trial/lent to the account $program_account"
        set -- "$@" "--data-dir=$lent_dir/$lent_data" ${trial_wal:+"--wal-dir=$lent_dir/$lent_data/member/wal"}
        account='' home=''
    fi
    # shellcheck disable=SC2016 # the inner shells expand these
    set -- env -i "PATH=$PATH" ${arch:+"ETCD_UNSUPPORTED_ARCH=$arch"} sh -c '
        [ "$1" = ./etcd ] || cd "${0:-/}" 2>/dev/null || cd /
        [ "$1" != ./etcd ] || [ ! -f env ] || while IFS= read -r word || [ -n "$word" ]; do
            case $word in [A-Za-z_]*=*) command export "$word" ;; esac
        done <env
        exec "$@"' "$home" "$@"
    if [ -n "$program_account" ]; then
        find_account_switch "$program_account"
        # shellcheck disable=SC2086 # options, split on purpose
        set -- $account_switch "$@"
    fi
    if [ -n "$account" ] && [ "$account" != "$(id -un)" ]; then
        if command -v setpriv >/dev/null 2>&1; then
            set -- setpriv --reuid "$account" --regid "$(id -g -- "$account")" --init-groups -- "$@"
        elif command -v runuser >/dev/null 2>&1; then
            set -- runuser -u "$account" -- "$@"
        else
            set -- chroot --skip-chdir --userspec="$account" / "$@"
        fi
    fi
    # shellcheck disable=SC2016
    [ "$copies" = no ] || set -- unshare "$unshare" sh -c 'ip link set lo up 2>/dev/null; exec "$@"' sh "$@"
    ! command -v timeout >/dev/null 2>&1 || set -- timeout -s KILL "$seconds" "$@"
    now
    start_time=$now
    # shellcheck disable=SC2016
    output=$(setsid sh -c 'echo $$; exec "$@"' sh "$@" 2>&1 6<&- | read_until_ready)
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

refuse_trial() { # MESSAGE
    close_trial
    refuse failed "$1"
}

# If an argument names a certificate, a key or another such file, this copies it to ./lent. Sets $word to the argument to use.
lend_file_of() { # ARGUMENT
    word=$1 index=$((index + 1))
    case $word in --*-file=?*) file=${word#*=} ;; *) return 0 ;; esac
    case $file in /*) ;; *) file=$home/$file ;; esac
    # etcd itself reports a file that is missing.
    stage_file "./lent/file-$index" 600 from_file "$file" cat 2>/dev/null || return 0
    word=${word%%=*}=/proc/self/fd/4/file-$index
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
