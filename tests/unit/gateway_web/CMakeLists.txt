# The web API and authentication: src/node/gateway/web. Only the rights are tested with a real server.
cluster_test(unit_gateway_web SOURCES *.cpp LINK cluster::gateway cluster::node)
