cluster_layer(v1client COLD LINK cluster::zookeeper cluster::net Threads::Threads)
