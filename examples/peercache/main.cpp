// A build cache without a server. Each machine of a team runs a copy of this program, and each copy
// has access to everything that any of them compiled. Run it on at least three machines with the
// same CLUSTER_SECRET:
//
//   peercache DIRECTORY 10.0.0.1:7401 10.0.0.1:7400 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400
//
// The arguments are the address for clients, the address for the other copies, and the addresses at
// which to find them. Then, on any machine:  ccache -o remote_storage=http://10.0.0.1:7401
#include <signal.h>

#include <cluster/node.hpp>

#include <cstdlib>
#include <iostream>
#include <thread>

#include "protocols.hpp"

namespace {

int complain(const std::string& why) {
  std::cerr << "peercache: " << why << "\n";
  return 1;
}

int run(const std::string& directory, const std::string& clients, const std::string& member,
        const std::string& others) {
  cluster::Runtime runtime = cluster::Runtime::threads();
  auto node = cluster::Node::open(
      runtime, {.directory = directory,
                .listen = cluster::parse_endpoint(member).value(),
                .leads_tasks = false,
                .enrollment = {.secret = cluster::secret_from_environment(), .peers = others}});
  if (!node) return complain(node.error().message());
  node->on_failed([](const cluster::Error& why) { std::_Exit(complain(why.message())); });

  sigset_t ends;
  ::sigemptyset(&ends);
  ::sigaddset(&ends, SIGTERM);
  ::sigaddset(&ends, SIGINT);
  // Blocks the signals in all further threads, as the library does. They are waited for below.
  ::pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  cluster::Work work = node->open_work({.member = member}).value();
  Cache cache(node->registry(), work, member);
  std::thread([&] {
    std::exit(complain(accept_at(clients, [&cache](Connection& client) { serve(client, cache); })));
  }).detach();

  int signal = 0;
  ::sigwait(&ends, &signal);
  // The others take this copy's shards over, and get their content from it.
  if (auto left = work.leave().get(); !left) complain(left.error().message());
  node->close();
  std::_Exit(0);  // Also ends the threads that still serve clients.
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 5) return complain("usage: peercache DIRECTORY CLIENTS MEMBER OTHERS");
  try {
    return run(argv[1], argv[2], argv[3], argv[4]);
  } catch (const cluster::Exception& wrong) {
    return complain(wrong.what());
  }
}
