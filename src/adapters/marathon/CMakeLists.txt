cluster_layer(marathon COLD LINK cluster_gateway_base cluster_mesos cluster_planner NEEDS json)
