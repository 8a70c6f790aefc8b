cluster_layer(outputs COLD LINK cluster_admin cluster_base_files)
