# Reports the host itself, and runs the probe.

# Reports the holder of the lock, if it is still alive. That cannot be determined without flock(1).
tell_lock() {
    [ -f "$lock" ] && [ ! -L "$lock" ] || return 0
    (flock -s -n 9 || [ $? != 1 ]) 9<"$lock" 2>/dev/null && return 0
    IFS= read -r line 2>/dev/null <"$lock" && tell held "$line"
}

tell_store() {
    nearest "$store"
    above_store=$near
    devices=$(stat -L -c '%d' /var/tmp "$above_store" 2>/dev/null)
    case $devices in *"$nl"*) ;; *) devices=$nl ;; esac
    # A v2 backup is created here before it is downloaded.
    tell scratch /var/tmp
    tell_space /var/tmp "${devices%%"$nl"*}"
    tell store "$store"
    tell_space "$above_store" "${devices#*"$nl"}"
    [ -w "$above_store" ] || tell read-only
    set +f
    staged=
    for file in "$store"/*/etcd; do
        [ ! -f "$file" ] || staged=$staged$file$nl
    done
    notes='' count=0
    # In the process runtime, the file name contains the member name.
    for file in "$store"/*/settings.*.json; do
        case $mode:${file##*/} in
            process:"settings.$name."* | systemd:*) ;;
            *) continue ;;
        esac
        count=$((count + 1))
        if [ "$count" -le 64 ] && [ -f "$file" ]; then notes=$notes$file$nl; fi
    done
    set -f
    if [ -n "$notes" ]; then
        # shellcheck disable=SC2086 # a list of lines, split on purpose
        for line in $(stat -L -c '%s %n' $notes 2>/dev/null); do
            file=${line#* }
            # Each file is one line. The shell reads a short one without starting a process.
            if [ "${line%% *}" -le 8192 ]; then
                text=
                IFS= read -r text 2>/dev/null <"$file"
                tell_text "kept-settings $file" "$text"
            else
                head -c "$most" "$file" 2>/dev/null | encode "kept-settings $file"
            fi
        done
    fi
    [ -n "$staged" ] || return 0
    # shellcheck disable=SC2086 # a list of lines, split on purpose
    facts=$(stat -L -c '%n|%d:%i|%d:%i:%s:%y:%z' $staged 2>/dev/null)
    count=0
    for file in $staged; do
        count=$((count + 1))
        [ "$count" -le 32 ] || break
        fact_of "$file"
        [ -n "$found" ] || continue
        version=${file%/etcd}
        tell staged "${found%%|*}" "${version##*/}"
        noted=
        { read -r noted _ <"$file.sha256"; } 2>/dev/null
        [ "${#noted}" != 64 ] || tell kept-as "${version##*/}" "$noted"
        want_digest "${found%%|*}" "$file" "${found#*|}"
    done
}

tell_host() {
    system='' machine=''
    { IFS= read -r system </proc/sys/kernel/ostype && IFS= read -r machine </proc/sys/kernel/arch; } 2>/dev/null || {
        system=$(uname -s)
        machine=$(uname -m)
    }
    case $machine in
        x86_64) goarch=amd64 ;;
        aarch64) goarch=arm64 ;;
        i?86) goarch=386 ;;
        *) goarch=$machine ;;
    esac
    tell machine "$system" "$machine"
    hostname=
    IFS= read -r hostname 2>/dev/null </proc/sys/kernel/hostname
    tell hostname "$hostname"
    [ "$(id -u 2>/dev/null)" = 0 ] || tell unprivileged
    [ ! -d /run/systemd/system ] || tell systemd
}

answer_wanted() {
    todo=$wanted
    answered=
    rounds=0
    # A config file names more paths, so the queue can grow while it is processed.
    while [ -n "$todo" ] && [ "$rounds" -lt 3 ]; do
        rounds=$((rounds + 1))
        for item in $todo; do
            case $item in
                data=*) tell_data "${item#*=}" ;;
                binary=*) tell_binary "${item#*=}" ;;
                config=*)
                    tell_file config "${item#*=}"
                    consider_config "${item#*=}" "$base"
                    ;;
                *) tell_file "${item%%=*}" "${item#*=}" ;;
            esac
            answered=$answered$item$nl
        done
        todo=
        for item in $wanted; do
            seen "$answered" "$item" || todo=$todo$item$nl
        done
    done
}

main() {
    LC_ALL=C
    export LC_ALL
    PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
    export PATH
    IFS=$nl
    set -f
    nonce=$1 mode=$2 name=$3 object=$4 dir=$5 store=$6 lock=''
    shift 6
    wanted='' wanted_count=0 main_pid='' file_pid='' base='' names='' unit_files='' systemd_version=''
    running='' running_words='' spaces=''
    digested='' digested_inodes='' asked='' measured='' goarch='' known_digests='' known_versions=''
    account='' account_group='' account_groups='' account_ids='' gid=''
    if [ "$mode" = look ]; then
        [ "$name" = - ] || account=$name
        [ "$object" = - ] || account_group=$object
        [ "$dir" = - ] || account_groups=$dir
    fi
    for item in "$@"; do
        case $item in
            data=/* | binary=/* | config=/* | cert=/* | key=/* | secret=/* | env=/*) want "${item%%=*}" "${item#*=}" ;;
            lock=/*) lock=${item#*=} ;;
            digest-of=?*) known_digests=$known_digests${item#*=}$nl ;;
            version-of=?*) known_versions=$known_versions${item#*=}$nl ;;
        esac
    done
    printf '\n@begin %s 1\n' "$nonce"
    for tool in base64 sha256sum stat readlink grep head tr; do
        command -v "$tool" >/dev/null 2>&1 || tell lacks "$tool"
    done
    tell_host
    case $mode in
        systemd) tell_unit ;;
        process) tell_managed ;;
    esac
    if [ "$mode" != look ]; then
        tell_processes
        tell_store
        tell_lock
        # Starting a member for the first time requires knowing which ports are in use.
        [ -n "$running" ] || {
            tell_listening
            tell_end
            case $mode:$nl$told in systemd:*"${nl}LoadState=not-found$nl"*) tell_elsewhere ;; esac
        }
    fi
    answer_wanted
    heavy
    printf '@end %s\n' "$nonce"
}

main "$@" </dev/null
