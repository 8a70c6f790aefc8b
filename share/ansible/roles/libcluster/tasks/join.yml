- name: Get a join token
  when: "'joined' not in libcluster_state.stdout_lines"
  ansible.builtin.include_tasks: token.yml

# Both commands wait until the node serves, and change nothing on a machine that is set up.
- name: Run `cluster create` or `cluster join`
  vars:
    token: "{{ libcluster_token.stdout | default('') }}"
    joins: "{{ token | length > 0 or 'joined' in libcluster_state.stdout_lines }}"
    words: "{{ ['join', '--as', libcluster_kind] + (['-'] if token else []) if joins | bool else ['create'] }}"
    options: "{{ libcluster_options + ([] if libcluster_options | select('match', '--timeout(=|$)') | list else ['--timeout=2m']) }}"
  ansible.builtin.command:
    argv: "{{ [libcluster_program] + words + ['--json', '--dir', libcluster_directory] + options }}"
    stdin: "{{ token }}"
  register: libcluster_joined
  changed_when: libcluster_joined.rc == 0 and (libcluster_joined.stdout | from_json).changed
  failed_when: false
  no_log: true  # Its input and output have tokens.

- name: Report a failure
  ansible.builtin.fail:
    msg: "{{ libcluster_joined.stderr | default('') or libcluster_joined.msg }}"
  when: libcluster_joined.rc | default(1) != 0
