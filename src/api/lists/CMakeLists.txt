cluster_layer(lists COLD LINK cluster_rules cluster_calendar cluster_jobfile cluster_admin NEEDS fmt json)
