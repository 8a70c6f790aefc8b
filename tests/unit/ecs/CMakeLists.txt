# The ECS API without a server: src/adapters/ecs.
if(TARGET cluster_ecs)
  cluster_test(unit_ecs SOURCES *.cpp LINK cluster::ecs)
endif()
