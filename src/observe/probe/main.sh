# Reports the host itself, and runs the probe.

# Reports the holder of the lock, if it is still alive. That cannot be determined without flock(1).
report_lock() {
    # Root's lock is there if another account can change its usual directory (host/lock.sh).
    if [ -d /run/quorate/for ] && resolve_links "$lock" && [ -f "/run/quorate/for$resolved_path" ]; then
        lock=/run/quorate/for$resolved_path
    fi
    [ -f "$lock" ] && [ ! -L "$lock" ] || return 0
    from_file "$lock" flock -s -n 0 2>/dev/null
    [ $? = 1 ] || return 0
    line=$(from_file "$lock" head -n 1 2>/dev/null)
    [ -z "$line" ] || emit held "$line"
}

report_store() {
    nearest "$store"
    above_store=$near
    devices=$(stat -L -c '%d' /var/tmp "$above_store" 2>/dev/null)
    case $devices in *"$nl"*) ;; *) devices=$nl ;; esac
    # A v2 backup is created here before it is downloaded.
    emit scratch /var/tmp
    report_space /var/tmp "${devices%%"$nl"*}"
    emit store "$store"
    report_space "$above_store" "${devices#*"$nl"}"
    [ -w "$above_store" ] || emit read-only
    set +f
    staged=
    for file in "$store"/*/etcd; do
        [ ! -f "$file" ] || staged=$staged$file$nl
    done
    for file in "$store"/moves/*.json; do
        [ ! -f "$file" ] || read_file "$file" | encode move
    done
    markers='' count=0
    # In the process runtime, the file name contains the member name.
    for file in "$store"/*/settings.*.json; do
        case $mode:${file##*/} in
            process:"settings.$name."*) ;;
            process:*) continue ;;
        esac
        count=$((count + 1))
        if [ "$count" -le 64 ] && [ -f "$file" ]; then markers=$markers$file$nl; fi
    done
    set -f
    for file in $markers; do
        read_file "$file" | encode "kept-settings $file"
    done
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
        emit staged "${found%%|*}" "${version##*/}"
        recorded=
        [ ! -f "$file.sha256" ] || recorded=$(from_file "$file.sha256" head -c 64 2>/dev/null)
        [ "${#recorded}" != 64 ] || emit kept-as "${version##*/}" "$recorded"
        want_digest "${found%%|*}" "$file" "${found#*|}"
    done
}

report_host() {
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
    emit machine "$system" "$machine"
    hostname=
    IFS= read -r hostname 2>/dev/null </proc/sys/kernel/hostname
    emit hostname "$hostname"
    emit clock "$(date +%s)"
    machine_id=
    IFS= read -r machine_id 2>/dev/null </etc/machine-id
    [ -z "$machine_id" ] || emit machine-id "$machine_id"
    while IFS=" 	" read -r word _ own_uid _ && [ "$word" != Uid: ]; do :; done 2>/dev/null </proc/self/status
    [ "$own_uid" = 0 ] || emit unprivileged
    [ ! -d /run/systemd/system ] || emit systemd
    if [ -e /etc/quorate/pause ]; then
        reason=
        [ ! -f /etc/quorate/pause ] || reason=$(head -n 1 /etc/quorate/pause 2>/dev/null | head -c 200)
        emit pause "$reason"
    fi
}

report_wanted() {
    todo=$wanted
    reported=
    rounds=0
    # A config file names more paths, so the queue can grow while it is processed.
    while [ -n "$todo" ] && [ "$rounds" -lt 3 ]; do
        rounds=$((rounds + 1))
        for item in $todo; do
            case $item in
                data=*) report_data "${item#*=}" ;;
                binary=*) report_binary "${item#*=}" ;;
                image=*) report_image "${item#*=}" ;;
                config=*)
                    report_file config "${item#*=}"
                    consider_config "${item#*=}" "$base"
                    ;;
                *) report_file "${item%%=*}" "${item#*=}" ;;
            esac
            reported=$reported$item$nl
        done
        todo=
        for item in $wanted; do
            in_list "$reported" "$item" || todo=$todo$item$nl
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
    nonce=$1 mode=$2 name=$3 object=$4 dir=$5 store=$6 lock='' container='' brief='' own_uid=''
    dials='' network_of='' silent='' elections='' with_store=''
    shift 6
    wanted='' wanted_count=0 main_pid='' unit_group='' file_pid='' base='' names='' unit_files='' systemd_version=''
    reported_pids='' runs_etcd='' live_containers='' running='' running_words='' spaces=''
    digested='' digested_inodes='' requested='' measured='' goarch='' known_digests='' known_versions=''
    account='' account_group='' account_groups='' account_ids='' gid=''
    if [ "$mode" = look ]; then
        [ "$name" = - ] || account=$name
        [ "$object" = - ] || account_group=$object
        [ "$dir" = - ] || account_groups=$dir
    fi
    for item in "$@"; do
        case $item in
            data=/* | binary=/* | config=/* | cert=/* | key=/* | secret=/* | env=/* | image=?*) want "${item%%=*}" "${item#*=}" ;;
            brief) brief=yes ;;
            store) with_store=yes ;;
            running) running=elsewhere$nl ;;
            unready) running=unready$nl ;;
            dial=?*) dials=$dials${item#*=}$nl ;;
            network-of=?*) network_of=${item#*=} ;;
            silent=?*) silent=${item#*=} ;;
            elections=?*) elections=${item#*=} ;;
            lock=/*) lock=${item#*=} ;;
            container=?*) container=${item#*=} ;;
            digest-of=?*) known_digests=$known_digests${item#*=}$nl ;;
            version-of=?*) known_versions=$known_versions${item#*=}$nl ;;
        esac
    done
    printf '\n@begin %s 1\n' "$nonce"
    for tool in base64 sha256sum stat readlink grep head tr; do
        command -v "$tool" >/dev/null 2>&1 || emit lacks "$tool"
    done
    report_host
    case $mode in
        systemd) report_unit; report_etcd_manifests ;;
        pod) report_pod ;;
        container) report_launch ;;
        process) report_managed ;;
    esac
    if [ "$mode" != look ]; then
        report_processes
        case $mode in systemd | container) report_containers ;; esac
        [ "$mode" != systemd ] || [ -n "$runs_etcd$brief" ] || report_stopped_launchers
        report_store
        report_lock
        [ "$mode" != container ] || report_exited_processes
        [ -z "$silent" ] || report_silent
        [ -z "$elections" ] || report_elections
        report_inherited
        # Starting a member for the first time requires knowing which ports are in use.
        [ -n "$running" ] || {
            report_listening
            report_exit
            report_runner
            case $mode:$nl$unit_state in systemd:*"${nl}LoadState=not-found$nl"*) report_member_traces ;; esac
        }
    fi
    [ -z "$with_store" ] || report_store
    report_wanted
    report_profile
    start_dials
    run_slow_checks
    printf '@end %s\n' "$nonce"
}

main "$@" </dev/null
