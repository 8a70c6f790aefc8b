// Reads the changes whose released bodies or responses differ from those of their `Client` method,
// and turns them into calls of that method; routes.hpp has their paths. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "api/wire/admin_body.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/client/options.hpp"
#include "cluster/result.hpp"
#include "node/gateway/web/call.hpp"

namespace cluster::gateway {

// Reads a job file, as TOML or JSON, with values for its parameters.
using ReadJobFile = std::function<Result<wire::DeployRequest>(
    std::string_view text, const std::map<std::string, std::string>& parameters)>;

// Returns the values of the query's `param.NAME` by name.
std::map<std::string, std::string> job_parameters_of(const WebCall&);

// The default `ReadJobFile`. It reads no local file, so uploads need their digests.
Result<wire::DeployRequest> parse_posted_job(std::string_view text,
                                             const std::map<std::string, std::string>& parameters);

struct WebChange {
  std::string_view method{};     // It names a method of `Client`.
  std::string arguments = "{}";  // As for `call_json`, without the job and `options`.
  std::optional<JobSpec> job{};  // As JSON, a large one would stall the node thread.
  ChangeOptions options{};
  // Makes the response from the JSON of the method's result. Null: it is empty.
  std::string (*respond)(const std::string& result) = nullptr;
  bool only_checks = false;  // It is a dry run.
};

// These read a job file, and fail with `unsupported` if the reader is empty.
Result<WebChange> submitted_job(const WebCall&, const ReadJobFile&);
Result<WebChange> deployed_job(const WebCall&, const ReadJobFile&);
Result<WebChange> planned_change(const WebCall&, const ReadJobFile&);

// These read JSON fields. The call must have the path of their route.
Result<WebChange> scale_of_service(const WebCall&);
Result<WebChange> rollback_of_service(const WebCall&);
Result<WebChange> restart_of_service(const WebCall&);
Result<WebChange> run_of_schedule(const WebCall&);
Result<WebChange> retry_of_job(const WebCall&);
Result<WebChange> weight_of_role(const WebCall&);
Result<WebChange> quota_of_role(const WebCall&);
Result<WebChange> new_grant(const WebCall&);
Result<WebChange> new_token(const WebCall&);

// Calls a method whose one argument is the object in the path. It accepts no fields.
Result<WebChange> action_on_object(const WebCall&, std::string_view method);

// Accepts only an empty body or an empty object.
Result<void> expect_no_fields(const WebCall&);

}  // namespace cluster::gateway
