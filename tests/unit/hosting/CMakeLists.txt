# The host of the optional APIs, and the packages of DC/OS.
if(TARGET cluster_hosting)
  cluster_test(unit_hosting SOURCES *.cpp LINK cluster::dcos cluster::node)
endif()
