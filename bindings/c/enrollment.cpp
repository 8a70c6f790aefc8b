#include "bindings/c/enrollment.hpp"

#include "bindings/c/handles.hpp"
#include "cluster/credentials.hpp"

using namespace cluster;
using namespace cluster::c;

Result<Enrollment> cluster::c::taken_enrollment(const cluster_enrollment* given,
                                                const cluster_runtime& runtime) {
  auto known = taken(given, cluster_enrollment CLUSTER_ENROLLMENT_INIT, "cluster_enrollment");
  if (!known) return std::move(known).error();
  Enrollment enrollment{
      .create = known->create != 0, .token = text(known->token), .adopt = text(known->adopt)};
  if (known->advertise != nullptr) {
    auto advertise = parse_endpoint(known->advertise);
    if (!advertise) {
      return Error{Errc::invalid_argument,
                   "cluster_enrollment.advertise: " + advertise.error().context};
    }
    enrollment.advertise = *std::move(advertise);
  }
  for (std::size_t i = 0; i < known->host_count; ++i) {
    if (known->hosts == nullptr || known->hosts[i] == nullptr) {
      return Error{Errc::invalid_argument, "cluster_enrollment.hosts or one of them is NULL"};
    }
    enrollment.hosts.emplace_back(known->hosts[i]);
  }
  enrollment.secrets_key_file = text(known->secrets_key_file);
  auto lifetime =
      taken_duration(known->certificate_lifetime_ms, "cluster_enrollment.certificate_lifetime_ms");
  if (!lifetime) return std::move(lifetime).error();
  enrollment.certificate_lifetime = *lifetime;
  auto timeout = taken_duration(known->timeout_ms, "cluster_enrollment.timeout_ms");
  if (!timeout) return std::move(timeout).error();
  if (*timeout > Duration::zero()) enrollment.timeout = *timeout;
  enrollment.secret = text(known->secret);
  enrollment.peers = text(known->peers);
  enrollment.space = std::string(view(known->space));
  if (known->cancel_tag != 0 && runtime.enrollments)
    enrollment.cancel = runtime.enrollments->source_of(known->cancel_tag).get_token();
  return enrollment;
}

void cluster_enrollment_cancel(cluster_runtime* runtime, uint64_t cancel_tag) {
  if (is_usable(runtime) && runtime->enrollments)
    runtime->enrollments->source_of(cancel_tag).request_stop();
}

int32_t cluster_login(const char* directory, const char* token) {
  if (text(directory).empty()) {
    return refuse(Errc::invalid_argument, "name a directory for the credentials");
  }
  if (token != nullptr) {
    const auto contents = JoinTokenContents::parse(token);
    if (!contents) return refuse(contents.error());
    if (contents->kind != IdentityKind::user) {
      return refuse(Errc::invalid_argument,
                    "this token is for a machine; pass it in the enrollment of a node");
    }
  }
  const auto credentials = token == nullptr ? Credentials::open(directory)
                                            : Credentials::enroll(directory, {.token = token});
  if (!credentials) return refuse(credentials.error());
  // After other errors, the present certificate may still work.
  const auto refreshed = credentials->refresh();
  if (!refreshed && refreshed.error().code == Errc::permission) return refuse(refreshed.error());
  return CLUSTER_OK;
}
