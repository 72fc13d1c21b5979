# SELinux labels. Most hosts have none, and these functions then do nothing.

has_selinux() { [ -e /sys/fs/selinux/enforce ]; }

# Sets $label to the type in the label of a file, following links.
read_label() { # PATH
    label=$(stat -L -c %C -- "$1" 2>/dev/null | cut -s -d : -f 3)
    [ -n "$label" ]
}

# Gives a file the type of MODEL.
label_like() { # MODEL PATH
    has_selinux && read_label "$1" || return 0
    set_label "$label" "$2"
}

# check-scripts: it is pinned
set_label() ( # TYPE PATH
    pin 7 "$2" && chcon -t "$1" -- "$pinned"
)

# systemd chooses a member's domain by the label of the file that its link points to. Prints that file if a relabeling would
# change its label.
label_link() { # OLD-LINK NEW-LINK
    has_selinux || return 0
    # check-scripts: it is pinned
    (pin_entry 7 "$2" && chcon -h -- "$(stat -c %C -- "$1")" "$pinned") 2>/dev/null
    resolve_links "$2" || return
    linked=$resolved_path
    label_like "$1" "$linked" || return
    # A relabeling has turned the old binary into a library, which would not start again.
    [ "$label" != lib_t ] || set_label bin_t "$linked" || return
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
    complaint=$(set_rule -a 2>&1) && return 0
    # A policy may treat one directory as another, as Debian's does /usr/local/lib. semanage then names the pattern to use.
    equivalent=$(printf '%s' "$complaint" | sed -n "s/.*Try adding '\(.*\)' instead.*/\1/p")
    if [ -n "$equivalent" ]; then
        pattern=$equivalent
        set_rule -a && return 0
    fi
    set_rule -m
} >/dev/null 2>&1

set_rule() { with_timeout 200 env LC_ALL=C semanage fcontext "$1" -t "$label" "$pattern"; }
