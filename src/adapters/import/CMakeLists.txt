# Converts files of other systems to job files: cluster/import.hpp.
cluster_layer(import COLD LINK cluster_jobfile cluster_chronos cluster_ecs_definition PRIVATE cluster_agentlib cluster_schedules NEEDS json yaml fmt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS aurora/load_aurora.py)
file(READ aurora/load_aurora.py aurora_loader)
configure_file(aurora/loader.cpp.in aurora_loader.cpp @ONLY)
target_sources(cluster_import PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/aurora_loader.cpp)
