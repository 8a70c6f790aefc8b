// The documents of node pools. Operators write that of the pool. The controller
// (src/master/controllers/pools) writes its status, and one document for each machine.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/fields.hpp"
#include "cluster/machine_provider.hpp"
#include "cluster/result.hpp"

namespace cluster {

// A pool gives these attributes to its agents.
inline constexpr const char* pool_attribute = "pool";
inline constexpr const char* pool_type_attribute = "pool_type";
inline constexpr const char* pool_machine_attribute = "pool_machine";
inline constexpr const char* pool_spot_attribute = "pool_spot";  // "true": it may be reclaimed.

// A machine's status is this and a name if a volume keeps it.
inline constexpr const char* only_copy_status = "it has the only copy of volume ";
// A type with this problem is still requested for tasks that no other type suits.
inline constexpr const char* reclaimed_type_problem = "the provider has reclaimed a machine";

struct PoolRecord {
  static constexpr std::string_view prefix = "pool/";

  PoolSpec spec{};
  PoolState state = PoolState::active;
  std::uint32_t resumes = 0;  // Counts how often operators have resumed the pool.
  std::vector<std::string> drained{};
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(spec, state, resumes, drained)
  friend bool operator==(const PoolRecord&, const PoolRecord&) = default;
};

struct PoolTypeStatus {
  std::string fingerprint{};  // The rest is valid while the type has this `type_fingerprint`.
  // A machine of this type has reported these two. Empty: none has joined yet.
  std::string resources{};
  std::vector<std::string> features{};
  std::uint32_t failures = 0;  // Counts the failures since a machine last joined.
  WallTime retry_at{};
  std::string problem{};  // Not empty: no machine is requested before `retry_at`.
  CLUSTER_FIELDS(fingerprint, resources, features, failures, retry_at, problem)
  friend bool operator==(const PoolTypeStatus&, const PoolTypeStatus&) = default;
};

struct PoolStatusRecord {
  static constexpr std::string_view prefix = "pool-status/";

  std::string log{};  // The id of the log that manages the pool. A restore or a copy has another.
  std::uint32_t resumes = 0;
  bool is_suspended = false;   // The log has another id, and nobody has resumed the pool.
  std::uint64_t observed = 0;  // The controller has acted on this revision of the pool.
  std::string problem{};
  bool is_full = false;
  std::map<std::string, PoolTypeStatus> types{};
  std::map<std::string, std::string> newer{};
  CLUSTER_FIELDS(log, resumes, is_suspended, observed, problem, is_full, types)
  friend bool operator==(const PoolStatusRecord&, const PoolStatusRecord&) = default;
};

struct PoolMachineRecord {
  static constexpr std::string_view prefix = "pool-machine/";

  PoolMachineInfo info{};
  std::string pool{};
  std::uint64_t number = 0;  // Machines that were requested later have higher ones.
  std::string log{};         // Only masters of this log delete the machine.
  std::string fingerprint{};
  std::string must_leave{};  // Why the machine is removed even if it is needed.
  bool is_forced = false;    // An operator accepts the loss of its tasks and data.
  bool is_interrupted = false;
  std::string data{};  // Describes a volume that only this machine had when it was last connected.
  std::vector<std::string> files{};  // Host paths that tasks could write to, and copies of volumes.
  std::map<std::string, std::string> newer{};
  CLUSTER_FIELDS(info, pool, number, log, fingerprint, must_leave, is_forced, is_interrupted, data,
                 files)
  friend bool operator==(const PoolMachineRecord&, const PoolMachineRecord&) = default;
};

// A machine's status ends with this if only an operator can let the pool delete it.
std::string forced_removal_advice(const PoolMachineRecord&);

// These three take one of the records above. Parsing fails for documents of newer versions.
template <class Record>
std::string pool_document(std::string_view name) {
  return std::string(Record::prefix).append(name);
}
template <class Record>
std::string encode_pool_document(const Record&);
template <class Record>
Result<Record> parse_pool_document(std::string_view json);

// Returns one line that says what is wrong and how to correct it, or an empty text.
std::string problem_of(const PoolSpec&);
Result<PoolSpec> parse_pool_json(std::string_view json);

// Merges the attributes of the pool and of the type.
std::map<std::string, std::string> type_attributes(const PoolSpec&, const PoolMachineType&);
bool is_spot_type(const PoolSpec&, const PoolMachineType&);
// Differs if the provider may create another kind of machine.
std::string type_fingerprint(const PoolSpec&, const PoolMachineType&);
// `attribute` is "NAME=VALUE".
bool has_attribute(const std::map<std::string, std::string>&, std::string_view attribute);

// A provider program prints this.
struct ProviderOutput {
  std::string provider_id{};
  std::vector<ProvidedMachine> machines{};
  std::string error{};
  std::string message{};
  // Parsing moves these to `machines`, where earlier versions would take them for alive.
  std::vector<ProvidedMachine> ended{};
  CLUSTER_FIELDS(provider_id, machines, error, message, ended)
};
std::string encode_provider_input(const MachineRequest&);
// Also fails if the output reports an error, or lacks what `verb` must print.
Result<ProviderOutput> parse_provider_output(std::string_view verb, std::string_view json);

namespace documents {
inline constexpr DocumentKind<PoolRecord> pools{.prefix = PoolRecord::prefix,
                                                .decode = parse_pool_document<PoolRecord>,
                                                .encode = encode_pool_document<PoolRecord>};
inline constexpr DocumentKind<PoolStatusRecord> pool_statuses{
    .prefix = PoolStatusRecord::prefix,
    .decode = parse_pool_document<PoolStatusRecord>,
    .encode = encode_pool_document<PoolStatusRecord>};
inline constexpr DocumentKind<PoolMachineRecord> pool_machines{
    .prefix = PoolMachineRecord::prefix,
    .decode = parse_pool_document<PoolMachineRecord>,
    .encode = encode_pool_document<PoolMachineRecord>};
}  // namespace documents

}  // namespace cluster
