// Runs each batch of an application once. The project's notes say which have been submitted.
#include <fmt/format.h>

#include "api/jobfile/job_id.hpp"
#include "base/bytes/sha256.hpp"
#include "client/applications/application_run.hpp"
#include "client/transfers/uploads.hpp"
#include "formats/applications/earlier_applications.hpp"

namespace cluster::calls {
namespace {

// Returns the spec with the digests of its uploads in the place of their paths.
Result<JobSpec> with_upload_digests(JobSpec spec) {
  if (auto chunks = transfers::pack_uploads(spec, std::string(spec.upload_directory)); !chunks)
    return chunks.error();
  for (StageSpec& stage : spec.stages) {
    for (Upload& upload : stage.settings.uploads) upload.source = upload.digest;
  }
  return spec;
}

std::string batch_note_prefix(const JobSpec& packed) {
  return fmt::format("batch {:.16} ", sha256_hex(packed.to_toml()));
}

bool has_moved_image(const ApplicationRun& run, const ApplicationJob& job) {
  const auto ran = run.notes.find(batch_images_note_prefix + job.spec.name);
  const std::string images = batch_images_note(run, job);
  return ran != run.notes.end() && !images.empty() && ran->second != images;
}

}  // namespace

Result<std::string> unchanged_batch(const ApplicationRun& run, const ApplicationJob& job,
                                    const JobSpec& spec) {
  if (has_moved_image(run, job)) return std::string();
  const auto packed = with_upload_digests(spec);
  if (!packed) return packed.error();
  const std::string prefix = batch_note_prefix(*packed) + "succeeded ";
  const auto note = run.notes.find(std::string(job_note_prefix) + spec.name);
  if (note == run.notes.end() || !note->second.starts_with(prefix)) return std::string();
  return run.key(note->second.substr(prefix.size()));
}

// The id is noted before the job is submitted, so an interrupted call never starts two.
Result<BatchStart> start_batch(ApplicationRun& run, const ApplicationJob& job, JobSpec spec) {
  using State = BatchStart::State;
  const std::string key = std::string(job_note_prefix) + spec.name;
  const std::string note = run.notes[key];
  const bool is_service = spec.kind == JobKind::service;
  if (is_service && !note.starts_with("batch")) return BatchStart{State::none};
  const auto packed = with_upload_digests(spec);
  if (!packed) return packed.error();
  const std::string prefix = batch_note_prefix(*packed);
  const auto noted = [&](const std::string& text, BatchStart start) -> Result<BatchStart> {
    if (auto done = run.set_notes({{key, text}}); !done) return done.error();
    return start;
  };
  if (const std::size_t space = note.rfind(' '); space != note.npos) {
    const std::string id = note.substr(space + 1);
    const bool has_moved = has_moved_image(run, job);
    if (!has_moved && note.starts_with(prefix + "succeeded "))
      return BatchStart{State::unchanged, run.key(id)};
    const auto earlier = run.client.job_api().get(id).get();
    if (!earlier && earlier.error().code != Errc::not_found) return earlier.error();
    const bool is_same = note.starts_with(prefix) && !is_service && !has_moved;
    if (earlier) {
      const bool is_good =
          earlier->state == JobState::succeeded || earlier->state == JobState::active;
      const auto serves = is_same || has_moved ? Result<bool>(is_same && is_good)
                                               : is_served_by_batch(run, *packed, *earlier);
      if (!serves) return serves.error();
      if (*serves && note.find(" succeeded ") != note.npos)
        return noted(prefix + "succeeded " + id, {State::unchanged, earlier->id});
      if (*serves) return noted(prefix + id, {State::submitted, earlier->id});
      if (!is_terminal(earlier->state)) {
        if (auto stopped = run.client.job_api().stop(earlier->id).get(); !stopped)
          return stopped.error();
        return BatchStart{State::stopping};
      }
    } else if (is_same) {
      spec.id = JobId(id);
    }
  }
  if (is_service) return noted(deployed_kind(spec), {State::none});
  if (spec.id.empty()) spec.id = jobfile::new_job_id(spec.name);
  const auto done =
      run.set_notes({{key, prefix + spec.id.value()},
                     {batch_images_note_prefix + spec.name, batch_images_note(run, job)}});
  if (!done) return done.error();
  const auto pinned = with_batch_digests(run, job, spec);
  if (!pinned) return pinned.error();
  const auto batch = run.client.job_api().submit(with_group_sizes(run.spec, *pinned)).get();
  if (!batch) return batch.error();
  run.report({.name = spec.name, .text = "started as job " + batch->id});
  return BatchStart{State::submitted, batch->id};
}

}  // namespace cluster::calls
