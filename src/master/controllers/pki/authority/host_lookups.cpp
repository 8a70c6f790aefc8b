#include "master/controllers/pki/authority/host_lookups.hpp"

#include <chrono>
#include <iterator>
#include <utility>

#include "runtime/net/resolver.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::pki {
namespace {

constexpr std::size_t lookup_batches_max = 64;
constexpr Duration lookup_poll_interval = std::chrono::milliseconds(10);

std::vector<std::string> addresses_of_name(const std::string& name) {
  std::vector<std::string> hosts;
  if (const auto found = net::system_resolver()->resolve(name)) {
    for (const net::SocketAddress& address : *found)
      hosts.push_back(net::to_endpoint(address).host);
  }
  return hosts;
}

}  // namespace

HostLookups::HostLookups(runtime::Host& host)
    : host_(host), alarm_(host.make_alarm([this] { collect(); })) {}

void HostLookups::resolve(const std::string& key, const std::vector<std::string>& names,
                          Duration timeout, OnResolved on_resolved) {
  if (names.empty() || batches_.contains(key) || batches_.size() >= lookup_batches_max)
    return on_resolved({});
  if (batches_.empty()) alarm_->set(host_.now() + lookup_poll_interval);
  Batch batch{.deadline = host_.now() + timeout, .on_resolved = std::move(on_resolved)};
  for (const std::string& name : names) {
    const auto result = std::make_shared<std::promise<std::vector<std::string>>>();
    auto addresses = result->get_future().share();
    const auto look_up = [result, name] { result->set_value(addresses_of_name(name)); };
    if (net::start_detached_thread("cluster-lookup", look_up))
      batch.names.emplace(name, std::move(addresses));
  }
  batches_.emplace(key, std::move(batch));
}

void HostLookups::collect() {
  for (auto at = batches_.begin(); at != batches_.end();) {
    Batch& batch = at->second;
    ResolvedNames resolved;
    bool is_complete = true;
    for (const auto& [name, addresses] : batch.names) {
      const bool is_ready = addresses.wait_for(Duration()) == std::future_status::ready;
      resolved[name] = is_ready ? addresses.get() : std::vector<std::string>();
      is_complete = is_complete && is_ready;
    }
    if (batch.on_resolved && (is_complete || batch.deadline <= host_.now()))
      std::exchange(batch.on_resolved, nullptr)(std::move(resolved));
    at = is_complete ? batches_.erase(at) : std::next(at);
  }
  if (!batches_.empty()) alarm_->set(host_.now() + lookup_poll_interval);
}

}  // namespace cluster::pki
