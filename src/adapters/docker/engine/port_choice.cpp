#include "adapters/docker/engine/port_choice.hpp"

#include <algorithm>
#include <utility>

#include "base/random.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::docker {

PortChoice::PortChoice(std::vector<PublishedPort> wanted, std::vector<HostPortRange> ranges)
    : wanted_(std::move(wanted)), ranges_(std::move(ranges)), chosen_(wanted_) {
  for (PublishedPort& port : chosen_) {
    if (port.port == 0) choose_at_random(port);
  }
}

bool PortChoice::avoid(const std::string& refused) {
  bool has_changed = false;
  for (std::size_t i = 0; i < chosen_.size(); ++i) {
    const bool is_named =
        refused == published_port_text(chosen_[i]) || refused == std::to_string(chosen_[i].port);
    if (wanted_[i].port != 0) {
      if (is_named) return advance_in_range(i);
    } else if (is_named || refused.empty()) {
      choose_at_random(chosen_[i]);
      has_changed = true;
    }
  }
  return has_changed && random_choices_left_-- > 0;
}

void PortChoice::choose_at_random(PublishedPort& port) const {
  std::uint16_t number = port.port;
  while (std::ranges::count(chosen_, number, &PublishedPort::port) > 0)
    number = static_cast<std::uint16_t>(20000 + system_random() % 10000);
  port.port = number;
}

bool PortChoice::advance_in_range(std::size_t index) {
  const PublishedPort& wanted = wanted_[index];
  for (const auto& [first, last] : ranges_) {
    if (first.port != wanted.port || first.target != wanted.target ||
        first.protocol != wanted.protocol)
      continue;
    const auto next = first_unused_port({chosen_[index], last}, chosen_);
    if (next) chosen_[index] = *next;
    return next.has_value();
  }
  return false;
}

}  // namespace cluster::docker
