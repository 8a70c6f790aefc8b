cluster_layer(client_schedules COLD LINK cluster_client_core NEEDS fmt)
