# SELinux labels. Most hosts have none, and these functions then do nothing.

has_selinux() { [ -e /sys/fs/selinux/enforce ]; }

# Sets $label to the type in the label of a file, following links.
read_label() { # PATH
    label=$(stat -L -c %C -- "$1" 2>/dev/null | cut -s -d : -f 3)
    [ -n "$label" ]
}

# Gives files and trees the type of MODEL.
label_like() { # MODEL PATH...
    has_selinux && read_label "$1" || return 0
    shift
    chcon -R -t "$label" -- "$@"
}

# systemd chooses a member's domain by the label of the file that its link points to. Prints that file if a relabeling would
# change its label.
label_link() { # OLD-LINK NEW-LINK
    has_selinux || return 0
    chcon -h -- "$(stat -c %C -- "$1")" "$2" 2>/dev/null
    linked=$(readlink -f -- "$2")
    label_like "$1" "$linked" || return
    keep_label "$linked" || printf '%s' "$linked"
}

# Adds a rule for the label that a path has, so that a relabeling of the host keeps it. Fails without semanage.
keep_label() { # PATH
    has_selinux && read_label "$1" || return 0
    PATH=$PATH:/usr/sbin
    [ "$(matchpathcon -n "$1" 2>/dev/null | cut -d : -f 3)" != "$label" ] || return 0
    # shellcheck disable=SC2016 # characters of a regular expression
    pattern=$(printf '%s' "$1" | sed 's/[][\\.*+?^$(){}|]/\\&/g; s/ /\\s/g')
    [ ! -d "$1" ] || pattern="$pattern(/.*)?"
    with_timeout 200 semanage fcontext -a -t "$label" "$pattern" || with_timeout 60 semanage fcontext -m -t "$label" "$pattern"
} >/dev/null 2>&1
