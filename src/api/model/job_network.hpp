// The document that replaces some network settings of a running batch, whose spec cannot change.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "api/model/document_kind.hpp"
#include "api/model/records.hpp"
#include "cluster/client/jobs.hpp"

namespace cluster {

struct JobNetworkRecord {
  JobNetwork network{};
  std::uint64_t submitted = 0;                 // Tells the job from earlier ones with its id.
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(network, submitted)
};

std::string to_json(const JobNetworkRecord&);
Result<JobNetworkRecord> parse_job_network(std::string_view json);

inline constexpr std::string_view job_network_documents = "job-network/";
namespace documents {
inline constexpr DocumentKind<JobNetworkRecord> job_networks{
    .prefix = job_network_documents, .decode = parse_job_network, .encode = to_json};
}  // namespace documents

inline std::string document_of_job_network(const JobId& job) {
  return std::string(job_network_documents) + job.value();
}
inline JobId job_of_network_document(const std::string& name) {
  return name.starts_with(job_network_documents) ? JobId(name.substr(job_network_documents.size()))
                                                 : JobId();
}
inline std::uint64_t submission_stamp(const JobRecord& job) {
  return static_cast<std::uint64_t>(job.submitted_at.time_since_epoch().count());
}

NetworkSettings with_job_network(NetworkSettings, const JobNetwork&);

// Returns the settings that replace those of the job's spec, if there are any.
template <class State>
std::optional<NetworkSettings> changed_network(const State& state, const JobRecord& job) {
  if (job.spec.kind != JobKind::batch) return std::nullopt;
  const NetworkSettings& network = job.spec.stages.front().settings.network;
  if (network.mode != NetworkMode::cluster) return std::nullopt;
  const auto record = documents::job_networks.find(state, job.spec.id.value());
  if (!record || record->submitted != submission_stamp(job)) return std::nullopt;
  return with_job_network(network, record->network);
}

}  // namespace cluster
