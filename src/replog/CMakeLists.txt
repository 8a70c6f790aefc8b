add_subdirectory(forming)
# cluster::net comes along at link time only: it implements `Runtime::threads()`. No file here includes it.
cluster_layer(replog LINK cluster_runtime cluster_wire_core cluster_base_compression cluster_base_sha256 cluster_net
              PRIVATE cluster_schema NEEDS lmdb ALSO src/formats/log_directory)
