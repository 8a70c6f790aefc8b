// Copies of this program form a cluster: they find each other, share a counter, and continue when
// one of them dies. Start each in its own terminal with the same CLUSTER_SECRET and its own address
// first, kill one, and start it again:
//   node 127.0.0.1:7001 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003
// Then ask any of them: `cluster status --socket node.127.0.0.1:7001`.
#include <chrono>
#include <cluster/node.hpp>
#include <cluster/recipes.hpp>
#include <iostream>
#include <thread>

int main(int argc, char** argv) {
  const auto own = cluster::parse_endpoint(argc == 3 ? argv[1] : "");
  if (!own) return std::cerr << "node OWN_ADDRESS ALL_ADDRESSES\n", 2;

  auto runtime = cluster::Runtime::threads();
  auto node = cluster::Node::open(
      runtime, {.directory = std::string("node.") + argv[1],
                .listen = *own,
                .enrollment = {.secret = cluster::secret_from_environment(), .peers = argv[2]}});
  if (!node) return std::cerr << node.error().message() << "\n", 1;
  auto ready = node->wait_until_serving(std::chrono::minutes(10)).get();
  if (!ready) return std::cerr << ready.error().message() << "\n", 1;

  cluster::Counter counter(node->registry(), "count");
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    auto count = counter.add(1).get();
    std::cout << (count ? std::to_string(*count) : count.error().message()) << std::endl;
  }
}
