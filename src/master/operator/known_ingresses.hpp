// The leader keeps the last report of each ingress here. Pure.
//
// None of this is stored: running ingresses report to a new leader within seconds.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "cluster/types.hpp"

namespace cluster::operators {

class KnownIngresses {
 public:
  void on(Time now, wire::IngressReport);

  // Returns the ports of those that run, or may be restarting.
  std::vector<std::uint16_t> reserved_ports(Time now) const;
  // An ingress that has become silent has a `problem` that says so.
  std::vector<wire::IngressReport> list(Time now) const;

 private:
  struct Heard {
    wire::IngressReport report;
    Time at;
  };

  std::map<std::string, Heard> heard_;  // By id.
};

}  // namespace cluster::operators
