// Gives each tag one meaning for all jobs of an application, as the image store of Docker does.
// The digests are in the project's notes, so they outlast the jobs that use them.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/wire/resource_messages.hpp"
#include "base/task/task_needs.hpp"
#include "client/applications/application_run.hpp"
#include "client/applications/service_states.hpp"
#include "client/teams/service_order.hpp"

namespace cluster::calls {
namespace {

std::string tag_note_prefix(const ApplicationRun& run) {
  return image_note_prefix + run.application + "/";
}

// The result includes orphans, and begins with the service that was deployed last.
Result<std::vector<wire::ServiceRow>> read_own_services(const ApplicationRun& run) {
  auto rows = services_of_project(run.call);
  if (!rows) return rows;
  std::erase_if(*rows, [&](const wire::ServiceRow& row) {
    const std::string name = plain_service_name(row);
    const auto note = run.notes.find(std::string(job_note_prefix) + name);
    return note == run.notes.end() || note->second != "service" ||
           run.foreign_jobs.contains(name) || row.record.versions.empty();
  });
  std::ranges::sort(*rows, std::greater{}, [](const wire::ServiceRow& row) {
    return row.record.versions.back().deployed_at;
  });
  return rows;
}

// The digests that services have for one tag.
struct DeployedDigests {
  std::vector<std::string> serving;
  std::vector<std::string> exited;
  std::set<std::string> replaced;  // A service has had these, and now has another one.

  // A noted digest holds until the last service has left it, as in a rollback.
  std::string choose(const std::string& noted) const {
    if (!noted.empty() && (!replaced.contains(noted) || std::ranges::count(serving, noted) > 0))
      return noted;
    return serving.empty() ? exited.front() : serving.front();
  }
};

void follow_deployed_digests(ApplicationRun& run, const std::vector<wire::ServiceRow>& rows) {
  std::map<std::string, DeployedDigests> by_tag;
  for (const wire::ServiceRow& row : rows) {
    const ServiceVersion* version = find_version(row.record, intended_version(row.record));
    if (version == nullptr) continue;
    for (const auto& [image, digest] : version->images) {
      if (!is_digest(digest)) continue;
      const std::string tag = canonical_image_name(image);
      run.tags[tag].services.emplace(unqualified_name(row.record.name));
      DeployedDigests& its = by_tag[tag];
      (have_all_instances_exited(row) ? its.exited : its.serving).push_back(digest);
      for (const ServiceVersion& other : row.record.versions) {
        const auto pin = other.images.find(image);
        if (pin != other.images.end() && pin->second != digest) its.replaced.insert(pin->second);
      }
    }
  }
  for (const auto& [tag, its] : by_tag) run.tags[tag].digest = its.choose(run.tags[tag].digest);
}

// A batch that has run without a known digest counts as having run the first that becomes known.
Result<void> note_earlier_batches(ApplicationRun& run, bool may_be_outdated) {
  std::map<std::string, std::string> changed;
  for (const auto* jobs : {&run.spec.jobs, &run.unselected}) {
    for (const ApplicationJob& job : *jobs) {
      const std::string key = batch_images_note_prefix + job.spec.name;
      if (job.spec.kind != JobKind::batch || run.notes.contains(key) ||
          !run.notes.contains(std::string(job_note_prefix) + job.spec.name))
        continue;
      const std::string note = batch_images_note(run, job);
      if (!note.empty()) changed[key] = may_be_outdated ? "unknown" : note;
    }
  }
  return run.set_notes(std::move(changed));
}

// The images of inactive jobs are unknown, so some tags without a user are kept for them.
void forget_unused_tags(ApplicationRun& run) {
  constexpr std::size_t unused_tags_max = 32;
  std::set<std::string> unused;
  for (const auto& [tag, its] : run.tags) unused.insert(tag);
  for (const auto* jobs : {&run.spec.jobs, &run.unselected}) {
    for (const ApplicationJob& job : *jobs) {
      for (const std::string& image : shared_tags_of(run, job))
        unused.erase(canonical_image_name(image));
    }
  }
  if (run.spec.inactive.size() > run.unselected.size() && unused.size() <= unused_tags_max) return;
  for (const std::string& tag : unused) run.tags.erase(tag);
}

}  // namespace

std::set<std::string> shared_tags_of(const ApplicationRun& run, const ApplicationJob& job) {
  std::set<std::string> images;
  if ((!job.keeps_image && !job.runs_again) || !job.spec.service_settings.pin_images ||
      !job.spec.schedule.times.empty())
    return images;
  for (const StageSpec& stage : job.spec.stages) {
    for (const std::string& image : unpinned_images(stage.settings, {})) {
      if (!is_built_by_application(run, image)) images.insert(image);
    }
  }
  return images;
}

Result<void> recall_image_digests(ApplicationRun& run) {
  run.tags.clear();
  const std::string prefix = tag_note_prefix(run);
  for (const auto& [key, note] : run.notes) {
    if (key.starts_with(prefix) && is_digest(note))
      run.tags[key.substr(prefix.size())].digest = note;
  }
  const auto has_tags = [&](const auto& job) { return !shared_tags_of(run, job).empty(); };
  if (std::ranges::none_of(run.spec.jobs, has_tags)) return {};
  const auto rows = read_own_services(run);
  if (!rows) return rows.error();
  follow_deployed_digests(run, *rows);
  return note_earlier_batches(run, /*may_be_outdated=*/false);
}

Result<void> note_image_digests(ApplicationRun& run) {
  if (auto noted = note_earlier_batches(run, run.options.pull); !noted) return noted;
  forget_unused_tags(run);
  const std::string prefix = tag_note_prefix(run);
  constexpr std::string_view batches = batch_images_note_prefix;
  std::map<std::string, std::string> changed;
  for (const auto& [key, note] : run.notes) {
    const bool has_left =
        key.starts_with(batches) &&
        !run.notes.contains(std::string(job_note_prefix) + key.substr(batches.size()));
    if (has_left || key.starts_with(prefix)) changed[key] = "";
  }
  for (const auto& [tag, its] : run.tags) {
    if (!its.digest.empty()) changed[prefix + tag] = its.digest;
  }
  return run.set_notes(std::move(changed));
}

ImagePins image_pins_of(const ApplicationRun& run, const ApplicationJob& job) {
  ImagePins pins;
  for (const std::string& image : shared_tags_of(run, job)) {
    // The job's own agents may have other files than those that were asked.
    if (is_local_image(image) && !job.keeps_image) continue;
    const auto known = run.tags.find(canonical_image_name(image));
    if (known != run.tags.end() && !known->second.digest.empty())
      pins[image] = known->second.digest;
  }
  return pins;
}

JobSpec with_image_digests(const ApplicationRun& run, const ApplicationJob& job, JobSpec spec) {
  const ImagePins pins = image_pins_of(run, job);
  const std::vector<AgentFeature> features{{.name = std::string(feature_image_digests)}};
  for (StageSpec& stage : spec.stages) apply_pins(stage.settings, pins, features);
  return spec;
}

Result<std::string> agent_without_feature(const ApplicationRun& run, const std::string& feature) {
  const auto agents = run.call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents && agents.error().code != Errc::permission) return agents.error();
  if (!agents) return std::string();
  for (const wire::AgentRow& agent : agents->rows) {
    if (agent.connected && unmet_need({"image"}, agent.features).empty() &&
        !unmet_need({feature}, agent.features).empty())
      return agent.record.hostname;
  }
  return std::string();
}

Result<JobSpec> with_batch_digests(ApplicationRun& run, const ApplicationJob& job, JobSpec spec) {
  if (image_pins_of(run, job).empty()) return spec;
  const auto agent = agent_without_feature(run, std::string(feature_image_digests));
  if (!agent) return agent.error();
  if (agent->empty()) return with_image_digests(run, job, std::move(spec));
  run.warn(job.spec.name,
           "its image is not pinned, because agent " + *agent + " accepts no digests");
  return spec;
}

std::string batch_images_note(const ApplicationRun& run, const ApplicationJob& job) {
  std::vector<std::string> digests;
  for (const std::string& image : shared_tags_of(run, job)) {
    const auto known = run.tags.find(canonical_image_name(image));
    if (known == run.tags.end() || known->second.digest.empty()) return {};
    digests.push_back(known->second.digest);
  }
  return fmt::format("{}", fmt::join(digests, " "));
}

}  // namespace cluster::calls
