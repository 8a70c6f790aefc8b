# Debian's static library, so that neither the programs nor libmesos.so need it installed.
find_path(CLUSTER_ZOOKEEPER_INCLUDE zookeeper/zookeeper.h)
find_library(CLUSTER_ZOOKEEPER_LIBRARY libzookeeper_mt.a)
cluster_layer(zookeeper COLD LINK cluster::base Threads::Threads NEEDS json)
if(CLUSTER_ZOOKEEPER_INCLUDE AND CLUSTER_ZOOKEEPER_LIBRARY)
  target_compile_definitions(cluster_zookeeper PRIVATE CLUSTER_HAS_ZOOKEEPER THREADED)
  # An installed libcluster_zookeeper.a names the library, which clusterConfig.cmake does not find.
  target_link_libraries(cluster_zookeeper PRIVATE $<BUILD_INTERFACE:${CLUSTER_ZOOKEEPER_LIBRARY}>
                        $<INSTALL_INTERFACE:zookeeper_mt>)
endif()
