cluster_layer(master_images COLD LINK cluster_operator_core NEEDS fmt json)
