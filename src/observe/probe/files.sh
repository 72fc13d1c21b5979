# Reports binaries, configuration files and certificates.

report_binary() {
    emit binary "$1"
    if [ ! -e "$1" ]; then
        # If this account cannot search the directory, it is unknown whether the file exists.
        place=${1%/*}
        while [ -n "$place" ] && [ ! -d "$place" ]; do place=${place%/*}; done
        [ -x "${place:-/}" ] || emit unseen
        report_space "$1" ''
        return 0
    fi
    words=$(stat -L -c '%d:%i %s %a %u %U|%d:%i:%s:%y:%z' "$1" 2>/dev/null)
    inode=${words%% *}
    report_space "$1" "${inode%%:*}"
    print=${words#*|}
    words=${words%%|*}
    emit file "$inode" "${words#* }"
    # The fingerprint is taken before the digest, so that a later probe can check whether the digest is still valid.
    emit print "$print"
    [ ! -L "$1" ] || emit link "$(readlink -f "$1")"
    [ -w "${1%/*}/" ] || emit read-only
    [ ! -e "${1%/*}/etcdctl" ] || emit with-etcdctl
    ! denied -x "$1" || emit denied "$account"
    [ -n "$inode" ] && [ -f "$1" ] || return 0
    want_digest "$inode" "$1" "$print"
    # A file that the member is running is known to be a binary, not a script.
    if ! in_list "$running" "$inode"; then
        [ "$(from_file "$1" head -c 4 2>/dev/null | tr -d '\0' | cut -c 2-4)" = ELF ] || return 0
    fi
    emit elf
    # Run --version only on etcd itself. A wrapper might start the member whatever its arguments are.
    named_etcd "$1" || is_etcd "$1" || return 0
    if [ -x "$1" ] && ! in_list "$requested" "$inode" && ! in_list "$known_versions" "$print"; then
        requested=$requested$inode$nl$1$nl
    fi
}

# Sets $credential to the file that systemd will copy to PATH at the next start, or to nothing. A unit has its credentials only
# while it runs. The files of a directory are named ID_FILE.
find_credential() { # PATH
    credential=
    case $1 in /run/credentials/*/*) [ ! -e "$1" ] || return 0 ;; *) return 0 ;; esac
    credential_unit=${1#/run/credentials/}
    credential_unit=$(busctl --no-pager call org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager \
        LoadUnit s "${credential_unit%%/*}" 2>/dev/null | cut -d '"' -f 2)
    credential=$(busctl --no-pager get-property org.freedesktop.systemd1 "$credential_unit" org.freedesktop.systemd1.Service \
        LoadCredential 2>/dev/null |
        WANTED=${1##*/} awk -F '"' '{
            for (i = 2; i < NF; i += 4) {
                path = ($(i + 2) ~ "^/" ? "" : "/etc/credstore/") $(i + 2)
                if ($i == ENVIRON["WANTED"]) { found = path; break }
                if (index(ENVIRON["WANTED"], $i "_") == 1) found = path "/" substr(ENVIRON["WANTED"], length($i) + 2)
            }
            print found
        }')
}

print_private_key() { # FILE
    read_file "$1" | sed -n '/-----BEGIN .*PRIVATE KEY-----/,/-----END .*PRIVATE KEY-----/p'
}

# A key is compared with its certificate by its public half. A member's key leaves the host only if that has no openssl to derive
# it, and the key of kubeadm's CA never does. Otherwise the lines around a key show whether it is whole and unencrypted.
report_key() { # FILE
    if words=$(print_private_key "$1" | openssl pkey -pubout -passin pass: 2>/dev/null); then
        emit_text public-key "$words"
    elif [ "${1##*/}" = ca.key ] || command -v openssl >/dev/null 2>&1; then
        print_private_key "$1" | grep -aE -e '^(-----(BEGIN|END) [A-Z ]*-----|Proc-Type: 4,ENCRYPTED)[[:space:]]*$' | encode private-key
    else
        print_private_key "$1" | encode private-key
    fi
}

report_file() {
    emit "$1" "$2"
    find_credential "$2"
    set -- "$1" "${credential:-$2}"
    if [ ! -f "$2" ]; then
        emit missing
        return 0
    fi
    emit file - "$(stat -L -c '%s %a %u %U %Y' "$2" 2>/dev/null)"
    case $1 in cert | key | config) [ -n "$credential" ] || ! denied -r "$2" || emit denied "$account" ;; esac
    if ! from_file "$2" true 2>/dev/null; then
        emit unreadable
        return 0
    fi
    case $1 in
        key) report_key "$2" ;;
        cert)
            emit changed "$(stat -c %Z "$2" 2>/dev/null) $(stat -L -c %Z "$2" 2>/dev/null)"
            read_file "$2" | sed -n '/-----BEGIN CERTIFICATE-----/,/-----END CERTIFICATE-----/p' | encode content
            ;;
        env)
            words=$(assignments "$2" | filter_variables "$names")
            emit_text content "$words"
            consider_variables "$base"
            has_only_etcd_variables "$2" && read_file "$2" | encode whole
            ;;
        *) read_file "$2" | encode content ;;
    esac
}

# denied -r|-w|-x FILE: succeeds if the member's account lacks that access to FILE. The test runs as that account, so
# parent directories and ACLs count too. If the test is not possible, it reports that and fails.
denied() {
    [ "${account:-root}" != root ] && [ "$own_uid" = 0 ] || return 1
    if [ -z "$account_ids" ]; then
        # An account that does not exist yet owns nothing and has no groups, like any unused uid.
        uid=$(id -u -- "$account" 2>/dev/null) || uid=2000000000
        [ "$uid" != 0 ] || { account_ids=root && return 1; }
        gid=$(group_id "${account_group:-$(id -g -- "$account" 2>/dev/null || echo "$uid")}") || gid=$uid
        groups=$gid
        IFS=' '
        for group in $(id -G -- "$account" 2>/dev/null) $account_groups; do
            group=$(group_id "$group") && groups=$groups,$group
        done
        IFS=$nl
        account_ids="$uid $gid $groups"
    fi
    [ "$account_ids" != root ] || return 1
    ids=$account_ids
    # shellcheck disable=SC2016 # for the inner shell
    access_test='if [ "$1" "$2" ]; then echo yes; else echo no; fi'
    verdict=$(setpriv --reuid="${ids%% *}" --regid="$gid" --groups="${ids##* }" sh -c "$access_test" sh "$1" "$2" 2>/dev/null) ||
        verdict=$(chroot --userspec="${ids%% *}:$gid" --groups="${ids##* }" / sh -c "$access_test" sh "$1" "$2" 2>/dev/null) ||
        verdict=$(runuser -u "$account" -- sh -c "$access_test" sh "$1" "$2" 2>/dev/null) ||
        emit access-untried
    [ "$verdict" = no ]
}

group_id() {
    case $1 in
        '') return 1 ;;
        *[!0-9]*)
            entry=$(getent group "$1" 2>/dev/null) || return 1
            entry=${entry#*:*:}
            printf '%s\n' "${entry%%:*}"
            ;;
        *) printf '%s\n' "$1" ;;
    esac
}

want_digest() { # INODE PATH PRINT
    if ! in_list "$digested_inodes" "$1"; then
        digested_inodes=$digested_inodes$1$nl
        [ -z "$3" ] || emit print-of "$1" "$3"
        in_list "$known_digests" "$3" || digested=$digested$1$nl$2$nl
    fi
}

# Prefers openssl, which is three times faster than sha256sum.
report_digest() { # KEY FILE
    sum=$(from_file "$2" openssl dgst -sha256 -r 2>/dev/null) || sum=$(from_file "$2" sha256sum 2>/dev/null) || sum=
    emit sha256 "$1" "${sum%% *}"
}

# OPENER is open_program or open_unprivileged. The version is empty if the file cannot be run without lending it root's rights.
report_version() ( # KEY FILE OPENER
    # With ETCD_UNSUPPORTED_ARCH, 3.4 prints a notice before its version. Garbage collection would take a quarter of the time.
    line=$({ "$3" "$2" && run_program 5 GOGC=off ETCD_UNSUPPORTED_ARCH="$goarch" -- --version; } 2>/dev/null |
        grep -a -m 1 -v '^running etcd on unsupported architecture')
    printf '@version %s %.120s\n' "$1" "$line"
)

# Runs the slowest checks in parallel. Each job writes one short line, so the lines do not interleave.
run_slow_checks() {
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    set -- $digested
    while [ $# -ge 2 ]; do
        report_digest "$1" "$2" &
        shift 2
    done
    # shellcheck disable=SC2086
    set -- $requested
    while [ $# -ge 2 ]; do
        report_version "$1" "$2" open_program &
        shift 2
    done
    for file in $measured; do
        # -H measures the target of a link.
        size=$(du -skH "$file" 2>/dev/null)
        emit size "${size%%[!0-9]*}" "$file"
    done
    report_unit_digest
    wait
}

report_unit_digest() {
    [ -n "$unit_files" ] || return 0
    for file in $unit_files; do
        [ -r "$file" ] || return 0
    done
    sum=$(for file in $unit_files; do from_file "$file" cat; done | sha256sum)
    emit unit-sha256 "${sum%% *}"
}

# Reports the listening ports (state 0A) in hexadecimal, as the kernel prints them.
report_listening() {
    # shellcheck disable=SC2046 # a word each, split on purpose
    emit listening $(awk '$4 == "0A" { n = split($2, part, ":"); print part[n] }' /proc/net/tcp /proc/net/tcp6 2>/dev/null | sort -u | head -n 1024)
}

# Searches for traces of a member when the declared unit does not exist: unit files that start etcd, and directories
# with member data. The search covers only local disks, and has depth and time limits.
report_member_traces() {
    set +f
    # The command follows ExecStart= or is on a continuation line.
    for file in $(grep -alsE '^([[:space:]]*ExecStart[[:space:]]*=|[[:space:]]).*(/etcd(([0-9]|[-_.][v0-9]|[-_]server)[^/[:space:]]*)?([[:space:]:\"]|$)|--?(listen-peer-urls|initial-cluster)[[:space:]=])' \
        /etc/systemd/system/*.service /run/systemd/system/*.service /usr/local/lib/systemd/system/*.service \
        /usr/lib/systemd/system/*.service /etc/systemd/system/*.service.d/*.conf | head -n 16); do
        emit unit-elsewhere "$file"
    done
    set -f
    places=/$nl
    while IFS=' ' read -r device place kind _; do
        # /proc/mounts escapes a space in a path as \040.
        case $device:$place:$kind in
            *\\* | *:/:* | *:/boot* | *:squashfs | *:iso9660) ;;
            /dev/*:/* | *:zfs) places=$places$place$nl ;;
        esac
    done </proc/mounts
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    places=$(timeout 5 find $places -xdev -maxdepth 12 \
        \( -path /proc -o -path /sys -o -path /dev -o -path /boot -o -path '/usr/[!l]*' -o -path '/usr/lib*' -o -name overlay2 \
        -o -name overlay -o -name 'io.containerd.snapshotter*' -o -name .git -o -name .cargo \) -prune \
        -o -type d \( -path '*/member/wal' -o -path '*/member/snap' \) -print 2>/dev/null)
    searched=$?
    # Container image layers have many unrelated files. What a container wrote is in a directory called diff.
    layers=$(timeout 2 find /var/lib/docker/overlay2 -mindepth 2 -maxdepth 7 -path '*/diff/usr' -prune -o \
        -type d -path '*/diff/*/member/snap' -print 2>/dev/null)
    places=$places$nl$layers
    # Status 1 only means an unreadable directory. A higher status means a timeout, or that timeout(1) is missing.
    [ "$searched" -le 1 ] || emit search-unfinished
    for file in $(printf '%s\n' "$places" | sed 's|/member/[^/]*$||' | sort -u | head -n 16); do
        emit data-elsewhere "$file"
    done
}
