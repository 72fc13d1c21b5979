# Exits with 0 if a file exists already, and with 4 if it must be sent. Arguments: TARGET DIGEST MODE.
[ ! -L "$1" ] || exit 4
[ ! -d "$1" ] || exit 3
[ -f "$1" ] || exit 4
pin 5 "$1" || exit 5
sum=$(from_file "$pinned" openssl dgst -sha256 -r 2>/dev/null) || sum=$(from_file "$pinned" sha256sum) || exit 5
[ "${sum%% *}" = "$2" ] || exit 4
set_access "$pinned" "$3" || exit 11
