# Prints the IPv4 addresses of the container whose etcd has its data in one of the host's directories. Arguments: DATA...
for data in "$@"; do
    for pid in $(container_pids); do
        has_data_dir "$pid" "$data" || continue
        awk '/\/32 host LOCAL/ && last !~ /^127[.]/ { print "\naddress " last } { last = $2 }' "/proc/$pid/net/fib_trie"
    done
done
