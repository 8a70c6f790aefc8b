# An unreachable master fails this task, so that a reinstalled machine never creates a second cluster.
- name: Find the masters that have joined
  ansible.builtin.stat:
    path: "{{ hostvars[item].libcluster_directory | default(libcluster_directory) }}/pki/identity.json"
    get_mime: false
  delegate_to: "{{ item }}"
  loop: "{{ libcluster_masters }}"
  register: libcluster_found

- name: Choose one of them
  ansible.builtin.set_fact:
    libcluster_issuer: "{{ libcluster_found.results | selectattr('stat.exists') | map(attribute='item') | first | default('') }}"

- name: Check that an agent has a cluster to join
  ansible.builtin.assert:
    that: libcluster_kind == 'master' or libcluster_issuer != ''
    fail_msg: No master is set up. Run the role on the masters first.
    quiet: true

- name: Create a token for one use
  ansible.builtin.command: >-
    {{ libcluster_program }} join-tokens create {{ libcluster_kind }} --uses 1 --for 10m
    --dir {{ hostvars[libcluster_issuer].libcluster_directory | default(libcluster_directory) | quote }}
  delegate_to: "{{ libcluster_issuer or inventory_hostname }}"
  when: libcluster_issuer != ''
  register: libcluster_token
  no_log: true
