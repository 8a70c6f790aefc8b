cluster_layer(master_ca COLD LINK cluster_operator_core cluster_pki NEEDS fmt)
