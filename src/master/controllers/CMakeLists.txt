add_subdirectory(services)
add_subdirectory(schedules)
add_subdirectory(notices)
add_subdirectory(pools)
add_subdirectory(pki)
# The list of controllers, and all folders without a target of their own.
cluster_layer(controllers COLD LINK cluster_services cluster_schedules cluster_notices cluster_pools cluster_pki NEEDS fmt json)
