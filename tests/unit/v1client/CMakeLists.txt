if(TARGET cluster_v1client)
  cluster_test(unit_v1client SOURCES *.cpp LINK cluster::v1client cluster::http)
  cluster_test_paths(unit_v1client
    "CLUSTER_TEST_MASTER=${PROJECT_SOURCE_DIR}/tests/jni/mesos_master.py")
endif()
