# Replaces the PEM blocks of one kind in a file with standard input. Arguments: PATH RUN KIND MODE USER HOME, where the
# last three apply only to a new file, and USER may be empty.
main() {
    path=$1 run=$2 kind=$3 mode=$4 user=$5 data=$6
    case $pem in
        *"-----END "*"$kind-----") ;;
        *) refuse failed "the content for $path arrived incomplete" ;;
    esac
    [ ! -e "$path" ] || path=$(readlink -f -- "$path")
    # The user of a container may have no account on its host.
    case $user in *[!0-9]*) make_user && user=$user: ;; esac
    part=$path.quorate-part
    errors=$({ rm -f -- "$part" && if [ -e "$path" ]; then stage_replacement; else stage_new; fi &&
        flush "$part" && mv -f -- "$part" "$path"; } 2>&1) || {
        rm -f -- "$part"
        refuse_failed "writing $path" "$errors"
    }
    flush "${path%/*}/"
    finish ok
}

# A copy has the owner, mode, ACL and label of the original.
stage_replacement() {
    { [ -e "$path.quorate-$run" ] || cp -a -- "$path" "$path.quorate-$run"; } &&
        cp -a -- "$path" "$part" && mode=$(stat -c %a -- "$path") && chmod u+w -- "$part" &&
        { printf '%s\n' "$pem" && sed "/-----BEGIN .*$kind-----/,/-----END .*$kind-----/d" "$path"; } >"$part" &&
        chmod "$mode" -- "$part"
}

stage_new() {
    (umask 022 && mkdir -p -- "${path%/*}/") && printf '%s\n' "$pem" >"$part" && chmod "$mode" -- "$part" &&
        { [ -z "$user" ] || chown -- "$user" "$part"; }
}
pem=$(cat)
