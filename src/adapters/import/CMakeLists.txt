# Converts files of other systems to job files, for `cluster import`.
cluster_layer(import COLD INTERNAL LINK cluster_chronos PRIVATE cluster_agentlib cluster_schedules NEEDS json yaml)
