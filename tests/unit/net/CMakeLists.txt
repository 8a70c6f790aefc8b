cluster_test(unit_net SOURCES *.cpp ${PROJECT_SOURCE_DIR}/tests/fuzz/frame_fuzz.cpp
             LINK cluster::net_web)
