add_subdirectory(requests)
cluster_layer(pools COLD LINK cluster_planner cluster_pki)
