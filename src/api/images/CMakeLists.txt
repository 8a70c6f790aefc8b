cluster_layer(images COLD LINK cluster_admin cluster_base_files NEEDS fmt json)
