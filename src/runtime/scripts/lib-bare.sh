# The files of a bare container. FILE.state has a line with the containers that FILE stands for, and one with a saved restart policy.

write_bare_file() { # PATH TEXT
    must "creating ${1%/*}" make_dir "${1%/*}"
    must "writing $1" write_file "$1" 600 printf %s "$2"
}
