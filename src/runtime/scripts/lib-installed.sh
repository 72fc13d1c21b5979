# Keeps $list, the list of the files that an installation has written. A line is DIGEST|RUN|PATH, with a RUN only if that run
# has kept the host's own file as PATH.quorate-replaced-RUN.

# Call it before NEW-FILE is moved to PATH, so that no kill leaves a file that is not listed.
list_installed() { # NEW-FILE RUN PATH
    [ -n "$list" ] || return 0
    digest "$1"
    make_dir "${list%/*}" && append_to_file "$list" print_line "$digest|$2|$3" && flush "$list"
}
