module libcluster.internal/cluster

go 1.27
