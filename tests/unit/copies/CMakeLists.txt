cluster_test(unit_copies SOURCES *.cpp LINK cluster::node_ca TIMEOUT 300)
if(TARGET cluster_supervisor)
  add_dependencies(unit_copies cluster_supervisor)
endif()
