cluster_test(unit_base SOURCES *.cpp LINK cluster::base cluster::base_spawn)
