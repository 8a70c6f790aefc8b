cluster_test(unit_operator SOURCES *.cpp LINK cluster::operator cluster::dns)
