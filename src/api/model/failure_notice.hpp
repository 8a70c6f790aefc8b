// The leading master calls URLs when jobs have failed (`JobSettings::on_failure`).
//
// The state stores which calls are still to be made as a document (`DocumentRecord`) that only
// src/master/controllers/notices understands.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The body of a call. Members without a value are left out of its JSON.
struct FailureReport {
  std::string id{};  // Names the call, and is the same each time that it is tried.
  std::string job{};
  std::string name{};
  std::string schedule{};  // If the job is a run of one.
  std::string state{};
  std::string message{};
  std::string submitted_at{};  // "2026-01-31T02:00:00.123Z"
  std::string ended_at{};
  CLUSTER_FIELDS(id, job, name, schedule, state, message, submitted_at, ended_at)
};

struct FailureNotice {
  std::string id{};
  std::string url{};
  std::string body{};        // A `FailureReport` as JSON.
  WallTime failing_since{};  // When the first call failed; 0: none has.
  bool is_confined = false;  // The URL must not lead to a machine-local address.
  CLUSTER_FIELDS(id, url, body, failing_since, is_confined | named("confined"))
  friend bool operator==(const FailureNotice&, const FailureNotice&) = default;
};

struct NoticeRecord {
  // Jobs that failed up to this log position are dealt with, except those in `open`.
  std::uint64_t position = 0;
  std::vector<FailureNotice> open{};
  // Fields that only newer versions know. Masters of this version make no calls then.
  std::map<std::string, std::string> newer{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(position, open)
  friend bool operator==(const NoticeRecord&, const NoticeRecord&) = default;
};

inline constexpr std::string_view notices_document = "notices";

std::string to_json(const FailureReport&);
// For the document. What this version does not understand is kept in `newer`.
std::string to_json(const NoticeRecord&);
Result<NoticeRecord> parse_notice_record(std::string_view json);

namespace documents {
inline constexpr DocumentKind<NoticeRecord> notices{
    .prefix = notices_document, .decode = parse_notice_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster
