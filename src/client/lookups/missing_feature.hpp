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

// True if the leader also says that the cluster has no object of that feature.
inline bool is_feature_unused(const Error& error) {
  return is_feature_missing(error) && error.reason.value("in_use") == "false";
}

// True if it says that there are such objects. A name may then belong to one of them.
inline bool is_feature_unmanaged(const Error& error) {
  return is_feature_missing(error) && error.reason.value("in_use") == "true";
}

}  // namespace cluster::calls
