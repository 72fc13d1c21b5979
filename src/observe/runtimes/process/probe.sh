# Reports a member of the process runtime.

# Reports other members with data in the same directory, when the declared member is missing. Prints NAME TOKEN, where
# the cluster token distinguishes members of other clusters.
report_siblings() {
    set +f
    sibling_count=0
    for file in "$dir"/*/args; do
        other=${file%/args}
        [ -d "$other/data/member" ] || continue
        sibling_count=$((sibling_count + 1))
        [ "$sibling_count" -le 16 ] || break
        token=$(from_file "$file" sed -n '/^--initial-cluster-token=/{s///p;q;}' 2>/dev/null)
        [ -z "$token" ] || emit beside "${other##*/} $token"
    done
    set -f
}

# A rebuild writes its marker before it creates the member.
has_member_files() {
    [ -d "$home" ] || return 1
    [ -f "$home/args" ] || [ -n "$(find "$home/." ! -name . -prune ! -name '*.quorate.json*' 2>&1)" ]
}

report_managed() {
    home=$dir/$name
    if ! has_member_files; then
        report_siblings
        return 0
    fi
    emit managed "$home"
    base=$home
    want binary "$home/etcd"
    want data "$home/data"
    if [ -f "$home/args" ]; then
        read_file "$home/args" | encode args
        words=$(read_file "$home/args")
        consider_words "$home"
    fi
    # The environment for the next start, one variable per line. The member gets no other etcd variables.
    if [ -f "$home/env" ]; then
        words=$(read_file "$home/env" | grep -a '^ETCD_')
        if [ -n "$words" ]; then
            consider_variables "$home"
            printf '%s\n' "$words" | grep -aviE '^[^=]*(PASSWORD|SECRET)[^=]*=' | encode managed-env
            ! has_only_etcd_variables "$home/env" || read_file "$home/env" | encode managed-env-whole
        fi
    fi
    if [ -f "$home/pid" ]; then
        # check-scripts: only a number is taken from it
        IFS= read -r file_pid 2>/dev/null <"$home/pid"
        case $file_pid in
            '' | *[!0-9]*) file_pid= ;;
            *)
                emit pid-file "$file_pid"
                [ -d "/proc/$file_pid" ] || file_pid=
                ;;
        esac
    fi
}
