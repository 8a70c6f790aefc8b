// Docker reports a failing health check, but undoes nothing because of it. A service asks for the
// same with a note, which masters of earlier versions store and ignore.
#pragma once

#include "cluster/service_settings.hpp"

namespace cluster {

inline constexpr const char* accept_unhealthy_note = "cluster.accept_unhealthy";

// True if a deployment counts an instance that runs, but has failed its readiness check.
inline bool accepts_unhealthy(const ServiceSettings& settings) {
  const auto note = settings.notes.find(accept_unhealthy_note);
  return note != settings.notes.end() && note->second == "true";
}

}  // namespace cluster
