#!/bin/bash
# Stands in for invoke-rc.d in package scripts while tools/setup runs apt-get: see ../servers.sh.
for argument in "$@"; do
  [ -e "${CLUSTER_SETUP_ROOT:-}/etc/systemd/system/$argument.service.d/libcluster-setup.conf" ] && exit 0
done
exec "${CLUSTER_SETUP_ROOT:-}/usr/sbin/invoke-rc.d" "$@"
