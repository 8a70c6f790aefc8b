# Dashboards and alert rules (docs/metrics.md), the configuration of HAProxy (docs/discovery.md), and an AppArmor
# profile (docs/systemd.md). Files with tests of rules are not installed.
install(DIRECTORY apparmor grafana haproxy prometheus DESTINATION ${CMAKE_INSTALL_DATADIR}/libcluster
  COMPONENT program PATTERN "*_test.yml" EXCLUDE)
install(DIRECTORY apparmor grafana haproxy prometheus DESTINATION share/libcluster
  COMPONENT tools EXCLUDE_FROM_ALL PATTERN "*_test.yml" EXCLUDE)
