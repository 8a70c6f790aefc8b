# Installs, joins and upgrades one machine at a time, the masters first. The first failure ends the run.
#   ansible-playbook -i INVENTORY site.yml -e libcluster_tarball=/path/to/cluster-VERSION-linux-ARCH.tar.gz
- name: Set up libcluster
  hosts: libcluster_masters:libcluster_agents
  serial: 1
  any_errors_fatal: true
  gather_facts: false
  become: true
  roles:
    - libcluster
