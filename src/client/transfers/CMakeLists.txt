cluster_layer(transfers COLD LINK cluster_images cluster_outputs NEEDS fmt)
