// Looks up the tags of an application, each once, before any of its jobs changes. The leader plans
// a service with the image, so the project's credentials apply.
#include <algorithm>
#include <utility>
#include <vector>

#include "base/task/registry_secret.hpp"
#include "client/applications/application_run.hpp"
#include "client/steps/in_parallel.hpp"
#include "client/steps/problems.hpp"

namespace cluster::calls {
namespace {

struct TagLookup {
  std::string tag{};    // The canonical name.
  std::string image{};  // The name as `job` spells it.
  const JobSpec* job = nullptr;
  bool is_shared = false;      // The result goes into `ApplicationRun::tags`.
  bool is_needed = false;      // A job cannot start without the registry.
  bool stops_service = false;  // That job's instances would stop before the pull fails.
  std::string digest{};
  std::string problem{};
  bool is_missing = false;
};

// A deployed service keeps running without its registry, and a finished batch needs no image.
std::set<std::string> new_images_of(ApplicationRun& run, const ApplicationJob& job) {
  std::set<std::string> images;
  const bool is_known = run.notes.contains(std::string(job_note_prefix) + job.spec.name);
  if (is_known && job.spec.kind != JobKind::service) return images;
  for (const StageSpec& stage : job.spec.stages) {
    for (const std::string& image : unpinned_images(stage.settings, {})) {
      if (stage.instances > 0 && !is_built_by_application(run, image)) images.insert(image);
    }
  }
  if (images.empty()) return images;
  const auto deployed = run.deployed_spec(job.spec.name);
  if (!deployed) return deployed.error().code == Errc::not_found ? images : std::set<std::string>();
  for (const std::string& image : unpinned_images(deployed->stages.front().settings, {}))
    images.erase(image);
  return images;
}

bool has_pinned_version(const ApplicationRun& run, const std::string& service) {
  return std::ranges::any_of(
      run.tags, [&](const auto& tag) { return tag.second.services.contains(service); });
}

std::vector<TagLookup> due_tag_lookups(ApplicationRun& run) {
  std::vector<TagLookup> lookups;
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::set<std::string> shared = shared_tags_of(run, job);
    const auto added = run.options.force ? std::set<std::string>() : new_images_of(run, job);
    std::set<std::string> images = added;
    images.insert(shared.begin(), shared.end());
    for (const std::string& image : images) {
      const std::string tag = canonical_image_name(image);
      const bool is_known = shared.contains(image) && !run.tags[tag].digest.empty();
      if (is_known && job.keeps_image && !run.options.pull) continue;
      auto lookup = std::ranges::find(lookups, tag, &TagLookup::tag);
      if (lookup == lookups.end())
        lookup = lookups.insert(lookup, TagLookup{.tag = tag, .image = image, .job = &job.spec});
      lookup->is_shared |= shared.contains(image);
      if (!added.contains(image) || (is_known && !is_local_image(image))) continue;
      lookup->is_needed = true;
      lookup->stops_service |= job.stops_early && job.spec.name != run.options.one_time &&
                               !is_local_image(image) && has_pinned_version(run, job.spec.name);
    }
  }
  return lookups;
}

std::string planned_digest(const ChangePlan& plan, const std::string& tag) {
  for (const auto& [image, digest] : plan.image_digests) {
    if (canonical_image_name(image) == tag && is_digest(digest)) return digest;
  }
  return {};
}

// The agents of a service may have credentials that others lack.
Result<void> look_up_through_service(const ApplicationRun& run, TagLookup& lookup) {
  const auto known = run.tags.find(lookup.tag);
  if (known == run.tags.end() || known->second.services.empty()) return {};
  const auto spec = run.client.service_api().spec(*known->second.services.begin()).get();
  const auto plan = spec ? run.client.job_api().plan(*spec).get() : spec.error();
  if (!plan) return is_failover(plan.error()) ? plan.error() : Result<void>();
  lookup.digest = planned_digest(*plan, lookup.tag);
  return {};
}

Result<void> look_up_tag(const ApplicationRun& run, TagLookup& lookup) {
  const auto plan = plan_probe(run, *lookup.job, {.image = lookup.image});
  if (plan) {
    lookup.digest = planned_digest(*plan, lookup.tag);
    lookup.is_missing = !plan->missing_image.empty();
    lookup.problem = plan->lookup_problem;
  } else {
    if (is_failover(plan.error())) return plan.error();
    lookup.problem = "cannot look up the image " + lookup.image + ": " + plan.error().context;
    lookup.stops_service = false;  // This says nothing about the registry.
  }
  return lookup.digest.empty() ? look_up_through_service(run, lookup) : Result<void>();
}

Result<void> look_up_tags(ApplicationRun& run) {
  std::vector<TagLookup> lookups = due_tag_lookups(run);
  auto asked =
      run_in_parallel(lookups.size(), [&](std::size_t i) { return look_up_tag(run, lookups[i]); });
  if (!asked) return asked;
  std::vector<Error> problems;
  for (const TagLookup& one : lookups) {
    // A large archive may never be read in time, and must not keep its first digest for ever.
    if (one.is_shared && (!one.digest.empty() || is_local_image(one.image)))
      run.tags[one.tag].digest = one.digest;
    if (!one.digest.empty() || one.problem.empty()) continue;
    const std::string text = one.job->name + ": " + one.problem;
    if (one.is_needed && one.is_missing) {
      problems.push_back({Errc::failed, text});
    } else if (one.stops_service) {
      problems.push_back({Errc::failed, text + "; try again, or use --force if agents can get it"});
    } else if (one.is_shared && !run.tags[one.tag].digest.empty()) {
      if (run.options.force) {
        run.warn(one.job->name, one.problem + "; the tag keeps its digest");
      } else {
        problems.push_back(
            {Errc::failed, text + "; try again, or use --force to keep the present image"});
      }
    }
  }
  return join_problems(problems);
}

}  // namespace

Result<void> look_up_images(ApplicationRun& run) {
  return run.spec.secrets.contains(rules::registry_secret) ? Result<void>() : look_up_tags(run);
}

Result<void> look_up_private_images(ApplicationRun& run) {
  return run.spec.secrets.contains(rules::registry_secret) ? look_up_tags(run) : Result<void>();
}

}  // namespace cluster::calls
