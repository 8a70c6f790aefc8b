cluster_layer(master_teams COLD LINK cluster_operator_core NEEDS fmt json)
