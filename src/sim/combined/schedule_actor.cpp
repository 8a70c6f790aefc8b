// Keeps a schedule whose runs share a volume, and sometimes fail. With some seeds, they join the
// co-location group of the services instead.
//
// The rules of sim/schedules/checker.hpp hold, and each failed run is reported to its URL.
#include <set>

#include "api/model/colocation.hpp"
#include "api/model/project_scope.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/project_names.hpp"
#include "sim/combined/actors.hpp"
#include "sim/schedules/calendar.hpp"
#include "sim/schedules/checker.hpp"

namespace cluster::sim {
namespace {

class ScheduleActor final : public Actor {
 public:
  explicit ScheduleActor(Scene& scene)
      : scene_(scene), checker_(scene.world, scene.cluster.checker(), scene.coverage) {
    scene.sites[failure_url] = [this](const services::HttpRequest& request) {
      const std::size_t reported = std::erase_if(unreported_, [&](const JobId& run) {
        return request.json_body.find(run.value()) != std::string::npos;
      });
      scene_.coverage.count("a failure was reported", reported);
      return services::HttpAnswer{.status = 200};
    };
  }

  void act(const ClusterState& state) override {
    const bool exists = documents::schedules.find(state, name_).exists();
    if (scene_.phase != RunPhase::removal) {
      if (!exists || scene_.sometimes(40)) deploy();
    } else if (exists) {
      scene_.request(
          wire::ChangeScheduleRequest{.name = name_, .action = wire::ScheduleAction::remove});
    }
  }

  void on_entry(const std::vector<ClusterEvent>& events, const ClusterState& state) override {
    // Other actors may submit a job twice, which changes nothing.
    std::vector<ClusterEvent> own = events;
    std::erase_if(own, [this](const ClusterEvent& event) {
      return event.job && !event.job.value().starts_with(name_);
    });
    checker_.on_entry(state.applied(), own, state, scene_.right_time());
    for (const ClusterEvent& event : events) {
      const JobRecord* job =
          event.kind == ClusterEvent::Kind::job_changed ? state.find(event.job) : nullptr;
      if (job != nullptr && job->state == JobState::failed && job->spec.name == name_)
        unreported_.insert(event.job);
    }
  }

  std::string unsettled(const ClusterState& state) override {
    if (!unreported_.empty())
      return "the failure of " + unreported_.begin()->value() + " is not reported";
    if (documents::schedules.find(state, name_).exists() == (scene_.phase == RunPhase::removal))
      return "the schedule was not created or not removed";
    return checker_.check(scene_.right_time());
  }

 private:
  static constexpr const char* failure_url = "http://pager";

  void deploy() {
    JobSpec job = job_of_user("report", JobKind::batch, 1, "0.1");
    job.settings.on_failure = failure_url;
    StageSpec& stage = job.stages.front();
    stage.command.argv = {scene_.sometimes(2) ? "fail" : "run", std::to_string(scene_.requests())};
    stage.attempts_max = 1;
    if (is_in_group_) {
      stage.settings.colocate = application_group;
    } else {
      stage.settings.volumes = {
          {.kind = VolumeKind::persistent, .source = "reports", .target = "/data", .shared = true}};
    }
    scene_.request(
        wire::DeployRequest{.job = qualified(job, main_project).value(),
                            .schedule = {.times = every_minute,
                                         .missed = static_cast<MissedRuns>(scene_.below(3)),
                                         .overlap = static_cast<RunOverlap>(scene_.below(4))}});
  }

  Scene& scene_;
  const std::string name_ = qualified_name(main_project, "report");
  const bool is_in_group_ = scene_.world.random().chance(1, 3);
  ScheduleChecker checker_;
  std::set<JobId> unreported_;
};

}  // namespace

std::unique_ptr<Actor> make_schedule_actor(Scene& scene) {
  return std::make_unique<ScheduleActor>(scene);
}

}  // namespace cluster::sim
