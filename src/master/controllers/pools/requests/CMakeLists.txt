cluster_layer(master_pools COLD LINK cluster_operator_core cluster_pools NEEDS fmt)
