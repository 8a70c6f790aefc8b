// Lets a call continue without an optional feature that it only consults.
#pragma once

#include "base/reasons/reasons.hpp"
#include "cluster/result.hpp"

namespace cluster::calls {

// True if the master or agent was built without the feature of the request. Its objects may exist
// nevertheless, so a call that deletes or replaces data must fail with this error.
inline bool is_feature_missing(const Error& error) {
  return error.reason == reasons::library_missing;
}

}  // namespace cluster::calls
