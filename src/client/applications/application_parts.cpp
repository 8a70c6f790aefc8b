// Keeps the applications of one project apart. Its notes say which jobs, volumes and secrets each
// has, so that none replaces or removes those of another.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "api/model/colocation.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/whole_file.hpp"
#include "client/applications/application_run.hpp"
#include "client/teams/mounts/local_mounts.hpp"

namespace cluster::calls {
namespace {

constexpr std::string_view part_note_prefix = "application.part.";
constexpr const char* source_note_prefix = "application.source.";
constexpr const char* alias_note_prefix = "application.alias.";
constexpr std::string_view job_part_prefix = "job ";

using ApplicationParts = std::set<std::string>;  // "job web", "volume data", "secret key"
// The key is the application's name. It is empty for jobs from before the project was shared.
using PartsByApplication = std::map<std::string, ApplicationParts>;

std::string part_note(const std::string& application, const std::string& part) {
  return fmt::format("{}{}/{}", part_note_prefix, application, part);
}

std::string job_part(const std::string& name) { return std::string(job_part_prefix) + name; }
bool is_job_part(const std::string& part) { return part.starts_with(job_part_prefix); }
std::string name_of_part(const std::string& part) { return part.substr(part.find(' ') + 1); }

std::string project_note(const ApplicationRun& run, const std::string& key) {
  const auto note = run.notes.find(key);
  return note == run.notes.end() ? "" : note->second;
}

PartsByApplication claimed_parts(const ApplicationRun& run) {
  PartsByApplication all;
  for (const auto& [key, note] : run.notes) {
    const std::size_t slash = key.find('/');
    if (key.starts_with(part_note_prefix) && slash != key.npos)
      all[key.substr(0, slash).substr(part_note_prefix.size())].insert(key.substr(slash + 1));
  }
  return all;
}

// A claim alone does not count: its deployment has failed early, or the project was removed.
PartsByApplication jobs_by_application(const ApplicationRun& run) {
  const PartsByApplication claimed = claimed_parts(run);
  PartsByApplication all;
  for (const auto& [key, note] : run.notes) {
    if (!key.starts_with(job_note_prefix)) continue;
    const std::string part = job_part(key.substr(job_note_prefix.size()));
    const auto owner =
        std::ranges::find_if(claimed, [&](const auto& one) { return one.second.contains(part); });
    all[owner == claimed.end() ? "" : owner->first].insert(part);
  }
  return all;
}

ApplicationParts job_parts_of(const ApplicationSpec& spec) {
  ApplicationParts parts;
  for (const ApplicationJob& job : spec.jobs) parts.insert(job_part(job.spec.name));
  return parts;
}

// External volumes are meant to be shared, and ordered services have volumes of their own.
void add_volume_parts(const JobSpec& job, ApplicationParts& parts) {
  for (const StageSpec& stage : job.stages) {
    for (const VolumeMount& mount : stage.settings.volumes) {
      if (mount.kind == VolumeKind::persistent && !mount.keep && !stage.settings.ordered)
        parts.insert("volume " + mount.source);
    }
  }
}

std::string first_common_part(const ApplicationParts& some, const ApplicationParts& others) {
  const auto common = std::ranges::find_first_of(some, others);
  return common == some.end() ? "" : *common;
}

std::string application_name_from(std::string text) {
  for (char& one : text) {
    const auto byte = static_cast<unsigned char>(one);
    if (byte < 0x80) one = std::isalnum(byte) != 0 ? static_cast<char>(std::tolower(byte)) : '-';
  }
  text.erase(0, text.find_first_not_of('-'));
  return text.empty() ? "main" : text;
}

std::string name_of_checkout(const std::string& directory) {
  return application_name_from(directory.substr(directory.rfind('/') + 1));
}

std::string checksum_of_application(const ApplicationSpec& spec) {
  std::string text;
  for (const ApplicationJob& job : spec.jobs) {
    text += job.spec.to_toml();
    if (!job.build) continue;
    // Different applications may both say no more than `build: .`.
    text += job.build->context + job.build->dockerfile_text;
    for (const char* file : {job.build->dockerfile.c_str(), "Containerfile", "Dockerfile"})
      text += agentlib::read_file(job.build->context + "/" + file).value_or("");
  }
  for (std::size_t at = 0;
       !spec.directory.empty() && (at = text.find(spec.directory, at)) != text.npos;)
    text.erase(at, spec.directory.size());
  return fmt::format("{:.16}", sha256_hex(text));
}

std::string part_conflict_advice(const ApplicationRun& run, const std::string& part) {
  for (const auto& [key, place] : run.notes) {
    if (!key.starts_with(mount_note_prefix)) continue;
    const std::string path = key.substr(mount_note_prefix.size());
    if (part == "volume " + volume_named_after(path))
      return "rename the mounted directory " + path + ", after which that volume is named";
  }
  return fmt::format("rename the {}, or {} with --adopt", part.substr(0, part.find(' ')),
                     is_job_part(part) ? "take it over" : "share it");
}

Error part_conflict(const ApplicationRun& run, const std::string& part, const std::string& owner) {
  const std::string rest = part_conflict_advice(run, part);
  if (owner.empty()) {
    return {Errc::conflict, fmt::format("{} of project {} was deployed from other files; {}", part,
                                        run.spec.project, rest)};
  }
  return {Errc::conflict,
          fmt::format("{0} belongs to application {1} of project {2}; if these are its files, add "
                      "--name {1}; otherwise {3}",
                      part, owner, run.spec.project, rest)};
}

// Checkouts of one application may have different names, and different applications the same.
Result<std::string> recognize_application(ApplicationRun& run, PartsByApplication deployed) {
  const ApplicationParts jobs = job_parts_of(run.spec);
  ApplicationParts defined = jobs;
  for (const std::string& job : run.spec.inactive) defined.insert(job_part(job));
  const auto is_related = [&](const std::string& other) {
    const ApplicationParts& its = deployed[other];
    return (!its.empty() && std::ranges::includes(defined, its)) ||
           std::ranges::includes(its, jobs) ||
           project_note(run, source_note_prefix + other).ends_with(" " + run.spec.directory);
  };
  std::string name = name_of_checkout(run.spec.directory);
  for (std::string above = run.spec.directory; !deployed[name].empty() && !is_related(name);) {
    above.resize(std::min(above.size(), above.rfind('/')));
    name.insert(0, name_of_checkout(above) + "-");
  }
  if (!deployed[name].empty()) return name;
  if (std::string alias = project_note(run, alias_note_prefix + name);
      !alias.empty() && is_related(alias))
    return alias;
  for (const auto& [other, its] : deployed) {
    if (other.empty()) continue;
    if (project_note(run, source_note_prefix + other).starts_with(run.checksum)) {
      // Without an origin, the directory may be a new one each time.
      if (run.spec.origin.empty() || other == name) return other;
      if (auto noted = run.set_notes({{alias_note_prefix + name, other}}); !noted)
        return noted.error();
      return other;
    }
    if (run.spec.origin.empty() && !run.options.remove && !its.empty() &&
        std::ranges::includes(jobs, its)) {
      run.warn("", "these files have all jobs of application " + other + ", so they update it");
      return other;
    }
  }
  return name;
}

// Returns true if the jobs that nobody has claimed came from these files.
Result<bool> has_unclaimed_jobs(const ApplicationRun& run, const ApplicationParts& unclaimed) {
  const std::string origin = project_note(run, origin_note);
  const std::string common = first_common_part(job_parts_of(run.spec), unclaimed);
  const bool has_its_name =
      run.application == name_of_checkout(origin) || run.application == run.spec.project;
  if (common.empty()) return has_its_name && !origin.empty() && origin == run.spec.origin;
  if (has_its_name || origin.empty() || run.spec.origin.empty() || run.options.adopt) return true;
  return part_conflict(run, common, "");
}

// No note names the data of unclaimed services, so their specs are read.
Result<ApplicationParts> data_of_unclaimed_jobs(const ApplicationRun& run) {
  ApplicationParts parts;
  PartsByApplication deployed = jobs_by_application(run);
  for (const std::string& job : deployed[""]) {
    if (!run.foreign_jobs.contains(name_of_part(job))) continue;
    const auto spec = run.client.service_api().spec(name_of_part(job)).get();
    if (!spec && spec.error().code != Errc::not_found) return spec.error();
    if (!spec) continue;
    add_volume_parts(*spec, parts);
    for (const SecretUse& use : spec->stages.front().settings.secrets)
      parts.insert("secret " + use.name);
  }
  return parts;
}

}  // namespace

bool has_named_applications(const std::map<std::string, std::string>& notes) {
  return std::ranges::any_of(
      notes, [](const auto& note) { return note.first.starts_with(part_note_prefix); });
}

Result<void> identify_application(ApplicationRun& run) {
  if (!run.shares_project) return {};
  PartsByApplication deployed = jobs_by_application(run);
  run.checksum = checksum_of_application(run.spec);
  const std::string& given = run.options.name.empty() ? run.spec.name : run.options.name;
  const auto name = given.empty() ? recognize_application(run, deployed)
                                  : Result<std::string>(application_name_from(given));
  if (!name) return name.error();
  run.application = *name;
  const auto inherits = has_unclaimed_jobs(run, deployed[""]);
  if (!inherits) return inherits.error();
  const ApplicationParts jobs = job_parts_of(run.spec);
  run.foreign_jobs.clear();
  for (const auto& [owner, its] : deployed) {
    // Unclaimed jobs may come from several applications, so a removal takes only those in the
    // files.
    if (owner == *name || (owner.empty() && *inherits && !run.options.remove)) continue;
    for (const std::string& job : its) {
      if (!jobs.contains(job)) {
        run.foreign_jobs.insert(name_of_part(job));
      } else if (!owner.empty() && !run.options.adopt) {
        return part_conflict(run, job, owner);
      }
    }
  }
  if (given.empty() && *name != name_of_checkout(run.spec.directory))
    run.report(
        {.text = "these files are application " + *name + " of project " + run.spec.project});
  return {};
}

Result<void> claim_application_parts(ApplicationRun& run) {
  if (!run.shares_project) return {};
  ApplicationParts parts = job_parts_of(run.spec);
  for (const ApplicationJob& job : run.spec.jobs) add_volume_parts(job.spec, parts);
  for (const auto& [name, value] : run.spec.secrets) parts.insert("secret " + name);
  // Its orphans and inactive jobs stay its own.
  PartsByApplication deployed = jobs_by_application(run);
  for (const std::string& job : deployed[""]) {
    const std::string name = name_of_part(job);
    if (!run.foreign_jobs.contains(name) && (!project_note(run, origin_note).empty() ||
                                             std::ranges::count(run.spec.inactive, name) > 0))
      parts.insert(job);
  }
  PartsByApplication claimed = claimed_parts(run);
  const auto unclaimed = data_of_unclaimed_jobs(run);
  if (!unclaimed) return unclaimed.error();
  claimed[""] = *unclaimed;
  std::map<std::string, std::string> changed;
  changed[source_note_prefix + run.application] = run.checksum + " " + run.spec.directory;
  for (const std::string& part : parts) {
    if (claimed[run.application].contains(part)) continue;
    changed[part_note(run.application, part)] = "true";
    for (const auto& [owner, its] : claimed) {
      if (!its.contains(part)) continue;
      if (is_job_part(part)) {
        changed[part_note(owner, part)] = "";
      } else if (!run.options.adopt) {
        return part_conflict(run, part, owner);
      }
    }
  }
  return run.set_notes(std::move(changed));
}

Result<void> release_application_parts(ApplicationRun& run) {
  if (!run.shares_project) return {};
  const ApplicationParts jobs = jobs_by_application(run)[run.application];
  const ApplicationParts claimed = claimed_parts(run)[run.application];
  const bool knows_all_secrets = jobs == job_parts_of(run.spec);
  std::map<std::string, std::string> changed;
  for (const std::string& part : claimed) {
    const bool is_unused_secret = knows_all_secrets && part.starts_with("secret ") &&
                                  !run.spec.secrets.contains(name_of_part(part));
    if (is_unused_secret || (is_job_part(part) && !jobs.contains(part)))
      changed[part_note(run.application, part)] = "";
  }
  if (run.options.remove && changed.size() == claimed.size())
    changed[source_note_prefix + run.application] = "";
  return run.set_notes(std::move(changed));
}

std::map<std::string, std::string> notes_of_own_mounts(const ApplicationRun& run) {
  const PartsByApplication claimed = claimed_parts(run);
  std::map<std::string, std::string> notes = run.notes;
  std::erase_if(notes, [&](const auto& note) {
    if (!note.first.starts_with(mount_note_prefix) || run.options.adopt) return false;
    const std::string part =
        "volume " + volume_named_after(note.first.substr(mount_note_prefix.size()));
    return !run.notes.contains(part_note(run.application, part)) &&
           std::ranges::any_of(claimed, [&](const auto& one) { return one.second.contains(part); });
  });
  return notes;
}

}  // namespace cluster::calls
