# Writes the files of a member that a backup has recorded. Arguments: RUN DATA ACCOUNT LIST.
#
# Standard input has a line KIND|MODE|OWNER|GROUP|BASE64|PATH for each, and then `end`. A file with other content is moved aside.
# Without a LIST, the member exists, and gets only the files that it lacks.
main() {
    run=$1 data=$2 list=$4
    case $input in end | *"${nl}end") ;; *) refuse failed 'the files arrived incomplete' ;; esac
    [ -z "$list" ] || [ ! -d "$data/member" ] || refuse exists "$data already contains a member's data"
    make_account "$3"
    while IFS='|' read -r kind mode owner group content path && [ "$kind" != end ]; do
        [ -n "$list" ] || [ ! -e "$path" ] || continue
        make_account "$owner"
        access=$mode
        ! is_root || access=$mode=$owner:$group
        errors=$({ make_group && if [ "$kind" = directory ]; then write_directory; else write_recorded_file; fi; } 2>&1) ||
            refuse_failed "writing $path" "$errors"
        ! command -v restorecon >/dev/null 2>&1 || restorecon -- "$path" >/dev/null 2>&1
    done <<INPUT
$input
INPUT
    finish ok
}

# Without root, the files belong to this account.
is_root() { [ "$(id -u)" = 0 ]; }

make_account() { # NAME-OR-NUMBER
    user=$1
    case $user in *[!0-9]*) ! is_root || make_user ;; esac
}

make_group() {
    case $group in *[!0-9]*) ! is_root || getent group "$group" >/dev/null || groupadd --system -- "$group" ;; esac
}

# A directory that the host already has, such as /etc, stays as it is.
write_directory() {
    [ ! -e "$path" ] || [ -z "$(find "$path/." ! -name . -prune ! -name lost+found ! -name '*.quorate.json')" ] || return 0
    make_dir "$path" && set_access "$path" "$access"
}

write_recorded_file() {
    part=${path%/*}/.${path##*/}.quorate-part
    make_dir "${path%/*}" && printf '%s' "$content" | stage_file "$part" "$access" base64 -d || return
    if [ ! -e "$path" ]; then
        list_installed "$part" '' "$path" || return
    elif [ "$(from_file "$path" sha256sum)" != "$(from_file "$part" sha256sum)" ]; then
        copy_file "$path" "$path.quorate-replaced-$run" && list_installed "$part" "$run" "$path" || return
    fi
    place_file "$part" "$path"
}
input=$(cat)
