// How many instances of a service of Docker Compose run, where, and with which resources.
#include <algorithm>
#include <optional>

#include "adapters/import/compose/compose_parts.hpp"
#include "api/model/image_pins.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_memory.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::compose {
namespace {

constexpr double bytes_per_mebibyte = 1 << 20;
constexpr int default_millicpus = 10;  // Docker reserves nothing, and most services are idle.
// Programs without `depends_on` often crash until their database is up.
constexpr std::uint32_t failures_with_restart = 15;    // About 90 seconds.
constexpr std::uint32_t failures_without_restart = 7;  // About 15 seconds of failed pulls.

struct Restarts {
  std::optional<RestartCondition> condition{};  // Unset: the file has no policy.
  std::uint32_t limit = 0;
};

Restarts read_restarts(ServiceFields& in, FieldReader<deploy_fields>& deploy) {
  constexpr std::uint32_t limit_max = 1'000'000;
  FieldReader<restart_fields> policy(deploy, "restart_policy");
  const std::vector<std::string> parts = split<std::string>(in.text("restart"), ":");
  const auto count = parse_whole_number(parts.size() > 1 ? parts[1] : "0", 0, UINT32_MAX);
  const std::string word = policy.text("condition", parts.front());
  Restarts restarts{
      .limit = policy.whole("max_attempts",
                            count ? std::min(static_cast<std::uint32_t>(*count), limit_max) : 0,
                            limit_max)};
  if (word == "always" || word == "unless-stopped" || word == "any") {
    restarts.condition = RestartCondition::always;
  } else if (word == "on-failure") {
    restarts.condition = RestartCondition::on_failure;
  } else if (word == "no" || word == "none" || word == "false") {  // YAML reads `no` as false.
    restarts = {.condition = RestartCondition::never};
  } else if (!word.empty()) {
    restarts.condition = RestartCondition::always;
    in.refuse(policy.has("condition") ? "deploy" : "restart",
              "has the unknown restart policy " + word +
                  ", so the service always restarts; write no, always or on-failure");
  }
  if (!count) in.refuse("restart", "has no number after its colon, so restarts are not limited");
  return restarts;
}

// The network of the machine leaves no ports in the settings.
bool has_ports(ServiceFields& in) {
  const auto has_items = [](const Json* list) { return list != nullptr && !list->empty(); };
  return has_items(in.take("ports")) || has_items(in.take("expose"));
}

bool has_own_check(ServiceFields& in) {
  const Json* check = in.take("healthcheck");
  if (check == nullptr || scalar_text(field_in(*check, "disable")) == "true") return false;
  const Json& test = field_in(*check, "test");
  return !test.is_array() || test.empty() || test.front() != "NONE";
}

class DeploymentReader {
 public:
  DeploymentReader(const std::string& name, Project& project, ImportedJob& job)
      : name_(name), project_(project), findings_(project.findings), job_(job) {}

  void read(ServiceFields& in) {
    FieldReader<deploy_fields> deploy(in, "deploy");
    read_instances(in, deploy);
    read_update(deploy);
    read_resources(in, deploy);
    read_kind(in, deploy);
    read_pull_policy(in);
    read_placement(deploy);
  }

 private:
  StageSpec& stage() { return job_.job.stages.front(); }
  TaskSettings& settings() { return stage().settings; }

  void read_instances(ServiceFields& in, FieldReader<deploy_fields>& deploy) {
    const std::uint32_t scale = in.whole("scale", 1, rules::instances_max);
    const std::uint32_t count = deploy.whole("replicas", scale, rules::instances_max);
    stage().instances = std::max(count, 1u);
    if (count == 0) suspend(stage(), deploy.place_of("replicas"), findings_);
    const std::string mode = deploy.text("mode", "replicated");
    if (mode.ends_with("-job")) is_batch_ = true;
    if (mode.starts_with("global")) {
      settings().placement.push_back({.rule = PlacementOperator::unique});
      job_.settings.every_agent = true;
      for (VolumeMount& mount : settings().volumes) mount.per_instance = false;
    }
  }

  void read_update(FieldReader<deploy_fields>& deploy) {
    FieldReader<update_fields> update(deploy, "update_config");
    DeploymentSettings& deployment = job_.settings.deployment;
    const std::uint32_t parallel = update.whole("parallelism", 1, rules::instances_max);
    const std::uint32_t changed =
        parallel == 0 ? stage().instances : std::min(parallel, stage().instances);
    const std::uint32_t part = (100 * changed + stage().instances - 1) / stage().instances;
    const bool starts_first = update.text("order") == "start-first";
    deployment.healthy_min = starts_first ? 100 : 100 - part;
    deployment.extra_max = starts_first ? part : 0;
    // Replicas share their volumes, so a new one may run beside the old ones.
    deployment.in_place =
        !starts_first && parallel == 1 && (stage().instances > 1 || job_.settings.every_agent);
    if (deployment.in_place && job_.settings.every_agent) deployment.healthy_min = 50;
    deployment.rollback = update.text("failure_action", "rollback") == "rollback";
    const Duration monitor = duration_of(update, "monitor", {});
    if (monitor > Duration() && monitor < deployment.deadline) deployment.healthy_for = monitor;
  }

  void read_resources(ServiceFields& in, FieldReader<deploy_fields>& deploy) {
    FieldReader<resources_fields> resources(deploy, "resources");
    FieldReader<limits_fields> limits(resources, "limits");
    FieldReader<limits_fields> reserved(resources, "reservations");
    Resources& all = stage().resources;
    const double period = in.number("cpu_period", 0);
    const double quota = in.number("cpu_quota", 0) / (period > 0 ? period : 100'000);
    const double limited = std::clamp(limits.number("cpus", in.number("cpus", quota)), 0.0, 1e6);
    const double cpus = reserved.number("cpus", 0);
    all.set("cpus", cpus > 0 ? std::max(Scalar::from_double(cpus), Scalar::thousandths(1))
                             : Scalar::thousandths(default_millicpus));
    if (cpus <= 0 && limited == 0) stage().assumed_resources.set("cpus", all.cpus());
    settings().cpu_burst = limited == 0 || Scalar::from_double(limited) > all.cpus();
    if (settings().cpu_burst) settings().cpus_max = limited;
    const double limit =
        std::max(bytes_of(limits, "memory"), bytes_of(in, "mem_limit")) / bytes_per_mebibyte;
    const double request = std::max(bytes_of(reserved, "memory"), bytes_of(in, "mem_reservation"));
    if (request > 0) {
      set_memory(stage(), request / bytes_per_mebibyte, limit);
    } else if (limit > 0) {
      // Under a quota, the masters reserve the limit.
      settings().mem_max =
          Scalar::from_double(std::clamp(limit, 0.001, mem_max_highest)).to_double();
    }
    const std::uint32_t pids =
        in.number("pids_limit", 0) < 0 ? 0 : in.whole("pids_limit", 0, 1'000'000'000);
    settings().processes_max = limits.whole("pids", pids, 1'000'000'000);
    reserved.each("devices", [&](const Json& item, const std::string& at) {
      FieldReader<device_fields> device(item, at, findings_);
      const std::vector<std::string> abilities = device.texts("capabilities");
      const std::string count = device.text("count", "1");
      if (std::ranges::find(abilities, "gpu") == abilities.end()) {
        return device.refuse("capabilities", "names no gpu");
      }
      const double number = count == "all" ? 1 : std::atof(count.c_str());
      all.set("gpus", Scalar::from_double(std::max(number, 1.0)));
    });
  }

  // Docker Compose does not say whether a program shall end.
  bool is_one_time_command(ServiceFields& in, const Restarts& restarts) {
    const ServiceReferences& references = project_.references[name_];
    if (references.must_complete) return true;
    const bool is_server =
        has_ports(in) || job_.settings.expose || has_own_check(in) || references.has_clients;
    if (is_server || job_.settings.every_agent) return false;
    // A stock image with its own command is most likely a server whose ports are not declared.
    return restarts.condition == RestartCondition::never ||
           (restarts.condition == RestartCondition::on_failure && !stage().command.argv.empty());
  }

  void read_kind(ServiceFields& in, FieldReader<deploy_fields>& deploy) {
    const Restarts restarts = read_restarts(in, deploy);
    deploy.text("endpoint_mode");                       // It was read with the network.
    if (job_.settings.expose) deploy.skip({"labels"});  // They may declare the routes.
    const bool must_complete = project_.references[name_].must_complete;
    // Users of separate job files wait for a completion with `cluster submit`.
    if (is_batch_ || (!project_.is_application && is_one_time_command(in, restarts)))
      return make_batch(in, deploy, restarts);
    job_.job.kind = JobKind::service;
    settings().image_volumes = settings().keep_files = !settings().image.empty();
    RestartCondition& condition = settings().restart_when;
    condition = restarts.condition.value_or(RestartCondition::never);
    if (must_complete && condition == RestartCondition::always)
      condition = RestartCondition::on_failure;
    if (condition != RestartCondition::never) settings().restart_limit = restarts.limit;
    job_.settings.deployment.failures_max =
        restarts.condition ? failures_with_restart : failures_without_restart;
    job_.runs_again = job_.fails_early = true;
    job_.stops_early = job_.settings.deployment.healthy_min == 0;
  }

  void read_pull_policy(ServiceFields& in) {
    const std::string policy = in.text("pull_policy");
    if (policy == "always" && job_.build && !in.text("image").empty())
      in.refuse("pull_policy", "is always, but an image with `build` is built and never pulled");
    if (policy == "always" || policy == "build") return;
    if (policy.empty()) {
      // Docker too replaces a container whose image has changed on the machine.
      job_.keeps_image = !is_local_image(settings().image);
      return;
    }
    job_.keeps_image = project_.is_application &&
                       (policy == "missing" || policy == "if_not_present" || policy == "never");
    if (!job_.keeps_image)
      in.refuse("pull_policy", "is " + policy + ", but each deployment looks up the tag");
  }

  void make_batch(ServiceFields& in, FieldReader<deploy_fields>& deploy, const Restarts& restarts) {
    job_.job.kind = JobKind::batch;
    job_.runs_again = true;  // A batch does so only with a new digest.
    if (std::exchange(job_.settings.expose, {}))
      in.findings().push_back(
          fatal_finding(in.place(), "runs as a batch, which cannot have routes"));
    job_.settings.more_routes.clear();
    if (restarts.condition == RestartCondition::on_failure) {
      stage().attempts_max =
          restarts.limit == 0 ? rules::attempts_limit
                              : std::min<std::uint32_t>(restarts.limit + 1, rules::attempts_limit);
    }
    if (job_.settings.every_agent)
      deploy.refuse("mode",
                    "runs a task on each machine, which a batch cannot; set `instances` to the "
                    "number of agents");
    for (VolumeMount& mount : settings().volumes) mount.per_instance = false;
    NetworkSettings& network = settings().network;
    if (!network.publish.empty())
      in.refuse("ports", "are not published, because the service runs only once");
    network.publish.clear();
    network.aliases.clear();
    network.route_unready = false;
    job_.settings = {};
  }

  void read_placement(FieldReader<deploy_fields>& deploy) {
    FieldReader<placement_fields> placement(deploy, "placement");
    const auto attribute_of = [](std::string text) {
      text = text.substr(0, text.find_last_not_of(' ') + 1);
      return text.substr(text.rfind('.') + 1);
    };
    std::size_t index = 0;
    for (const std::string& text : placement.texts("constraints")) {
      const std::string at = pointer(placement.place_of("constraints"), index++);
      const std::size_t sign = std::min(text.find("=="), text.find("!="));
      const std::string attribute = attribute_of(text.substr(0, std::min(sign, text.size())));
      if (sign == text.npos || attribute == "role") {
        findings_.push_back({at, "is " + text + ", for which there is no placement rule"});
        continue;
      }
      std::string value = text.substr(sign + 2);
      value.erase(0, std::min(value.find_first_not_of(' '), value.size()));
      tell_attribute(attribute, at, findings_);
      settings().placement.push_back(
          {.attribute = attribute,
           .rule = text[sign] == '=' ? PlacementOperator::is : PlacementOperator::unlike,
           .value = value});
    }
    placement.each("preferences", [&](const Json& item, const std::string& at) {
      FieldReader<preference_fields> one(item, at, findings_);
      const std::string attribute = attribute_of(one.text("spread"));
      tell_attribute(attribute, at, findings_);
      settings().placement.push_back(
          {.attribute = attribute, .rule = PlacementOperator::spread, .weight = 50});
    });
    const std::uint32_t most = placement.whole("max_replicas_per_node", 0, rules::instances_max);
    if (most > 0) {
      settings().placement.push_back(
          {.rule = PlacementOperator::at_most, .value = std::to_string(most)});
    }
  }

  const std::string& name_;
  Project& project_;
  Findings& findings_;
  ImportedJob& job_;
  bool is_batch_ = false;
};

}  // namespace

void read_deployment(ServiceFields& in, const std::string& name, Project& project,
                     ImportedJob& job) {
  DeploymentReader(name, project, job).read(in);
}

}  // namespace cluster::importing::compose
