# Reports which side of a move has the current data of the stopped member.
main() {
    lock_move
    if was_written "$from" && was_written "$to"; then
        refuse busy "etcd has run in both $from and $to, so replace the member"
    fi
    if was_written "$to" || ! has_data "$from"; then emit side target; else emit side source; fi
    finish ok
}
