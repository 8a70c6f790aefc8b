#include "master/jobs/upload_collector.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "api/model/schedule.hpp"
#include "api/model/uploads.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/base64.hpp"
#include "master/state/shared_limits.hpp"
#include "master/state/task_inputs.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {
namespace {

constexpr Duration collection_interval = std::chrono::minutes(1);
constexpr Duration collection_delay = std::chrono::seconds(1);
// A client has this long to submit the job for which it has stored a chunk.
constexpr std::chrono::hours upload_time_max{1};
constexpr std::size_t collection_batch = 500;  // Limits decoded schedules, and removals.

std::set<std::string> manifests_of(const JobSpec& job) {
  std::set<std::string> manifests;
  std::string role;
  for (const StageSpec& stage : job.stages) {
    for (const Upload& upload : stage.settings.uploads) {
      if (role.empty()) role = document_of_chunk(role_of(job));
      manifests.insert(role + upload.digest);
    }
  }
  return manifests;
}

IndexTerms uploading_terms(const JobRecord& job) {
  return manifests_of(job.spec).empty() ? IndexTerms() : IndexTerms{""};
}
constexpr TableIndex<JobRecord> jobs_with_uploads{"jobs with uploads", uploading_terms};

std::vector<ClusterCommand> next_upload_removals(const ClusterState& state,
                                                 std::vector<const DocumentRecord*> chunks,
                                                 WallTime now) {
  constexpr std::string_view confirmed = "confirmed";
  const DocumentRecord* list = state.documents().get(registry::upload_removals_document);
  if (list != nullptr) {
    std::erase_if(chunks, [&](const DocumentRecord* chunk) {
      return !registry::is_listed_for_removal(state, *chunk);
    });
  }
  // A full table has no room for the list, and must still get rid of its chunks.
  const bool may_remove = list == nullptr
                              ? state.documents().size() >= RegistryLimits().documents_max
                              : list->value.view().starts_with(confirmed);
  if (!may_remove && !chunks.empty()) {
    std::string text(list == nullptr ? "listed" : confirmed);
    for (const DocumentRecord* chunk : chunks) text += registry::line_of_upload_removal(*chunk);
    return {SetDocument{.name = registry::upload_removals_document,
                        .value = Bytes(std::move(text)),
                        .replaces = list == nullptr ? 0 : list->revision,
                        .jobs = {},
                        .at = now}};
  }
  if (list != nullptr) chunks.push_back(list);
  std::vector<ClusterCommand> removals;
  removals.reserve(chunks.size());
  for (const DocumentRecord* row : chunks)
    removals.emplace_back(RemoveDocument{row->name, row->revision});
  return removals;
}

// Returns half of each team's share, by the account of its chunks.
std::map<std::string, std::int64_t, std::less<>> room_for_kept_uploads(const ClusterState& state) {
  std::map<std::string, std::int64_t, std::less<>> room;
  const registry::SharedLimitRow& row = registry::limit_row(registry::SharedLimit::upload_mib);
  for (const std::string& team : registry::team_roles(state.tables()))
    room[sha256_hex(team)] = registry::team_share(state, row.id, team) * row.unit() / 2;
  return room;
}

}  // namespace

UploadCollector::UploadCollector(const ClusterState& state, Time now) : state_(state) {
  if (has_chunks()) due_ = now + collection_interval;
}

void UploadCollector::on(Time now, const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.document.starts_with(upload_documents) ||
        event.document == registry::upload_removals_document)
      due_ = std::min(due_, now + collection_delay);
  }
}

std::vector<ClusterCommand> UploadCollector::take_due(master::Timestamp at) {
  if (at.now < due_) return {};
  due_ = at.now + collection_delay;
  if (!read_schedules()) return {};
  due_ = has_chunks() ? at.now + collection_interval : time_never;
  // Nobody knows what such a schedule needs.
  if (std::ranges::any_of(schedules_, [](const auto& one) { return !one.second.is_readable; }))
    return {};
  return next_upload_removals(state_, unwanted_chunks(at.wall), at.wall);
}

std::vector<const DocumentRecord*> UploadCollector::unwanted_chunks(WallTime now) const {
  std::map<std::string, WallTime> used;
  for (const auto& [manifest, until] : last_uses()) {
    for (std::string& name : registry::documents_of_upload(state_, manifest)) {
      WallTime& latest = used[std::move(name)];
      latest = std::max(latest, until);
    }
  }
  // A client that sends a manifest again does not repeat its chunks.
  std::set<std::string> awaiting_job;
  for (const DocumentRecord* chunk : documents_under(state_, upload_documents)) {
    const WallTime stored_at = decode_stored_chunk(chunk->value.view()).stored_at;
    if (stored_at <= used[chunk->name] || stored_at <= now - upload_time_max) continue;
    awaiting_job.insert(chunk->name);
    awaiting_job.insert_range(registry::documents_of_upload(state_, chunk->name));
  }
  std::multimap<WallTime, const DocumentRecord*, std::greater<>> chunks;
  for (const DocumentRecord* chunk : documents_under(state_, upload_documents))
    chunks.emplace(awaiting_job.contains(chunk->name) ? WallTime::max() : used[chunk->name], chunk);
  std::vector<const DocumentRecord*> removals;
  std::map<std::string_view, std::size_t> of_roles;
  std::size_t total = 0;
  auto room = room_for_kept_uploads(state_);
  for (const auto& [until, chunk] : chunks) {
    std::size_t& of_role =
        of_roles[std::string_view(chunk->name).substr(0, chunk->name.rfind('/'))];
    const auto team = room.find(account_of_chunk(chunk->name, chunk->value.view()));
    const bool fits = of_role < role_upload_size_max / 2 && total < total_upload_size_max / 2 &&
                      (team == room.end() || team->second > 0);
    if (until == WallTime::max() || (until != WallTime{} && fits)) {
      const std::size_t size = stored_chunk_size(chunk->value.view());
      of_role += size;
      total += size;
      if (team != room.end()) team->second -= static_cast<std::int64_t>(size);
    } else if (removals.size() < collection_batch) {
      removals.push_back(chunk);
    }
  }
  return removals;
}

bool UploadCollector::has_chunks() const {
  if (state_.documents().contains(registry::upload_removals_document)) return true;
  const auto first = state_.documents().lower_bound(std::string(upload_documents));
  return first != state_.documents().end() && first->first.starts_with(upload_documents);
}

bool UploadCollector::read_schedules() {
  std::erase_if(schedules_,
                [&](const auto& one) { return !state_.documents().contains(one.first); });
  std::size_t decoded = 0;
  for (const DocumentRecord* row : documents::schedules.rows(state_)) {
    Schedule& known = schedules_[row->name];
    if (known.revision == row->revision) continue;
    if (++decoded > collection_batch) return false;
    known = {.revision = row->revision};
    const auto record = documents::schedules.read(row);
    if (!record) continue;
    const auto encoded = from_base64(record->job);
    if (!encoded) continue;
    const auto job = wire::decode_job_spec(ByteView(*encoded));
    known.is_readable = job.has_value();
    if (job) known.manifests = manifests_of(*job);
  }
  return true;
}

std::map<std::string, WallTime> UploadCollector::last_uses() const {
  std::map<std::string, WallTime> uses;
  for (const JobRecord* one : state_.jobs().lookup(jobs_with_uploads)) {
    const JobRecord& job = *one;
    // The job of a version is active for as long as its service can roll back to it.
    const WallTime until = is_terminal(job.state) ? job.ended_at : WallTime::max();
    for (const std::string& manifest : manifests_of(job.spec))
      uses[manifest] = std::max(uses[manifest], until);
  }
  for (const auto& [name, schedule] : schedules_) {
    for (const std::string& manifest : schedule.manifests) uses[manifest] = WallTime::max();
  }
  return uses;
}

}  // namespace cluster::jobs
