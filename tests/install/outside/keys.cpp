// Stores the library's version in a registry with one member, and prints what it reads back.
#include <cluster/registry.hpp>
#include <cluster/version.hpp>
#include <iostream>

int main(int, char** argv) {
  cluster::RegistryOptions options;
  options.log.directory = argv[1];
  options.log.self = cluster::NodeId{1};
  options.log.cluster = cluster::ClusterUid{42};
  options.log.members = {{options.log.self, {"127.0.0.1", 0}}};

  cluster::Runtime runtime = cluster::Runtime::threads({.security = cluster::Insecure{}});
  auto registry = cluster::Registry::open(runtime, options).value();
  if (!registry.put("version", cluster::Bytes(CLUSTER_VERSION)).get()) return 1;
  std::cout << registry.get("version").get().value().value().value.view() << '\n';
}
