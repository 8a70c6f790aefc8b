cluster_test(unit_functions SOURCES *.cpp LINK cluster::functions cluster::node_core cluster::testing TIMEOUT 300)
