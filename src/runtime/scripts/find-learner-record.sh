# Reports whether a database may list a member as a learner. A free page or a value can have the same text. Arguments: DATA
main() {
    file=$1/member/snap/db
    from_file "$file" true 2>/dev/null || emit record unknown
    # Without the line breaks, grep would hold a large part of the file in memory.
    if from_file "$file" tr -s '\000' '\n' 2>/dev/null | LC_ALL=C grep -aqF '"isLearner":true'; then emit record found; fi
    finish ok
}
