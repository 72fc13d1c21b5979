# Reads the files that a member needs. Arguments: KEYS ROLE=PATH...
#
# A private key leaves the host only if KEYS is yes. `unit=NAME` stands for the files of a unit, and `apiserver=MANIFEST` for the
# encryption configuration that it names. Paths that do not exist are left out.
max_bytes=1048576
max_extra_files=500
max_extra_bytes=8388608

main() {
    keys=$1 extra_files=0 extra_bytes=0 seen=$nl seen_parents=$nl
    shift
    IFS=$nl
    for item in "$@"; do
        path=${item#*=}
        case $item in
            unit=*) report_unit "$path" ;;
            apiserver=*) report_encryption "$path" ;;
            extra=*) report_extra "$path" ;;
            *) report "${item%%=*}" "$path" ;;
        esac
    done
    finish ok
}

# What exceeds the limits is reported once, without content, so that the member's own files are recorded in any case.
report_extra() { # PATH
    for file in $(find -L "$1" -name "*$nl*" -prune -o -type f ! -name '*.quorate-*' -print 2>/dev/null | sort); do
        if [ "$extra_files" -ge "$max_extra_files" ] || [ "$extra_bytes" -ge "$max_extra_bytes" ]; then
            emit file "extra|600|root|0|root|0|-|$file"
            return 0
        fi
        content=
        report extra "$file"
        extra_files=$((extra_files + 1))
        extra_bytes=$((extra_bytes + ${#content} * 3 / 4))
    done
}

# A file may be protected only by a directory above it.
report_private_parents() { # PATH
    parent=$1
    while [ "$parent" != "${parent%/*}" ] && parent=${parent%/*} && [ -n "$parent" ]; do
        case $seen_parents in *"$nl$parent$nl"*) return 0 ;; esac
        seen_parents=$seen_parents$parent$nl
        access=$(stat -L -c '%a|%U|%u|%G|%g' -- "$parent")
        case ${access%%|*} in *[0246]) emit file "directory|$access||$parent" ;; esac
    done
}

report() { # ROLE PATH
    case $seen in *"$nl$2$nl"*) return 0 ;; esac
    if [ "$1" = directory ]; then [ -d "$2" ]; else [ -f "$2" ]; fi || return 0
    seen=$seen$2$nl
    report_private_parents "$2"
    # One open file gives both the content and the owner, so that a rebuild cannot give one account's file to another.
    record=$(from_file "$2" describe_input "$1" "$2" 2>/dev/null) || record=$(stat -L -c '%a|%U|%u|%G|%g|-' -- "$2")
    [ "$1" != directory ] || [ ! -r "$2" ] || record="${record%|*}|"
    content=${record##*|}
    emit file "$1|$record|$2"
}

describe_input() { # ROLE PATH
    # It is a pipe if the owner of a link reads the file.
    if [ -f /proc/self/fd/0 ]; then set -- "$1" /proc/self/fd/0; elif [ -d "$2" ]; then return 1; fi
    status=$(stat -L -c '%s|%a|%U|%u|%G|%g' -- "$2") || return
    content=-
    if [ "${status%%|*}" -le "$max_bytes" ]; then
        case $keys:$1 in
            no:key | no:extra) ;;
            no:certificate | no:ca) content=$(sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' | base64 | tr -d '\n') ;;
            *) content=$(base64 | tr -d '\n') ;;
        esac
    fi
    printf '%s|%s' "${status#*|}" "$content"
}

report_unit() { # NAME
    properties=FragmentPath,SourcePath,DropInPaths,EnvironmentFile,EnvironmentFiles,WorkingDirectory
    for line in $(systemctl show --no-pager -p "$properties,ExecStartPre,ExecStart,ExecStartPost,ExecStop" -- "$1" 2>/dev/null); do
        value=${line#*=}
        case $line in
            FragmentPath=/run/*) ;;
            FragmentPath=/* | SourcePath=/*) report definition "$value" ;;
            WorkingDirectory=/?*) report directory "$value" ;;
            EnvironmentFile*) report environment "${value% (*}" ;;
            DropInPaths=*)
                for file in $(printf '%s' "$value" | tr ' ' '\n'); do
                    case $file in /run/* | */service.d/* | */quorate-mount-*) ;; *) report config "$file" ;; esac
                done
                ;;
            Exec*)
                program=${value#*path=}
                report_script "${program%% ;*}"
                ;;
        esac
    done
}

# The programs of the distribution come with the new host.
report_script() { # PATH
    case $1 in *etcd*) ;; /bin/* | /sbin/* | /usr/bin/* | /usr/sbin/*) return 0 ;; esac
    [ "$(from_file "$1" head -c 2 2>/dev/null)" != '#!' ] || report config "$1"
}

# The option has a path in the container. On the host, the file is at that path or in one of the volumes.
report_encryption() { # MANIFEST
    inner=$(sed -n 's/^[^#]*--encryption-provider-config=\([^"'\'' ]*\).*/\1/p' "$1" 2>/dev/null | head -n 1)
    [ -n "$inner" ] || return 0
    [ ! -f "$inner" ] || { report extra "$inner" && return 0; }
    volumes=$(sed -n 's/^ *path: *"*\(\/[^"]*\)"*$/\1/p' "$1")
    for volume in $volumes; do
        for file in "$volume" "$volume/${inner##*/}"; do
            [ -f "$file" ] && grep -q EncryptionConfig -- "$file" && report extra "$file" && return 0
        done
    done
    emit file "extra|600|root|0|root|0|-|$inner"
}
