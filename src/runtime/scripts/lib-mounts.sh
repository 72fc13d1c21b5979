# Tells which units start at boot, and which file systems are mounted then. $unit is the member's unit.

property() { # UNIT NAME
    systemctl show -p "$2" -- "$1" 2>/dev/null | sed 's/^[^=]*=//'
}

starts_at_boot() { # UNIT
    case $(systemctl is-enabled -- "$1" 2>/dev/null) in
        enabled) ;;
        enabled-runtime | transient | masked*) return 1 ;;
        # A target keeps its list until the next reload, so only another enabled unit counts.
        disabled) has_enabled_dependent "$1" ;;
        *) depends_on default.target "$(property "$1" Id)" ;;
    esac
}

has_enabled_dependent() { # UNIT
    for dependent in $(property "$1" RequiredBy) $(property "$1" WantedBy); do
        case $dependent:$(systemctl is-enabled -- "$dependent" 2>/dev/null) in *.service:enabled) return 0 ;; esac
    done
    return 1
}

depends_on() { # UNIT OTHER
    systemctl list-dependencies --all --plain --full --no-pager -- "$1" 2>/dev/null |
        WANTED=$2 awk '$NF == ENVIRON["WANTED"] { found = 1 } END { exit !found }'
}

# Prints the type and the mount point of each file system on the way to a path, except for the root.
mounts_above() { # PATH
    WANTED=$1/ awk '{ gsub(/\\040/, " ", $5) }
        $5 != "/" && index(ENVIRON["WANTED"], $5 "/") == 1 { for (i = 7; i < NF; i++) if ($i == "-") print $(i + 1), $5 }' \
        /proc/self/mountinfo
}

is_mounted_at_boot() { # MOUNT-POINT
    # The system does not boot without these, and image-based distributions list them nowhere.
    case $1 in /usr | /var | /etc) return 0 ;; esac
    mount_unit=$(systemd-escape --path --suffix=mount -- "$1")
    entry=$(WANTED=$1 awk '$1 !~ /^#/ { gsub(/\\040/, " ", $2); sub(/\/+$/, "", $2) }
        $1 !~ /^#/ && $2 == ENVIRON["WANTED"] { print $1, "," $4 ","; exit }' /etc/fstab 2>/dev/null)
    if [ -n "$entry" ]; then
        has_device "${entry% *}" || return 1
        case ${entry#* } in
            *,x-systemd.automount,*) ;;
            *,noauto,*) depends_on "$unit" "$mount_unit" ;;
        esac
        return
    fi
    # systemd also has a unit for a mount that was made by hand, and keeps that of a deleted fstab entry until the next reload.
    [ "$(property "$mount_unit" SourcePath)" != /etc/fstab ] || return 1
    case $(property "$mount_unit" FragmentPath) in '' | /run/systemd/system/* | /run/systemd/transient/*) return 1 ;; esac
    starts_at_boot "$mount_unit"
}

has_device() { # FSTAB-SOURCE
    case $1 in
        *\\* | //*) ;;
        /*) [ -e "$1" ] ;;
        UUID=* | LABEL=* | PARTUUID=* | PARTLABEL=*) ! command -v findfs >/dev/null 2>&1 || findfs "$1" >/dev/null 2>&1 ;;
    esac
}
