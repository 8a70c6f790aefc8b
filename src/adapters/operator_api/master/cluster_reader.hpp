// Reads the cluster's state for requests. Requests that arrive while another one is answered wait,
// and are answered together from the next view: the same page is made only once for all with the
// same grants, and polling tools never use more than one processor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "adapters/operator_api/master/cluster_index.hpp"
#include "master/operator/service.hpp"
#include "master/state/access_control.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class Reading {
 public:
  Reading(const operators::View& view, registry::CallerRights rights)
      : cluster_(view, std::move(rights)) {}

  const ClusterIndex& cluster() const { return cluster_; }
  // Returns the page with this name. The first caller makes it.
  const std::string& page(const std::string& name, const std::function<std::string()>& make);

 private:
  ClusterIndex cluster_;
  std::map<std::string, std::string> pages_;
};

// Used only on the node thread.
class ClusterReader {
 public:
  // Called once, on another thread. Null: this master does not lead.
  using Use = std::function<void(Reading*)>;

  // Both must outlive this object.
  ClusterReader(runtime::Host& host, operators::Service& service)
      : host_(host), service_(service) {}

  void read(registry::CallerRights, Use);

 private:
  // These requests see the same rows, so they share a reading and its pages.
  struct Audience {
    registry::CallerRights rights;
    std::vector<Use> uses{};
  };

  void start();

  runtime::Host& host_;
  operators::Service& service_;
  std::vector<Audience> waiting_;
  bool is_reading_ = false;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
