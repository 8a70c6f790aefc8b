// The controllers and request handlers of one master: those of the core, and of each added feature.
// Applying entries is no part of it, so all members compute the same state.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "master/control/host.hpp"
#include "master/operator/requests/request_table.hpp"

namespace cluster::operators {

struct Composition {
  void add(FeatureId, std::vector<master::ControllerKind> its_controllers = {});
  bool has(FeatureId feature) const { return !requests.missing.contains(feature); }
  // The order does not depend on that in which the features were added.
  std::vector<master::ControllerKind> controllers() const;

  RequestTable requests{};
  std::map<FeatureId, std::vector<master::ControllerKind>> added{};
  // Null without the CA.
  Result<void> (*check_certificates)(runtime::Host&, const wire::AdminBody&) = nullptr;
};

// Makes a controller that runs only on masters that serve agents.
template <class T>
std::unique_ptr<master::Controller> with_tasks(master::ControllerContext& context) {
  return context.surroundings.leads_tasks ? std::make_unique<T>(context) : nullptr;
}

// Each is defined in the library of its feature, by controllers/FEATURE/requests/feature.cpp.
void add_services(Composition&);
void add_schedules(Composition&);
void add_images(Composition&);
void add_backups(Composition&);
void add_volumes(Composition&);
void add_ca(Composition&);
void add_pools(Composition&);
void add_teams(Composition&);
void add_migration(Composition&);

const Composition& complete_composition();  // Only cluster::operator defines it.

}  // namespace cluster::operators
