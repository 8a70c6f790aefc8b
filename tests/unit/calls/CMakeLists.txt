cluster_test(unit_calls SOURCES *.cpp LINK cluster::node_core cluster::testing TIMEOUT 300)
