cluster_layer(jobfile COLD LINK cluster_model cluster_schedules NEEDS fmt json tomlpp)
