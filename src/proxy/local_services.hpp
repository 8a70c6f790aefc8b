// Makes this machine lead clients of services to their instances: chooses addresses, tells them to
// the kernel or to HAProxy, and the names to tasks.
//
// HAProxy always runs, because it marks the block of addresses as taken. If the kernel leads
// connections, HAProxy carries only those that the kernel cannot.
//
// Blocks, so use it on a background thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/logger.hpp"
#include "cluster/result.hpp"
#include "proxy/address_book.hpp"
#include "proxy/client_guard.hpp"
#include "proxy/haproxy.hpp"
#include "proxy/haproxy_plan.hpp"
#include "proxy/kernel_plan.hpp"
#include "proxy/routes.hpp"
#include "proxy/traffic_meter.hpp"

namespace cluster::proxy {

struct LocalServicesOptions {
  std::string agent_directory{};
  std::optional<AddressBlock> addresses{};  // None: chooses a free block.
  std::string rack{};                       // Attributes of the agent.
  std::string zone{};
};

class LocalServices {
 public:
  LocalServices(const LocalServicesOptions&, Logger);
  LocalServices(const LocalServices&) = delete;
  LocalServices& operator=(const LocalServices&) = delete;

  // Takes a list of instances or changes of it. Returns false if it wants to be called again in ten
  // seconds: something is missing, or HAProxy runs, which may end. The log says what is missing.
  bool apply(const wire::InstanceRows&);
  // Lets `cluster why` show what was missing since the last call.
  void store_problems();

 private:
  bool apply_routes(const wire::InstanceRows&);
  bool tell_guard();
  bool is_here(const std::string& address);
  // Returns where the kernel reaches a port of an instance; none: it cannot, or nobody knows where.
  std::optional<Target> direct_place(const wire::InstanceRow&, const wire::InstancePort&);

  void choose_block();
  bool take_block(const AddressBlock&);  // Its addresses must be those of this machine.
  void choose_way();                     // Decides whether the kernel leads connections.
  bool has_lost_block() const;
  std::optional<std::uint32_t> address_of(const std::string& service);

  // Brings these services up to date, which have their names in `routes_`, or all if it must.
  Result<void> lead(std::set<std::string> services);
  std::vector<Listener> listeners_of(const std::string& service);
  bool needs_haproxy(const Listener&) const;
  bool may_listen(const Listener&);
  Result<void> tell_haproxy(const std::vector<Listener>& changed);
  bool has_all_redirects();
  Result<void> tell_kernel(const KernelPlan::Routes& changed);
  void do_without_kernel(const Error&);
  void complain(std::string_view event, const std::string& service, const std::string& why);

  const std::string directory_;
  const std::optional<AddressBlock> wanted_;
  const Logger logger_;
  const bool is_root_;
  std::map<std::string, bool> is_here_;  // Addresses of machines.
  ClientGuard guard_;
  TrafficMeter traffic_;
  RouteTable routes_;
  std::set<std::string> refused_;  // Services to try again: a port was not free, or no address.

  Haproxy haproxy_;
  HaproxyPlan plan_;
  // The routes that HAProxy carries, by the service's name in `routes_` and the port for clients.
  std::map<std::pair<std::string, std::uint16_t>, Listener> proxied_;
  bool is_configured_ = false;                           // `plan_` is what HAProxy does.
  std::chrono::steady_clock::time_point all_used_at_{};  // No listener was without a route.
  std::optional<AddressBook> book_;
  std::optional<AddressBlock> former_block_;  // An earlier agent here had other options.
  bool is_full_ = false;                      // `book_` has no address for another service.
  std::optional<KernelPlan> kernel_;          // None: HAProxy carries everything.
  bool is_kernel_able_;
  bool is_kernel_told_ = false;                  // `kernel_` is what the kernel does.
  std::map<std::string, std::uint32_t> led_to_;  // The addresses of services in `kernel_`.
  bool has_redirects_ = false;
  std::uint32_t rules_version_ = 0;  // When `has_redirects_` was true the last time.
  std::set<std::string> open_;       // "127.64.0.1:5432": HAProxy listens there.
  std::set<std::string> told_;       // Problems that the log has.
  std::set<std::string> problems_;   // "db haproxy is not installed"; * stands for all services.
  // False: a service is new, or the agent before this one has ended while it told the names.
  bool has_told_names_ = false;
};

// Ends what `LocalServices` has started for an agent whose tasks have ended.
void remove_local_services(const std::string& agent_directory);

}  // namespace cluster::proxy
