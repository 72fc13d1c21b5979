# Finds the dpkg or rpm package that owns a file.

# Sets $package (empty if there is none), $package_path (the file as the package lists it), $manager, and $protected
# (yes if the package manager is configured to leave the file alone). A symbolic link is not followed, because a swap
# replaces the link and not its target.
# check-scripts: the paths are only looked up in the package database
find_package() { # PATH
    package='' package_path=$1 manager='' protected=no
    real=$(cd -P -- "${1%/*}/" 2>/dev/null && pwd) || return 0
    real=${real%/}/${1##*/}
    # If /bin links to /usr/bin, a package may list the file under either name.
    short=${real#/usr}
    [ "$(cd -P -- "${short%/*}/" 2>/dev/null && pwd)" = "${real%/*}" ] || short=$real
    find_dpkg_package "$1" "$real" "$short" || find_rpm_package "$1" || :
}

find_dpkg_package() { # PATH PATH PATH
    command -v dpkg-query >/dev/null 2>&1 || return 1
    listed=$(with_timeout 10 dpkg-query -S -- "$@" 2>/dev/null)
    diverter=
    IFS=$nl
    for line in $listed; do
        # dpkg-query treats a path as a pattern, so other files may be listed too.
        case ${line#*: } in "$1" | "$2" | "$3") ;; *) continue ;; esac
        case $line in
            'local diversion from: '*) protected=yes ;;
            'diversion by '*' from: '*)
                diverter=${line#diversion by }
                diverter=${diverter%% *}
                ;;
            *) package=${line%%[:, ]*} package_path=${line#*: } ;;
        esac
    done
    unset IFS
    package=${diverter:-$package}
    manager=dpkg
    [ -n "$package" ]
}

# rpm resolves the directories of a path itself.
find_rpm_package() { # PATH
    command -v rpm >/dev/null 2>&1 || return 1
    listed=$(with_timeout 10 rpm -qf --queryformat '%{NAME}\n' -- "$1" 2>/dev/null) || return 1
    package=${listed%%"$nl"*} manager=rpm
    if grep -hsE '^exclude(pkgs)?[[:space:]]*=' /etc/dnf/dnf.conf /etc/yum.conf | tr '=, \t' '\n' |
        grep -qxF -e "$package" -e "$package*"; then
        protected=yes
    fi
}
