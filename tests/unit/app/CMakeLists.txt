if(TARGET cluster_app)
  cluster_test(unit_app SOURCES *.cpp LINK cluster_app)
endif()
