# Runs Quorate after the new machines exist, and before the old ones are destroyed. See docs/how-to/terraform.md.

terraform {
  required_version = ">= 1.4"
}

variable "spec_dir" {
  description = "The directory of the spec, which must declare a variable \"members\"."
  type        = string
}

variable "members" {
  description = "The address of each member, by its name. Take the addresses from the machines' attributes."
  type        = map(string)
}

variable "triggers" {
  description = "Further values whose change runs Quorate, such as the machines' IDs."
  type        = any
  default     = null
}

locals {
  # The file lets `quorate status` and the other commands work without Terraform.
  write_members = "printf '%s\\n' \"$MEMBERS\" >members.auto.hclvars.json"
  environment   = { MEMBERS = jsonencode({ members = var.members }) }
  spec_digests  = [for name in fileset(var.spec_dir, "*.{hcl,hclvars,pem}") : filesha256("${var.spec_dir}/${name}")]
}

# Runs only once, so Terraform's state remembers that the cluster exists even if Quorate's is lost.
resource "terraform_data" "created" {
  provisioner "local-exec" {
    working_dir = var.spec_dir
    environment = local.environment
    command     = "${local.write_members} && quorate apply -auto-approve"
  }
}

resource "terraform_data" "applied" {
  depends_on       = [terraform_data.created]
  input            = var.members
  triggers_replace = [var.members, var.triggers, local.spec_digests]

  # A run that pauses exits with 0 although the old members still vote. The plan then fails, which keeps their machines.
  provisioner "local-exec" {
    working_dir = var.spec_dir
    environment = local.environment
    command     = "${local.write_members} && quorate apply -auto-approve -no-create && quorate plan -detailed-exitcode"
  }

  # Terraform passes this on to the machines.
  lifecycle {
    create_before_destroy = true
  }
}

output "members" {
  description = "The members' addresses, once the cluster runs on exactly these."
  value       = terraform_data.applied.output
}
