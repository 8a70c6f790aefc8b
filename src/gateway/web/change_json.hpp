// Reads the web requests that change something: their path and their JSON. Pure.
//
// Each of them is a request of an operator's tool, so it needs the same rights and appears in the
// audit trail in the same way.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "cluster/result.hpp"
#include "gateway/web/call.hpp"
#include "wire/admin_body.hpp"
#include "wire/service_messages.hpp"

namespace cluster::gateway {

// Reads a job file, as TOML or JSON, with values for its parameters.
using ReadJobFile = std::function<Result<wire::DeployRequest>(
    std::string_view text, const std::map<std::string, std::string>& parameters)>;

struct WebChange {
  wire::AdminBody request{};
  std::string done = "{}";   // The response to a request that is answered with `Done`.
  bool only_checks = false;  // Nothing is changed; `done` is the response.
};

// Fails with `not_found` if the path names no change. Without `read_job`, job files are refused.
Result<WebChange> read_change(const WebCall&, const ReadJobFile& read_job);

}  // namespace cluster::gateway
