cluster_layer(model LINK cluster_base NEEDS json)
# A test replaces it, to be the program of an earlier version: an object of its own.
set_source_files_properties(format.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
