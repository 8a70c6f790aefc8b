// Copies of this program share 12 shards. Type a key into any copy to see which copy has its shard.
// If a copy is killed, the others take its shards over.
// All copies need the same CLUSTER_SECRET (cluster/secret.hpp).
// Run:  shards 1 7001 7002 7003,  shards 2 7001 7002 7003, ...
#include <cluster/secret.hpp>
#include <cluster/work.hpp>
#include <iostream>
#include <mutex>

int main(int argc, char** argv) {
  cluster::RegistryOptions options;
  options.log.cluster = cluster::ClusterUid(47);
  options.log.self = cluster::NodeId(std::stoul(argv[1]));
  options.log.directory = std::string("shards.") + argv[1];
  for (int i = 2; i < argc; ++i) {
    cluster::Endpoint endpoint{"127.0.0.1", static_cast<std::uint16_t>(std::stoul(argv[i]))};
    options.log.members.push_back({cluster::NodeId(options.log.members.size() + 1), endpoint});
  }
  auto tls = cluster::tls_from_secret(cluster::secret_from_environment());
  if (!tls) return std::cerr << tls.error().message() << "\n", 1;
  cluster::Runtime runtime = cluster::Runtime::threads({.security = *tls});
  auto registry = cluster::Registry::open(runtime, options);
  if (!registry) return std::cerr << registry.error().message() << "\n", 1;

  std::mutex output;
  auto say = [&output](const std::string& line) {
    std::lock_guard lock(output);
    std::cout << line << std::endl;
  };
  const std::string name = std::string("copy-") + argv[1];
  auto work = cluster::Work::open(*registry, {.member = name, .address = name + ":80"}).value();
  cluster::WorkHandlers handlers;
  handlers.start = [say](cluster::Piece shard) {
    say("has shard " + std::to_string(shard.number()));
    shard.ready();  // From now on, the others send requests here.
  };
  handlers.stop = [say](cluster::Piece shard, cluster::StopReason) {
    say("gave up shard " + std::to_string(shard.number()));
    shard.stopped();  // From now on, another copy may start the shard.
  };
  auto shards = work.provide("shard", {.count = 12}, handlers).value();
  shards.watch([&](const std::vector<cluster::PieceOwner>&) {
    const cluster::WorkStatus now = shards.status();
    if (now.ready == now.spec.count) say("all are served");
  });

  for (std::string key; std::getline(std::cin, key);) {
    const cluster::PieceOwner owner = shards.owner(key);
    const std::string where = owner.address.empty() ? " without an owner" : " at " + owner.address;
    say(key + " is in shard " + std::to_string(owner.piece) + where);
  }
  if (auto left = work.leave().get(); !left) std::cerr << left.error().message() << "\n";
}
