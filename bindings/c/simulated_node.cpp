#include "bindings/c/simulated_node.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "cluster/text.hpp"

namespace cluster::c {
namespace {

Result<std::vector<Endpoint>> founders_of(const Formation& formation, const Endpoint& listen) {
  const auto* expect = std::get_if<Formation::Expect>(&formation.way);
  if (expect == nullptr) return std::vector{listen};
  auto found = expect->discovery.find();
  if (!found || found->size() == expect->founders) return found;
  return Error{Errc::unsupported, "a simulated node's discovery is to find its founders, " +
                                      std::to_string(expect->founders) + ", and finds " +
                                      std::to_string(found->size())};
}

// Also sets `listen` to this node's address among them.
Result<std::vector<Endpoint>> peers_of(const Enrollment& how, Endpoint& listen,
                                       std::size_t machine) {
  if (how.create || !how.token.empty() || !how.adopt.empty()) {
    return Error{Errc::unsupported,
                 "the cluster's own CA is not simulated; enroll with `secret` and `peers`"};
  }
  if (how.peers.empty()) {
    return Error{Errc::invalid_argument,
                 "an enrollment with a `secret` needs the addresses of `peers`"};
  }
  const auto discovery = Discovery::parse(how.peers);
  if (!discovery) return Error{Errc::invalid_argument, "`peers`: " + discovery.error().context};
  auto peers = discovery->find();
  if (!peers) return peers;
  if (!how.advertise.host.empty()) listen.host = how.advertise.host;
  if (how.advertise.port != 0) listen.port = how.advertise.port;
  const bool is_any_host = listen.host.empty() || is_wildcard_host(listen.host);
  if (is_any_host && machine < peers->size()) listen = (*peers)[machine];
  if (std::ranges::contains(*peers, listen)) return peers;
  return Error{Errc::unsupported,
               "copies that only work are not simulated; list the address of "
               "every simulated node in `peers`, including that of node " +
                   std::to_string(machine)};
}

}  // namespace

Result<void> number_founders(NodeOptions& options, std::size_t machine) {
  if (options.agent || !options.is_member) {
    return Error{Errc::unsupported, "agents and their tasks are not simulated"};
  }
  const Formation formation = std::exchange(options.formation, {});
  const Enrollment enrollment = std::exchange(options.enrollment, {});
  if (formation && enrollment) {
    return Error{Errc::invalid_argument, "an enrollment replaces `founders` and `join`"};
  }
  options.leads_tasks = false;
  options.opens_socket = false;
  options.gateway = nullptr;
  if (const auto* join = std::get_if<Formation::Join>(&formation.way)) {
    options.log.join = join->token;
    return {};
  }
  auto founders = enrollment ? peers_of(enrollment, options.listen, machine)
                             : founders_of(formation, options.listen);
  if (!founders) return std::move(founders).error();
  std::ranges::sort(*founders);
  founders->erase(std::ranges::unique(*founders).begin(), founders->end());
  options.log.cluster = ClusterUid(7);
  for (const Endpoint& founder : *founders) {
    const NodeId id(options.log.members.size() + 1);
    options.log.members.push_back({id, founder});
    if (founder == options.listen) options.log.self = id;
  }
  if (options.log.self) return {};
  return Error{Errc::invalid_argument,
               to_string(options.listen) + " is not among those that the discovery finds"};
}

}  // namespace cluster::c
