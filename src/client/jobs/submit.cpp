#include "client/jobs/submit.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/calendar/deadline.hpp"
#include "api/jobfile/job_defaults.hpp"
#include "api/jobfile/job_id.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/jobs/upload_chunks.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"
#include "client/transfers/uploads.hpp"

namespace cluster::calls {
namespace {

bool has_local_uploads(const JobSpec& spec) {
  return std::ranges::any_of(spec.stages, [](const StageSpec& stage) {
    return std::ranges::any_of(stage.settings.uploads,
                               [](const Upload& upload) { return upload.digest.empty(); });
  });
}

Error upload_error(Error error) {
  error.context = "cannot upload the job's files: " + error.context;
  error.outcome = Outcome::not_applied;  // Chunks without a job have no effect.
  return error;
}

Result<JobSpec> spec_to_submit(const Call& call, JobSpec given, const ChangeOptions& options) {
  const WallTime now = call.host().wall_now();
  auto spec = scoped_spec(call, std::move(given));
  if (!spec) return spec;
  if (!spec->schedule.times.empty()) {
    return Error{
        Errc::invalid_argument,
        spec->name + " has a schedule; use `set_schedule`, or clear the schedule to run it once"};
  }
  spec->service_settings.notes.clear();
  if (spec->service_settings != ServiceSettings()) {
    return Error{
        Errc::invalid_argument,
        spec->name + " has service settings, which a plain job would ignore; use `deploy`"};
  }
  auto deadline =
      schedules::resolve_deadline(spec->settings.deadline, spec->schedule.time_zone, now);
  if (!deadline) return std::move(deadline).error();
  spec->settings.deadline = *std::move(deadline);
  if (!spec->id.empty()) return spec;
  // A repetition with the same key must be the same request. Other roles may use that key too.
  spec->id = options.idempotency_key.empty()
                 ? jobfile::new_job_id(spec->name, project_of(*spec))
                 : jobfile::derived_job_id(spec->name,
                                           fmt::format("{}\n{}\n{}", role_of(*spec), spec->name,
                                                       options.idempotency_key),
                                           project_of(*spec));
  return spec;
}

// Replaces names by ids, and yields the note from which a repetition takes the same ones.
Op<Bytes> resolve_after_jobs(Call call, JobSpec* spec, ChangeOptions options) {
  if (spec->settings.after_jobs.empty()) co_return Bytes();
  const CallKey key{options.idempotency_key};
  const auto first = co_await recall(call, key);
  if (!first) co_return first.error();
  std::vector<std::string> lines;
  for (std::string& entry : spec->settings.after_jobs) {
    const std::string name = entry.substr(0, entry.find(':'));
    std::optional<std::string> id = noted_id(first->note, name);
    if (!id) {
      auto found = co_await find_jobs(call, name);
      if (!found && call.is_literal()) continue;
      if (!found)
        co_return reasons::reworded(found.error(), "after_jobs: " + found.error().context);
      // A repeated submission may find itself.
      if (found->size() > 1 && found->back().spec.id == spec->id) found->pop_back();
      id = found->back().spec.id.value();
    }
    entry.replace(0, name.size(), *id);
    lines.push_back(name);
    lines.push_back(*id);
  }
  co_return note_of_lines(lines);
}

}  // namespace

Result<JobSpec> scoped_spec(const Call& call, JobSpec given) {
  if (call.is_literal()) return given;
  auto spec = qualified(std::move(given), call.project());
  if (!spec) return spec;
  return jobfile::normalize(*std::move(spec), call.host().wall_now());
}

Op<JobSpec> upload_files(Call call, JobSpec spec, std::string name) {
  if (call.is_literal() || !has_local_uploads(spec)) co_return spec;
  std::vector<Bytes> chunks;
  const std::function<Result<void>()> pack = [&]() -> Result<void> {
    auto made = transfers::pack_uploads(spec, spec.upload_directory);
    if (!made) return std::move(made).error();
    chunks = *std::move(made);
    return {};
  };
  const auto packed = co_await call.blocking(pack);
  if (!packed) co_return packed.error();
  if (name.empty()) co_return spec;
  const wire::PutUploadChunk put{.role = role_of(spec), .job = name};
  const auto stored = co_await store_upload_chunks(call, put, std::move(chunks));
  if (!stored) co_return upload_error(stored.error());
  co_return spec;
}

Op<JobSpec> upload_files_once(Call call, JobSpec spec, std::string name, ChangeOptions options) {
  if (!has_local_uploads(spec)) co_return spec;
  const CallKey key{options.idempotency_key};
  const auto first = co_await recall(call, key);
  if (!first) co_return first.error();
  if (first->is_repeated) name.clear();
  co_return co_await upload_files(call, std::move(spec), name);
}

wire::DeployRequest deploy_request_of(const JobSpec& spec) {
  wire::DeployRequest request{.job = jobfile::stored_part(spec), .settings = spec.service_settings};
  if (!spec.schedule.times.empty()) request.schedule = spec.schedule;
  // The masters choose the ids, but the encoding needs one.
  request.job.id = jobfile::new_job_id(spec.name, project_of(spec));
  return request;
}

Op<JobHandle> submit_job(Call call, JobSpec given, ChangeOptions options) {
  auto spec = spec_to_submit(call, std::move(given), options);
  if (!spec) co_return spec.error();
  JobHandle handle{.id = spec->id.value()};
  const auto resolved = co_await resolve_after_jobs(call, &*spec, options);
  if (!resolved) co_return resolved.error();
  auto uploaded = co_await upload_files_once(call, *std::move(spec), handle.id, options);
  if (!uploaded) co_return uploaded.error();
  wire::SubmitJobRequest request{.job = jobfile::stored_part(*std::move(uploaded))};
  const wire::ReceiptWish wish{.note = *resolved};
  const auto submitted = co_await commit(call, std::move(request), options, wish);
  if (!submitted) co_return submitted.error();
  co_return handle;
}

}  // namespace cluster::calls

namespace cluster {

Op<JobHandle> Client::JobApi::submit(JobSpec spec, ChangeOptions options) const {
  return calls::start(client_, calls::submit_job, std::move(spec), std::move(options));
}

Result<void> JobSpec::check() const {
  auto spec = normalized();
  if (!spec) return std::move(spec).error();
  const auto packed = transfers::pack_uploads(*spec, upload_directory);
  return packed ? Result<void>() : packed.error();
}

}  // namespace cluster
