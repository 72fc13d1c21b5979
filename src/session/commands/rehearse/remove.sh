#!/bin/sh
# Stops this clone and removes its files.
dir=$(cd -P -- "${0%/*}" && pwd) || exit
# A copy of this script must not remove another directory.
read -r pid <"$dir/pid" && rm -- "$dir/keep" || exit
while grep -qzxF -e "$dir" "/proc/$pid/cmdline" 2>/dev/null; do sleep 0.2; done
rm -rf -- "$dir" 2>/dev/null || rm -rf -- "$dir"
