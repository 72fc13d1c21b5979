# Reports on a directory that a member's data or WAL is to move to. It changes nothing. Arguments: FROM TO DATA UNIT.
main() {
    unit=$4
    resolve "$3" && data=$resolved
    resolve "$1" && from=$resolved
    report_file_system source "$near"
    [ -z "$unit" ] || [ "$mount" = / ] || report_unit_lines
    resolve "$2" && to=$resolved
    report_file_system target "$near"
    emit real-source "$from"
    emit real-target "$to"
    [ -d "$near" ] || emit not-a-directory "$near"
    [ -w "$near" ] || emit read-only yes
    # shellcheck disable=SC3013 # every supported shell has -ef
    [ ! "$from" -ef "$to" ] || emit same yes
    report_unmounted "$2" "$to"
    if [ "$mount" != / ] && [ -d /run/systemd/system ] && ! is_mounted_at_boot "$mount"; then emit by-hand yes; fi
    report_contents
    report_access
    [ ! -d "$from/member" ] || from=$from/member
    emit size "$(kilobytes "$from")"
    find "$from" -type l 2>/dev/null | head -n 1 | emit_lines link
    [ -z "$unit" ] || systemctl show --no-pager -- "$unit" 2>/dev/null |
        grep -E '^(Protect(System|Home)|PrivateTmp|DynamicUser|Root(Directory|Image)|TemporaryFileSystem|(ReadOnly|ReadWrite|Inaccessible)(Paths|Directories))=' |
        emit_lines property
    finish ok
}

# Sets $resolved to the path without links, and $near to the longest part of that which exists.
resolve() { # PATH
    must_resolve "$1"
    resolved=$resolved_path
    near=$resolved
    while [ ! -e "${near:=/}" ]; do near=${near%/*}; done
}

kilobytes() { du -sk -- "$@" 2>/dev/null | awk '{ sum += $1 } END { printf "%.0f", sum }'; }

report_file_system() { # KEY PATH
    # This comes first, because it triggers an automount.
    read_free_space "$2/"
    entry=$(mount_of "$2")
    mount=${entry#* * }
    emit "$1" "$free $(stat -L -c %d -- "$2") $entry"
}

# The observation reads only the files that set options, and any other drop-in may tie the unit to the old disk.
report_unit_lines() {
    mount_unit=$(systemd-escape --path --suffix=mount -- "$mount" 2>/dev/null) && emit mount-unit "$mount_unit"
    systemctl cat --no-pager -- "$unit" 2>/dev/null | MOUNT=$mount MOUNT_UNIT=${mount_unit:-$mount} awk '
        /^# \/.*\.(service|conf)$/ && (NR == 1 || previous == "") { file = $2 }
        { previous = $0 }
        index($0, ENVIRON["MOUNT"]) || index($0, ENVIRON["MOUNT_UNIT"]) { print file, $0 }' | head -n 64 | emit_lines unit-line
}

report_unmounted() { # PATH REAL-PATH
    {
        awk '$1 !~ /^#/ { gsub(/\\040/, " ", $2); print $2 }' /etc/fstab
        find /etc/systemd/system -maxdepth 1 -name '*.mount' -exec sed -n 's/^Where *= *//p' {} +
    } 2>/dev/null | sed -n 's|/*$||; /^\//p' | while IFS= read -r listed; do
        resolve_links "$listed" || continue
        resolved=$resolved_path
        case $nl$1/$nl$2/ in
            *"$nl$listed"/* | *"$nl$resolved"/*) is_mount_point "$resolved" || emit unmounted "$listed" ;;
        esac
    done
}

report_contents() {
    [ ! -d "$to" ] || find "$to/." ! -name . -prune ! -name lost+found ! -name '*.quorate*' | sed 's|.*/||' | sort | head -n 64 | emit_lines entry
    if is_busy "$to" "$to"; then
        describe_holder
        emit holder "$holder_name"
    fi
    emit staged "$(kilobytes "$to/member" "$to/member.part.quorate-move" "$to.part.quorate-move")"
    above=${to%/*}
    while [ -n "$above" ]; do
        [ "$above" = "$data" ] || [ ! -d "$above/member/snap" ] || emit inside "$above"
        above=${above%/*}
    done
}

# The directory itself gets the owner of the data, who must be able to reach it.
report_access() {
    owner=$(stat -c %U -- "$data/member" 2>/dev/null) || return 0
    resolve "${to%/*}/"
    as_owner true || return 0
    as_owner test -x "$near" || emit denied "$owner $near"
    [ "$near" != "$resolved" ] || as_owner test -w "$near" || emit foreign-parent yes
}

as_owner() { # COMMAND...
    runuser -u "$owner" -- "$@" 2>/dev/null || chroot --userspec="$owner" / "$@" 2>/dev/null
}
