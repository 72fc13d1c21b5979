#!/bin/sh
# The probe: one look at a host. Constant text; everything that varies comes as arguments.
#
#   sh -s -- NONCE MODE NAME OBJECT DIR STORE LOOK...
#
#   NONCE   marks begin and end of the answer, so that banners and echoing rc files around it do no harm
#   MODE    systemd: NAME is a unit, OBJECT its D-Bus path
#           process: NAME is a member, DIR the folder of the process runtime
#           look:    only the LOOK arguments are answered; NAME, OBJECT and DIR are the account, group and further
#                    groups that the member runs as, - where it is the account that looks
#   STORE   where staged releases are: STORE/VERSION/etcd
#   LOOK    data=PATH  binary=PATH  config=PATH  cert=PATH  key=PATH  secret=PATH  env=PATH; or a file by its print,
#           whose digest or version is known and not taken again: digest-of=PRINT  version-of=PRINT; or what whoever changes
#           this member holds (host/lock.sh): lock=PATH
#
# The answer is lines that start with @, a key and words. Lines that follow one belong to it: text where they start with
# >, else base64. It changes nothing on the host. Of environments it tells ETCD_* variables and those that the
# unit puts on the command line, and a file of nothing else whole; of units, those that hold no secret; of certificate files, certificates; private keys only where `secret` asks for them.

most=262144
nl='
'

# A key and words on one line; a value that would break the line is left out.
tell() {
    IFS=' '
    line_of_words=$*
    IFS=$nl
    case $line_of_words in
        *"$nl"*) ;;
        *) printf '@%s\n' "$line_of_words" ;;
    esac
}

# seen LIST VALUE: whether VALUE is a line of LIST.
seen() {
    case $nl$1 in
        *"$nl$2$nl"*) return 0 ;;
        *) return 1 ;;
    esac
}

# absolute PATH BASE: sets $path; fails where it cannot be known here.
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

# want KIND PATH: remembers something to look at, once, a bounded number of times.
want() {
    [ "$wanted_count" -lt 64 ] || return 0
    if ! seen "$wanted" "$1=$2"; then
        wanted=$wanted$1=$2$nl
        wanted_count=$((wanted_count + 1))
    fi
}

# consider OPTION VALUE BASE: an option of the member that names a path.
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

# consider_words BASE: options among the lines of $words, as a command line has them.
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

# consider_variables BASE: options among the lines of $words, as an environment has them.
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

# consider_config FILE BASE: options in a config file, where they stand plainly on a line of their own.
consider_config() {
    words=$(head -c "$most" "$1" 2>/dev/null | grep -aE '^[[:space:]]*"?(data-dir|wal-dir|[a-z-]*-file)"?[[:space:]]*:' | head -n 32 | tr -d "\"' \t\r")
    for word in $words; do
        consider "${word%%:*}" "${word#*:}" "$2"
    done
}

# Variables of a file or list, one a line, without those that are nobody's business: $1 holds further names.
ours() {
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
    ! grep -aqsF "\\" "$1" || find_systemd_version
    head -c "$most" "$1" 2>/dev/null | awk -v version="${systemd_version:-999}" '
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

# only_ours FILE: whether an environment file holds comments and variables of etcd and Go alone, and no secret.
only_ours() {
    ! grep -aqiE 'password|secret' "$1" 2>/dev/null &&
        ! grep -aqvE "^[[:space:]]*([#;].*|(ETCD[A-Z]*_[A-Za-z0-9_]*|GO[A-Z]+$names)[[:space:]]*=.*)?\$" "$1" 2>/dev/null
}

encode() {
    printf '@%s\n' "$1"
    base64
}

# Text without zero bytes, whose empty lines do not matter: costs no process.
tell_text() { # KEY TEXT
    printf '@%s\n' "$1"
    # shellcheck disable=SC2086 # a line each, split on purpose
    [ -z "$2" ] || printf '>%s\n' $2
}

# The words of $1, which are separated by spaces, as lines of $words.
split() {
    words=
    IFS=' '
    for word in $1; do words=$words$word$nl; done
    IFS=$nl
}
