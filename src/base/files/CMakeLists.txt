cluster_layer(base_spawn COLD SOURCES spawn.cpp)
cluster_layer(base_files COLD LINK cluster_base cluster_base_spawn NEEDS fmt)
