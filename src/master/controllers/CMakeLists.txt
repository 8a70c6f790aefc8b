# The optional features. Each has a library master_FEATURE.
foreach(folder services schedules images backups volume_backups pki pools teams migration)
  add_subdirectory(${folder})
endforeach()
add_subdirectory(notices)
# The other controllers of the core.
cluster_layer(controllers COLD LINK cluster_notices cluster_jobs NEEDS fmt json)
