# Helpers for etcdctl and etcdutl.

# Sets $previous to the path that keeps a replaced tool for a rollback.
name_previous() { # PATH
    previous=${1%/*}/.${1##*/}.quorate-previous
}

# Prints nothing if the tool does not run. The etcdctl of 2.x has an option for this instead of a command.
tool_version() ( # PATH
    open_program "$1" || exit
    for request in version --version; do
        run_program 20 ETCDCTL_API=3 -- "$request" 2>/dev/null | sed -n 's/^etcd[cu]tl version:* //p' | grep . && exit
    done
)
