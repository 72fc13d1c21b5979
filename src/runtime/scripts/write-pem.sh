# Replaces the PEM blocks of one kind in a file with standard input. Arguments: PATH RUN KIND MODE USER HOME, where the
# last three apply only to a new file, and USER may be empty.
main() {
    path=$1 run=$2 kind=$3 mode=$4 user=$5 data=$6
    case $pem in
        *"-----END "*"$kind-----") ;;
        *) refuse failed "the content for $path arrived incomplete" ;;
    esac
    if [ -e "$path" ]; then must_resolve "$path" && path=$resolved_path; fi
    # The user of a container may have no account on its host.
    case $user in *[!0-9]*) make_user && user=$user: ;; esac
    part=$path.quorate-part
    if [ -e "$path" ]; then must "writing $path" stage_replacement; else must "writing $path" stage_new; fi
    must "writing $path" place_file "$part" "$path"
    flush "${path%/*}/"
    finish ok
}

# The new file gets its owner, mode, ACL and label from the same open file as its other blocks.
stage_replacement() {
    pin 5 "$path" || return
    original=$pinned
    [ -e "$path.quorate-$run" ] || copy_file "$original" "$path.quorate-$run" || return
    stage_file "$part" "$original" print_replacement
}

print_replacement() {
    print_line "$pem" && from_file "$original" sed "/-----BEGIN .*$kind-----/,/-----END .*$kind-----/d"
}

stage_new() {
    make_dir "${path%/*}" && stage_file "$part" "$mode${user:+=$user}" print_line "$pem"
}
pem=$(cat)
