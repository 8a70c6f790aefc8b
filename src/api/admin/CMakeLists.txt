cluster_layer(admin LINK cluster_runtime cluster_wire)
