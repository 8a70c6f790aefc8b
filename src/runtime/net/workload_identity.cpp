#include "cluster/workload_identity.hpp"

#include <cstdlib>
#include <utility>

#include "base/task/task_identity.hpp"
#include "cluster/text.hpp"
#include "runtime/net/text_file.hpp"

namespace cluster {

Result<WorkloadIdentity> find_workload_identity() {
  const char* variable = std::getenv(identity_variable);
  if (variable == nullptr || *variable == 0)
    return Error{Errc::not_found, "this is no task with identity = true"};
  const auto wrong = [](const Error& why) {
    return Error{Errc::invalid_argument, std::string(identity_variable) + ": " + why.context};
  };
  const std::string directory = std::string(variable) + "/";
  const auto list = net::read_file(directory + identity_masters_file);
  if (!list) return wrong(list.error());
  const char* project = std::getenv("CLUSTER_PROJECT");
  WorkloadIdentity identity{.masters = {unix_endpoint(directory + identity_socket_file)},
                            .security = Insecure{},
                            .token_file = directory + identity_token_file,
                            .project = project == nullptr ? "" : project};
  if (list->empty()) return identity;
  auto masters = parse_endpoints(*list);
  if (!masters) return wrong(masters.error());
  identity.masters = *std::move(masters);
  identity.security =
      Tls{certificate_files({.chain = {}, .key = {}, .authorities = directory + identity_ca_file})};
  return identity;
}

}  // namespace cluster
