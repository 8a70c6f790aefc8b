cluster_test(unit_history SOURCES *.cpp LINK cluster::client cluster::agentlib)
