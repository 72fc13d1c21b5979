# Becomes a program that sees only this machine's programs and libraries, and the paths that it is given.
# Arguments: [ro PATH | rw PATH]... -- PROGRAM ARGUMENT...
#
# It runs as root in a mount namespace of its own, below the first process of a PID namespace.
set -eu
# The new root hides a directory while it is being filled, and nothing is needed from this one.
root=/sys
mount -n -t tmpfs -o mode=755 sandbox "$root"

share() { # MODE PATH
    if [ -d "$2" ]; then
        mkdir -p -- "$root$2"
    elif [ ! -e "$root$2" ]; then
        mkdir -p -- "$root${2%/*}"
        : >"$root$2"
    fi
    mount -n --bind -- "$2" "$root$2"
    [ "$1" = rw ] || mount -n -o remount,bind,ro -- "$root$2"
}

mkdir -p "$root/dev" "$root/etc" "$root/proc" "$root/tmp" "$root/usr" "$root/var/tmp" "$root$PWD"
for path in /usr/bin /usr/sbin /usr/lib /usr/lib64 /bin /sbin /lib /lib64 /etc/alternatives /etc/ld.so.cache; do
    if [ -L "$path" ]; then
        cp -P -- "$path" "$root$path"
    elif [ -e "$path" ]; then
        share ro "$path"
    fi
done
for path in /dev/null /dev/zero /dev/urandom; do
    share ro "$path"
done
ln -s /proc/self/fd "$root/dev/fd"
echo '127.0.0.1 localhost' >"$root/etc/hosts"
echo 'hosts: files' >"$root/etc/nsswitch.conf"
echo 'root:x:0:0::/:/bin/sh' >"$root/etc/passwd"
echo 'root:x:0:' >"$root/etc/group"
# It is read-only, because root needs no capability to write to /proc/sys.
mount -n -t proc -o ro,nosuid,nodev,noexec proc "$root/proc"

while [ "$1" != -- ]; do
    share "$1" "$2"
    shift 2
done
shift

# Without capabilities the program cannot leave its root directory, and the kernel gives it no user namespace there.
# It keeps the one that root needs for shared paths that belong to another account.
exec unshare --root="$root" --wd="$PWD" setpriv --no-new-privs --inh-caps=-all --bounding-set=-all,+dac_override -- "$@"
