cluster_test(unit_backups SOURCES *.cpp LINK cluster::backups)
