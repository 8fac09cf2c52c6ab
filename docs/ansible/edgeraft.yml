# Installs edgeraft on all hosts, and makes them one cluster. See docs/start/provisioning.md.
- hosts: all
  become: true
  gather_facts: false
  any_errors_fatal: true  # a host that is off may be the one with the cluster
  vars:
    first: "{{ groups.edgeraft_members | default(ansible_play_hosts) | first }}"
  tasks:
    - name: Copy the package
      ansible.builtin.copy: {src: "{{ deb }}", dest: /var/cache/edgeraft.deb, mode: "0644"}

    - name: Install the package
      ansible.builtin.apt: {deb: /var/cache/edgeraft.deb}

    - name: Ask the agent for its state
      ansible.builtin.command: edgeraft status --json
      register: status
      until: status.rc < 2 and (status.stdout | from_json).node.state != "starting"
      failed_when: status.rc > 1
      changed_when: false

    - name: Tell members from new devices
      ansible.builtin.group_by:
        key: "edgeraft_{{ 'members' if (status.stdout | from_json).node.state == 'member' else 'new' }}"
      changed_when: false

    - name: Refuse to create a cluster under --limit
      ansible.builtin.assert: {that: groups.edgeraft_members is defined or ansible_limit is undefined}

    - name: Create the cluster
      ansible.builtin.command: edgeraft init
      when: groups.edgeraft_members is undefined and inventory_hostname == first

    - name: Let new devices join
      ansible.builtin.command: edgeraft invite
      when: groups.edgeraft_new is defined and inventory_hostname == first
      register: invitation
      no_log: true

    - name: Join
      ansible.builtin.command:
        cmd: edgeraft join --wait 2m
        stdin: "{{ hostvars[first].invitation.stdout }}"
      when: "'edgeraft_new' in group_names"
      no_log: true  # if it fails, type on the device: sudo edgeraft why

    - name: Name the device
      ansible.builtin.command: edgeraft members rename --json {{ inventory_hostname | quote }}
      register: rename
      changed_when: "'\"unchanged\":true' not in rename.stdout"

    - name: Wait until the cluster is healthy
      ansible.builtin.command: edgeraft status --wait 2m
      changed_when: false
