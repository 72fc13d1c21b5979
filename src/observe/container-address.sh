# Prints the IPv4 addresses of the container whose etcd has its data in the host's directory. Argument: DATA.
for pid in $(container_pids); do
    has_data_dir "$pid" "$1" || continue
    awk '/\/32 host LOCAL/ && last !~ /^127[.]/ { print "\naddress " last } { last = $2 }' "/proc/$pid/net/fib_trie"
done
