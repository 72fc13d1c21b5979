---
all:
  vars:
    ansible_user: everyone
  hosts:
    bastion:
      ansible_host: 192.0.2.1
    node1: &node
      ansible_host: 10.0.0.1
      ansible_port: 2200
  children:
    etcd:
      vars:
        ansible_user: deploy
        ansible_become: true
      children:
        east:
          hosts:
            node1:
            node2:
              ansible_host: 10.0.0.2
              <<: *node
            "etcd-[08:11].example.org:2222":
          vars:
            ansible_user: !unsafe east
        west:
west:
  hosts: w1
  vars:
    ansible_ssh_private_key_file: "/keys/west"
workers:
  hosts:
    node2:
      ansible_user: null
  vars:
    ansible_user: worker
    ansible_become: "no"
