#!/bin/sh
# Runs a command in the network of this clone, with its ETCDCTL_* variables. The default is a shell.
dir=$(cd -P -- "${0%/*}" && pwd) || exit
read -r pid <"$dir/pid"
# After a reboot the pid may belong to another process.
if ! grep -qzxF -e "$dir" "/proc/$pid/cmdline" 2>/dev/null; then
    echo "The clone is no longer running. To remove its files, run $dir/remove" >&2
    exit 1
fi
unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY ETCDCTL_USER ETCDCTL_PASSWORD ETCDCTL_DISCOVERY_SRV
unset HTTP_PROXY HTTPS_PROXY ALL_PROXY http_proxy https_proxy all_proxy
while IFS= read -r variable; do
    export "${variable?}"
done <"$dir/variables"
export PATH="$PATH:$dir/bin"
[ "$#" -gt 0 ] || set -- "${SHELL:-sh}"
[ "$(readlink "/proc/$pid/ns/user")" = "$(readlink /proc/self/ns/user)" ] || exec nsenter -t "$pid" -n -U --preserve-credentials -- "$@"
exec nsenter -t "$pid" -n -- "$@"
