// Checks an application, and turns its deployment into a stream.
#include <fmt/format.h>

#include <deque>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "client/applications/application_order.hpp"
#include "client/applications/application_run.hpp"
#include "client/start.hpp"
#include "client/tasks/notifier.hpp"
#include "cluster/rules.hpp"

namespace cluster::calls {
namespace {

class ApplicationSource final : public Source<ApplicationEvent> {
 public:
  ApplicationSource(const Client& owner, ApplicationSpec spec, ApplicationOptions options) {
    const Client client = ClientAccess::borrow(owner.with_project(spec.project), stop_.get_token());
    const Call call = ClientAccess::call_of(client);
    const auto report = [call, state = state_](ApplicationEvent event) {
      call.host().post([state, news = std::move(event)]() mutable {
        state->events.push_back(std::move(news));
        state->changed.notify();
      });
    };
    run_ = std::make_shared<ApplicationRun>(
        ApplicationRun{client, call, std::move(spec), options, report});
  }
  ~ApplicationSource() override { stop_.request_stop(); }

  Op<std::optional<ApplicationEvent>> next(Call call) override {
    if (auto ended = call.ended()) co_return interrupted(*std::move(ended));
    if (run_) begin(std::exchange(run_, nullptr));
    while (state_->events.empty() && !state_->result) {
      const auto woken = co_await state_->changed.wait(call);
      if (!woken) co_return interrupted(woken.error());
    }
    if (state_->events.empty()) {
      if (!*state_->result) co_return state_->result->error();
      co_return std::optional<ApplicationEvent>();
    }
    std::optional event(std::move(state_->events.front()));
    state_->events.pop_front();
    co_return event;
  }

 private:
  struct State {
    std::deque<ApplicationEvent> events;
    std::optional<Result<void>> result;
    Notifier changed;
  };

  void begin(const std::shared_ptr<ApplicationRun>& run) {
    const auto work = [run] {
      Result<void> done = run->spec.check();
      if (done) done = prepare_application(*run);
      return done ? roll_out_application(*run) : done;
    };
    run->call.blocking(work).then([state = state_](Result<void> result) {
      state->result = std::move(result);
      state->changed.notify();
    });
  }

  Error interrupted(Error why) {
    if (why.code != Errc::timed_out) stop_.request_stop();
    if (!run_) why.outcome = Outcome::maybe;
    return why;
  }

  const std::shared_ptr<State> state_ = std::make_shared<State>();
  std::stop_source stop_;
  std::shared_ptr<ApplicationRun> run_;  // Null once it has begun.
};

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
      return Error{checked.error().code, job.spec.name + ": " + checked.error().context};
  }
  for (const auto& [name, value] : secrets) {
    if (auto checked = check_secret_name(name); !checked) return checked;
    if (value.size() <= rules::secret_size_max) continue;
    return Error{Errc::invalid_argument, fmt::format("secret {} has {} bytes; the most is {}", name,
                                                     value.size(), rules::secret_size_max)};
  }
  if (auto checked = calls::check_application_ports(*this); !checked) return checked;
  return calls::check_order(jobs);
}

Stream<ApplicationEvent> Client::deploy_application(ApplicationSpec application,
                                                    ApplicationOptions options) const {
  if (application.project.empty()) application.project = project_;
  return calls::stream<ApplicationEvent>(
      *this, std::make_shared<calls::ApplicationSource>(*this, std::move(application), options));
}

}  // namespace cluster
