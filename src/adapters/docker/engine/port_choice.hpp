// Chooses the host ports of a container's start. Only the leader knows which ones are free, so each
// of its refusals leads to another choice.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "adapters/docker/resources/attachments.hpp"

namespace cluster::docker {

class PortChoice {
 public:
  // A wanted port 0 stands for any port.
  PortChoice(std::vector<PublishedPort> wanted, std::vector<HostPortRange> ranges);

  const std::vector<PublishedPort>& chosen() const { return chosen_; }
  // Replaces the port that a refusal names, or all random ones if it names none. Returns false if
  // there is no other choice.
  bool avoid(const std::string& refused);

 private:
  void choose_at_random(PublishedPort&) const;
  bool advance_in_range(std::size_t index);

  std::vector<PublishedPort> wanted_;
  std::vector<HostPortRange> ranges_;
  std::vector<PublishedPort> chosen_;
  int random_choices_left_ = 50;
};

}  // namespace cluster::docker
