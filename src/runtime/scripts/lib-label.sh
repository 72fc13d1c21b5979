# SELinux labels. Most hosts have none, and these functions then do nothing.

has_selinux() { [ -e /sys/fs/selinux/enforce ]; }

# Sets $label to the type in the label of a file, following links.
read_label() { # PATH
    label=$(stat -L -c %C -- "$1" 2>/dev/null | cut -s -d : -f 3)
    [ -n "$label" ]
}

# Adds a rule for the label that a path has, so that a relabeling of the host keeps it. Fails without semanage.
keep_label() { # PATH
    has_selinux && read_label "$1" || return 0
    [ "$(matchpathcon -n "$1" 2>/dev/null | cut -d : -f 3)" != "$label" ] || return 0
    pattern=$(printf '%s' "$1" | sed 's/[][\\.*+?^$(){}|]/\\&/g; s/ /\\s/g')
    [ ! -d "$1" ] || pattern="$pattern(/.*)?"
    semanage fcontext -a -t "$label" "$pattern" || semanage fcontext -m -t "$label" "$pattern"
} >/dev/null 2>&1
