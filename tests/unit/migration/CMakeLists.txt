cluster_test(unit_migration SOURCES *.cpp LINK cluster::node)
