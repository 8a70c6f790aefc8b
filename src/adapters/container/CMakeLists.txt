cluster_layer(container COLD LINK cluster_json)
