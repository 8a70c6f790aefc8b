// Prepares an application's project. The steps that may fail because of the user's files come
// before those that affect running tasks.
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "api/model/host_privileges.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "base/reasons/statement.hpp"
#include "base/task/permitted_host_users.hpp"
#include "base/task/task_needs.hpp"
#include "client/applications/application_run.hpp"
#include "client/steps/problems.hpp"
#include "client/teams/kept_volumes.hpp"
#include "client/teams/mounts/local_mounts.hpp"
#include "formats/applications/earlier_applications.hpp"

namespace cluster::calls {
namespace {

// The same files may have been imported into the default project.
void warn_about_default_project(const ApplicationRun& run) {
  const Client client = run.client.with_project(std::string(default_project));
  for (const ApplicationJob& job : run.spec.jobs) {
    const auto& mounts = job.spec.stages.front().settings.volumes;
    const auto other = client.service_api().spec(job.spec.name).get();
    if (!other) continue;
    for (const VolumeMount& mount : other->stages.front().settings.volumes) {
      if (mount.kind != VolumeKind::persistent ||
          std::ranges::count(mounts, mount.source, &VolumeMount::source) == 0)
        continue;
      run.report({.kind = ApplicationEventKind::warning,
                  .name = job.spec.name,
                  .text = fmt::format(
                      "starts with an empty volume {}, not with that of {} in the default project; "
                      "`cluster import --project default` makes job files for that service",
                      mount.source, job.spec.name)});
    }
  }
}

Result<void> open_or_create_project(ApplicationRun& run) {
  const ApplicationSpec& spec = run.spec;
  const auto check_origin = [&]() -> Result<void> {
    if (run.shares_project) return {};
    const std::string& origin = run.notes[origin_note];
    if (origin.empty() || spec.origin.empty() || origin == spec.origin || run.options.adopt)
      return {};
    return Error{Errc::conflict,
                 fmt::format("project {} was deployed from {}; choose another name with --project, "
                             "or take over its services and data with --adopt",
                             spec.project, origin)};
  };
  auto project = run.client.project_api().get(spec.project).get();
  if (!project && (run.options.remove || project.error().code != Errc::not_found))
    return project.error();
  const auto read_project = [&] {
    run.notes = project->notes;
    run.shares_project =
        !project->team.empty() || !run.options.name.empty() || has_named_applications(run.notes);
  };
  if (project) read_project();
  if (auto checked = check_origin(); !checked || run.options.remove) return checked;
  if (!project || project->state != ProjectState::active) {
    ProjectOptions settings{.role = project && spec.role.empty() ? project->role : spec.role};
    // The batches of a removed project run again, because their effects may have gone with it.
    for (const auto& [key, note] : run.notes) {
      if (key.starts_with(job_note_prefix) || key.starts_with(image_note_prefix))
        settings.notes[key] = "";
    }
    run.is_new_project = !project;
    if (!project) warn_about_default_project(run);
    if (!spec.origin.empty()) settings.notes[origin_note] = spec.origin;
    project = run.client.project_api().create(spec.project, settings).get();
    if (!project && project.error().code == Errc::already_exists) {
      return Error{Errc::already_exists, project.error().context + "; --project names another one"};
    }
    if (!project) return project.error();
    read_project();
    run.report({.text = "created project " + spec.project});
  }
  if (!spec.role.empty() && spec.role != project->role) {
    return Error{Errc::conflict, fmt::format("project {} belongs to role {}, not to {}",
                                             spec.project, project->role, spec.role)};
  }
  // In a shared project, the note describes the jobs that no application has claimed.
  return spec.origin.empty() || run.shares_project ? Result<void>()
                                                   : run.set_notes({{origin_note, spec.origin}});
}

// A simultaneous deployment may create the project first.
Result<void> open_application_project(ApplicationRun& run) {
  Result<void> opened = open_or_create_project(run);
  if (opened || opened.error().code != Errc::already_exists) return opened;
  run.is_new_project = false;
  return open_or_create_project(run);
}

Result<void> check_host_users(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    const auto warning = drop_forbidden_host_users(run.client, job.spec);
    if (!warning) return warning.error();
    if (warning->empty()) continue;
    run.report({.kind = ApplicationEventKind::warning, .name = job.spec.name, .text = *warning});
  }
  return {};
}

// The masters would refuse such a service only in the rollout, after others were replaced.
Result<void> check_host_permission(ApplicationRun& run) {
  std::vector<Error> problems;
  for (const ApplicationJob& job : run.spec.jobs) {
    if (job.spec.kind != JobKind::service) continue;
    JobSpec spec = job.spec;
    if (job.build) spec.stages.front().settings.image = built_image_prefix;
    std::vector<std::string> privileges = host_privileges_of(spec);
    std::erase(privileges, unconfined_privilege);  // The masters confine it.
    if (privileges.empty()) continue;
    const auto plan = run.client.job_api().plan(spec).get();
    if (!plan && plan.error().reason.value("right") == "host")
      problems.push_back(reasons::reworded(plan.error(), spec.name + ": " + plan.error().context));
  }
  return join_problems(problems);
}

Result<void> read_secret_times(ApplicationRun& run) {
  const auto secrets = run.client.secret_api().list().get();
  if (!secrets) return secrets.error();
  for (const SecretInfo& secret : *secrets) run.secret_times[secret.name] = secret.set_at;
  return {};
}

Result<void> check_external_secrets(ApplicationRun& run) {
  // A caller may use secrets without being allowed to list them.
  if (auto read = read_secret_times(run); !read)
    return read.error().code == Errc::permission ? Result<void>() : read;
  std::vector<Error> problems;
  for (const ApplicationJob& job : run.spec.jobs) {
    for (const StageSpec& stage : job.spec.stages) {
      for (const SecretUse& use : stage.settings.secrets) {
        if (run.spec.secrets.contains(use.name) || run.secret_times.contains(run.key(use.name)))
          continue;
        problems.push_back(
            {Errc::not_found,
             fmt::format("{} needs a secret that is not set: `cluster secrets set --project {} {}`",
                         job.spec.name, run.spec.project, use.name)});
      }
    }
  }
  run.awaits_user |= !problems.empty();
  return join_problems(problems);
}

Result<void> provide_application_mounts(ApplicationRun& run) {
  std::vector<JobSpec*> specs;
  specs.reserve(run.spec.jobs.size());
  for (ApplicationJob& job : run.spec.jobs) specs.push_back(&job.spec);
  std::map<std::string, std::string> notes = notes_of_own_mounts(run);
  const auto notices = resolve_local_mounts(run.call, specs,
                                            {.project = run.spec.project,
                                             .directory = run.spec.directory,
                                             .paths = run.spec.local_paths,
                                             .may_be_missing = run.options.force},
                                            notes);
  if (!notices) return notices.error();
  for (const std::string& notice : *notices) run.report({.text = notice});
  return run.set_notes(std::move(notes));
}

Result<void> store_application_secrets(ApplicationRun& run) {
  if (run.spec.secrets.empty()) return {};
  if (auto safe = run.call.check_privacy("the application's secrets"); !safe) return safe;
  for (const auto& [name, value] : run.spec.secrets) {
    const wire::SetSecretRequest request{
        .name = run.key(name), .value = value, .keeps_equal = true};
    const auto stored = run.call.change<void>(request, {}).get();
    if (!stored)
      return reasons::reworded(stored.error(), "secret " + name + ": " + stored.error().context);
  }
  auto before = run.secret_times;
  if (auto read = read_secret_times(run); !read) return read;
  for (const auto& [name, value] : run.spec.secrets) {
    if (before[run.key(name)] != run.secret_times[run.key(name)])
      run.report({.kind = ApplicationEventKind::deployed, .text = "stored secret " + name});
  }
  return {};
}

Result<void> store_kept_volumes(ApplicationRun& run) {
  std::map<std::string, std::string> notes;
  for (const ApplicationJob& job : run.spec.jobs) note_kept_volumes(job.spec, notes);
  std::erase_if(notes, [&](const auto& note) {
    return note.second.empty() && !run.notes.contains(note.first);
  });
  return run.set_notes(std::move(notes));
}

template <class T>
Result<void> outcome_only(const Result<T>& result) {
  return result ? Result<void>() : result.error();
}

// Fails with `not_found` if nothing of the job is active.
Result<void> find_deployed_job(const Client& client, const std::string& name,
                               const std::string& note) {
  if (note == "service") return outcome_only(client.service_api().get(name).get());
  if (note == "schedule") return outcome_only(client.schedule_api().get(name).get());
  const auto job = client.job_api().get(name).get();
  if (job && is_terminal(job->state)) return Error{Errc::not_found, name + " has ended"};
  return outcome_only(job);
}

Result<void> remove_deployed_job(const Client& client, const std::string& name,
                                 const std::string& note) {
  if (note == "schedule") return client.schedule_api().remove(name).get();
  if (note != "service") return outcome_only(client.job_api().stop(name).get());
  const auto removal = client.service_api().remove(name).get();
  return removal ? outcome_only(client.service_api().wait(*removal).get()) : removal.error();
}

// Orphans go first, because a renamed service needs the ports and volumes of the old one.
Result<void> reconcile_job_notes(ApplicationRun& run) {
  std::map<std::string, std::string> changed;
  for (const ApplicationJob& job : run.spec.jobs)
    changed[std::string(job_note_prefix) + job.spec.name] = deployed_kind(job.spec);
  for (const auto& [key, note] : job_notes_in_stop_order(run)) {
    const std::string name = key.substr(job_note_prefix.size());
    if (run.foreign_jobs.contains(name)) continue;
    const bool is_orphan = !changed.contains(key);
    // `start_batch` decides whether a service replaces a batch.
    if (is_orphan ? std::ranges::count(run.spec.inactive, name) > 0
                  : note.starts_with(changed[key]) ||
                        (note.starts_with("batch") && changed[key] == "service")) {
      changed.erase(key);
      continue;
    }
    Result<void> done = find_deployed_job(run.client, name, note);
    if (done && is_orphan && !run.options.remove_orphans) {
      run.report({.kind = ApplicationEventKind::warning,
                  .name = name,
                  .text = "still runs, but has left the application; --remove-orphans removes it"});
      continue;
    }
    if (done) done = remove_deployed_job(run.client, name, note);
    if (!done && done.error().code != Errc::not_found) return done;
    if (done)
      run.report({.kind = ApplicationEventKind::removed,
                  .name = name,
                  .text = "removed; its volumes stay"});
    changed.emplace(key, "");
  }
  return run.set_notes(std::move(changed));
}

Result<void> orphan_all_jobs(ApplicationRun& run) {
  run.spec.jobs.clear();
  run.spec.inactive.clear();
  run.spec.secrets.clear();
  run.options.remove_orphans = true;
  if (!run.has_noted_jobs())
    run.warn("", "nothing of this application is deployed in project " + run.spec.project);
  return {};
}

// Lets the following checks run too, so that the user learns of all problems at once.
template <Result<void> (*Check)(ApplicationRun&)>
Result<void> collect(ApplicationRun& run) {
  Result<void> done = Check(run);
  if (done || is_failover(done.error()) || run.call.ended()) return done;
  run.problems.push_back(done.error());
  return {};
}

// Removes the project that this call has created, unless somebody else has begun to use it.
void discard_new_project(ApplicationRun& run) {
  const std::string& name = run.spec.project;
  const auto project = run.client.project_api().get(name).get();
  if (!project) return;
  run.notes = project->notes;
  if (run.has_noted_jobs() || !run.foreign_jobs.empty() ||
      project->services + project->jobs + project->schedules + project->secrets > 0)
    return;
  // Only an operator can release the name, so the notes may stay.
  ProjectChange change;
  for (const auto& [key, note] : project->notes) change.notes[key] = "";
  const auto bare =
      run.client.project_api().change(name, change, {.expected_revision = project->revision}).get();
  if (bare &&
      run.client.project_api().remove(name, {}, {.expected_revision = bare->revision}).get())
    run.report({.text = "removed the empty project " + name});
}

Result<void> report_problems(ApplicationRun& run) {
  if (!run.problems.empty() && run.is_new_project && !run.awaits_user) discard_new_project(run);
  return join_problems(run.problems);
}

// Steps rewrite the spec, so a failed one must leave it as it was for the next attempt.
Result<void> attempt_preparation(ApplicationRun& run, Result<void> (*step)(ApplicationRun&)) {
  ApplicationSpec before = run.spec;
  Result<void> done = step(run);
  if (done) {
    run.steps.set_begun();
  } else {
    run.spec = std::move(before);
  }
  return done;
}

// Only for 1.1.0: its masters do not know `in_place`. Delete this step.
Result<void> adapt_to_earlier_masters(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    bool& in_place = job.spec.service_settings.deployment.in_place;
    if (!in_place) continue;
    wire::DeployRequest request;
    request.settings.deployment.in_place = true;
    const auto is_known = masters_know(run.call, std::move(request)).get();
    if (!is_known) return is_known.error();
    if (*is_known) break;
    in_place = false;
  }
  return {};
}

}  // namespace

Result<void> ApplicationRun::set_notes(std::map<std::string, std::string> changed) {
  std::erase_if(changed, [&](const auto& note) {
    return notes.contains(note.first) && notes[note.first] == note.second;
  });
  if (changed.empty()) return {};
  const auto project =
      client.project_api().change(spec.project, {.notes = std::move(changed)}).get();
  if (project) notes = project->notes;
  return outcome_only(project);
}

Result<JobSpec> ApplicationRun::deployed_spec(const std::string& service) {
  if (const auto known = deployed_specs.find(service); known != deployed_specs.end())
    return known->second;
  auto read = client.service_api().spec(service).get();
  if (read || read.error().code == Errc::not_found) deployed_specs.emplace(service, read);
  return read;
}

bool ApplicationRun::has_noted_jobs() const {
  return std::ranges::any_of(notes, [&](const auto& note) {
    return note.first.starts_with(job_note_prefix) &&
           !foreign_jobs.contains(note.first.substr(job_note_prefix.size()));
  });
}

void ApplicationRun::warn(const std::string& job, const std::string& text) {
  if (warnings[job].insert(text).second)
    report({.kind = ApplicationEventKind::warning, .name = job, .text = text});
}

std::string deployed_kind(const JobSpec& spec) {
  return spec.schedule.times.empty() ? std::string(word_of(spec.kind)) : "schedule";
}

Result<void> prepare_application(ApplicationRun& run) {
  std::vector<OperationStep> steps;
  for (const auto step :
       std::initializer_list<Result<void> (*)(ApplicationRun&)>{open_application_project,
                                                                identify_application,
                                                                select_due_jobs,
                                                                warn_of_dropped_routes,
                                                                keep_replaced_volumes,
                                                                keep_separate_volumes,
                                                                keep_volume_spellings,
                                                                keep_host_names,
                                                                keep_file_owners,
                                                                collect<check_external_secrets>,
                                                                check_host_users,
                                                                collect<provide_application_mounts>,
                                                                note_dependencies,
                                                                select_requested_jobs,
                                                                collect<check_external_volumes>,
                                                                collect<check_initial_files>,
                                                                adapt_to_earlier_masters,
                                                                collect<check_host_permission>,
                                                                collect<provide_application_ports>,
                                                                collect<check_build_files>,
                                                                recall_image_digests,
                                                                collect<look_up_images>,
                                                                collect<check_agents_suit>,
                                                                report_problems,
                                                                claim_application_parts,
                                                                build_application_images,
                                                                warn_of_differing_owners,
                                                                mount_covered_volumes,
                                                                check_unsaved_files,
                                                                store_application_secrets,
                                                                look_up_private_images,
                                                                note_image_digests,
                                                                store_kept_volumes,
                                                                note_file_owners,
                                                                reconcile_job_notes,
                                                                release_application_parts,
                                                                renew_anonymous_volumes,
                                                                provide_initial_files,
                                                                resume_stopped_schedules}) {
    steps.push_back({.run = [&run, step] { return attempt_preparation(run, step); }});
  }
  return run.steps.run(steps);
}

Result<void> remove_application(ApplicationRun& run) {
  std::vector<OperationStep> steps;
  for (const auto step : {open_application_project, identify_application, orphan_all_jobs,
                          reconcile_job_notes, note_image_digests, release_application_parts}) {
    steps.push_back({.run = [&run, step] { return attempt_preparation(run, step); }});
  }
  return run.steps.run(steps);
}

}  // namespace cluster::calls
