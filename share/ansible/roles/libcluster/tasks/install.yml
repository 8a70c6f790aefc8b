- name: Make sure that a restart keeps the quorum
  ansible.builtin.import_tasks: masters_up.yml

- name: Unpack the tarball
  ansible.builtin.unarchive:
    src: "{{ libcluster_archive.stat.path }}"
    dest: /usr/local
    extra_opts: [--strip-components=1, --no-same-owner, --no-overwrite-dir]

- name: Restart the node, whose tasks keep running
  ansible.builtin.command: systemctl restart cluster-node
  when: "'running' in libcluster_state.stdout_lines"

- name: Wait until this master is back
  ansible.builtin.import_tasks: masters_up.yml

- name: Record the installation
  ansible.builtin.shell: echo {{ libcluster_archive.stat.checksum }} >{{ libcluster_stamp }}
