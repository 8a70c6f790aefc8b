cluster_layer(notices COLD LINK cluster_master cluster_calendar)
