#include "adapters/marathon/conversion/app_conversion.hpp"

#include <algorithm>
#include <utility>

#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "adapters/marathon/path_id.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"

namespace cluster::marathon {
namespace {

void read_command(ObjectReader& app, StageSpec& stage) {
  const std::string cmd = app.text("cmd");
  const std::vector<std::string> args = app.texts("args");
  const bool has_image = !stage.settings.image.empty();
  if (!cmd.empty() && !args.empty()) return app.fatal("args", "is given together with cmd");
  if (cmd.empty() && args.empty() && !has_image) {
    return app.refuse("cmd", "is missing; an app needs cmd, args or a container with an image");
  }
  stage.command.shell = cmd;
  stage.command.argv = args;
  if (!cmd.empty() && has_image) stage.settings.image_entrypoint = false;
}

void read_resources(ObjectReader& app, StageSpec& stage) {
  constexpr double cpus = 1;
  constexpr double mem = 128;
  const auto set = [&](const char* name, double otherwise) {
    const double value = app.number(name, otherwise);
    if (value < 0) app.refuse(name, "is 0 or more");
    stage.resources.set(name, Scalar::from_double(value));
    const std::string upper = std::string(name) == "cpus"   ? "CPUS"
                              : std::string(name) == "mem"  ? "MEM"
                              : std::string(name) == "disk" ? "DISK"
                                                            : "GPUS";
    stage.command.environment["MARATHON_APP_RESOURCE_" + upper] = marathon_number(value);
  };
  set("cpus", cpus);
  set("mem", mem);
  set("disk", 0);
  set("gpus", 0);
}

// The instances of a resident app have fixed numbers, and return to volumes of their own.
void keep_instances(FieldReader<app_fields>& app, Conversion& to) {
  to.stage.settings.ordered = true;
  const std::string shared_prefix = to.service + ".";
  for (VolumeMount& volume : to.stage.settings.volumes) {
    const bool is_own =
        volume.kind == VolumeKind::persistent && volume.source.starts_with(shared_prefix);
    if (is_own) volume.source.erase(0, shared_prefix.size());
  }
  FieldReader<residency_fields> residency(app, "residency");
  constexpr double usual_patience = 3600;
  const Duration patience = residency.seconds("relaunchEscalationTimeoutSeconds", usual_patience);
  if (residency.text("taskLostBehavior") == "RELAUNCH_AFTER_TIMEOUT") {
    to.settings.volume_lost = to_text(patience);
  }
}

// A persistent volume stays on its machine. The only instance of an app that is bound to a machine
// finds it there without further settings.
void keep_volumes(FieldReader<app_fields>& app, bool is_resident, Conversion& to) {
  const auto is_place = [](const PlacementRule& rule) {
    return rule.rule == PlacementOperator::is && rule.weight == 0 &&
           (rule.attribute == "hostname" || rule.attribute == "agent");
  };
  const bool is_fixed =
      to.stage.instances <= 1 && std::ranges::any_of(to.stage.settings.placement, is_place);
  if (to.has_persistent_volume && (is_resident || !is_fixed)) return keep_instances(app, to);
  const Json* residency = app.take("residency");
  if (residency != nullptr && !residency->empty()) {
    app.note("residency", "has no effect; the volumes say where an instance may run");
  }
  // The old instance ends before the new one writes to the volume, as with Marathon.
  if (to.has_persistent_volume) {
    to.settings.deployment.healthy_min = to.settings.deployment.extra_max = 0;
  }
}

// These fields have only one value that works here, which is also the default.
void read_fixed_fields(ObjectReader& app) {
  const std::string executor = app.text("executor");
  if (!executor.empty() && executor != "//cmd") {
    app.fatal("executor", "names an executor; apps run only as commands and in containers");
  }
  if (app.truth("tty", false)) app.refuse("tty", "is true, but tasks get no terminal");
  const std::string selection = app.text("killSelection", "YOUNGEST_FIRST");
  if (selection != "YOUNGEST_FIRST") {
    app.note("killSelection",
             "has no effect: unready instances end first, then those on the fullest agents, then "
             "the youngest");
  }
}

}  // namespace

ConvertedService convert_app(const Json& app, const std::set<std::uint32_t>& assigned,
                             bool is_resident) {
  ConvertedService result;
  FieldReader<app_fields> in(app, "", result.findings);
  const std::string id = absolute_id(in.text("id"));
  if (std::string problem = problem_of_id(id); !problem.empty()) in.refuse("id", problem);
  result.job.name = service_of(id);
  result.job.kind = JobKind::service;
  StageSpec& stage = result.job.stages.emplace_back();
  stage.name = "main";
  Conversion to{.service = result.job.name,
                .stage = stage,
                .settings = result.settings,
                .findings = result.findings,
                .assigned_ports = assigned};

  stage.instances = in.whole("instances", 1, rules::instances_max);
  read_resources(in, stage);
  read_secrets(in, to);
  read_container(in, to);
  read_command(in, stage);
  if (std::string user = in.text("user"); !user.empty()) stage.settings.user = std::move(user);
  read_downloads(in, "fetch", to);
  read_checks(in, to);
  read_constraints(in, to);
  read_upgrade(in, "upgradeStrategy", to);
  keep_volumes(in, is_resident, to);
  read_unreachable(in, to);
  read_dependencies(in, id, to);
  read_backoff(in);
  read_roles(in, in, to);
  read_fixed_fields(in);
  constexpr double kill_grace = 3;
  stage.kill_grace = in.seconds("taskKillGracePeriodSeconds", kill_grace);

  auto& environment = stage.command.environment;
  environment["MARATHON_APP_ID"] = id;
  if (!stage.settings.image.empty()) {
    environment["MARATHON_APP_DOCKER_IMAGE"] = stage.settings.image;
  }
  const auto labels = in.map("labels");
  add_label_variables(labels, environment);
  read_stop_delay(in, labels, to);
  read_published(in, labels, to);
  if (std::string version = in.text("version"); !version.empty()) {
    environment["MARATHON_APP_VERSION"] = std::move(version);
  }
  read_environment(in, "env", environment, to);
  return result;
}

}  // namespace cluster::marathon
