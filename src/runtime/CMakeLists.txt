add_subdirectory(framing)
add_subdirectory(net)
add_subdirectory(http)
cluster_layer(runtime LINK cluster_base_core)
