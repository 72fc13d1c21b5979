# Gives data that replaces a member's the other files of its data directory, such as certificates and a config file. They stay as
# they are today, however old the data is. It needs $unit and $wal_inside.

# The size limit for one entry, in KB.
max_carry_kb=262144

carry_over_files() { # NEW-DATA
    carry_to=$1
    [ -d "$unit" ] || return 0
    set +f
    for other in "$unit"/* "$unit"/.[!.]*; do
        case ${other##*/} in
            member | lost+found | "$wal_inside") continue ;;
        esac
        [ -e "$other" ] || [ -L "$other" ] || continue
        if [ "$(du -sk -- "$other" | awk '{ print $1 + 0; exit }')" -gt "$max_carry_kb" ]; then
            emit left "${other##*/}"
            continue
        fi
        must "copying $other" carry_over "${other##*/}"
    done
    set -f
}

# A directory that has the WAL further down exists already.
carry_over() { # PATH, relative to the data directory
    case $wal_inside in
        "$1") ;;
        "$1"/*)
            for entry in "$unit/$1"/* "$unit/$1"/.[!.]*; do carry_over "$1/${entry##*/}" || return; done
            ;;
        *) copy_path "$unit/$1" "$carry_to/$1" ;;
    esac
}
