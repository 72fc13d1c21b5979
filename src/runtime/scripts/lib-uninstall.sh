# Helpers that remove what an installation has written. lib-installed.sh has the format of its list.

# WHICH is `all`, or `unchanged` to keep the files that have been edited since.
uninstall() { # WHICH LIST UNIT DATA WAL
    [ ! -d "$4/member" ] || refuse exists "$4 contains a member's data"
    end_restore_in "$4"
    end_restore_in "$5"
    [ -f "$2" ] || return 0
    # The last file goes first: it is the one that would start the member.
    while IFS='|' read -r written kept_by path; do
        digest "$path"
        [ "$1" = all ] || [ "$digest" = "$written" ] || continue
        output=$(remove_installed 2>&1) || refuse_failed "removing $path" "$output"
    done <<LIST
$(from_file "$2" sed '1!G;h;$!d')
LIST
    [ -z "$3" ] || unload_unit "$3"
}

remove_installed() {
    if [ -z "$kept_by" ]; then
        remove_file "$path"
    elif [ -e "$path.quorate-replaced-$kept_by" ]; then
        rename_path "$path.quorate-replaced-$kept_by" "$path"
    fi
}

# Removes the marker of an unfinished restore, and the data that it has staged.
end_restore_in() { # DIRECTORY
    [ -n "$1" ] && [ -d "${1%/*}/" ] || return 0
    data_dir "$1"
    set +f
    must "removing $marker" remove_tree "$marker" "$real".quorate-in-* "$real"/member.quorate-in-*
    set -f
}

# The drop-ins of later runs would override the next unit of this name.
unload_unit() { # UNIT
    set +f
    remove_file "/etc/systemd/system/$1".d/*-quorate*.conf "/etc/systemd/system/.$1.quorate-enable"
    set -f
    output=$(systemctl daemon-reload 2>&1) || refuse failed "systemctl daemon-reload: $output"
}
