cluster_layer(json COLD LINK cluster_base NEEDS json)
