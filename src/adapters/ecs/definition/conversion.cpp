#include "adapters/ecs/definition/conversion.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>
#include <vector>

#include "adapters/ecs/definition/container_settings.hpp"
#include "adapters/ecs/definition/fields.hpp"
#include "adapters/ecs/definition/placement.hpp"
#include "adapters/ecs/definition/shared_settings.hpp"
#include "adapters/json/field_reader.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/task_memory.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"
#include "cluster/rules.hpp"
#include "cluster/text.hpp"

namespace cluster::ecs {
namespace {

constexpr std::size_t containers_max = 10;
constexpr double units_per_cpu = 1024;

struct DefinedContainer {
  std::string name{};
  std::string place{};
  TaskContainer native{};
  std::map<std::string, std::string> depends_on{};  // Maps containers to conditions.
  ContainerSettings own{};
};

// Returns an init container that repeats the health check of `other` until it passes.
TaskContainer health_gate(TaskContainer other) {
  const HealthCheck check = std::exchange(other.checks, {}).front();
  const auto tries = (check.grace + check.interval * check.failures_max) / std::chrono::seconds(1);
  other.name = label_of(other.name + "-healthy");
  other.kind = ContainerKind::init;
  other.command = {
      "/bin/sh", "-c",
      fmt::format("n={}; until \"$@\"; do [ $((n -= 1)) -gt 0 ] || exit 1; sleep 1; done", tries),
      "sh"};
  other.command.insert(other.command.end(), check.command.begin(), check.command.end());
  other.essential = other.ignore_exit = other.image_entrypoint = false;
  return other;
}

class DefinitionReader {
 public:
  DefinitionReader(const Json& definition, const std::string& place, Findings& findings)
      : in_(definition, place, findings), shared_(in_, stage_) {}

  ConvertedDefinition read() {
    result_.job.name = in_.text("family");
    if (!is_ecs_name(result_.job.name))
      in_.fatal("family", "has 1 to 255 letters, digits, hyphens and underscores");
    in_.each("containerDefinitions", [&](const Json& item, const std::string& at) {
      if (containers_.size() <= containers_max) read_container(item, at);
    });
    if (containers_.size() > containers_max)
      in_.fatal("containerDefinitions", "has at most 10 containers");
    read_size();
    read_placement(in_, stage_.settings.placement);
    ObjectReader platform(in_, "runtimePlatform");
    if (platform.text("operatingSystemFamily", "LINUX") != "LINUX")
      platform.fatal("operatingSystemFamily", "is not supported: agents run LINUX");
    read_architecture(platform, stage_.settings.placement);
    inherit_mounts();
    for (const DefinedContainer& one : containers_) check_volumes_from(one);
    arrange();
    shared_.finish();
    result_.required_volumes = shared_.required_volumes();
    if (stage_.settings.network.mode == NetworkMode::host)
      result_.job.host_network_stages = {stage_.name};
    result_.job.stages.push_back(stage_);
    return std::move(result_);
  }

 private:
  void read_container(const Json& item, const std::string& place) {
    ContainerFields in(item, place, in_.findings());
    DefinedContainer one{.name = in.text("name"), .place = place};
    if (!is_ecs_name(one.name) || !result_.containers.emplace(one.name, label_of(one.name)).second)
      in.fatal("name", "is unique, and has 1 to 255 letters, digits, hyphens and underscores");
    one.native = {.name = label_of(one.name),
                  .image = in.text("image"),
                  .command = in.texts("entryPoint"),
                  .user = in.text("user"),
                  .directory = in.text("workingDirectory"),
                  .essential = in.truth("essential", true)};
    one.own = read_container_settings(in, shared_);
    if (one.native.image.empty()) in.fatal("image", "is missing");
    one.native.image_entrypoint = one.native.command.empty();
    for (std::string& word : in.texts("command")) one.native.command.push_back(std::move(word));
    one.native.environment = pairs_of(in, "environment", "name", "value");
    one.depends_on = pairs_of(in, "dependsOn", "containerName", "condition");
    if (in.text("versionConsistency") == "disabled") result_.pins_images = false;
    stage_.kill_grace =
        std::clamp(in.seconds("stopTimeout", 30), stage_.kill_grace, rules::kill_grace_max);
    add_size(in);
    shared_.add(in, result_.objections);
    containers_.push_back(std::move(one));
  }

  void add_size(ContainerFields& in) {
    cpu_ += in.whole("cpu", 0, INT32_MAX);
    const std::uint32_t limit = in.whole("memory", 0, INT32_MAX);
    const std::uint32_t reserved = in.whole("memoryReservation", 0, INT32_MAX);
    memory_ += std::max(limit, reserved);
    memory_request_ += reserved > 0 ? reserved : limit;
    if (limit == 0 && in_.text("memory").empty()) {
      if (reserved == 0)
        in.fatal("memory", "is missing; set it, memoryReservation or the task's memory");
      stage_.settings.mem_burst = true;
    }
    for (const auto& [type, value] : pairs_of(in, "resourceRequirements", "type", "value")) {
      const auto count = parse_whole_number(value, 0, 1000);
      if (type != "GPU" || !count)
        return in.fatal("resourceRequirements", "takes only a number of the type GPU");
      stage_.resources.set("gpus", stage_.resources.scalar("gpus") +
                                       Scalar::whole(static_cast<std::int64_t>(*count)));
    }
  }

  void read_size() {
    const std::string cpu = lower_case(in_.text("cpu"));
    const std::string memory = in_.text("memory");
    if (!cpu.empty()) {
      const std::string number =
          (cpu.starts_with('.') ? "0" : "") + cpu.substr(0, cpu.find("vcpu"));
      const auto amount = parse_amount(without_spaces(number), {}, Scalar::whole(1'000'000));
      if (!amount)
        return in_.fatal("cpu", "is a number of CPU units, or of cores as in \"1 vCPU\"");
      cpu_ = amount->to_double() * (cpu.ends_with("vcpu") ? units_per_cpu : 1);
    }
    if (!memory.empty()) {
      const auto amount = parse_space(memory, Scalar::whole(1), Scalar::whole(INT32_MAX));
      if (!amount) return in_.fatal("memory", "is a number of MiB, or a size such as \"1 GB\"");
      memory_ = memory_request_ = amount->to_double();
    }
    stage_.settings.cpu_burst = cpu.empty();  // The `cpu` of containers is a share, not a limit.
    stage_.resources.set(
        "cpus", std::max(Scalar::from_double(cpu_ / units_per_cpu), Scalar::thousandths(10)));
    set_memory(stage_, memory_request_, stage_.settings.mem_burst ? 0 : memory_);
  }

  // Returns the conditions under which other containers wait for this one.
  std::set<std::string> conditions_on(const DefinedContainer& one) const {
    std::set<std::string> conditions;
    for (const DefinedContainer& other : containers_) {
      if (other.depends_on.contains(one.name)) conditions.insert(other.depends_on.at(one.name));
    }
    return conditions;
  }

  // Applies `volumesFrom`, which may lead through several containers.
  void inherit_mounts() {
    for (std::size_t rounds = containers_.size(); rounds > 0; --rounds) {
      for (DefinedContainer& one : containers_) {
        for (const auto& [name, only_reads] : one.own.volumes_from) {
          const auto other = std::ranges::find(containers_, name, &DefinedContainer::name);
          if (other == containers_.end()) continue;
          for (VolumeMount mount : other->own.mounts) {
            mount.read_only |= only_reads;
            if (std::ranges::count(one.own.mounts, mount.target, &VolumeMount::target) == 0)
              one.own.mounts.push_back(std::move(mount));
          }
        }
      }
    }
  }

  void check_volumes_from(const DefinedContainer& one) {
    const std::string place = pointer(one.place, "volumesFrom");
    const std::string advice =
        "; the VOLUMEs of an image cannot be shared, so copy their files to a volume of the task";
    for (const auto& [name, only_reads] : one.own.volumes_from) {
      const auto other = std::ranges::find(containers_, name, &DefinedContainer::name);
      if (other == containers_.end()) {
        result_.objections.push_back(fatal_finding(place, "names no container"));
      } else if (other->own.mounts.empty()) {
        result_.objections.push_back(
            fatal_finding(place, "names " + name + ", which has no mountPoints" + advice));
      } else {
        result_.warnings.push_back({place, "gives only the mountPoints of " + name + advice});
      }
    }
  }

  void give_mounts_and_secrets(const ContainerSettings& own, const std::string& name) {
    for (const VolumeMount& one : own.mounts) add_for_container(stage_.settings.volumes, one, name);
    for (const SecretUse& one : own.secrets) add_for_container(stage_.settings.secrets, one, name);
  }

  // The task's own command starts last, so it is an essential container that no other waits for.
  // Failing that, others may wait for its START, and are started immediately before it.
  const DefinedContainer* find_main() const {
    for (const auto& conditions : {std::set<std::string>(), std::set<std::string>{"START"}}) {
      for (const DefinedContainer& one : containers_) {
        if (one.native.essential && conditions_on(one) == conditions && !precedes_essential(one))
          return &one;
      }
    }
    return nullptr;
  }

  bool precedes_essential(const DefinedContainer& one) const {
    return std::ranges::any_of(containers_, [&](const DefinedContainer& other) {
      return other.native.essential && other.depends_on.contains(one.name);
    });
  }

  static bool may_start(const DefinedContainer& one, const std::set<std::string>& started) {
    return std::ranges::all_of(one.depends_on,
                               [&](const auto& other) { return started.contains(other.first); });
  }

  void add_startable(const DefinedContainer& main, std::set<std::string>& started) {
    for (std::size_t round = 0; round < containers_.size(); ++round) {
      for (const DefinedContainer& one : containers_) {
        if (&one == &main || !may_start(one, started) || !started.insert(one.name).second) continue;
        add_container(one);
        if (started.contains(main.name) &&
            conditions_on(one).size() > conditions_on(one).count("START"))
          reject(one, "dependsOn",
                 "leads to " + main.name + ", so others can wait only for this container's START");
      }
    }
  }

  void arrange() {
    const DefinedContainer* main = find_main();
    if (main == nullptr)
      return in_.fatal("containerDefinitions",
                       "needs an essential container on which others depend at most with START");
    set_command(*main);
    std::set<std::string> started;
    add_startable(*main, started);
    if (may_start(*main, started)) started.insert(main->name);
    add_startable(*main, started);
    for (const DefinedContainer& one : containers_) {
      if (!started.contains(one.name))
        reject(one, "dependsOn", "has a cycle or an unknown container");
      for (const auto& [name, condition] : one.depends_on) {
        if (!has_word("START COMPLETE SUCCESS HEALTHY", condition))
          reject(one, "dependsOn", "takes the conditions START, COMPLETE, SUCCESS and HEALTHY");
      }
    }
    simplify_selections(stage_.settings);
    // A mount must not hide one that is within it.
    std::ranges::stable_sort(stage_.settings.volumes, {}, &VolumeMount::target);
  }

  void add_container(const DefinedContainer& one) {
    const std::set<std::string> conditions = conditions_on(one);
    TaskContainer native = one.native;
    const container::ContainerOptions& options = one.own.options;
    if (options.tty || options.stdin_open)
      reject(one, options.tty ? "pseudoTerminal" : "interactive", "is only for the main container");
    report_container_losses(container::apply_options(options, stage_.settings, native), one.place,
                            in_.findings());
    if (options.init == true) stage_.settings.init = true;
    give_mounts_and_secrets(one.own, native.name);
    const TaskContainer checked = native;
    // Only essential containers decide about a task's health.
    if (!native.essential) native.checks.clear();
    const ExitRule& rule = one.own.exit_rule;
    native.ignore_exit = !native.essential && !rule.decides_restarts();
    if (conditions.contains("SUCCESS") || conditions.contains("COMPLETE")) {
      if (one.native.essential)
        return reject(one, "essential",
                      "must be false, because another container waits for its end");
      native.kind = ContainerKind::init;
      native.ignore_exit = !conditions.contains("SUCCESS");
      native.time_max = rule.time_max;
    } else {
      native.run_min = rule.run_min;
      native.final_codes = rule.final_codes;
    }
    stage_.settings.containers.push_back(std::move(native));
    if (!conditions.contains("HEALTHY")) return;
    if (checked.checks.empty())
      return reject(one, "healthCheck", "is missing, but another container waits for it");
    stage_.settings.containers.push_back(health_gate(checked));
    give_mounts_and_secrets(one.own, stage_.settings.containers.back().name);
    stage_.settings.containers.back().time_max = rule.time_max;
  }

  void set_command(const DefinedContainer& main) {
    result_.containers[main.name].clear();
    stage_.command = {.argv = main.native.command, .environment = main.native.environment};
    TaskSettings& settings = stage_.settings;
    settings.image = main.native.image;
    settings.image_entrypoint = main.native.image_entrypoint;
    settings.user = main.native.user;
    settings.directory = main.native.directory;
    report_container_losses(
        container::apply_options(main.own.options, settings, stage_.command.environment),
        main.place, in_.findings());
    for (VolumeMount& tmpfs : settings.volumes) {
      if (tmpfs.target != "/dev/shm") tmpfs.containers = {main_container};
    }
    give_mounts_and_secrets(main.own, main_container);
    if (!main.own.exit_rule.decides_restarts()) return;
    settings.restart = {.restarts_max = 1000,
                        .on_success = true,
                        .run_min = main.own.exit_rule.run_min,
                        .final_codes = main.own.exit_rule.final_codes};
  }

  void reject(const DefinedContainer& one, std::string_view field, std::string what) {
    in_.findings().push_back(fatal_finding(pointer(one.place, field), std::move(what)));
  }

  DefinitionFields in_;
  StageSpec stage_{.name = "main", .kill_grace = {}};
  SharedSettings shared_;
  ConvertedDefinition result_;
  std::vector<DefinedContainer> containers_;
  double cpu_ = 0;
  double memory_request_ = 0;
  double memory_ = 0;
};

}  // namespace

ConvertedDefinition convert_definition(const Json& definition, const std::string& place,
                                       Findings& findings) {
  return DefinitionReader(definition, place, findings).read();
}

JobSpec service_of(ConvertedDefinition converted) {
  JobSpec job = std::move(converted.job);
  job.kind = JobKind::service;
  job.service_settings.pin_images = converted.pins_images;
  TaskSettings& settings = job.stages.front().settings;
  for (HealthCheck& check : settings.checks) check.purpose = CheckPurpose::liveness;
  for (TaskContainer& container : settings.containers) {
    if (container.checks.empty()) continue;
    // The readiness check stays, because only that of a sidecar is reported and delays a rollout.
    container.checks.push_back(container.checks.front());
    container.checks.back().purpose = CheckPurpose::liveness;
  }
  return job;
}

bool is_ecs_name(std::string_view name) {
  return rules::is_id(name) && name.find('.') == name.npos;
}

std::string label_of(std::string_view name) {
  if (is_project_name(name)) return std::string(name);
  std::string label = lower_case(name.substr(0, 50)) + "-" + sha256_hex(name).substr(0, 12);
  std::ranges::replace_if(
      label, [](unsigned char c) { return std::isalnum(c) == 0; }, '-');
  return label.substr(label.find_first_not_of('-'));
}

}  // namespace cluster::ecs
