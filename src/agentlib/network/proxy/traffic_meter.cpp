#include "agentlib/network/proxy/traffic_meter.hpp"

#include <optional>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/network/proxy/kernel_plan.hpp"
#include "base/files/subprocess.hpp"

namespace cluster::proxy {
namespace {

constexpr std::chrono::seconds measuring_pause{9};  // A little less than that of `InstanceWorker`.

}  // namespace

std::optional<TrafficByName> kernel_traffic(const AddressBook& book,
                                            const std::vector<std::string>& wrapper) {
  TrafficByName traffic;
  for (const auto& [set, member] : {std::pair(KernelPlan::connections_set, &Traffic::connections),
                                    std::pair(KernelPlan::refusals_set, &Traffic::errors)}) {
    std::string listing;
    std::vector<std::string> words = wrapper;
    words.insert(words.end(), {agentlib::find_program("nft"), "list", "set", "ip",
                               KernelPlan::table_of(book.block()), set});
    const agentlib::Tool nft{.program = words.front(),
                             .arguments = {words.begin() + 1, words.end()}};
    if (!agentlib::run_tool(nft, listing)) return {};
    for (const auto& [address, count] : read_kernel_counters(listing)) {
      if (const std::string* name = book.name_at(address)) traffic[*name].*member = count;
    }
  }
  return traffic;
}

void TrafficMeter::measure(const AddressBook& book, const Haproxy& haproxy, bool has_kernel) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_) return;
  next_ = now + measuring_pause;
  if (has_kernel) read_kernel(book);
  read_haproxy(haproxy, has_kernel);
  static_cast<void>(agentlib::set_service_traffic(directory_, counts_.lines(now)));
}

void TrafficMeter::read_haproxy(const Haproxy& haproxy, bool has_kernel) {
  const auto table = haproxy.statistics();
  if (!table) return;
  TrafficByName traffic = read_haproxy_counters(*table);
  if (has_kernel) {
    for (auto& [name, one] : traffic) one.connections = 0;
  }
  counts_.add(std::chrono::steady_clock::now(), "haproxy", std::move(traffic));
}

void TrafficMeter::on_haproxy_configured() {
  counts_.add(std::chrono::steady_clock::now(), "haproxy", {});
}

void TrafficMeter::read_kernel(const AddressBook& book) {
  if (auto traffic = kernel_traffic(book, {})) add_kernel(*std::move(traffic));
}

void TrafficMeter::add_kernel(TrafficByName traffic) {
  counts_.add(std::chrono::steady_clock::now(), "kernel", std::move(traffic));
}

void TrafficMeter::on_kernel_configured() {
  counts_.add(std::chrono::steady_clock::now(), "kernel", {});
}

}  // namespace cluster::proxy
