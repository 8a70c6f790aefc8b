// This table has the request handlers that the optional features of one master add.
#pragma once

#include <cstddef>
#include <map>

#include "api/model/feature_set.hpp"
#include "api/wire/service_messages.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {

// This declares the function that the file of the request's subject defines.
template <class Body>
RequestKind declared_request_kind() {
  RequestKind handle_with(Handler<Body>);
  return handle_with(Handler<Body>());
}

struct RequestTable {
  // Takes a list of feature_requests.hpp.
  template <class... Bodies>
  void add(const TypeList<Bodies...>&) {
    (kinds.emplace(wire::AdminBody(Bodies()).index(), declared_request_kind<Bodies>()), ...);
  }

  FeatureSet missing = every_feature();
  std::map<std::size_t, RequestKind> kinds{};  // By the index of the request's type.

  // These are null while their feature is missing.
  void (*deploy_service)(const Call&, const wire::DeployRequest&) = nullptr;
  void (*change_service)(const Call&, const wire::ChangeServiceRequest&) = nullptr;
  void (*create_schedule)(const Call&, const wire::DeployRequest&) = nullptr;
};

}  // namespace cluster::operators
