// Three new copies with default settings, each a process, found a cluster from one secret.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "bench/log/processes.hpp"
#include "cluster/node.hpp"
#include "cluster/secret.hpp"

namespace bench {

struct CopyPlace {
  std::size_t index = 0;
  std::vector<pid_t> earlier;  // The processes of the copies before it.
  std::function<void()> wait_for_end;
};

// Returns when `body` has returned in the last copy.
inline void run_three_copies(const std::string& directory, const cluster::RuntimeOptions& threads,
                             const std::function<void(cluster::Node&, const CopyPlace&)>& body) {
  const auto ports = free_ports(3);
  cluster::Enrollment enrollment{.secret = cluster::make_secret().value()};
  for (const std::uint16_t port : ports)
    enrollment.peers += (port == ports[0] ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(port);
  std::vector<std::unique_ptr<Child>> copies;
  std::vector<pid_t> ids;
  for (const std::uint16_t port : ports) {
    copies.push_back(std::make_unique<Child>([&](const std::function<void()>& wait) {
      auto runtime = cluster::Runtime::threads(threads);
      const cluster::NodeOptions options{.directory = directory + "/" + std::to_string(port),
                                         .listen = {"127.0.0.1", port},
                                         .enrollment = enrollment};
      auto node = cluster::Node::open_with(runtime, options, {cluster::NodeFeature::ca()}).value();
      body(node, {ids.size(), ids, wait});
    }));
    ids.push_back(copies.back()->id());
  }
  const bool has_ended = copies.back()->wait(600);
  while (!copies.empty()) copies.pop_back();  // A child has the pipes of the earlier ones.
  if (!has_ended) throw std::runtime_error("the measuring copy has failed");
}

}  // namespace bench
