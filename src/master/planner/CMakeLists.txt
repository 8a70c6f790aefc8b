cluster_layer(planner COLD LINK cluster_jobs cluster_services)
