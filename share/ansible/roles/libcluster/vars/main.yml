libcluster_program: /usr/local/bin/cluster
libcluster_kind: "{{ 'master' if inventory_hostname in libcluster_masters else 'agent' }}"
# This file has the checksum of the last tarball whose installation and restart have succeeded.
libcluster_stamp: /usr/local/share/libcluster/installed-tarball
