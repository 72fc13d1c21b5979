# The outputs that cluster.hcl reads. With real machines, the value is something like
# { for name, host in aws_instance.etcd : name => host.private_ip }.

output "etcd_hosts" {
  value = { for number in [1, 2, 3] : "m${number}" => cidrhost("10.0.0.0/24", 10 + number) }
}

output "ssh_user" {
  value = "deploy"
}
