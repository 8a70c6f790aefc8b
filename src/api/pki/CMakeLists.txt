cluster_layer(credentials COLD LINK cluster_model cluster_net NEEDS fmt json)
