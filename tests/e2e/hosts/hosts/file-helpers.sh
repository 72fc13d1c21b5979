#!/usr/bin/env bash
# The helpers of the scripts for hosts, as root, in a directory of another account and under each shell. Needs no lab.
# suite: default
. "$(dirname "$0")/../../../prelude.sh"

other=4100
cat "$REPO"/src/host/{paths,files,programs}.sh "$REPO/src/runtime/scripts/lib-patch.sh" >"$WORK/helpers"
chmod 755 "$WORK"
home=$WORK/home secret=$WORK/secret

# helpers CODE: runs shell code that can use the helpers, $home and $secret.
helpers() { env "PATH=$tools" "home=$home" "secret=$secret" "${shell[@]}" -c "set -uf; umask 077; . '$WORK/helpers'; $1"; }
as_other() { setpriv --reuid=$other --regid=$other --clear-groups -- "$@"; }
access() { stat -c '%u %a' "$1"; }

# The other account owns $home. Only root can enter $secret.
reset() {
  rm -rf "$home" "$secret" "$WORK/disk" "${WORK:?}/bin"
  install -d -o $other -g $other "$home" "$WORK/disk"
  install -d -m 700 "$secret"
  echo untouched >"$secret/file"
  secret_before=$(describe_secret)
}
describe_secret() { find "$secret" -printf '%p %U %m %s %T@\n' | sort; }
assert_secret_untouched() { assert_eq "$(describe_secret)" "$secret_before" "root's files after $1"; }

planted_links_are_not_followed() {
  reset
  as_other ln -s "$secret/file" "$home/file-link"
  as_other ln -s "$secret" "$home/link"
  local code
  # shellcheck disable=SC2016 # the helpers' shell expands these
  for code in 'write_file "$home/link/file" 600 echo new' 'remove_tree "$home/link/file"' 'make_dir "$home/link/new"' \
    'set_access "$home/link" 777=4100' 'from_file "$home/file-link" cat' 'append_to_file "$home/file-link" echo new' \
    'copy_file "$home/file-link" "$home/copy"' 'copy_tree "$home/link" "$home/copy"' 'rename_path "$home/link/file" "$home/copy"'; do
    run_expect 1 helpers "$code"
    assert_contains "$ERR" "chown -h root $home/"
    assert_empty "$OUT" "the output of $code"
    assert_no_file "$home/copy"
    assert_secret_untouched "$code"
  done
  run_expect 0 helpers "stage_file $home/link 640 echo new && rename_path $home/link $home/file-link"
  assert_eq "$(cat "$home/file-link") $(access "$home/file-link")" "new 0 640"
  assert_secret_untouched "a write to the name of a link"
}

ordinary_links_work() {
  reset
  as_other ln -s ../disk "$home/data"
  ln -s "$secret" "$home/roots"
  as_other ln -s /etc/passwd "$home/public"
  run_expect 0 helpers "write_file $home/data/marker 600 echo one && from_file $home/data/marker cat && from_file $home/roots/file cat"
  assert_eq "$OUT $(access "$WORK/disk/marker")" $'one\nuntouched 0 600'
  run_expect 0 helpers "from_file $home/public head -c 5"
  assert_eq "$OUT" root:
}

copies_keep_each_owner() {
  reset
  as_other sh -c "cd $home && mkdir -p data/member/snap && echo db >data/member/snap/db && chmod 640 data/member/snap/db && ln -s x data/l"
  install -D -m 600 "$secret/file" "$home/data/member/roots/.file"
  touch -d @1000000000 "$home/data/member"
  run_expect 0 helpers "copy_tree $home/data $home/copy && stage_file $home/like $home/data/member/snap/db echo new"
  assert_eq "$(find "$home/copy" -printf '%P %U %m %y\n' | sort)" "$(find "$home/data" -printf '%P %U %m %y\n' | sort)" "the copy"
  assert_eq "$(stat -c %Y "$home/copy/member")" 1000000000 "the time of a copied directory"
  diff -r --no-dereference "$home/data" "$home/copy" || fail "the copy has other content"
  assert_eq "$(cat "$home/like") $(access "$home/like")" "new $other 640"
}

large_files_are_patched_whole() {
  reset
  as_other sh -c "cd $home && truncate -s 17M db && cp db copy && echo more >>db"
  run_expect 0 helpers "pin 5 $home/db && from=\$pinned && pin 6 $home/copy && patch_file \$from \$pinned"
  cmp "$home/db" "$home/copy" || fail "the patched copy differs"
}

# runs_as FILE [OPENER]: prints the user ID that the file runs as.
runs_as() { helpers "${2:-open_program} $1 && run_program 10 -- -u"; }

programs_get_no_more_than_their_owner_has() {
  reset
  install -D /usr/bin/id "$WORK/bin/id"
  assert_eq "$(runs_as "$WORK/bin/id")" 0 "root's own program"
  assert_eq "$(runs_as "$WORK/bin/id" open_unprivileged)" 65533 "the program of an image"
  install /usr/bin/id "$home/id"
  assert_eq "$(runs_as "$home/id")" $other "root's program in another account's directory"
  assert_eq "$(runs_as "$home/id" open_staged_tool)" 65533 "a tool there, which gets the data"
  chown $other "$home/id"
  run_expect 1 runs_as "$home/id" open_staged_tool
  as_other ln -s "$WORK/bin/id" "$home/link"
  assert_eq "$(runs_as "$home/link")" $other "another account's link"
  install -o $other /usr/bin/id "$secret/id"
  assert_eq "$(runs_as "$secret/id")" $other "another account's program in root's directory"
  chmod 777 "$WORK/bin"
  assert_eq "$(runs_as "$WORK/bin/id")" 65533 "a directory that is open to everyone"
  chmod 775 "$WORK/bin" && chgrp $other "$WORK/bin"
  assert_eq "$(runs_as "$WORK/bin/id")" 65533 "a directory that is open to a group"
}

# The directory becomes a link at the worst moment: after the links were resolved, and after it was opened.
races_are_lost_by_the_other_account() {
  local swap="mv $home/data $home/away && ln -s $secret $home/data && chown -h $other $home/data"
  reset
  as_other mkdir "$home/data"
  run_expect 1 helpers "resolve_links $home/data && $swap && pin_resolved 5 \"\$resolved_path\""
  assert_contains "$ERR" "was replaced while it was opened"
  reset
  as_other mkdir "$home/data"
  run_expect 0 helpers "pin_entry 5 $home/data/file && $swap && write_file \"\$pinned\" 600 echo new"
  assert_eq "$(cat "$home/away/file")" new
  assert_secret_untouched "a race"
}

mkdir "$WORK/busybox"
shells=(dash bash busybox)
for applet in cat chmod chown cp dd grep id ln ls mkdir mv readlink rm rmdir sleep stat sync touch; do
  ln -s "$(command -v busybox)" "$WORK/busybox/$applet"
done
for name in "${shells[@]}"; do
  log "$name"
  shell=("$name") tools=$PATH
  [[ $name != busybox ]] || shell=(busybox sh) tools=$WORK/busybox:$PATH
  planted_links_are_not_followed
  ordinary_links_work
  copies_keep_each_owner
  large_files_are_patched_whole
  programs_get_no_more_than_their_owner_has
  races_are_lost_by_the_other_account
done
