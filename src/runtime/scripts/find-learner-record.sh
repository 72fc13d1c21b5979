# Reports whether a database may list a member as a learner. A free page or a value can have the same text. Arguments: DATA
main() {
    file=$1/member/snap/db
    from_file "$file" true 2>/dev/null || emit record unknown
    if from_file "$file" has_record 2>/dev/null; then emit record found; fi
    finish ok
}

# Lines end at zero bytes, or grep would hold a large part of the file in memory. tr takes ten times as long.
has_record() {
    record='"isLearner":true'
    if echo x | grep -zq x; then
        LC_ALL=C grep -zaqF "$record"
    else
        tr -s '\000' '\n' | LC_ALL=C grep -aqF "$record"
    fi
}
