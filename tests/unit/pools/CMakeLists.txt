cluster_test(unit_pools SOURCES *.cpp LINK cluster::pool_sim)
