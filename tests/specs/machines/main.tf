# Lab hosts as machines: creating one switches it on, and the state says which ones still exist.

variable "generation" { type = number }
variable "power" { type = string }

resource "terraform_data" "machine" {
  for_each         = { m1 = 1, m2 = 2, m3 = 3 }
  triggers_replace = var.generation
  input            = "10.77.0.1${each.value + 3 * var.generation}"

  provisioner "local-exec" {
    command = "'${var.power}' h${each.value + 3 * var.generation}"
  }

  lifecycle {
    create_before_destroy = true
  }
}

module "etcd" {
  source   = "./module"
  spec_dir = "${path.root}/etcd"
  members  = { for name, machine in terraform_data.machine : name => machine.output }
}
