cluster_layer(pools COLD LINK cluster_planner cluster_pki)
