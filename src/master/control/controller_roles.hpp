// The service for requests finds controllers of optional features by these interfaces.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "master/control/controller.hpp"

namespace cluster::master {

class InstanceCounter : public Controller {
 public:
  virtual std::vector<wire::VersionCount> counts(const std::string& service) const = 0;
};

// Completes requests with facts that only agents can find.
class RequestResolver : public Controller {
 public:
  virtual bool is_needed(const wire::AdminBody&) const = 0;
  // Calls `done` later with a request for which `is_needed` is false, or with the same request if
  // the term ends first.
  virtual void resolve(wire::AdminBody, const Core&, std::function<void(wire::AdminBody)> done) = 0;
};

}  // namespace cluster::master
