cluster_layer(docker COLD LINK cluster_hosting cluster_marathon NEEDS json)
