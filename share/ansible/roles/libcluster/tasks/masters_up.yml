- name: Wait until all masters are up
  ansible.builtin.command: "{{ libcluster_program }} members list --json --dir {{ libcluster_directory | quote }}"
  register: libcluster_members
  until: >-
    libcluster_members.rc == 0 and
    libcluster_members.stdout | from_json | rejectattr('state', 'in', ['leads', 'up']) | list | length == 0
  retries: 30
  delay: 2
  changed_when: false
  check_mode: false
  when: libcluster_kind == 'master' and 'running' in libcluster_state.stdout_lines
