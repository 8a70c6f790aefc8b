// Checks an application, and turns its deployment into a stream.
#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/reasons/statement.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "client/applications/application_order.hpp"
#include "client/applications/application_run.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/work_source.hpp"
#include "client/tasks/stranded_tasks.hpp"
#include "cluster/rules.hpp"

namespace cluster::calls {
namespace {

Result<void> check_application_job(const ApplicationJob& job, const std::string& project) {
  if (std::string problem = rules::problem_of_id("its name", job.spec.name); !problem.empty())
    return Error{Errc::invalid_argument, std::move(problem)};
  if (!job.spec.project.empty() && job.spec.project != project) {
    return Error{Errc::invalid_argument,
                 "it names the project " + job.spec.project + " instead of " + project};
  }
  JobSpec spec = job.spec;
  spec.project = project;
  for (StageSpec& stage : spec.stages) {
    if (job.build) stage.settings.image = "built";
  }
  return spec.check();
}

Result<void> check_application_ports(const ApplicationSpec& spec) {
  std::vector<std::pair<std::string, PublishedPort>> taken;
  for (const ApplicationJob& job : spec.jobs) {
    const std::string& name = job.spec.name;
    for (const PublishedPort& port : published_ports_of(qualified_name(spec.project, name),
                                                        job.spec.stages.front().settings.network)) {
      for (const auto& [owner, other] : taken) {
        if (ports_overlap(port, other))
          return Error{Errc::invalid_argument, fmt::format("{} and {} both publish port {}", owner,
                                                           name, published_port_text(port))};
      }
      taken.emplace_back(name, port);
    }
  }
  return {};
}

// The masters decide whether such a task is replaced, so a refusal would prevent nothing.
void warn_of_stranded_tasks(ApplicationRun& run) {
  const auto tasks = find_stranded_tasks(run.client);
  if (!tasks) return;
  for (const TaskInfo& task : *tasks) {
    if (!run.foreign_jobs.contains(plain_service_of_task(task)))
      run.warn("", stranded_task_text(task));
  }
}

Result<void> apply_application(ApplicationRun& run) {
  Result<void> done = run.options.remove ? remove_application(run) : prepare_application(run);
  if (!done) return done;
  warn_of_stranded_tasks(run);
  if (run.options.remove) return {};
  done = roll_out_application(run);
  warn_of_stranded_tasks(run);  // The rollout may have waited for the loss of an agent.
  return done && run.unselected.empty() ? complete_installation(run) : done;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Result<void> ApplicationSpec::check() const {
  if (!is_project_name(project) || project == default_project) {
    return Error{
        Errc::invalid_argument,
        "an application needs a project of its own, named with 1 to 63 of a-z, 0-9 and '-', not '" +
            project + "'"};
  }
  if (jobs.empty()) return Error{Errc::invalid_argument, "the application has no active job"};
  for (const ApplicationJob& job : jobs) {
    const auto checked = calls::check_application_job(job, project);
    if (!checked)
      return reasons::reworded(checked.error(), job.spec.name + ": " + checked.error().context);
  }
  for (const auto& [secret, value] : secrets) {
    if (auto checked = check_secret_name(secret); !checked) return checked;
    if (value.size() <= rules::secret_size_max) continue;
    return Error{Errc::invalid_argument, fmt::format("secret {} has {} bytes; the most is {}",
                                                     secret, value.size(), rules::secret_size_max)};
  }
  if (auto checked = calls::check_application_ports(*this); !checked) return checked;
  return calls::check_order(jobs);
}

Stream<ApplicationEvent> Client::ApplicationApi::deploy(ApplicationSpec application,
                                                        ApplicationOptions options) const {
  if (application.project.empty()) application.project = client_.project_;
  const Client scoped = client_.with_project(application.project);
  return calls::stream_work<ApplicationEvent>(scoped, [spec = std::move(application),
                                                       options](const auto& context) {
    calls::CallHost<> host(context.call);
    calls::StepRunner steps(
        host, [&](const std::string& text) { context.report(ApplicationEvent{.text = text}); });
    calls::ApplicationRun run{context.client, context.call, steps, spec, options, context.report};
    Result<void> done = spec.check();
    if (done) done = calls::check_selection(spec, options);
    return done ? calls::apply_application(run) : done;
  });
}

}  // namespace cluster
