// What a task of a batch has run and left, as its agent reports it in `TaskStatus::digests`. The
// state compares these with what the job's other tasks have seen (master/state/apply_outputs.cpp).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/files/record_fields.hpp"

namespace cluster {

struct TaskDigests {
  std::map<std::string, std::string> images{};  // By the names that have no digest themselves.
  std::uint64_t outputs = 0;                    // 0: it has none, or its agent computes none.
};

inline std::string encode(const TaskDigests& digests) {
  std::string text;
  for (const auto& [name, digest] : digests.images)
    agentlib::put_field(text, "image", name + "@" + digest);
  if (digests.outputs != 0) agentlib::put_field(text, "outputs", std::to_string(digests.outputs));
  return text;
}

// Leaves out what it does not understand.
inline TaskDigests decode_task_digests(std::string_view text) {
  TaskDigests digests;
  agentlib::FieldReader reader(text);
  for (std::string_view field, value; reader.next(field, value);) {
    const std::size_t at = value.rfind('@');
    if (field == "image" && at != value.npos)
      digests.images.emplace(value.substr(0, at), value.substr(at + 1));
    if (field == "outputs" && !agentlib::parse_number(value, digests.outputs)) digests.outputs = 0;
  }
  return digests;
}

}  // namespace cluster
