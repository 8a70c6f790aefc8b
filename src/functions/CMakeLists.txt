cluster_layer(functions COLD LINK cluster_work PRIVATE cluster_net cluster_base_files)
