cluster_test(unit_shards SOURCES *_test.cpp LINK cluster::testing TIMEOUT 300)
