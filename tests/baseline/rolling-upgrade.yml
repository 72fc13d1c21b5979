# The same upgrade as rolling-upgrade.sh, as an Ansible playbook: back up, copy the binary, then restart one member at a time with
# the leader last. tests/bench/rolling-upgrade.sh runs it with pipelining and persistent connections, and without fact gathering.
# Variables: new_binary and backup_file on the controller; binary and unit on the hosts.
- name: Prepare
  hosts: all
  gather_facts: false
  tasks:
    - name: Take a snapshot
      ansible.builtin.command: "{{ binary | dirname }}/etcdctl snapshot save /tmp/snapshot"
      environment:
        ETCDCTL_API: "3"
      run_once: true
    - name: Fetch the snapshot
      ansible.builtin.fetch:
        src: /tmp/snapshot
        dest: "{{ backup_file }}"
        flat: true
      run_once: true
    - name: Copy the new binary
      ansible.builtin.copy:
        src: "{{ new_binary }}"
        dest: "{{ binary }}"
        mode: "0755"
    - name: Read the metrics
      ansible.builtin.uri:
        url: http://127.0.0.1:2379/metrics
        return_content: true
      register: metrics
    - name: Group by role
      ansible.builtin.group_by:
        key: "{{ 'leader' if 'etcd_server_is_leader 1' in metrics.content else 'followers' }}"

- name: Restart
  hosts: followers:leader
  gather_facts: false
  serial: 1
  tasks:
    - name: Restart the member
      ansible.builtin.systemd:
        name: "{{ unit }}"
        state: restarted
    - name: Wait until it is healthy
      ansible.builtin.uri:
        url: http://127.0.0.1:2379/health
      register: health
      until: health.status == 200
      retries: 60
      delay: 1
