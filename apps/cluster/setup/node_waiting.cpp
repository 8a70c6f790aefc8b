#include "node_waiting.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "cluster/node_status.hpp"
#include "node_unit.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration first_contact_timeout = std::chrono::seconds(6);

// Returns what a node lacks, or "" once it works.
std::string lack_of_node(const Result<NodeStatus>& status) {
  if (!status) return status.error().context;
  if (status->state != NodeState::serving) {
    return fmt::format("{}: {}{}{}", to_string(status->state), status->reason,
                       status->advice.empty() ? "" : "; ", status->advice);
  }
  return status->agent && !status->agent->is_registered
             ? "its agent is not registered: " + status->agent->problem
             : "";
}

}  // namespace

Result<void> NodeWait::until_serving(const Client& client) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  auto check_at = deadline;
  for (;;) {
    const auto status =
        client.with({.timeout = std::chrono::seconds(1)}).monitoring_api().node_status().get();
    const std::string lack = lack_of_node(status);
    if (lack.empty()) return {};
    const auto now = std::chrono::steady_clock::now();
    if (check_contact && status && status->voters == 0) {
      check_at = std::min(check_at, now + first_contact_timeout);
      if (now >= check_at) {
        if (auto reached = check_contact(); !reached) return reached;
        check_at = deadline;
      }
    }
    if (is_stop_pending()) return Error{Errc::cancelled, "interrupted while the node was starting"};
    has_failed = status ? status->state == NodeState::failed : uses_unit && !is_unit_active();
    if (has_failed)
      return Error{Errc::failed,
                   status ? "the node does not serve: " + lack : "the node has exited"};
    if (now > deadline) {
      return Error{Errc::failed, fmt::format("the node does not serve within --timeout {}: {}",
                                             to_text(timeout), lack)};
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

}  // namespace cluster::app
