- name: Read the tarball's checksum
  ansible.builtin.stat:
    path: "{{ libcluster_tarball }}"
    checksum_algorithm: sha256
    follow: true
    get_mime: false
  delegate_to: localhost
  become: false
  register: libcluster_archive

- name: Check the variables
  ansible.builtin.assert:
    that: [libcluster_archive.stat.checksum is defined, libcluster_masters | length > 0]
    fail_msg: Set libcluster_tarball to the absolute path of a tarball, and put a host into libcluster_masters.
    quiet: true

- name: Read the machine's state
  ansible.builtin.shell: |
    if [ -e {{ libcluster_stamp }} ]; then cat {{ libcluster_stamp }}; fi
    if [ -e {{ libcluster_directory | quote }}/pki/identity.json ]; then echo joined; fi
    if systemctl is-active --quiet cluster-node; then echo running; fi
  register: libcluster_state
  changed_when: false
  check_mode: false

- name: Install the programs that agents use
  ansible.builtin.apt:
    name: "{{ libcluster_packages }}"
    cache_valid_time: 86400
  when: libcluster_packages | length > 0

- name: Install or upgrade
  ansible.builtin.include_tasks: install.yml
  when: libcluster_archive.stat.checksum not in libcluster_state.stdout_lines

- name: Create or join the cluster
  ansible.builtin.include_tasks: join.yml
  when: not ansible_check_mode
