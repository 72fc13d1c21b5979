# Stages the new binary while the member is running, for `commit-swap` to install. Arguments:
#
#   PATH           the member's binary
#   SOURCE         the new content if PATH is a regular file. The owner, group, mode and label are preserved
#   LINK           the new target if PATH is a symbolic link
#   OLD NEW        the digests before and after. Any other file at PATH was changed externally
#   STORE VERSION  if given, the old binary is first saved as STORE/VERSION/etcd
#   OLD-PRINT SOURCE-PRINT
#                  if given, the fingerprints of PATH and SOURCE when they were hashed. Unchanged files are not reread
main() {
    path=$1 source=$2 link=$3 old=$4 new=$5 store=$6 version=$7 known_path=$8 known_source=$9
    staged_file=${path%/*}/.${path##*/}.quorate-new
    [ -e "$path" ] || refuse missing "$path does not exist"
    [ -f "$path" ] || refuse failed "$path is not a file"
    remove_file "$staged_file" 2>/dev/null
    kind='file'
    if [ -L "$path" ]; then
        kind='link'
    fi
    file=$path
    if [ "$kind" = link ]; then must_resolve "$path" && file=$resolved_path; fi
    fingerprint "$file"
    digest_known "$file" "$known_path" "$old"
    if [ "$digest" = "$new" ]; then
        emit old-print "$fingerprint"
        emit state already
        finish ok
    fi
    [ "$digest" = "$old" ] || refuse digest "$path has digest ${digest:-unreadable}"
    # Sync in the background, because it takes longer than everything below.
    flushing=
    if [ -f "$source" ]; then
        flush "$source" >/dev/null 2>&1 &
        flushing=$!
    fi
    if [ -n "$store" ]; then
        known=$digest
        save_binary "$file" "$old" "$store" "$version"
        emit kept "$saved"
    fi
    verified=no
    if [ "$kind" = link ]; then
        [ -f "$link" ] || [ -f "${path%/*}/$link" ] || refuse missing "$link does not exist"
        must "creating $staged_file" make_symlink "$link" "$staged_file"
        output=$(label_link "$path" "$staged_file" 2>&1) || abort_failed "giving $link the SELinux label of $path" "$output"
        [ -z "$output" ] || emit unrecorded-label "$output"
        must_resolve "$staged_file"
        verify_source "$resolved_path"
    else
        prepare_file
    fi
    [ "$verified" = yes ] || digest "$staged_file"
    [ "$digest" = "$new" ] || abort digest "$staged_file has the unexpected digest ${digest:-unreadable}"
    [ -z "$flushing" ] || wait "$flushing"
    # Take the fingerprints last, because creating a hard link changes a file's ctime.
    fingerprint_pair "$path" "$staged_file"
    emit old-print "$first_print"
    emit new-print "$second_print"
    emit package "$(owner_package "$path")"
    emit state ready
    finish ok
}

abort() {
    remove_file "$staged_file" 2>/dev/null
    refuse "$@"
}

abort_failed() {
    remove_file "$staged_file" 2>/dev/null
    refuse_failed "$@"
}

prepare_file() {
    # Writing to a file clears its capabilities, so the member would start without them.
    caps=$(getcap -- "$path" 2>/dev/null)
    [ -z "$caps" ] || refuse capabilities "$caps"
    [ -f "$source" ] || refuse missing "$source does not exist"
    if has_same_attributes; then
        verify_source "$source"
        if make_hard_link "$source" "$staged_file" 2>/dev/null; then return 0; fi
        verified=no
    fi
    must "writing $staged_file" stage_file "$staged_file" "$path" from_file "$source" cat
    must "syncing $staged_file" flush "$staged_file"
    was=$(stat -c '%u:%g:%a' -- "$path")
    is=$(stat -c '%u:%g:%a' -- "$staged_file")
    [ "$was" = "$is" ] || abort permission "$staged_file has owner, group and mode $is instead of $was"
}

# Succeeds if a hard link to SOURCE can replace a copy: the owner, group and mode match the old file, and neither file
# has an ACL or a label (ls would mark it). If SOURCE is on another file system, ln fails later.
has_same_attributes() {
    [ ! -L "$source" ] || return 1
    # shellcheck disable=SC2012 # the paths are given, and only the first columns are read
    rows=$(ls -ldn -- "$path" "$source" 2>/dev/null)
    case $rows in *"$nl"*) ;; *) return 1 ;; esac
    # shellcheck disable=SC2086 # columns, split on purpose: mode, links, owner, group
    set -- ${rows%%"$nl"*}
    was="$1 $3 $4"
    # shellcheck disable=SC2086
    set -- ${rows#*"$nl"}
    [ "$1 $3 $4" = "$was" ] && [ "${#1}" = 10 ]
}

# Sets $digest for SOURCE, without reading it if its fingerprint is unchanged.
verify_source() { # FILE
    fingerprint "$1"
    digest_known "$1" "$known_source" "$new"
    verified=yes
}

# Sets $digest, without reading the file if its fingerprint is unchanged since it was hashed.
digest_known() { # FILE PRINT DIGEST
    if [ -n "$2" ] && [ "$fingerprint" = "$2" ]; then digest=$3; else digest "$1"; fi
}

# Prints the package that owns the binary, because a package update would overwrite it.
owner_package() {
    # Packages install programs only under these paths. Skip the query elsewhere, because it takes 100 ms.
    case $1 in
        /usr/local/*) return ;;
        /usr/* | /bin/* | /sbin/*) ;;
        *) return ;;
    esac
    find_package "$1"
    [ "$protected" = yes ] || printf '%s' "$package"
}
