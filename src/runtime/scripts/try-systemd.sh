# Makes a trial start of a unit's etcd. Arguments: DATA WAL COPY SECONDS LINES UNIT WORDS ID.
#
# With an ID, the copy is of the data that this restore has staged.
#
# It runs in a temporary unit with the member's account, environment, limits and sandbox. That has none of the member's other
# commands and no dependencies, because those act on the real member. A new unit needs no reload.
main() {
    copies=$3 seconds=$4 lines=$5 service=$6
    [ "$copies" = no ] || require_own_network
    unit_props "$service"
    service=${prop_id:-$service}
    require_moved_disks
    # The empty values are overridden below, once the directories are known.
    once_command "$service" "$7 \\$nl\"--data-dir=\"${2:+ \"--wal-dir=\"}"
    find_account "$service"
    if [ -n "$8" ]; then open_staged_trial "$1" "$2" "$8"; else open_trial "$1" "$2" "$copies" "$account"; fi
    # The instance stays the same, for the specifiers that depend on it.
    case $service in *@*) name=quorate-trial-$nonce@${service#*@} ;; *) name=quorate-trial-$nonce.service ;; esac
    output=$(stage_file "/run/systemd/system/$name" 600 trial_unit 2>&1) || {
        end_trial
        refuse_failed "writing /run/systemd/system/$name" "$output"
    }
    said=$(systemctl start -- "$name" 2>&1)
    # etcd also reports readiness when it stops early, as a removed member does.
    short_sleep 05
    state=$(systemctl show --no-pager -p ActiveState -p Result -p ExecMainStatus -- "$name" 2>&1)
    end_trial
    # 97 is the status of the guard, and 203 means that the sandbox has no shell for it.
    case $copies:$state in
        yes:*ExecMainStatus=97* | yes:*ExecMainStatus=203*) emit outcome not-isolated && finish ok ;;
    esac
    case $state in
        *ActiveState=active*) emit outcome served && finish ok ;;
        *Result=timeout*) emit outcome timeout ;;
        *) emit outcome exited ;;
    esac
    sync_journal
    { printf '%s\n' "$said" | grep -av '^Job for\|^See '; journalctl -q --no-pager -o cat -u "$name" 2>/dev/null; } |
        newest_lines "$lines" | emit_lines log
    finish ok
}

# The trial has none of the unit's conditions, so it would not notice that the real start must fail.
require_moved_disks() {
    set +f
    set -- "/etc/systemd/system/$service.d"/quorate-mount-*.conf
    set -f
    for condition in "$@"; do
        disk=$(sed -n 's/%%/%/g; s/^AssertPathIsMountPoint=//p' "$condition" 2>/dev/null)
        [ -z "$disk" ] || is_mount_point "$disk" ||
            refuse missing "$service needs a disk at $disk. Mount it or, if it is lost, delete $condition"
    done
}

trial_unit() {
    printf '[Unit]\nDescription=Trial start by quorate\nDefaultDependencies=no\n[Service]\n'
    settings=$(systemctl cat --no-pager -- "$service" 2>/dev/null | own_settings)
    printf '%s\n' "$settings"
    # The member may be using its runtime directory.
    case $settings in *RuntimeDirectory*) echo RuntimeDirectoryPreserve=yes ;; esac
    # systemd names the directory of the credentials after the unit, and the member's options have that path.
    if printf '%s\n' "$settings" | grep -aqE '^[[:space:]]*(Load|Set|Import)Credential'; then
        printf 'BindReadOnlyPaths=-/run/credentials/%s:/run/credentials/%s\n' "$name" "$service" | sed 's/\\/&&/g'
    fi
    printf 'Type=notify\nNotifyAccess=all\nTimeoutStartSec=%s\nRuntimeMaxSec=60\nKillSignal=SIGKILL\n' "$seconds"
    if [ "$copies" = yes ]; then
        echo PrivateNetwork=yes
        command="$(network_guard) \\$nl$command"
    fi
    printf 'ExecStart=%s \\\n%s\n' "$command" "$(quoted "--data-dir=$trial" ${trial_wal:+"--wal-dir=$trial_wal"})" | with_own_names
}

# Prints a command that runs its arguments only outside the host's network. systemd ignores PrivateNetwork= if it lacks the
# privilege, and a copy of a member must never reach the real peers.
network_guard() {
    # shellcheck disable=SC2016 # the guard expands these
    printf '/bin/sh %s' "$(quoted -c 'own=$(readlink /proc/self/ns/net) && [ "$own" != "${0:-$own}" ] || exit 97; exec "$@"' \
        "$(readlink /proc/1/ns/net 2>/dev/null)")"
}

quoted() { # WORD...
    printf '%s\n' "$@" | sed -e 's/[\\"]/\\&/g' -e 's/[%$]/&&/g' -e 's/.*/"&"/' | tr '\n' ' '
}

# Keeps the lines of [Service] that describe the process. Outside the data directory, a sandbox would not let it write.
own_settings() {
    outside=
    [ "${trial%/*}" = "$real" ] && [ "${trial_wal:-$trial/wal}" = "$trial/wal" ] || outside='|ProtectSystem|Read(Only|Write)(Paths|Directories)'
    # Before systemd 235, the end of the trial would remove the runtime directory of a member that runs.
    runtime='[A-Za-z]*Sec|DirectoryPreserve'
    if ! systemctl show -p RuntimeDirectoryPreserve -- "$service" 2>/dev/null | grep -q =; then
        systemctl show -p MainPID -- "$service" 2>/dev/null | grep -qx MainPID=0 || runtime='[A-Za-z]*'
    fi
    LEFT_OUT="^[ \t]*(Exec(Start|Stop|Reload|Condition)[A-Za-z]*|Type|Restart[A-Za-z]*|RemainAfterExit|PIDFile|BusName|Sockets|NotifyAccess\
|Watchdog[A-Za-z]*|Timeout[A-Za-z]*|Runtime($runtime)|[A-Za-z]*Action|StartLimit[A-Za-z]*|Kill[A-Za-z]*|Standard[A-Za-z]*\
|Log(Namespace|LevelMax)|SyslogIdentifier|NetworkNamespacePath$outside)[ \t]*=" PREFIX=${service%%[@.]*} awk '
        /^[ \t]*[#;]/ { next }
        !continued && /^[ \t]*\[/ { inside = /\[Service\]/; next }
        !continued { keep = inside && $0 !~ ENVIRON["LEFT_OUT"] }
        { continued = /\\$/ }
        # A dynamic user is named after its unit. Under another name, systemd would give the data to another account.
        keep && /^[ \t]*DynamicUser[ \t]*=[ \t]*(yes|true|on|1)/ && !named { print "User=" ENVIRON["PREFIX"] }
        keep && /^[ \t]*User[ \t]*=/ { named = 1 }
        keep { print }' | with_own_names
}

# Replaces the specifiers that stand for the unit's name.
with_own_names() {
    UNIT=$service awk '
        BEGIN {
            name["n"] = name["N"] = ENVIRON["UNIT"]
            sub(/[.]service$/, "", name["N"])
            name["p"] = name["N"]
            sub(/@.*/, "", name["p"])
        }
        {
            line = ""
            while ((at = index($0, "%")) > 0) {
                letter = substr($0, at + 1, 1)
                line = line substr($0, 1, at - 1) ((letter in name) ? name[letter] : "%" letter)
                $0 = substr($0, at + 2)
            }
            print line $0
        }'
}

end_trial() {
    { systemctl stop -- "$name"; systemctl reset-failed -- "$name"; } >/dev/null 2>&1
    remove_file "/run/systemd/system/$name"
    close_trial
}
