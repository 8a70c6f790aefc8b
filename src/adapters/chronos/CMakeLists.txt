cluster_layer(chronos COLD LINK cluster_marathon cluster_schedules NEEDS json)
