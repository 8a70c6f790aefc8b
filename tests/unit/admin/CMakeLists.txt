cluster_test(unit_admin SOURCES *.cpp LINK cluster::admin cluster::net cluster_sim)
