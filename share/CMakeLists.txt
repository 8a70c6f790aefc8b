# Files for Ansible and cloud-init (docs/operations/provisioning.md),
# dashboards and alert rules (docs/reference/metrics.md), the configuration of HAProxy (docs/applications/discovery.md), and an AppArmor
# profile (docs/operations/systemd.md). Files with tests of rules are not installed.
install(DIRECTORY ansible apparmor cloud-init grafana haproxy prometheus DESTINATION ${CMAKE_INSTALL_DATADIR}/libcluster
  COMPONENT program PATTERN "*_test.yml" EXCLUDE)
install(DIRECTORY ansible apparmor cloud-init grafana haproxy prometheus DESTINATION share/libcluster
  COMPONENT tools EXCLUDE_FROM_ALL PATTERN "*_test.yml" EXCLUDE)

# Masters find the providers of node pools (docs/operations/pools.md) relative to the program, also in a build directory.
install(PROGRAMS providers/ec2 DESTINATION share/libcluster/providers COMPONENT program)
install(PROGRAMS providers/ec2 DESTINATION share/libcluster/providers COMPONENT tools EXCLUDE_FROM_ALL)
configure_file(providers/ec2 ${PROJECT_BINARY_DIR}/apps/share/libcluster/providers/ec2 COPYONLY)
