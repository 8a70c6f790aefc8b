# Converts files of other systems to job files: cluster/import.hpp.
cluster_layer(import COLD LINK cluster_jobfile cluster_chronos PRIVATE cluster_agentlib cluster_schedules NEEDS json yaml)
