cluster_test(unit_documents SOURCES *.cpp LINK cluster::planner)
