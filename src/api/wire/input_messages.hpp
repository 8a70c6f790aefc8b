// Requests about the inputs of tasks, on the admin lane of masters (admin_body.hpp): clients store
// uploads (api/model/uploads.hpp), and agents read what a task needs before it starts.
#pragma once

#include <cstdint>
#include <string>

#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Stores one chunk under its checksum. For a manifest, a LogChunk lists the missing chunks.
struct PutUploadChunk {
  std::string role{};  // Only jobs of this role can use it.
  std::string job{};   // The sender needs the permission to run this job, service or schedule.
  Bytes data{};
  CLUSTER_FIELDS(role, job, data)
  friend bool operator==(const PutUploadChunk&, const PutUploadChunk&) = default;
};

enum class InputKind : std::uint8_t {
  upload = 0,   // The chunk with the checksum `name`.
  results = 1,  // The results of the stage `name`, from the task with the index `first` on.
  outputs = 2,  // "ID HOST:PORT" of the agent with the outputs of task `name`, or `not_found`.
};
constexpr InputKind last_value(InputKind) { return InputKind::outputs; }

// The response is LogChunk. Unless it has `ended`, its `offset` is the next request's `first`.
struct ReadTaskInput {
  std::string task{};  // The launched task of a job that needs the input.
  InputKind kind = InputKind::upload;
  std::string name{};
  std::uint64_t first = 0;
  CLUSTER_FIELDS(task, kind, name, first)
  friend bool operator==(const ReadTaskInput&, const ReadTaskInput&) = default;
};

inline RequestDescriptor descriptor_of(const PutUploadChunk&) {
  return {.effect = changes_despite_migration().unaudited("the job that uses it is"),
          .permission = for_object(Right::run)};
}
inline void normalize_for_receipt(PutUploadChunk& request) { request.role.clear(); }

inline RequestDescriptor descriptor_of(const ReadTaskInput&) {
  return {.effect = only_reads(), .permission = for_object(), .no_route = "only agents send it"};
}

// These messages, and the union members of `AdminMessage` that encode them.
using InputRequests =
    NamedTypes<Named<"putUploadChunk", PutUploadChunk>, Named<"readTaskInput", ReadTaskInput>>;
template <In<InputRequests> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
