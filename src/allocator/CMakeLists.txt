cluster_layer(allocator LINK cluster_base_core)
