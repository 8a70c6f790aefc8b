cluster_layer(forming COLD LINK cluster_replog cluster_net cluster_base PRIVATE cluster_schema)
