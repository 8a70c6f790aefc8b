// Hands out ticket numbers, each exactly once, from any copy of this program.
// All copies need the same CLUSTER_SECRET (cluster/secret.hpp).
// Run three:  tickets 1 7001 7002 7003,  tickets 2 7001 ...; type a name to get a ticket.
#include <cluster/log.hpp>
#include <cluster/secret.hpp>
#include <iostream>
#include <string>

using namespace cluster;

int main(int argc, char** argv) {
  if (argc < 3) return std::cerr << "usage: tickets SELF PORT...\n", 2;
  LogOptions options{.directory = std::string("tickets.") + argv[1],
                     .cluster = ClusterUid(47),
                     .self = NodeId(std::stoul(argv[1]))};
  for (int i = 2; i < argc; ++i) {
    options.members.push_back({NodeId(static_cast<std::uint64_t>(i - 1)),
                               {"127.0.0.1", static_cast<std::uint16_t>(std::stoul(argv[i]))}});
  }
  auto tls = tls_from_secret(secret_from_environment());
  if (!tls) return std::cerr << tls.error().message() << "\n", 1;
  Runtime runtime = Runtime::threads({.security = *tls});

  struct Tickets : ReplicatedState {
    long last = 0;
    Result<Bytes> apply(const Entry&) override { return Bytes(std::to_string(++last)); }
    Result<SnapshotJob> begin_snapshot() override {
      return SnapshotJob([n = last](SnapshotWriter& to) { return to.write(std::to_string(n)); });
    }
    Result<void> restore(SnapshotReader& from) override {
      last = std::stol(std::string(from.read(32).value().view()));
      return {};
    }
  } tickets;
  options.state = &tickets;
  auto log = Log::open(runtime, options).value();
  for (std::string name; std::getline(std::cin, name);) {
    auto ticket = log.propose(Bytes(name)).get();  // Applied once, even if the leader dies.
    std::cout << (ticket ? ticket->view() : ticket.error().context) << std::endl;
  }
}
