# Builds a unit's command for one start with more arguments. A trial start and the real one both get their command from here.

# Sets $command to the unit's own command followed by WORDS, which are quoted for a unit file. etcd uses the last occurrence of a flag.
# Needs the variables of unit_props.
once_command() { # UNIT WORDS
    remove_stale_drop_in "$1"
    [ "$prop_reload" != yes ] || systemctl daemon-reload >/dev/null 2>&1
    own_start=$(start_property "$1")
    command=$(own_command)
    [ -n "$command" ] || refuse failed "cannot append arguments to the command of $1 (this requires busctl and a single ExecStart)"
    environment=$(unit_environment "$1")
    case $2 in
        *'"--config-file="'*) ;;
        *) ! reads_config_file || refuse failed "$1 reads a config file, so etcd would ignore the options of this start" ;;
    esac
    # UnsetEnvironment= needs systemd 235, and would also empty the variables in the command.
    hidden=$(conflicting_variables "$2")
    command="${hidden:+/usr/bin/env $hidden$nl}$command \\$nl$2"
}

start_property() { # UNIT
    object=$(busctl --no-pager call org.freedesktop.systemd1 /org/freedesktop/systemd1 org.freedesktop.systemd1.Manager LoadUnit s "$1" 2>/dev/null)
    object=${object#*\"}
    busctl --no-pager get-property org.freedesktop.systemd1 "${object%\"*}" org.freedesktop.systemd1.Service ExecStart 2>/dev/null
}

# Prints the command in $own_start, with each word quoted and on its own line, because systemd 219 reads only 2,048 bytes of a line.
# `%` specifiers are expanded from systemd 233 on, and `$` variables are not. Prints nothing unless there is exactly one command.
own_command() {
    case $own_start in *%*) version=$(systemctl --version 2>/dev/null | awk 'NR == 1 { print $2 + 0 }') ;; esac
    printf '%s\n' "$own_start" |
        awk -v version="${version:-999}" '$2 == 1 {
            rest = $0
            while (match(rest, /"([^"\\]|\\.)*"/)) {
                word[++words] = substr(rest, RSTART, RLENGTH)
                rest = substr(rest, RSTART + RLENGTH)
            }
            # A shell, as in the RHEL 7 package, must pass the added words on to the etcd that ends its script.
            if (words == 4 && word[1] ~ /\/(ba|da)?sh"$/ && word[3] == "\"-c\"") {
                word[4] = substr(word[4], 1, length(word[4]) - 1) " \\\"$$@\\\"\""
                word[++words] = "sh"
            }
            # The words are the path of the program, argv[0], and then the arguments.
            line = word[1]
            for (i = 3; i <= words; i++) line = line " \\\n" word[i]
            if (version >= 233) gsub(/%/, "%%", line)
            print line
        }'
}

# Prints the assignments in the unit and in its environment files. A value with spaces may take several lines.
unit_environment() ( # UNIT
    set +f
    IFS=$nl
    for line in $(systemctl show --no-pager -p Environment -p EnvironmentFiles -- "$1" 2>/dev/null); do
        case $line in
            Environment=*) printf '%s\n' "${line#*=}" | tr ' "' '[\n*]' ;;
            EnvironmentFile*=/*)
                line=${line#*=}
                for file in ${line% (ignore_errors=*}; do from_file "$file" grep -av '^[[:space:]]*[#;]' 2>/dev/null; done
                ;;
        esac
    done
)

reads_config_file() {
    case $command in *-config-file*) return 0 ;; esac
    case $command:$environment in *'$'*:*-config-file*) return 0 ;; esac
    printf '%s\n' "$environment" | grep -aqE "^[[:space:]]*ETCD_CONFIG_FILE=[\"']?[^\"'[:space:]]"
}

# Prints the options that make env remove the variables that WORDS override. From 3.3 on, etcd exits if an option is both a flag and a
# variable. A conflict in the unit itself stays, because the next start would have it too. With a config file etcd ignores all
# variables, so a start that bypasses the file gets none.
conflicting_variables() { # WORDS
    printf '%s\n' "$environment" | OWN=$command WORDS=$1 awk -F = '
        { name = $1; gsub(/[ \t]/, "", name) }
        NF < 2 || name !~ /^ETCD_[A-Z0-9_]+$/ || name == "ETCD_UNSUPPORTED_ARCH" || seen[name]++ { next }
        {
            flag = tolower(substr(name, 6))
            gsub(/_/, "-", flag)
            overridden = index(ENVIRON["WORDS"], "\"--" flag "=") && ENVIRON["OWN"] !~ "[-\" ]-" flag "[=\" ]"
            if (overridden || index(ENVIRON["WORDS"], "\"--config-file=\"")) printf "-u %s \\\n", name
        }'
}
