# shellcheck shell=sh disable=SC2317,SC2034
# Identifies quorate's own files and checks whether they are in use. Shared by the scripts that list and remove
# leftovers.

# Sets $store, $binary, $data and $wal, with links resolved. A missing store becomes -, which matches no path.
resolve() {
    store=- binary=$2 data=$3 wal=$4
    if [ -d "$1" ]; then must_resolve "$1" && store=$resolved_path; fi
    if [ -d "$3" ]; then must_resolve "$3" && data=$resolved_path; fi
    if [ -d "$4" ]; then must_resolve "$4" && wal=$resolved_path; fi
    # check-scripts: it only keeps a release from being removed
    binary_real=$(readlink -f -- "$binary" 2>/dev/null)
}

is_plain() {
    case $1 in
        '' | *[!A-Za-z0-9._-]*) return 1 ;;
    esac
}

# Succeeds if a process is running a program from this directory, or if the member's binary links into it.
is_run_from() {
    case $binary_real in "$1"/*) return 0 ;; esac
    set +f
    in_use=$(ls -l /proc/[0-9]*/exe 2>/dev/null | FOLDER="-> $1/" awk 'index($0, ENVIRON["FOLDER"]) { print "yes"; exit }')
    set -f
    [ -n "$in_use" ]
}

# Succeeds and sets $kind if quorate created this path. For the kind `beside`, $unit is the directory that it is named after.
is_ours() {
    kind=
    [ ! -L "$1" ] || return 1
    directory=${1%/*} name=${1##*/}
    is_plain_end "$1" || return 1
    case $1 in
        "$store"/*/*)
            [ -f "$1" ] || return 1
            case ${1#"$store"/} in */*/*) return 1 ;; esac
            case $name in *.part | *.part-*) kind=part ;; *) return 1 ;; esac
            ;;
        "$store"/[0-9]*)
            [ -d "$1" ] || return 1
            kind=release
            ;;
        "$data".quorate-* | "$data".part.quorate-*) kind=beside unit=$data ;;
        # A mount point cannot be renamed, so its `member` subdirectory takes its place.
        "$data"/member.quorate-* | "$data"/member.part.quorate-*) kind=beside unit=$data/member ;;
        "${binary%/*}/.${binary##*/}.quorate-new" | "${binary%/*}/.${binary##*/}.quorate-part") kind=part ;;
        /var/tmp/quorate-backup.*)
            [ -d "$1" ] && [ "$directory" = /var/tmp ] || return 1
            kind=part
            ;;
        *)
            [ -n "$wal" ] || return 1
            case $1 in
                "$wal".quorate-* | "$wal".part.quorate-*) kind=beside unit=$wal ;;
                *) return 1 ;;
            esac
            ;;
    esac
}

# Succeeds if the suffix of the name has only plain characters and cannot escape the directory.
is_plain_end() {
    case $1 in */../* | */./* | *//*) return 1 ;; esac
    case $1 in
        "$store"/*) is_plain "$(printf '%s' "${1#"$store"/}" | tr / .)" ;;
        "$data".*) is_plain "${1#"$data".}" ;;
        "$data"/member.*) is_plain "${1#"$data"/}" ;;
        *)
            if [ -n "$wal" ]; then
                case $1 in "$wal".*) is_plain "${1#"$wal".}" && return 0 || return 1 ;; esac
            fi
            case $1 in /var/tmp/*) is_plain "${1##*/}" ;; esac
            ;;
    esac
}
