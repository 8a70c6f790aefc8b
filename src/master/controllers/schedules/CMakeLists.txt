add_subdirectory(requests)
cluster_layer(schedules COLD LINK cluster_master cluster_calendar)
