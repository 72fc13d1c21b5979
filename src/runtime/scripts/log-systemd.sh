# Reports the lines of a unit's log after a cursor. Without a cursor, reports only the current position. Arguments: UNIT
# CURSOR MAX-LINES.
#
# A cursor is a journal position and the size of the unit's log file, if it has one. The first position is a timestamp,
# @SECONDS, because asking a large journal for its cursor takes 100 ms or more.
main() {
    unit=$1 place=$2 max=$3
    command -v journalctl >/dev/null 2>&1 || refuse missing 'journalctl is not installed'
    find_log_file "$unit"
    if [ -z "$place" ]; then
        at=$(date +%s.%N)
        # Not every date supports fractions of a second.
        case $at in
            *.*[!0-9]*) at=${at%%.*} ;;
            *.?????????) at=${at%???} ;;
        esac
        emit cursor "@$at $log_size"
        finish ok
    fi
    # The journal knows a unit only by its real name, not by an alias. If the unit has a log namespace, the default
    # journal has only systemd's messages about it.
    own='' namespace=''
    IFS=$nl
    for line in $(systemctl show --no-pager -p Id -p LogNamespace -- "$unit" 2>/dev/null); do
        case $line in
            Id=*) own=${line#*=} ;;
            LogNamespace=*) namespace=${line#*=} ;;
        esac
    done
    unset IFS
    bytes=${place##* }
    place=${place%% *}
    sync_journal
    since=--after-cursor=$place
    case $place in @*) since=--since=$place ;; esac
    # One awk extracts the next cursor and the newest lines, truncated. Do not use -n, because with --since some
    # versions of journalctl then show the oldest lines.
    {
        with_timeout 20 journalctl ${namespace:+"--namespace=$namespace"} -q --no-pager -a -o verbose -u "${own:-$unit}" "$since" 2>&1
        printf '%s\n' "$nonce-status $?"
    } | awk -v nonce="$nonce" -v max="$max" -v place="$place" -v bytes="$log_size" "$log_lines"'
        index($0, nonce "-status ") == 1 { status = substr($0, length(nonce) + 9) + 0; next }
        # An entry starts with its time and cursor, followed by one field per line in any order.
        /^[^ ].* \[s=[^]]*\]$/ { end_entry(); cursor = $0; sub(/.* \[/, "", cursor); sub(/\]$/, "", cursor); next }
        /^    PRIORITY=/ { priority = substr($0, 14); in_message = 0; next }
        /^    _TRANSPORT=/ { transport = substr($0, 16); in_message = 0; next }
        # podman gives all of standard error the priority of an error.
        /^    CONTAINER_ID(_FULL)?=/ { relayed = 1; in_message = 0; next }
        /^    PACKAGE=/ { package = substr($0, 13) ": "; in_message = 0; next }
        /^    MESSAGE=/ { part[++parts] = substr($0, 13); in_message = 1; next }
        /^    [A-Z_0-9]+=/ { in_message = 0; next }
        # The rest of a multi-line message. Other fields, such as a command line, can also span lines.
        in_message { sub(/^ +/, ""); part[++parts] = $0; next }
        { message = $0 }
        # When etcd logs directly to the journal, the level and package are separate fields. With any other transport
        # they are in the message.
        function end_entry(at, level) {
            level = transport == "journal" && !relayed ? "- - " substr("CCCEWNID", priority + 1, 1) " | " package : ""
            for (at = 1; at <= parts; at++) add(level part[at])
            parts = in_message = relayed = 0; priority = 6; transport = package = ""
        }
        END {
            end_entry()
            # Some versions silently exit with 1 when there are no entries.
            if (status && !(status == 1 && n == 0)) {
                print "\n" nonce " refused failed\n" nonce " seen journalctl: " message
                exit 1
            }
            # journalctl prints no cursor if nothing new was logged.
            print "\n" nonce " cursor " (cursor == "" ? place : cursor) " " bytes
            show(nonce " log ")
        }' || finish refused
    report_log_file "$bytes" "$max"
    finish ok
}
