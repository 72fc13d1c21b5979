# Copies etcd's programs from an image to a temporary directory, and runs etcd for its version. Arguments: ENGINE IMAGE STORE ARCH.
main() {
    pull_or_refuse "$1" "$2"
    copy_programs "$2" "$3" etcd etcdctl etcdutl
    emit dir "$work_dir"
    for program in etcd etcdctl etcdutl; do
        [ ! -f "$work/$program" ] || emit program "$program"
    done
    open_unprivileged "$work_dir/etcd" || refuse failed "cannot open $work_dir/etcd"
    output=$(run_program 20 ${4:+"ETCD_UNSUPPORTED_ARCH=$4"} -- --version 2>&1)
    emit code "$?"
    emit ran-as "${program_account:-$(id -un)}"
    printf '%s\n' "$output" | head -n 10 | emit_lines said
    finish ok
}
