# Files for Ansible and cloud-init (docs/provisioning.md),
# dashboards and alert rules (docs/metrics.md), the configuration of HAProxy (docs/discovery.md), and an AppArmor
# profile (docs/systemd.md). Files with tests of rules are not installed.
install(DIRECTORY ansible apparmor cloud-init grafana haproxy prometheus DESTINATION ${CMAKE_INSTALL_DATADIR}/libcluster
  COMPONENT program PATTERN "*_test.yml" EXCLUDE)
install(DIRECTORY ansible apparmor cloud-init grafana haproxy prometheus DESTINATION share/libcluster
  COMPONENT tools EXCLUDE_FROM_ALL PATTERN "*_test.yml" EXCLUDE)
