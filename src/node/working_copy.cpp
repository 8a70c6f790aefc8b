#include "node/working_copy.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/text.hpp"
#include "registry/client/remote_registry.hpp"
#include "runtime/net/own_addresses.hpp"
#include "runtime/net/resolver.hpp"

namespace cluster::node {
namespace {

constexpr Duration masters_look_interval = std::chrono::milliseconds(500);
constexpr Duration probe_timeout = std::chrono::seconds(2);

// Returns the address from which this machine reaches a master, or "".
std::string host_towards(const std::vector<Endpoint>& masters) {
  for (const Endpoint& master : masters) {
    const auto found = net::system_resolver()->resolve(master.host);
    if (!found || found->empty()) continue;
    std::string own = net::source_address_for({net::to_endpoint(found->front()).host, master.port});
    if (!own.empty()) return own;
  }
  return {};
}

// Each copy begins with another master, so that they share the load.
std::vector<Endpoint> in_own_order(std::vector<Endpoint> masters, std::uint64_t seed) {
  if (masters.empty()) return masters;
  std::ranges::rotate(masters,
                      masters.begin() + static_cast<std::ptrdiff_t>(seed % masters.size()));
  return masters;
}

}  // namespace

Result<std::unique_ptr<WorkingCopy>> WorkingCopy::open(runtime::Host& host,
                                                       const NodeOptions& options,
                                                       const NodeIdentity& identity) {
  const std::vector<Endpoint> masters = identity.masters();
  Endpoint advertised = options.enrollment.advertise;
  if (advertised.host.empty()) advertised.host = options.listen.host;
  if (advertised.host.empty() || is_wildcard_host(advertised.host))
    advertised.host = host_towards(masters);
  if (advertised.host.empty() || masters.empty())
    return Error{Errc::unreachable, "this machine has no route to a member of its cluster"};
  Endpoint listen = options.listen;
  if (listen.host.empty()) listen.host = advertised.host.contains(':') ? "::" : "0.0.0.0";
  Result<std::unique_ptr<WorkingCopy>> opened = std::unique_ptr<WorkingCopy>();
  runtime::run_on_node(host, [&] {
    const auto listener = host.transport().listen(listen);
    if (!listener) return void(opened = listener.error());
    if (advertised.port == 0) advertised.port = host.transport().endpoint(*listener).port;
    opened = std::make_unique<WorkingCopy>(host, identity, *listener, advertised);
  });
  return opened;
}

WorkingCopy::WorkingCopy(runtime::Host& host, const NodeIdentity& identity,
                         runtime::ListenerId listener, Endpoint advertised)
    : host_(host),
      identity_(identity),
      listener_(listener),
      endpoint_(std::move(advertised)),
      masters_(identity.masters()),
      registry_(std::make_shared<registry::RemoteRegistry>(
          host, RegistryClientOptions{.members = in_own_order(masters_, seed_)})),
      alarm_(host.make_alarm([this] { follow_masters(); })) {
  registry_->start();
  follow_masters();
}

WorkingCopy::~WorkingCopy() { host_.transport().stop_listening(listener_); }

void WorkingCopy::follow_masters() {
  if (auto now = identity_.masters(); !now.empty() && now != masters_) {
    masters_ = std::move(now);
    registry_->set_members(in_own_order(masters_, seed_));
  }
  // The identity watches a member anyway, so it notices when the cluster is gone.
  if (!problem_.empty() || !identity_.problem().empty()) probe();
  alarm_->set(host_.now() + masters_look_interval);
}

void WorkingCopy::probe() {
  if (std::exchange(is_probing_, true)) return;
  auto note = lifeline_.guard([this](std::string problem) {
    is_probing_ = false;
    problem_ = std::move(problem);
  });
  const KeyCallOptions in_own_space{.space = identity_.space(), .call = {.timeout = probe_timeout}};
  registry_->range(KeyRange::key("-"), {.count_only = true}, in_own_space)
      .then([&host = host_, note](const Result<RangeResult>& read) {
        // A namespace that does not exist yet is the program's concern.
        const bool is_answer = read || read.error().code == Errc::not_found;
        host.post(
            [note, problem = is_answer ? "" : read.error().context]() mutable { note(problem); });
      });
}

}  // namespace cluster::node
