cluster_layer(forming COLD LINK cluster_replog cluster_net PRIVATE cluster_schema)
