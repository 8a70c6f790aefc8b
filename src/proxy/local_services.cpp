#include "proxy/local_services.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <functional>
#include <utility>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/run_tool.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/files/subprocess.hpp"
#include "agentlib/files/whole_file.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/random.hpp"
#include "base/text/lower_case.hpp"
#include "proxy/free_port.hpp"
#include "proxy/packet_filter.hpp"
#include "proxy/redirects.hpp"

namespace cluster::proxy {
namespace {

using agentlib::service_names_file;

constexpr unsigned block_bits = 20;  // 4,093 services.
constexpr std::uint16_t mark_port = 65000;
constexpr int lost_blocks_max = 5;                  // After so many in a row, it tries again later.
constexpr std::chrono::minutes unused_port_max{5};  // How long a service that is gone keeps it.
constexpr std::uint16_t first_redirected = 65001;   // No program uses these ports by itself.
// A block of the first pool can also be reached from tasks with a network of their own. It is meant
// for tests of networks, so no machine has such an address.
constexpr AddressBlock shared_pool{.first = 198u << 24 | 18u << 16, .bits = 15};
constexpr AddressBlock loopback_pool{.first = 127u << 24 | 64u << 16, .bits = 10};

std::string services_directory(const std::string& agent_directory) {
  return std::filesystem::path(service_names_file(agent_directory)).parent_path().string();
}

std::string place_of(const Listener& listener) {
  return listener.address + ":" + std::to_string(listener.port);
}

// Runs `ip`, and returns whether it succeeded.
bool run_ip(std::vector<std::string> arguments, std::string& output) {
  return agentlib::run_tool(
      {.program = agentlib::find_program("ip"), .arguments = std::move(arguments)}, output);
}

// Makes every address of the block one of this machine. Those of 127.0.0.0/8 are already.
bool add_addresses(const AddressBlock& block) {
  std::string output;
  return block.is_loopback() ||
         run_ip({"-4", "route", "replace", "local", block.text(), "dev", "lo"}, output);
}

void remove_table(const std::string& agent_directory, const AddressBlock& block) {
  const std::string table = KernelPlan::table_of(block);
  if (!has_packet_table(table)) return;
  static_cast<void>(
      change_packet_rules(services_directory(agent_directory), "delete table ip " + table + "\n"));
}

// Ends what leads clients to the block, after HAProxy has ended.
void give_back(const std::string& agent_directory, const AddressBlock& block) {
  // While this agent was away, or before this directory was copied, another one may have taken the
  // block.
  if (why_not_free(ipv4_text(AddressBook::mark_of(block)), mark_port) == EADDRINUSE) return;
  if (::geteuid() == 0) {
    remove_table(agent_directory, block);
    remove_redirects(block);
  }
  std::string output;
  if (!block.is_loopback()) {
    run_ip({"-4", "route", "delete", "local", block.text(), "dev", "lo"}, output);
  }
}

// True if the machine reaches addresses of the block somewhere else.
bool is_used_elsewhere(const AddressBlock& block) {
  std::string routes;
  return !run_ip({"-4", "route", "show", "root", block.text()}, routes) || !routes.empty();
}

}  // namespace

LocalServices::LocalServices(const LocalServicesOptions& options, Logger logger)
    : directory_(options.agent_directory),
      wanted_(options.addresses),
      logger_(logger.with_part("services")),
      is_root_(::geteuid() == 0),
      guard_(directory_),
      traffic_(directory_),
      routes_({.direct_of = [this](const auto& row,
                                   const auto& port) { return direct_place(row, port); },
               .is_here = [this](const std::string& address) { return is_here(address); },
               .rack = options.rack,
               .zone = options.zone,
               .is_vouched = guard_.is_possible()}),
      haproxy_(services_directory(directory_)),
      is_kernel_able_(is_root_) {
  const auto lines = agentlib::read_file(service_names_file(directory_));
  if (lines) book_ = AddressBook::parse(*lines);
  if (book_ && wanted_ && book_->block() != *wanted_) {
    former_block_ = book_->block();
    book_.reset();
  }
}

bool LocalServices::is_here(const std::string& address) {
  const auto known = is_here_.find(address);
  if (known != is_here_.end()) return known->second;
  return is_here_[address] = why_not_free(address, 0) == 0;
}

std::optional<Target> LocalServices::direct_place(const wire::InstanceRow& row,
                                                  const wire::InstancePort& port) {
  if (!is_kernel_able_ || !parse_ipv4(row.address)) return {};
  Target machine{.address = row.address, .port = port.port};
  if (!is_here(row.address)) return machine;
  if (port.own_port == 0) {
    // Earlier masters do not tell the networks of instances.
    return row.network.empty() ? std::nullopt : std::optional(std::move(machine));
  }
  // The rules that lead a port of this machine into a task's network are not asked a second time,
  // so the connection must go straight there. Only the agent of the task knows its address.
  const std::string run =
      agentlib::run_directory(directory_, TaskKey{jobs_framework(), TaskId(row.task)});
  const auto network = agentlib::read_file(run + "/" + agentlib::network_file);
  std::string address = network ? agentlib::address_in(*network) : std::string();
  if (!parse_ipv4(address)) return {};
  return Target{.address = std::move(address), .port = port.own_port};
}

void LocalServices::complain(std::string_view event, const std::string& service,
                             const std::string& why) {
  std::string line = service == "all" ? "*" : service.substr(0, service.find(':'));
  line += " " + why;
  std::ranges::replace(line, '\n', ' ');
  problems_.insert(std::move(line));
  if (!told_.insert(service + why).second) return;
  logger_.warning(event, "service", service, "why", why);
}

void LocalServices::store_problems() {
  std::string lines;
  for (const std::string& line : std::exchange(problems_, {})) lines += line + "\n";
  static_cast<void>(agentlib::set_name_problems(directory_, lines));  // The log has them, too.
}

// The kernel lets no packet with an address of 127.0.0.0/8 leave the machine.
void LocalServices::choose_way() {
  kernel_.reset();
  if (is_kernel_able_ && !book_->block().is_loopback()) kernel_.emplace(book_->block());
}

bool LocalServices::take_block(const AddressBlock& block) {
  if (why_not_free(ipv4_text(AddressBook::mark_of(block)), mark_port) != 0) return false;
  if (!book_ || book_->block() != block) book_.emplace(block);
  choose_way();
  has_redirects_ = is_root_ && !kernel_ && set_redirects(block, {});
  return true;
}

// Agents and clusters that share a machine have a block each. Where the search begins depends on
// the directory, so that an agent usually finds its block again.
void LocalServices::choose_block() {
  if (book_ && add_addresses(book_->block()) && take_block(book_->block())) return;
  book_.reset();
  if (wanted_) {
    if (!wanted_->is_loopback() && is_used_elsewhere(*wanted_)) {
      return complain("services have no addresses here", "all",
                      "the machine reaches " + wanted_->text() +
                          " somewhere else (`ip route show root " + wanted_->text() +
                          "`); choose other --service-addresses");
    }
    if (!add_addresses(*wanted_) || !take_block(*wanted_)) {
      complain("services have no addresses here", "all",
               wanted_->text() + " is in use by another agent, or this one may not add it");
    }
    return;
  }
  const auto search = [this](const AddressBlock& pool) {
    const std::uint32_t count = 1u << (block_bits - pool.bits);
    const auto begin = static_cast<std::uint32_t>(std::hash<std::string>()(directory_) % count);
    for (std::uint32_t i = 0; i < count; ++i) {
      const std::uint32_t index = (begin + i) % count;
      const AddressBlock block{.first = pool.first + (index << (32 - block_bits)),
                               .bits = block_bits};
      if (!add_addresses(block)) return false;
      if (take_block(block)) return true;
    }
    return false;
  };
  if (is_root_ && !is_used_elsewhere(shared_pool) && search(shared_pool)) return;
  if (!search(loopback_pool)) {
    complain("services have no addresses here", "all", "other agents use all blocks of addresses");
  } else if (is_root_) {
    logger_.warning("tasks with a network of their own do not reach services by name", "why",
                    shared_pool.text() + " is in use on this machine; choose --service-addresses");
  }
}

bool LocalServices::may_listen(const Listener& listener) {
  if (open_.contains(place_of(listener))) return true;
  const int error = why_not_free(listener.address, listener.port);
  if (error == 0) return true;
  const std::string port = std::to_string(listener.port);
  const std::string why = error == EADDRINUSE
                              ? "a program listens at port " + port + " of all addresses"
                              : listen_problem(error, listener.port);
  complain("a service does not work on this machine", listener.route.service + ":" + port, why);
  return false;
}

std::optional<std::uint32_t> LocalServices::address_of(const std::string& service) {
  if (const auto known = book_->find(service)) return known;
  auto address = is_full_ ? std::nullopt : book_->assign(service);
  if (!address && !is_full_) {
    std::set<std::string> services;
    for (const auto& [name, routes] : routes_.services()) services.insert(routes.front().service);
    book_->keep_only(services);
    address = book_->assign(service);
    is_full_ = !address;
  }
  if (address) {
    has_told_names_ = false;
    guard_.forget_addresses();
  } else {
    refused_.insert(lower_case(service));
    complain("a service has no address on this machine", service,
             "all of " + book_->block().text() + " are taken");
  }
  return address;
}

std::vector<Listener> LocalServices::listeners_of(const std::string& service) {
  std::vector<Listener> listeners;
  std::vector<Route> carried;
  const auto known = routes_.services().find(service);
  if (known == routes_.services().end()) return listeners;
  for (const Route& route : known->second) {
    if (kernel_ || !route.is_udp) {
      carried.push_back(route);
      continue;
    }
    refused_.insert(service);  // So `cluster why` goes on to show the problem.
    const std::string port = std::to_string(route.port);
    complain("a service does not work on this machine", route.service + ":" + port,
             "only the kernel leads to ports of UDP such as " + port +
                 ", and here HAProxy leads connections");
  }
  const auto address = carried.empty() ? std::nullopt : address_of(carried.front().service);
  if (!address) return listeners;
  std::uint16_t next = first_redirected;
  for (const Route& route : carried) {
    const bool has_own_port = kernel_ || has_redirects_;
    listeners.push_back({.address = ipv4_text(*address),
                         .port = has_own_port ? next++ : route.port,
                         .route = route});
  }
  return listeners;
}

// Tasks with a network of their own cannot reach 127.0.0.1 of the machine, but HAProxy can.
bool LocalServices::needs_haproxy(const Listener& listener) const {
  const Route& route = listener.route;
  if (!kernel_) return true;
  return !route.is_udp && !route.targets.empty() &&
         (route.direct.empty() || std::ranges::any_of(route.direct, [](const Target& target) {
            return target.address.starts_with("127.");
          }));
}

Result<void> LocalServices::lead(std::set<std::string> services) {
  if (!is_configured_) {
    if (kernel_) kernel_.emplace(book_->block());
    is_kernel_told_ = false;
    led_to_.clear();
    proxied_.clear();
    for (const auto& [name, routes] : routes_.services()) services.insert(name);
  }
  services.merge(std::exchange(refused_, {}));
  is_full_ = false;
  std::vector<Listener> changed;
  KernelPlan::Routes led;
  for (const std::string& service : services) {
    const auto address = led_to_.extract(service);
    if (address) led.try_emplace(address.mapped());
    std::vector<Listener> last;
    for (auto one = proxied_.lower_bound({service, 0});
         one != proxied_.end() && one->first.first == service; one = proxied_.erase(one)) {
      last.push_back(std::move(one->second));
    }
    for (const Listener& listener : listeners_of(service)) {
      const Route& route = listener.route;
      const bool is_wanted = needs_haproxy(listener);
      const bool is_proxied = is_wanted && may_listen(listener);
      if (is_wanted && !is_proxied) refused_.insert(service);
      if (is_proxied) {
        proxied_[{service, route.port}] = listener;
        changed.push_back(listener);
      }
      // HAProxy keeps the targets of a port that the kernel takes over, because clients arrive
      // there until the kernel knows it.
      std::erase_if(last, [&](const Listener& one) {
        return (is_proxied || !is_wanted) && one.route.port == route.port;
      });
      if (kernel_) {
        const std::uint32_t place = led_to_[service] = *parse_ipv4(listener.address);
        led[place].push_back({.port = route.port,
                              .is_udp = route.is_udp,
                              .targets = route.direct,
                              .proxy_port = is_proxied ? listener.port : std::uint16_t{0}});
      }
    }
    for (Listener& listener : last) {
      listener.route.targets.clear();
      changed.push_back(std::move(listener));
    }
  }
  tell_guard();  // Before anything leads clients to new instances.
  // HAProxy must listen before the kernel leads clients there.
  if (auto done = tell_haproxy(changed); !done) return done;
  if (!kernel_) return {};
  const auto done = tell_kernel(led);
  if (done) return {};
  do_without_kernel(done.error());
  return lead({});
}

Result<void> LocalServices::tell_kernel(const KernelPlan::Routes& changed) {
  const std::string directory = services_directory(directory_);
  const std::string commands = kernel_->change(changed);
  // A firewall that is loaded again may remove the table.
  const bool has_table = has_packet_table(KernelPlan::table_of(book_->block()));
  if (is_kernel_told_ && has_table) {
    if (commands.empty() || change_packet_rules(directory, commands)) return {};
  }
  if (has_table) traffic_.read_kernel(*book_);
  auto done = change_packet_rules(directory, kernel_->configure());
  if (done) traffic_.on_kernel_configured();
  is_kernel_told_ = done.has_value();
  return done;
}

void LocalServices::do_without_kernel(const Error& why) {
  logger_.info("haproxy leads all connections to services, because the kernel cannot", "why",
               why.context);
  remove_table(directory_, book_->block());
  is_kernel_able_ = false;
  kernel_.reset();
  has_redirects_ = set_redirects(book_->block(), {});
  is_configured_ = false;
}

// A firewall that is loaded again removes the redirects, too.
bool LocalServices::has_all_redirects() {
  if (!has_redirects_) return true;
  const std::uint32_t version = packet_rules_version();
  if (version != 0 && version == rules_version_) return true;
  if (!has_redirects(book_->block())) return false;
  rules_version_ = version;
  return true;
}

Result<void> LocalServices::tell_haproxy(const std::vector<Listener>& changed) {
  const auto now = std::chrono::steady_clock::now();
  if (!is_configured_ || proxied_.size() >= plan_.size()) all_used_at_ = now;
  if (is_configured_ && now - all_used_at_ < unused_port_max) {
    const auto commands = plan_.change(changed);
    if (commands && has_all_redirects() && haproxy_.command(*commands)) return {};
  }
  const std::string mark =
      ipv4_text(AddressBook::mark_of(book_->block())) + ":" + std::to_string(mark_port);
  const std::string id = "services-" + std::to_string(system_random());
  is_configured_ = false;
  std::vector<Listener> listeners;
  for (const auto& [place, listener] : proxied_) listeners.push_back(listener);
  traffic_.read_haproxy(haproxy_, kernel_.has_value());
  auto done = haproxy_.configure(
      plan_.configure(listeners, {.mark = mark, .is_root = is_root_, .id = id}), id);
  if (!done) return done;
  traffic_.on_haproxy_configured();
  all_used_at_ = now;
  open_.clear();
  for (const Listener& listener : listeners) open_.insert(place_of(listener));
  if (has_redirects_ && !set_redirects(book_->block(), listeners)) {
    return Error{Errc::failed, "iptables refuses the redirects of their ports"};
  }
  is_configured_ = true;
  return {};
}

// True if another agent began to use the block at the same moment, and was faster.
bool LocalServices::has_lost_block() const {
  const std::string mark = ipv4_text(AddressBook::mark_of(book_->block()));
  return !haproxy_.is_running() && why_not_free(mark, mark_port) == EADDRINUSE;
}

// Returns false if it wants to be called again.
bool LocalServices::tell_guard() {
  const std::string problem = guard_.tell(book_ ? &*book_ : nullptr);
  if (!problem.empty()) complain("the rules of allow_from are not up to date", "all", problem);
  return problem.empty() && !guard_.has_rules();
}

bool LocalServices::apply(const wire::InstanceRows& instances) {
  guard_.update(instances);
  const bool has_routes = apply_routes(instances);
  if (book_ && is_configured_) traffic_.measure(*book_, haproxy_, kernel_.has_value());
  return tell_guard() && has_routes;
}

bool LocalServices::apply_routes(const wire::InstanceRows& instances) {
  const std::set<std::string> changed = routes_.update(instances);
  std::error_code error;
  std::filesystem::create_directories(services_directory(directory_), error);
  const bool is_running = haproxy_.is_running();
  if (routes_.services().empty() && !is_running) return true;  // No service needs an address.
  if (!is_running || !book_) {
    if (is_running) haproxy_.stop();  // It has another block.
    if (former_block_) give_back(directory_, *std::exchange(former_block_, std::nullopt));
    is_configured_ = false;
    open_.clear();
    choose_block();
  } else if (!is_configured_) {
    // An earlier agent has started it.
    open_ = haproxy_.places();
    choose_way();
    has_redirects_ = is_root_ && !kernel_ && has_redirects(book_->block());
  }
  if (!book_) return false;
  Result<void> done = lead(changed);
  for (int i = 0; i < lost_blocks_max && !done && has_lost_block(); ++i) {
    choose_block();
    if (!book_) return false;
    done = lead({});
  }
  if (!done) {
    complain("services cannot be reached by their names", "all", done.error().context);
    return false;
  }
  // Only now a connection to a new address is accepted.
  if (!has_told_names_) {
    const int failed = agentlib::set_service_names(directory_, book_->lines());
    if (failed != 0) {
      complain("tasks do not learn the names of services", "all", std::strerror(failed));
    }
    has_told_names_ = failed == 0;
  }
  return false;
}

void remove_local_services(const std::string& agent_directory) {
  Haproxy(services_directory(agent_directory)).stop();
  agentlib::close_guard(agent_directory);
  static_cast<void>(agentlib::set_service_traffic(agent_directory, ""));
  const auto lines = agentlib::read_file(service_names_file(agent_directory));
  const auto book = lines ? AddressBook::parse(*lines) : std::nullopt;
  if (book) give_back(agent_directory, book->block());
}

}  // namespace cluster::proxy
