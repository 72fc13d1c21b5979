# Ends the script that stands in for a program from a host. Its arguments start that program in a sandbox.
# shellcheck disable=SC2013 # each line is one word
for name in $(awk 'BEGIN { for (name in ENVIRON) if (name ~ /^[A-Za-z_][A-Za-z0-9_]*$/ && name !~ /^(ETCDCTL_|PATH$)/) print name }'); do
    unset "$name"
done
exec "$@"
