cluster_layer(v1client COLD LINK cluster::zookeeper cluster::http cluster::net Threads::Threads NEEDS protozero)
