cluster_layer(dns COLD LINK cluster_net cluster_admin)
