add_subdirectory(work)
cluster_layer(registry LINK cluster_runtime cluster_wire cluster_admin cluster_replog PRIVATE cluster_schema
              ALSO src/master/state src/master/replica)
# A test replaces it, to be the program of an earlier version: an object of its own.
set_source_files_properties(../master/state/format.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
