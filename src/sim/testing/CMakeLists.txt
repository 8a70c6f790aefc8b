# The kit for tests of what is built on the library: not linked into anything else.
cluster_layer(testing COLD LINK cluster_sim)
set_target_properties(cluster_testing PROPERTIES UNITY_BUILD OFF)
