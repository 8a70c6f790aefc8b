// Follows the dependencies of an application: to record them, and to deploy or run only a part.
#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "api/model/service_volumes.hpp"
#include "client/applications/application_run.hpp"
#include "client/teams/service_order.hpp"

namespace cluster::calls {
namespace {

const ApplicationJob* application_job_named(const ApplicationSpec& spec, const std::string& name) {
  const auto found =
      std::ranges::find_if(spec.jobs, [&](const auto& job) { return job.spec.name == name; });
  return found == spec.jobs.end() ? nullptr : &*found;
}

// A batch stands for the services on which it depends.
ServiceOrder::Conditions services_needed_by(const ApplicationSpec& spec,
                                            const ApplicationJob& job) {
  ServiceOrder::Conditions needed;
  std::set<std::string> seen;
  std::vector<const ApplicationJob*> open{&job};
  for (std::size_t i = 0; i < open.size(); ++i) {
    for (const ApplicationDependency& one : open[i]->after) {
      const ApplicationJob* other = application_job_named(spec, one.name);
      if (other == nullptr || !seen.insert(one.name).second) continue;
      if (other->spec.kind == JobKind::service) {
        needed[one.name] = one;
      } else {
        open.push_back(other);
      }
    }
  }
  return needed;
}

std::vector<std::string> requested_jobs(const ApplicationOptions& options) {
  return options.one_time.empty() ? options.only : std::vector{options.one_time};
}

std::set<std::string> secrets_used_by(const std::vector<ApplicationJob>& jobs) {
  std::set<std::string> names;
  for (const ApplicationJob& job : jobs) {
    for (const StageSpec& stage : job.spec.stages) {
      for (const SecretUse& use : stage.settings.secrets) names.insert(use.name);
    }
  }
  return names;
}

// The command must neither get the service's clients nor need its ports.
void drop_service_addresses(StageSpec& stage) {
  NetworkSettings& network = stage.settings.network;
  network.ports.clear();
  network.publish.clear();
  network.aliases.clear();
  network.mac_address.clear();
  network.route_unready = network.near = false;
  stage.settings.checks.clear();
  stage.settings.image_check = {};
  stage.settings.allow_from.clear();
  stage.resources.set("ports", Scalar());
  stage.instances = 1;
}

// The project has this note until the first deployment of the application has succeeded.
std::string installing_note_of(const ApplicationRun& run) {
  // An installation may have begun before the project was shared.
  const std::string plain = "application.installing";
  const bool is_resumed = run.notes.contains(plain) && run.foreign_jobs.empty();
  return run.shares_project && !is_resumed ? plain + "." + run.application : plain;
}

}  // namespace

Result<void> check_selection(const ApplicationSpec& spec, const ApplicationOptions& options) {
  const auto wrong = [](std::string text) {
    return Error{Errc::invalid_argument, std::move(text)};
  };
  const std::vector<std::string> names = requested_jobs(options);
  if (options.remove && (!names.empty() || options.renew_anonymous_volumes))
    return wrong("--remove excludes --service and --renew-anon-volumes");
  if (options.no_dependencies && names.empty()) return wrong("--no-deps needs --service");
  if (options.one_time.empty() ? !options.command.empty()
                               : !options.only.empty() || options.renew_anonymous_volumes)
    return wrong("`command` needs `one_time`, which excludes `only` and `renew_anonymous_volumes`");
  for (const std::string& name : names) {
    const ApplicationJob* job = application_job_named(spec, name);
    if (job == nullptr) {
      std::set<std::string> known;
      for (const ApplicationJob& one : spec.jobs) known.insert(one.spec.name);
      return wrong(fmt::format("the application has no active service {}; it has {}", name,
                               fmt::join(known, ", ")));
    }
    if (name == options.one_time && job->spec.stages.size() != 1)
      return wrong(name + " has several stages, so one command cannot take its settings");
  }
  return {};
}

Result<void> note_dependencies(ApplicationRun& run) {
  std::map<std::string, std::string> changed;
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::string key = dependency_note_prefix + job.spec.name;
    const std::string note = job.spec.kind == JobKind::service
                                 ? ServiceOrder::note_of(services_needed_by(run.spec, job))
                                 : "";
    if (!note.empty() || run.notes.contains(key)) changed[key] = note;
  }
  return run.set_notes(std::move(changed));
}

std::string unknown_order_warning(const std::map<std::string, std::string>& notes) {
  std::size_t services = 0;
  std::string unknown;
  for (const auto& [key, note] : notes) {
    if (!key.starts_with(job_note_prefix) || note != "service") continue;
    ++services;
    const std::string name = key.substr(job_note_prefix.size());
    if (!notes.contains(dependency_note_prefix + name))
      unknown.append(unknown.empty() ? "" : ", ").append(name);
  }
  if (services < 2 || unknown.empty()) return "";
  return "any `depends_on` of " + unknown +
         " is ignored, because the project has no record of it; `cluster deploy` of the same files "
         "stores it";
}

// A service has more dependencies than each of those on which it depends.
std::vector<std::pair<std::string, std::string>> job_notes_in_stop_order(
    const ApplicationRun& run) {
  const ServiceOrder order(run.notes, {});
  std::vector<std::pair<std::string, std::string>> jobs;
  for (const auto& note : run.notes) {
    if (note.first.starts_with(job_note_prefix)) jobs.emplace_back(note);
  }
  std::ranges::stable_sort(jobs, std::greater{}, [&](const auto& note) {
    return std::pair(note.second != "service",
                     order.all_dependencies(note.first.substr(job_note_prefix.size())).size());
  });
  return jobs;
}

Result<void> select_requested_jobs(ApplicationRun& run) {
  std::vector<std::string> names = requested_jobs(run.options);
  if (names.empty()) return {};
  const auto is_selected = [&](const std::string& name) {
    return std::ranges::count(names, name) > 0;
  };
  for (std::size_t i = 0; i < names.size() && !run.options.no_dependencies; ++i) {
    const ApplicationJob* job = application_job_named(run.spec, names[i]);
    if (job == nullptr) continue;
    for (const ApplicationDependency& one : job->after) {
      if (!is_selected(one.name)) names.push_back(one.name);
    }
  }
  std::vector<ApplicationJob> selected;
  run.unselected.clear();
  for (ApplicationJob job : run.spec.jobs) {
    const std::string name = job.spec.name;
    if (!is_selected(name)) {
      run.spec.inactive.push_back(name);
      run.unselected.push_back(std::move(job));
      continue;
    }
    // The agent of a new group needs room for the members that are deployed later.
    if (job.spec.kind == JobKind::service && !run.has_noted_jobs())
      job.spec = with_group_sizes(run.spec, job.spec);
    std::erase_if(job.after, [&](const auto& one) { return !is_selected(one.name); });
    if (name == run.options.one_time) {
      drop_service_addresses(job.spec.stages.front());
      job.spec.service_settings.scaling = {};
    }
    selected.push_back(std::move(job));
  }
  run.spec.jobs = std::move(selected);
  // Another job must not find a new value when it happens to restart.
  const std::set<std::string> needed = secrets_used_by(run.spec.jobs);
  for (const std::string& name : secrets_used_by(run.unselected)) {
    if (!needed.contains(name)) run.spec.secrets.erase(name);
  }
  return {};
}

Result<void> report_one_time_batch(ApplicationRun& run, const ApplicationJob& job) {
  JobSpec batch{.name = job.spec.name + "-run",
                .stages = job.spec.stages,
                .upload_directory = job.spec.upload_directory,
                .project = run.spec.project,
                .host_network_stages = job.spec.host_network_stages};
  StageSpec& stage = batch.stages.front();
  if (const auto& words = run.options.command; !words.empty()) {
    stage.commands.clear();
    stage.command.shell.clear();
    stage.command.argv = job.entrypoint;
    stage.command.argv.insert(stage.command.argv.end(), words.begin(), words.end());
  }
  TaskSettings& task = stage.settings;
  // The volumes of an ordered service belong to its instances.
  if (task.ordered) std::erase_if(task.volumes, is_lone);
  for (VolumeMount& mount : task.volumes) mount.per_instance = false;
  task.ordered = task.gang = task.image_volumes = task.keep_files = false;
  task.restart = {};
  task.restart_when = RestartCondition::always;
  task.restart_limit = 0;
  task.stop_delay = {};
  task.standard_input = StandardInput::none;
  task.at_most_once = task.outputs.empty();
  stage.attempts_max = 1;
  auto pinned = with_batch_digests(run, job, std::move(batch));
  if (!pinned) return pinned.error();
  run.report({.name = job.spec.name, .text = "prepared", .batch = *std::move(pinned)});
  return {};
}

Result<void> select_due_jobs(ApplicationRun& run) {
  const bool is_installing = run.notes.contains(installing_note_of(run)) || !run.has_noted_jobs();
  std::set<std::string> left_out;
  for (const ApplicationJob& job : run.spec.jobs) {
    const auto note = run.notes.find(std::string(job_note_prefix) + job.spec.name);
    const bool has_succeeded =
        note != run.notes.end() && note->second.find(" succeeded ") != std::string::npos;
    if (!(job.upgrade_only && is_installing) && !(job.install_only && has_succeeded)) continue;
    left_out.insert(job.spec.name);
    run.spec.inactive.push_back(job.spec.name);
    run.report({.kind = ApplicationEventKind::unchanged,
                .name = job.spec.name,
                .text = has_succeeded ? "has run at the installation" : "runs only at upgrades"});
  }
  std::erase_if(run.spec.jobs, [&](const auto& job) { return left_out.contains(job.spec.name); });
  for (ApplicationJob& job : run.spec.jobs)
    std::erase_if(job.after, [&](const auto& other) { return left_out.contains(other.name); });
  if (!is_installing || left_out.empty()) return {};
  return run.set_notes({{installing_note_of(run), "true"}});
}

Result<void> complete_installation(ApplicationRun& run) {
  return run.steps.run({{.is_done = [&] { return !run.notes.contains(installing_note_of(run)); },
                         .run =
                             [&] {
                               return run.set_notes({{installing_note_of(run), ""}});
                             }}});
}

}  // namespace cluster::calls
