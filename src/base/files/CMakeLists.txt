cluster_layer(base_files COLD LINK cluster_base NEEDS fmt)
