cluster_test(unit_wire SOURCES *.cpp LINK cluster::master_replica cluster::wire cluster::schema)
