// A framework's constraints for offers: it gets those of agents that fulfil one group of them.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/wire/scheduler_messages.hpp"
#include "cluster/result.hpp"
#include "schema/mesos/scheduler.pb.h"

namespace cluster::gateway {

class OfferFilter {
 public:
  // Allows every offer.
  OfferFilter() = default;
  // Reads the constraints for `role`. Fails if a regular expression is invalid.
  static Result<OfferFilter> make(const mesos::scheduler::OfferConstraints&,
                                  const std::string& role);

  bool allows(const wire::Offer&) const;

 private:
  struct Constraint;
  using Group = std::vector<std::shared_ptr<const Constraint>>;
  std::vector<Group> groups_;
};

}  // namespace cluster::gateway
