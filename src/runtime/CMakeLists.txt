cluster_layer(runtime LINK cluster_base_core)
