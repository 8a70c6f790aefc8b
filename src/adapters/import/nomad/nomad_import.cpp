// A job of Nomad. Each group of a service becomes a service, because its tasks have a number of
// their own. The groups of a batch become its stages. One task of a group is the command, and the
// others run beside it.
#include <algorithm>
#include <cctype>
#include <utility>

#include "adapters/import/application_volumes.hpp"
#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::importing {
namespace nomad {
namespace {

// The task that the others of a group serve.
std::size_t main_task_of(const Json& tasks) {
  if (!tasks.is_array()) return 0;
  std::size_t first = tasks.size();
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    if (!tasks[i].is_object()) continue;
    if (tasks[i].value("leader", Json()) == true) return i;
    const Json lifecycle = tasks[i].value("lifecycle", Json());
    if (lifecycle.empty() && first == tasks.size()) first = i;
  }
  return first == tasks.size() ? 0 : first;
}

class JobReader {
 public:
  JobReader(Source& source, std::vector<ImportedJob>& jobs)
      : source_(source), jobs_(jobs), findings_(source.findings) {}

  void read(const Json& object, const std::string& place) {
    place_ = place;
    FieldReader<job_fields> in(object, place, findings_);
    const std::string id = in.text("id");
    name_ = named_job(in.text("name", id), in.place_of("name"), findings_);
    const std::string type = in.text("type", "service");
    is_service_ = type == "service" || type == "system";
    is_system_ = type == "system";
    if (is_system_ || type == "sysbatch") placement_.push_back({.rule = PlacementOperator::unique});
    if (type == "sysbatch") {
      in.fatal("type",
               "is sysbatch, which runs a task on each node; here it has one instance, so set "
               "`instances` to the number of agents");
    }
    if (const std::string space = in.text("namespace"); space != "default") source_.project = space;
    meta_ = read_map(in, "meta");
    read_times(in);
    read_datacenters(in);
    read_placement(in, placement_);
    blocks(in, "spread", [&](const Json& one, const std::string& at) {
      read_spread(one, at, findings_, placement_);
    });
    if (in.truth("stop", false)) stopped_at_ = in.place_of("stop");
    if (is_service_) update_.rollback = false;  // Nomad's default for "auto_revert".
    blocks(in, "update",
           [&](const Json& one, const std::string& at) { read_update(one, at, update_); });
    has_reschedule_ = type != "sysbatch";
    read_reschedule(in);

    ImportedJob batch{.job = {.name = name_}, .schedule = schedule_, .parameters = parameters_};
    const Json* groups = in.take("group");
    const bool is_single = groups == nullptr || !groups->is_array() || groups->size() == 1;
    if (groups != nullptr) {
      each_block(*groups, in.place_of("group"), [&](const Json& group, const std::string& at) {
        add_group(group, at, is_single, batch);
      });
    } else if (const Json* tasks = in.take("task")) {
      // Each task outside a group is a group of its own.
      const bool is_one = !tasks->is_array() || tasks->size() == 1;
      each_block(*tasks, in.place_of("task"), [&](const Json& task, const std::string& at) {
        const Json name = task.is_object() ? task.value("name", Json(name_)) : Json(name_);
        add_group({{"name", name}, {"task", Json::array({task})}}, at, is_one, batch);
      });
    }
    if (!is_service_ && !batch.job.stages.empty()) {
      source_.mark(batch, place);
      jobs_.push_back(std::move(batch));
    }
  }

 private:
  void add_group(const Json& group, const std::string& at, bool is_single, ImportedJob& batch) {
    ImportedJob own{.job = {.name = name_, .kind = JobKind::service}};
    own.settings.deployment = update_;
    own.settings.every_agent = is_system_;
    StageSpec stage = read_group(group, at, own);
    const bool is_on_host = stage.settings.network.mode == NetworkMode::host;
    if (is_on_host)
      (is_service_ ? own : batch)
          .job.host_network_stages.push_back(is_service_ || is_single ? "main" : stage.name);
    if (!is_service_) {
      // Nomad ends no task because another has failed.
      stage.settings.keep_going = stage.instances > 1 || !is_single;
      batch.values.merge(own.values);
      return batch.job.stages.push_back(std::move(stage));
    }
    if (!is_single) own.job.name = job_name(name_ + "-" + stage.name);
    stage.name = "main";
    stage.attempts_max = 1;  // A service starts again however often it fails.
    own.job.stages.push_back(std::move(stage));
    source_.mark(own, at);
    jobs_.push_back(std::move(own));
  }

  void read_times(FieldReader<job_fields>& in) {
    blocks(in, "periodic", [&](const Json& one, const std::string& at) {
      FieldReader<periodic_fields> times(one, at, findings_);
      std::vector<std::string> crons;
      for (const char* list : {"crons", "specs"}) {
        for (const std::string& cron : times.ObjectReader::texts(list)) crons.push_back(cron);
      }
      const std::string only = times.text("cron", times.text("spec"));
      if (!only.empty()) crons.insert(crons.begin(), only);
      if (crons.size() > 1) {
        findings_.push_back(
            fatal_finding(at, "has several times, of which only \"" + crons.front() +
                                  "\" was converted; copy the job file for each of the others"));
      }
      const bool has_overlap = !times.truth("prohibit_overlap", false);
      const std::string zone = times.text("time_zone");
      const bool is_enabled = times.truth("enabled", true);
      if (is_service_ || crons.empty()) return;
      if (!is_enabled) stopped_at_ = times.place_of("enabled");
      schedule_ = {.times = crons.front(),
                   .time_zone = zone,
                   .overlap = has_overlap ? RunOverlap::allow : RunOverlap::skip};
    });
    blocks(in, "parameterized", [&](const Json& one, const std::string& at) {
      if (is_service_) return findings_.push_back({at, "is only for batches"});
      FieldReader<parameterized_fields> inputs(one, at, findings_);
      for (const char* list : {"meta_required", "meta_optional"}) {
        const bool is_required = list == std::string_view("meta_required");
        for (const std::string& name : inputs.ObjectReader::texts(list)) {
          add_parameter(name, is_required);
        }
      }
      findings_.push_back({at,
                           "became parameters of the job file; instead of `nomad job dispatch`, "
                           "write cluster submit FILE -p NAME=VALUE",
                           false});
    });
  }

  // Tasks find the value as NOMAD_META_<NAME>. What `meta` says is the default.
  void add_parameter(const std::string& name, bool is_required) {
    std::string parameter = variable_name(name);
    if (parameter.empty() || std::isdigit(static_cast<unsigned char>(parameter.front())) != 0) {
      parameter.insert(0, "_");
    }
    const auto known = meta_.find(name);
    std::optional<std::string>& value = parameters_[parameter];
    if (!is_required) value = known == meta_.end() ? "" : known->second;
    meta_[name] = "{{" + parameter + "}}";
  }

  void read_datacenters(FieldReader<job_fields>& in) {
    std::vector<std::string> names = in.texts("datacenters");
    if (!names.empty()) datacenter_ = names.front();
    const bool is_any = names.empty() || std::ranges::any_of(names, [](const std::string& name) {
                          return name == "*" || name == "dc1";  // Nomad's own default.
                        });
    if (is_any) return;
    std::string pattern;
    for (const std::string& name : names) {
      if (!pattern.empty()) pattern += '|';
      for (char c : name)
        pattern += c == '*' ? std::string(".*") : c == '.' ? "\\." : std::string(1, c);
    }
    const bool is_one = names.size() == 1 && pattern == names.front();
    tell_attribute("datacenter", in.place_of("datacenters"), findings_);
    placement_.push_back({.attribute = "datacenter",
                          .rule = is_one ? PlacementOperator::is : PlacementOperator::like,
                          .value = pattern});
  }

  void read_update(const Json& object, const std::string& place, DeploymentSettings& deployment) {
    FieldReader<update_fields> in(object, place, findings_);
    parallel_ = in.whole("max_parallel", 1, rules::instances_max);
    const Duration healthy = read_duration(in, "min_healthy_time", {});
    if (healthy > Duration()) deployment.healthy_for = healthy;
    const Duration deadline = read_duration(in, "progress_deadline", deployment.deadline);
    if (deadline > Duration()) deployment.deadline = deadline;
    if (deployment.healthy_for && *deployment.healthy_for >= deployment.deadline) {
      deployment.deadline = *deployment.healthy_for * 2;
    }
    const std::uint32_t canaries = in.whole("canary", 0, rules::instances_max);
    const bool is_automatic = in.truth("auto_promote", false);
    deployment.batches.clear();
    if (canaries > 0) deployment.batches = {std::to_string(canaries)};
    deployment.is_manual = canaries > 0 && !is_automatic;
    deployment.rollback = in.truth("auto_revert", false);
  }

  // As many instances as may be replaced at the same time are missing meanwhile.
  void limit_parallel(DeploymentSettings& deployment, std::uint32_t instances) const {
    const std::uint32_t missing = std::min(parallel_ == 0 ? instances : parallel_, instances);
    deployment.healthy_min = 100 * (instances - missing) / instances;
    deployment.extra_max = deployment.batches.empty() ? 0 : 100;
  }

  StageSpec read_group(const Json& object, const std::string& place, ImportedJob& job) {
    ServiceSettings& settings = job.settings;
    FieldReader<group_fields> in(object, place, findings_);
    StageSpec stage{.name = job_name(in.text("name", "main")).substr(0, 60)};
    stage.settings.placement = placement_;
    std::uint32_t count = 1;
    blocks(in, "scaling", [&](const Json& one, const std::string& at) {
      FieldReader<scaling_fields> scaling(one, at, findings_);
      count = scaling.whole("min", 1, rules::instances_max);
      settings.scaling.instances_min = std::max(count, 1u);
      settings.scaling.instances_max = std::max(scaling.whole("max", 10, rules::instances_max), 1u);
      scaling.take("enabled");
    });
    count = in.whole("count", count, rules::instances_max);
    stage.instances = std::max(count, 1u);
    if (count == 0) suspend(stage, in.place_of("count"), findings_);
    if (!stopped_at_.empty()) suspend(stage, stopped_at_, findings_);
    Group group{.job = name_,
                .name = stage.name,
                .datacenter = datacenter_,
                .is_service = is_service_,
                .stage = stage,
                .findings = findings_,
                .meta = meta_};
    for (auto& [name, value] : read_map(in, "meta")) group.meta[name] = value;
    read_placement(in, stage.settings.placement);
    blocks(in, "spread", [&](const Json& one, const std::string& at) {
      read_spread(one, at, findings_, stage.settings.placement);
    });
    blocks(in, "update", [&](const Json& one, const std::string& at) {
      read_update(one, at, settings.deployment);
    });
    if (is_service_) limit_parallel(settings.deployment, stage.instances);
    read_networks(in, group);
    read_group_settings(in, group);
    blocks(in, "service", [&](const Json& service, const std::string& at) {
      read_services(service, at, group, stage.settings.checks);
    });
    const Json* tasks = in.take("task");
    if (tasks == nullptr) findings_.push_back({place, "has no task"});
    if (tasks != nullptr) {
      const std::size_t main = main_task_of(*tasks);
      std::size_t index = 0;
      each_block(*tasks, in.place_of("task"), [&](const Json& task, const std::string& at) {
        read_task(task, at, index++ == main, group);
      });
    }
    apply_task_options(group);
    set_variables(group);
    name_services(group, job);
    job.values = std::move(group.values);
    return stage;
  }

  struct Retries {
    std::uint32_t attempts = 1;  // After the first one.
    Duration delay = std::chrono::seconds(5);
    Duration delay_max{};  // 0: the delay does not grow.
  };

  template <const FieldTable& table>
  void read_reschedule(FieldReader<table>& in) {
    blocks(in, "reschedule", [&](const Json& one, const std::string& at) {
      if (is_service_)
        return findings_.push_back({at, "means nothing here: " + std::string(own_way), false});
      FieldReader<reschedule_fields> policy(one, at, findings_);
      reschedule_.attempts = policy.whole("attempts", reschedule_.attempts, 1'000'000);
      if (policy.truth("unlimited", false)) reschedule_.attempts = rules::attempts_limit;
      reschedule_.delay = read_duration(policy, "delay", reschedule_.delay);
      const Duration most = read_duration(policy, "max_delay", std::chrono::hours(1));
      const bool grows = policy.text("delay_function", "constant") != "constant";
      reschedule_.delay_max = grows ? most : Duration();
    });
  }

  // Nomad first tries a task again on its machine, and then on others.
  void set_attempts(const Retries& restart, StageSpec& stage) const {
    const std::uint64_t machines = has_reschedule_ ? std::uint64_t{reschedule_.attempts} + 1 : 1;
    const std::uint64_t attempts = (std::uint64_t{restart.attempts} + 1) * machines;
    stage.attempts_max =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(attempts, rules::attempts_limit));
    if (stage.attempts_max == 1) return;
    const Retries& first = restart.attempts > 0 ? restart : reschedule_;
    stage.settings.retry_delay = first.delay;
    if (first.delay > Duration()) {
      stage.settings.retry_delay_max = std::max(first.delay, first.delay_max);
    }
  }

  void read_group_settings(FieldReader<group_fields>& in, Group& group) {
    StageSpec& stage = group.stage;
    const Retries of_job = reschedule_;
    read_reschedule(in);
    // Nomad's defaults.
    Retries restart{.attempts = is_service_ ? 2u : 3u, .delay = std::chrono::seconds(15)};
    bool has_restart = false;
    blocks(in, "restart", [&](const Json& block, const std::string& at) {
      FieldReader<restart_fields> policy(block, at, findings_);
      restart.attempts = policy.whole("attempts", restart.attempts, 1'000'000);
      restart.delay = read_duration(policy, "delay", restart.delay);
      has_restart = true;
    });
    if (!is_service_) {
      set_attempts(restart, stage);
    } else if (has_restart) {
      stage.settings.restart = {
          .restarts_max = restart.attempts,
          .delay = restart.delay,
          .delay_max = std::max<Duration>(restart.delay, std::chrono::minutes(1))};
    }
    reschedule_ = of_job;
    stage.settings.stop_delay = read_duration(in, "shutdown_delay", {});
    stage.settings.unreachable_max = read_duration(in, "max_client_disconnect", {});
    blocks(in, "disconnect", [&](const Json& one, const std::string& at) {
      FieldReader<disconnect_fields> disconnect(one, at, findings_);
      stage.settings.unreachable_max = read_duration(disconnect, "lost_after", {});
    });
    blocks(in, "ephemeral_disk", [&](const Json& one, const std::string& at) {
      FieldReader<disk_fields> disk(one, at, findings_);
    });
    blocks(in, "volume", [&](const Json& one, const std::string& at) {
      FieldReader<volume_fields> volume(one, at, findings_);
      const std::string name = volume.text("name");
      volume.take("type");  // Nomad creates neither host volumes nor CSI volumes for a job.
      const std::string source = job_name(volume.text("source", name));
      group.volumes[name] = {.kind = VolumeKind::persistent,
                             .source = source,
                             .read_only = volume.truth("read_only", false),
                             .shared = true,
                             .keep = true,
                             .must_exist = true};
      tell_required_volume(source, at, findings_);
    });
  }

  // The agent adds the others, such as NOMAD_ALLOC_ID, to a task with this variable.
  static void set_variables(Group& group) {
    auto& environment = group.stage.command.environment;
    environment["NOMAD_JOB_NAME"] = group.job;
    environment["NOMAD_GROUP_NAME"] = group.name;
    for (const auto& [name, value] : group.meta) {
      environment["NOMAD_META_" + variable_name(name)] = value;
    }
  }

  Source& source_;
  std::vector<ImportedJob>& jobs_;
  Findings& findings_;
  std::string place_;
  std::string name_;
  ScheduleSettings schedule_;
  std::string datacenter_ = "dc1";
  bool is_service_ = true;
  bool is_system_ = false;
  std::string stopped_at_;  // The field that says so. Empty: the job runs.
  std::uint32_t parallel_ = 1;
  std::vector<PlacementRule> placement_;
  DeploymentSettings update_;
  Texts meta_;
  std::map<std::string, std::optional<std::string>> parameters_;
  Retries reschedule_;
  bool has_reschedule_ = true;
};

}  // namespace
}  // namespace nomad

void import_nomad(Source& source, std::vector<ImportedJob>& jobs) {
  const Json& file = source.document->value;
  if (!file.is_object()) return;
  const std::size_t first = jobs.size();
  if (file.contains("group")) {  // The JSON may be the job itself.
    nomad::JobReader(source, jobs).read(file, "");
  } else {
    FieldReader<nomad::file_fields> in(file, "", source.findings);
    nomad::blocks(in, "job", [&](const Json& job, const std::string& at) {
      nomad::JobReader(source, jobs).read(job, at);
    });
  }
  std::vector<JobSpec*> added;
  for (std::size_t i = first; i < jobs.size(); ++i) added.push_back(&jobs[i].job);
  colocate_volume_users(added);
}

}  // namespace cluster::importing
