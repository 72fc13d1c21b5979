# Lines of a unit's log since a place in it: UNIT PLACE MOST. Without a place, only where it stands now. A place is one in the journal,
# and how many bytes the file has that the unit writes to, where it does. The first one in the journal is a time, @SECONDS: to ask the
# journal for it takes a tenth of a second and more where it is large.
main() {
    unit=$1 place=$2 most=$3
    command -v journalctl >/dev/null 2>&1 || refuse missing 'there is no journalctl'
    find_log_file "$unit"
    if [ -z "$place" ]; then
        at=$(date +%s.%N)
        # Not every date knows fractions of a second.
        case $at in
            *.*[!0-9]*) at=${at%%.*} ;;
            *.?????????) at=${at%???} ;;
        esac
        tell cursor "@$at $log_size"
        done_with ok
    fi
    # The journal knows a unit by its own name only, not by an alias. Where it has a journal of its own, only systemd's words of it are in
    # the usual one.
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
    # One process reads it: the place where the next look goes on, and the newest lines, cut to a bearable length. Not by -n:
    # with --since some versions of journalctl then show the oldest lines.
    {
        bounded 20 journalctl ${namespace:+"--namespace=$namespace"} -q --no-pager -a -o verbose -u "${own:-$unit}" "$since" 2>&1
        printf '%s\n' "$nonce-status $?"
    } | awk -v nonce="$nonce" -v most="$most" -v place="$place" -v bytes="$log_size" "$log_lines"'
        index($0, nonce "-status ") == 1 { status = substr($0, length(nonce) + 9) + 0; next }
        # An entry begins with its time and its place, and has a field on each line, in any order.
        /^[^ ].* \[s=[^]]*\]$/ { end_entry(); cursor = $0; sub(/.* \[/, "", cursor); sub(/\]$/, "", cursor); next }
        /^    PRIORITY=/ { priority = substr($0, 14); in_message = 0; next }
        /^    _TRANSPORT=/ { transport = substr($0, 16); in_message = 0; next }
        /^    PACKAGE=/ { package = substr($0, 13) ": "; in_message = 0; next }
        /^    MESSAGE=/ { part[++parts] = substr($0, 13); in_message = 1; next }
        /^    [A-Z_0-9]+=/ { in_message = 0; next }
        # What is left of a message of several lines; other fields, as a command line, have such lines as well.
        in_message { sub(/^ +/, ""); part[++parts] = $0; next }
        { said = $0 }
        # What etcd gives to the journal itself has its level and package beside it, not in it; by no other way is that so.
        function end_entry(at, level) {
            level = transport == "journal" ? "- - " substr("CCCEWNID", priority + 1, 1) " | " package : ""
            for (at = 1; at <= parts; at++) add(level part[at])
            parts = in_message = 0; priority = 6; transport = package = ""
        }
        END {
            end_entry()
            # Where there is no entry, some versions end with 1, and say nothing.
            if (status && !(status == 1 && n == 0)) {
                print "\n" nonce " refused failed\n" nonce " seen journalctl: " said
                exit 1
            }
            # Where nothing was logged since, journalctl names no place.
            print "\n" nonce " cursor " (cursor == "" ? place : cursor) " " bytes
            show(nonce " log ")
        }' || done_with refused
    tell_log_file "$bytes" "$most"
    done_with ok
}
main "$@" </dev/null
