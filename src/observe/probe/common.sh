#!/bin/sh
# The helpers for files run in subshells to keep their variables apart, and the probe does not use them all.
# shellcheck disable=SC2030,SC2031,SC2317,SC2034
# The probe: one observation of a host. The script is constant, and everything that varies is an argument.
#
#   sh -s -- NONCE MODE NAME OBJECT DIR STORE ITEM...
#
#   NONCE   delimits the response, so that banners and output from rc files are ignored
#   MODE    systemd: NAME is a unit and OBJECT is its D-Bus path
#           process: NAME is a member and DIR is the directory of the process runtime
#           pod:     NAME is the manifest of a static pod
#           container: NAME and OBJECT are as for systemd, and DIR is a Compose file; - stands for none
#           look:    inspects only the ITEM arguments; NAME, OBJECT and DIR are the member's account, group and
#                    supplementary groups, or - for those of the probing account
#   STORE   the directory of staged releases: STORE/VERSION/etcd
#   ITEM    data=PATH  binary=PATH  config=PATH  cert=PATH  key=PATH  secret=PATH  env=PATH  image=ENGINE IMAGE STORE
#           digest-of=PRINT  version-of=PRINT: the fingerprint of a file whose digest or version is already known
#           lock=PATH: the lock that a run holds while it changes this member (host/lock.sh)
#           container=NAME: the member's Compose service, or its container if there is no unit and no Compose file
#           dial=HOST PORT: a peer port to connect to, from the network of the process network-of=PID if that is given
#           silent=PID: the member's process, which does not respond
#           store, running: in a helper pod, report STORE too, and take the member for running
#           unready: like running, but its container may have no etcd
#           brief: skips what only a plan needs to know about a running member's data, so that none of it is read
#
# The response is a series of records. Each starts with a line of @, a key and words. The lines after it are its body:
# text if they start with >, otherwise base64.
#
# Apart from a temporary copy for `image`, the probe changes nothing on the host, and limits what it reports:
# - environments: ETCD_* variables, those that the unit puts on the command line and those that profile.sh lists, and a
#   whole file only if it has no others
# - units: without the lines that mention a secret
# - certificate files: only the certificates
# - private keys: those that `key` or `secret` requests, which the controller compares with their certificates or connects with

max=262144
nl='
'

# Prints a key and its words on one line. Drops the record if a value contains a line break.
emit() {
    IFS=' '
    line_of_words=$*
    IFS=$nl
    case $line_of_words in
        *"$nl"*) ;;
        *) printf '@%s\n' "$line_of_words" ;;
    esac
}

# Succeeds if VALUE is a line of LIST. Arguments: LIST VALUE.
in_list() {
    case $nl$1 in
        *"$nl$2$nl"*) return 0 ;;
        *) return 1 ;;
    esac
}

# absolute PATH BASE: sets $path to the absolute path, or fails if it cannot be determined here.
absolute() {
    path=${1%/}
    case $path in
        '' | *"$nl"* | *'$'*) return 1 ;;
        /*) return 0 ;;
    esac
    case $2 in
        /*) path=${2%/}/${path#./} ;;
        *) return 1 ;;
    esac
}

# want KIND PATH: queues a path for inspection. Skips duplicates and limits the queue length.
want() {
    [ "$wanted_count" -lt 64 ] || return 0
    if ! in_list "$wanted" "$1=$2"; then
        wanted=$wanted$1=$2$nl
        wanted_count=$((wanted_count + 1))
    fi
}

# consider OPTION VALUE BASE: queues the path that a member's option names.
consider() {
    case $1 in
        data-dir | wal-dir) absolute "$2" "$3" && want data "$path" ;;
        config-file) absolute "$2" "$3" && want config "$path" ;;
        cert-file | peer-cert-file | client-cert-file | peer-client-cert-file | trusted-ca-file | peer-trusted-ca-file | ca-file | peer-ca-file)
            absolute "$2" "$3" && want cert "$path"
            ;;
        key-file | peer-key-file | client-key-file | peer-client-key-file) absolute "$2" "$3" && want key "$path" ;;
    esac
    return 0
}

# consider_words BASE: finds path options in $words, which has one command-line word per line.
consider_words() {
    pending=
    for word in $words; do
        word=${word%\"}
        word=${word#\"}
        if [ -n "$pending" ]; then
            consider "$pending" "$word" "$1"
            pending=
            continue
        fi
        case $word in
            -*=*)
                option=${word%%=*}
                option=${option#-}
                consider "${option#-}" "${word#*=}" "$1"
                ;;
            --data-dir | --wal-dir | --config-file | --*-file) pending=${word#--} ;;
            -data-dir | -wal-dir | -config-file | -*-file) pending=${word#-} ;;
        esac
    done
}

# consider_variables BASE: finds path options in $words, which has one environment variable per line.
consider_variables() {
    for word in $words; do
        word=${word#\"}
        value=${word#*=}
        value=${value#[\"\']}
        value=${value%[\"\']}
        case $word in
            ETCD_DATA_DIR=*) consider data-dir "$value" "$1" ;;
            ETCD_WAL_DIR=*) consider wal-dir "$value" "$1" ;;
            ETCD_CONFIG_FILE=*) consider config-file "$value" "$1" ;;
            ETCD_PEER_*CERT_FILE=* | ETCD_CERT_FILE=* | ETCD_CLIENT_CERT_FILE=* | ETCD_*CA_FILE=*) consider cert-file "$value" "$1" ;;
            ETCD_*KEY_FILE=*) consider key-file "$value" "$1" ;;
        esac
    done
}

# consider_config FILE BASE: finds path options in a config file, if each is a plain value on its own line.
consider_config() {
    words=$(read_file "$1" | grep -aE '^[[:space:]]*"?(data-dir|wal-dir|[a-z-]*-file)"?[[:space:]]*:' | head -n 32 | tr -d "\"' \t\r")
    for word in $words; do
        consider "${word%%:*}" "${word#*:}" "$2"
    done
}

# Filters variables, one per line, down to those of etcd and the extra names in $1. Drops passwords and secrets.
filter_variables() {
    grep -aE "^(ETCD_[A-Za-z0-9_]*$1)=" | grep -aviE '^[^=]*(PASSWORD|SECRET)[^=]*='
}

# Sets $systemd_version, once. An unknown version is treated as a current one.
find_systemd_version() {
    [ -z "$systemd_version" ] || return 0
    systemd_version=$(systemctl --version 2>/dev/null)
    systemd_version=${systemd_version#systemd }
    systemd_version=${systemd_version%%[!0-9]*}
    systemd_version=${systemd_version:-999}
}

# Parses an environment file by systemd's grammar and prints one NAME="value" line for each assignment, with \001 for a line break.
# That is done here so that variables which are not etcd's never leave the host. Versions differ only in backslashes: before 241 one
# escapes any character in both kinds of quotes, and before 254 one at the end of a comment continues the comment.
assignments() { # FILE
    ! from_file "$1" grep -aqF "\\" 2>/dev/null || find_systemd_version
    read_file "$1" | awk -v version="${systemd_version:-999}" '
        function add(c) { value = value blanks (c == "\"" || c == "\\" ? "\\" c : c == "\n" ? "\001" : c); blanks = "" }
        function finish() {
            sub(/[ \t]+$/, "", key)
            if (key ~ /^[A-Za-z_][A-Za-z0-9_]*$/) print key "=\"" value "\""
            state = ""
        }
        function step(c, ends, blank) {
            ends = c == "\n" || c == "\r"
            blank = c == " " || c == "\t"
            if (escaped) {
                escaped = 0
                if (state == "comment") { if (ends && version >= 254) state = "" }
                else if (state == "\"" && version >= 241) { if (c != "\n") { if (!index("\"\\`$", c)) add("\\"); add(c) } }
                else if (!ends) add(c)
            } else if (state == "") {
                if (c == "#" || c == ";") state = "comment"
                else if (!ends && !blank) { state = "key"; key = c; value = blanks = "" }
            } else if (state == "key") {
                if (ends) state = ""
                else if (c == "=") state = "start"
                else key = key c
            } else if (state == "comment") {
                if (ends) state = ""
                else escaped = c == "\\"
            } else if (state == "\"" || state == "\047") {
                if (c == state) state = "start"
                else if (c == "\\" && (state == "\"" || version < 241)) escaped = 1
                else add(c)
            } else if (ends) finish()
            else if (blank) { if (state == "bare") blanks = blanks c }
            else if (state == "start" && (c == "\"" || c == "\047")) state = c
            else if (c == "\\") { state = "bare"; escaped = 1; add("") }
            else { state = "bare"; add(c) }
        }
        { line = $0 "\n"; size = length(line); for (at = 1; at <= size; at++) step(substr(line, at, 1)) }
        END { if (state != "" && state != "key" && state != "comment") finish() }'
}

# Succeeds if the environment file FILE contains only comments and etcd or Go variables, and no secret.
has_only_etcd_variables() {
    ! has_secret "$1" &&
        ! from_file "$1" grep -aqvE "^[[:space:]]*([#;].*|(ETCD[A-Z]*_[A-Za-z0-9_]*|GO[A-Z]+$names)[[:space:]]*=.*)?\$" 2>/dev/null
}

# Prints a file, up to the limit.
read_file() { # FILE
    from_file "$1" head -c "$max" 2>/dev/null
}

# Succeeds if a file may contain a secret.
has_secret() { # FILE
    from_file "$1" grep -aqiE 'password|secret' 2>/dev/null
}

encode() {
    printf '@%s\n' "$1"
    base64
}

# Prints a text record without starting a process. The text must have no zero bytes, and its empty lines are dropped.
emit_text() { # KEY TEXT
    printf '@%s\n' "$1"
    # shellcheck disable=SC2086 # a line each, split on purpose
    [ -z "$2" ] || printf '>%s\n' $2
}

# Splits $1 at spaces and sets $words to one word per line.
split() {
    words=
    IFS=' '
    for word in $1; do words=$words$word$nl; done
    IFS=$nl
}
