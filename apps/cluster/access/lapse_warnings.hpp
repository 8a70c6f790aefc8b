// Warns about workloads after a user has lost rights or keys.
#pragma once

#include "client.hpp"
#include "text.hpp"

namespace cluster::app {

// The change has succeeded, so a list that cannot be read is no failure.
inline void warn_of_lapsed_workloads(const Client& client) {
  const auto lapsed = client.access_api().lapsed_workloads().get();
  if (!lapsed) return;
  for (const LapsedWorkload& one : *lapsed) {
    complain("warning: " + one.kind + " " + one.name + " acts for " + one.submitter +
             ", so its requests are refused until another user " +
             (one.kind == "job" ? "submits" : "deploys") + " it again");
  }
}

}  // namespace cluster::app
