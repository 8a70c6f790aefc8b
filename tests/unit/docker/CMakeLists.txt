# The conversions of Docker's API: src/adapters/docker.
if(TARGET cluster_docker)
  cluster_test(unit_docker SOURCES *.cpp LINK cluster::docker)
endif()
