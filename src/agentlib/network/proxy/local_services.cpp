#include "agentlib/network/proxy/local_services.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/network/proxy/conntrack.hpp"
#include "agentlib/network/proxy/dns_records.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/network/proxy/redirects.hpp"
#include "agentlib/network/proxy/service_block.hpp"
#include "agentlib/network/proxy/task_interfaces.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/free_port.hpp"
#include "base/files/whole_file.hpp"
#include "base/random.hpp"

namespace cluster::proxy {
namespace {

using agentlib::service_names_file;
using agentlib::services_directory;

constexpr int lost_blocks_max = 5;                  // After so many in a row, it tries again later.
constexpr std::chrono::minutes unused_port_max{5};  // How long a service that is gone keeps it.
constexpr const char* saved_table_file = "table.nft";

std::string place_of(const Listener& listener) {
  return listener.address + ":" + std::to_string(listener.port);
}

}  // namespace

LocalServices::LocalServices(const LocalServicesOptions& options, Logger logger)
    : directory_(options.agent_directory),
      wanted_(options.addresses),
      logger_(logger.with_part("services")),
      is_root_(::geteuid() == 0),
      respects_firewall_(options.respects_firewall),
      guard_(directory_),
      traffic_(directory_),
      routes_({.direct_of = [this](const auto& row,
                                   const auto& port) { return direct_place(row, port); },
               .is_here = [this](const std::string& address) { return is_here(address); },
               .rack = options.rack,
               .zone = options.zone,
               .is_vouched = guard_.is_possible()}),
      published_(directory_, options.ingress_ports, logger_),
      haproxy_(services_directory(directory_)),
      is_kernel_able_(is_root_) {
  if (!is_root_) rootless_.emplace(directory_, options.rootless, traffic_);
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
  if (!is_root_ || !parse_ipv4(row.address)) return {};
  Target machine{.address = row.address, .port = port.port};
  const bool is_remote = !is_here(row.machine.empty() ? row.address : row.machine);
  has_remote_instances_ = has_remote_instances_ || is_remote;
  if (is_remote || !row.machine.empty()) return machine;
  if (port.own_port == 0) return machine;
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

void LocalServices::choose_block() {
  if (!book_ || !claim_block(book_->block())) {
    book_.reset();
    kernel_.reset();
    const auto block = claim_new_block(directory_, wanted_);
    if (!block) return complain("services have no addresses here", "all", block.error().context);
    book_.emplace(*block);
    if (is_root_ && !wanted_ && block->is_loopback()) {
      logger_.warning(
          "tasks with a network of their own do not reach services by name", "why",
          shared_pool.text() + " is in use on this machine; choose --service-addresses");
    }
  }
  choose_way();
  has_redirects_ = is_root_ && !kernel_ && set_redirects(book_->block(), {});
}

std::string LocalServices::why_not_listen(const Listener& listener) const {
  if (open_.contains(place_of(listener))) return {};
  const int error = why_not_free(listener.address, listener.port);
  if (error == EADDRINUSE) {
    return "a program listens at port " + std::to_string(listener.port) + " of all addresses";
  }
  return error == 0 ? "" : listen_problem(error, listener.port);
}

Result<void> LocalServices::lead(std::set<std::string> services) {
  if (!is_configured_) {
    if (kernel_) kernel_.emplace(book_->block());
    is_kernel_told_ = false;
    const DataPath proxied = has_redirects_ ? DataPath::redirects : DataPath::haproxy;
    services_.emplace(routes_, *book_, kernel_ ? DataPath::kernel : proxied,
                      [this](const Listener& listener) { return why_not_listen(listener); });
  }
  const ServiceChanges changes = services_->update(std::move(services));
  for (const ServiceProblem& one : changes.problems) complain(one.event, one.service, one.why);
  if (changes.has_new_addresses) {
    has_told_names_ = false;
    guard_.forget_addresses();
  }
  tell_guard();  // Before anything leads clients to new instances.
  // The router comes first, so that it never passes clients of its own instances on to HAProxy.
  if (auto routed = rootless_ ? rootless_->route_services(*book_) : Result<void>(); !routed) {
    complain("services cannot be reached by their names", "all", routed.error().context);
  }
  // HAProxy must listen before the kernel leads clients there.
  if (auto done = tell_haproxy(changes.listeners); !done) return done;
  if (!kernel_) return {};
  auto done = tell_kernel(changes.kernel);
  // HAProxy would bypass the policies of the task network.
  if (done || has_task_network_) return done;
  do_without_kernel(done.error());
  return lead({});
}

Result<void> LocalServices::tell_kernel(const KernelPlan::Routes& changed) {
  const std::string directory = services_directory(directory_);
  const std::string commands = kernel_->change(changed);
  // A firewall that is loaded again may remove the table.
  const bool has_table = has_packet_table(KernelPlan::table_of(book_->block()));
  const bool is_intact = is_kernel_told_ && has_table;
  if (is_intact && commands.empty()) return {};
  flows_.on_routes_changed();
  is_table_saved_ = false;
  if (is_intact && change_packet_rules(directory, commands)) return {};
  kernel_->admit(cni_task_matches(directory_));
  if (has_table) traffic_.read_kernel(*book_);
  auto done = change_packet_rules(directory, kernel_->configure());
  if (done) traffic_.on_kernel_configured();
  keep_half_closed_flows();
  is_kernel_told_ = done.has_value();
  return done;
}

void LocalServices::do_without_kernel(const Error& why) {
  logger_.info("haproxy leads all connections to services, because the kernel cannot", "why",
               why.context);
  remove_packet_table(services_directory(directory_), KernelPlan::table_of(book_->block()));
  ::unlink((services_directory(directory_) + "/" + saved_table_file).c_str());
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
  if (!is_configured_ || services_->listener_count() >= plan_.size()) all_used_at_ = now;
  if (is_configured_ && now - all_used_at_ < unused_port_max) {
    const auto commands = plan_.change(changed);
    if (commands && has_all_redirects() && haproxy_.command(*commands)) return {};
  }
  const std::string mark = block_mark(book_->block());
  const std::string id = "services-" + std::to_string(system_random());
  is_configured_ = false;
  const std::vector<Listener> listeners = services_->listeners();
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
  return !haproxy_.is_running() && is_block_marked(book_->block());
}

// Returns false if it wants to be called again.
bool LocalServices::tell_guard() {
  const std::string problem = guard_.tell(book_ ? &*book_ : nullptr);
  if (!problem.empty()) complain("the rules of allow_from are not up to date", "all", problem);
  return problem.empty() && !guard_.has_rules();
}

bool LocalServices::apply(const wire::InstanceRows& instances) {
  guard_.update(instances);
  if (!cluster_ || !instances.cluster.empty()) cluster_ = instances.cluster;
  for (const wire::NetworkRow& row : instances.network) {
    if (is_root_ && !row.tasks.empty() && is_here(row.machine)) has_task_network_ = true;
  }
  // The kernel's failure may have passed, and HAProxy would bypass the policies of the task
  // network.
  if (has_task_network_ && !std::exchange(is_kernel_able_, true)) {
    if (book_ && has_redirects_) remove_redirects(book_->block());
    is_configured_ = false;
  }
  const Result<void> connected = rootless_ ? rootless_->apply(instances) : Result<void>();
  if (!connected) complain("the network of tasks is incomplete", "all", connected.error().context);
  const bool has_routes = apply_routes(routes_.update(instances));
  publish();
  if (book_ && is_configured_ && rootless_ && traffic_.is_due()) rootless_->read_traffic(*book_);
  if (book_ && is_configured_) traffic_.measure(*book_, haproxy_, kernel_.has_value());
  return tell_guard() && has_routes && connected.has_value();
}

void LocalServices::maintain() {
  if (!cluster_) return restore_saved_table();
  if (kernel_ && is_kernel_told_) maintain_kernel();
  tell_guard();
  publish();
  if (rootless_) return rootless_->remove_stale_flows();
  flows_.remove_stale([this](const Flow& flow) {
    return (kernel_ && kernel_->is_stale(flow)) || published_.is_stale(flow);
  });
}

void LocalServices::maintain_kernel() {
  const std::string directory = services_directory(directory_);
  std::set<std::string> changed;
  if (has_remote_instances_) changed = routes_.avoid(flows_.find_unresponsive(routes_));
  const std::string admission = kernel_->admit(cni_task_matches(directory_));
  if (!admission.empty() && !change_packet_rules(directory, admission)) is_kernel_told_ = false;
  if (!changed.empty() || !is_kernel_told_ ||
      !has_packet_table(KernelPlan::table_of(book_->block()))) {
    apply_routes(changed);
  } else if (!is_table_saved_) {
    saves_.run([&] {
      const std::string commands = KernelPlan(*kernel_).configure();
      is_table_saved_ = agentlib::write_file(directory, saved_table_file, commands, {}) == 0;
    });
  }
}

// While HAProxy runs, the block is still this agent's.
void LocalServices::restore_saved_table() {
  if (!is_root_ || !book_ || book_->block().is_loopback()) return;
  const std::string table = KernelPlan::table_of(book_->block());
  if (has_packet_table(table) || !haproxy_.is_running()) return;
  const std::string directory = services_directory(directory_);
  const auto commands = agentlib::read_file(directory + "/" + saved_table_file);
  if (commands && commands->starts_with("table ip " + table + "\n")) {
    static_cast<void>(change_packet_rules(directory, *commands));
  }
}

void LocalServices::publish() {
  std::vector<PublishedRoute> routes = routes_.published();
  for (PublishedRoute& route : routes) {
    route.is_behind_firewall =
        is_root_ && !respects_firewall_ && route.obeys_firewalls && firewall_.has_firewall();
  }
  if (published_.apply(*cluster_, std::move(routes))) flows_.on_routes_changed();
}

bool LocalServices::apply_routes(const std::set<std::string>& changed) {
  std::error_code error;
  std::filesystem::create_directories(services_directory(directory_), error);
  const bool is_running = haproxy_.is_running();
  if (routes_.services().empty() && !is_running) return true;  // No service needs an address.
  if (!is_running || !book_) {
    if (is_running) haproxy_.stop();  // It has another block.
    if (former_block_)
      release_block(services_directory(directory_), *std::exchange(former_block_, std::nullopt));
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
  tell_tasks();  // Only now a connection to a new address is accepted.
  return false;
}

void LocalServices::tell_tasks() {
  const RouteTable* routes = rootless_ ? rootless_->routes_for_dns() : nullptr;
  if (routes == nullptr) routes = &routes_;
  const std::pair records(routes, routes->records_version());
  if (has_told_names_ && told_records_ == records) return;
  // The book is stored first, so that no task learns an address that the next agent would not know.
  int failed = has_told_names_ ? 0 : agentlib::set_service_names(directory_, book_->lines());
  if (const int error = agentlib::set_dns_records(directory_, record_table(*routes, *book_))) {
    failed = error;
  }
  if (failed != 0)
    complain("tasks do not learn the names of services", "all", std::strerror(failed));
  has_told_names_ = failed == 0;
  told_records_ = records;
}

void remove_local_services(const std::string& agent_directory) {
  Haproxy(services_directory(agent_directory)).stop();
  remove_published_ports(agent_directory);
  agentlib::close_guard(agent_directory);
  static_cast<void>(agentlib::set_service_traffic(agent_directory, ""));
  const auto lines = agentlib::read_file(service_names_file(agent_directory));
  const auto book = lines ? AddressBook::parse(*lines) : std::nullopt;
  if (book) release_block(services_directory(agent_directory), book->block());
}

}  // namespace cluster::proxy
