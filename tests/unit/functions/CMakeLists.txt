cluster_test(unit_functions SOURCES *.cpp LINK cluster::functions cluster::node_ca cluster::testing TIMEOUT 300)
if(TARGET cluster_supervisor)
  add_dependencies(unit_functions cluster_supervisor)
endif()
