cluster_layer(work COLD LINK cluster_registry)
