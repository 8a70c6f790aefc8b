cluster_layer(model LINK cluster_base NEEDS json)
