#include "adapters/docker/swarm/service_conversion.hpp"

#include <fmt/ranges.h>
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "adapters/marathon/declared_routes.hpp"
#include "base/task/task_memory.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/text_pattern.hpp"
#include "cluster/rules.hpp"

namespace cluster::docker {
namespace {

constexpr std::uint32_t unlimited_failures = 1'000'000;

// Returns one of the words; the first is the default.
std::string read_choice(ObjectReader& in, const char* field,
                        std::initializer_list<const char*> words) {
  const std::string given = lower_case(in.text(field));
  for (const char* word : words) {
    if (given.empty() || given == word) return word;
  }
  in.fatal(field, fmt::format("is {}; write one of {}", given, fmt::join(words, ", ")));
  return *words.begin();
}

std::string constraint_operand(std::string text) {
  text.erase(text.find_last_not_of(' ') + 1);
  return text.erase(0, text.find_first_not_of(' '));
}

// Returns an empty text for an unknown key.
std::string attribute_of_node_key(const std::string& key) {
  for (const std::string_view prefix : {"node.labels.", "engine.labels."}) {
    if (lower_case(key).starts_with(prefix)) return key.substr(prefix.size());
  }
  if (lower_case(key) == "node.id") return "agent";
  if (lower_case(key) == "node.hostname") return "hostname";
  return lower_case(key) == "node.platform.arch" ? "arch" : "";
}

void read_constraint(ObjectReader& in, const std::string& text,
                     const std::vector<AgentInfo>& agents, std::vector<PlacementRule>& placement) {
  const std::size_t sign = std::min(text.find("=="), text.find("!="));
  if (sign == text.npos)
    return in.fatal("Constraints", "has '" + text + "'; write KEY==VALUE or KEY!=VALUE");
  const std::string key = constraint_operand(text.substr(0, sign));
  const std::string value = constraint_operand(text.substr(sign + 2));
  const bool is_equal = text[sign] == '=';
  if (key == "node.role") {
    if (std::ranges::none_of(agents, is_manager_node))
      return in.note("Constraints",
                     "has node.role, which is ignored without `docker node promote`");
    const bool wants_manager = is_equal == (lower_case(value) == "manager");
    return placement.push_back({node_role_label,
                                wants_manager ? PlacementOperator::is : PlacementOperator::unlike,
                                "manager"});
  }
  if (key == "node.platform.os") {
    if (is_equal != (lower_case(value) == "linux"))
      in.fatal("Constraints", "excludes Linux, which all agents run");
    return;
  }
  if (key == "node.platform.arch")
    in.note("Constraints", "has node.platform.arch, so nodes need the label arch");
  PlacementRule rule{.attribute = attribute_of_node_key(key),
                     .rule = is_equal ? PlacementOperator::is : PlacementOperator::unlike};
  if (rule.attribute.empty())
    return in.fatal(
        "Constraints",
        "has " + key + "; write node.id, node.hostname, node.labels.NAME or engine.labels.NAME");
  for (const char c : value) {
    if (!is_equal && std::string_view("\\^$.|?*+()[]{}").find(c) != std::string_view::npos)
      rule.value += '\\';
    rule.value += c;
  }
  placement.push_back(std::move(rule));
}

bool is_eligible_node(const AgentInfo& agent, const std::vector<PlacementRule>& placement) {
  if (agent.state != AgentPresence::registered || agent.mode != AgentMode::active) return false;
  Labels values{{"agent", agent.id.value()}, {"hostname", agent.hostname}};
  values.insert(agent.labels.begin(), agent.labels.end());
  values.insert(agent.attributes.begin(), agent.attributes.end());
  return std::ranges::all_of(placement, [&](const PlacementRule& rule) {
    if (rule.rule == PlacementOperator::is) return values[rule.attribute] == rule.value;
    return rule.rule != PlacementOperator::unlike ||
           !TextPattern(rule.value).matches(values[rule.attribute]);
  });
}

class SwarmServiceReader {
 public:
  SwarmServiceReader(const Json& spec, const ServiceContext& context, ConvertedService& result)
      : spec_(spec),
        context_(context),
        mode_(service_mode(spec)),
        result_(result),
        stage_(result.job.stages.emplace_back(StageSpec{.name = "main"})),
        settings_(stage_.settings) {}

  Result<std::vector<std::string>> read() {
    ObjectReader in(spec_, "", findings_);
    const std::string& name = result_.job.name = in.text("Name");
    if (!is_object_name(name) || name.size() > 63 || name.find('.') != name.npos)
      in.fatal("Name", "must have 1 to 63 letters, digits, '-' and '_'");
    ObjectReader task(in, "TaskTemplate");
    read_resources(task);
    read_placement(task);
    read_restart_policy(task);
    read_mode(in);
    read_endpoint(in, task);
    read_container_spec(task, context_.id, result_);
    read_choice(task, "Runtime", {"container"});
    in.skip({"Networks"});  // The complete spec also has them in TaskTemplate.
    // A changed environment replaces the tasks.
    if (const std::uint32_t counter = task.whole("ForceUpdate", 0, UINT32_MAX))
      stage_.command.environment["SWARM_FORCE_UPDATE"] = std::to_string(counter);
    const DeploymentSettings update = read_update(in, "UpdateConfig");
    const DeploymentSettings rollback = read_update(in, "RollbackConfig");
    if (result_.job.kind == JobKind::service) {
      result_.job.service_settings = {
          .deployment = context_.change == ServiceChange::rollback ? rollback : update,
          .pin_images = false,  // Docker's clients put digests into the spec.
          .every_agent = is_global()};
    }
    read_routes(in);
    task.finish();
    in.finish();
    return warnings_of(spec_, findings_);
  }

 private:
  bool is_global() const { return mode_.starts_with("Global"); }

  void read_routes(ObjectReader& in) {
    const marathon::DeclaredRoutes routes{result_.job.service_settings, settings_.network,
                                          findings_};
    if (routes.read_labels(in.map("Labels"), in.place_of("Labels")) &&
        result_.job.kind != JobKind::service)
      in.fatal("Labels", "declare a route, which a job cannot have");
  }

  void read_resources(ObjectReader& task) {
    ObjectReader in(task, "Resources");
    ObjectReader limits(in, "Limits");
    ObjectReader reserved(in, "Reservations");
    const auto set = [&](const std::string& name, double amount) {
      if (amount > 0)
        stage_.resources.set(name, std::max(Scalar::from_double(amount), Scalar::thousandths(1)));
    };
    const double cpu_limit = limits.number("NanoCPUs", 0) / 1e9;
    const double cpu_request = reserved.number("NanoCPUs", 0) / 1e9;
    for (const double cpus : {0.05, cpu_limit, cpu_request})
      set("cpus", cpus);  // The last one wins.
    if (cpu_limit <= 0 && cpu_request <= 0)
      stage_.assumed_resources.set("cpus", stage_.resources.cpus());
    settings_.cpu_burst = cpu_limit <= 0 || (cpu_request > 0 && cpu_limit > cpu_request);
    if (settings_.cpu_burst && cpu_limit > 0) settings_.cpus_max = cpu_limit;
    set_memory(stage_, reserved.number("MemoryBytes", 0) / (1 << 20),
               limits.number("MemoryBytes", 0) / (1 << 20));
    if (limits.number("Pids", 0) > 0)
      settings_.processes_max = limits.whole("Pids", 0, 1'000'000'000);
    reserved.each("GenericResources", [&](const Json& item, const std::string& place) {
      ObjectReader generic(item, place, findings_);
      ObjectReader discrete(generic, "DiscreteResourceSpec");
      const std::string kind = discrete.text("Kind");
      set(lower_case(kind).ends_with("gpu") ? "gpus" : kind, discrete.number("Value", 0));
      if (ObjectReader named(generic, "NamedResourceSpec"); !named.is_missing()) {
        settings_.placement.push_back(
            {.attribute = named.text("Kind"), .value = named.text("Value")});
        named.note("Kind", "selects nodes with this label, and reserves nothing");
      }
      generic.finish();
    });
    warn_if_set(in, {"SwapBytes", "MemorySwappiness"});
    for (ObjectReader* one : {&in, &limits, &reserved}) one->finish();
  }

  void read_placement(ObjectReader& task) {
    ObjectReader in(task, "Placement");
    for (const std::string& text : in.texts("Constraints"))
      read_constraint(in, text, context_.agents, settings_.placement);
    std::uint32_t weight = 64;  // Earlier preferences outweigh all later ones.
    in.each("Preferences", [&](const Json& item, const std::string& place) {
      const std::string attribute =
          attribute_of_node_key(text_in(field_in(item, "Spread"), "SpreadDescriptor"));
      if (attribute.empty())
        return findings_.push_back(
            {place, "is ignored, as in Swarm; write node.labels.NAME or engine.labels.NAME",
             false});
      settings_.placement.push_back(
          {.attribute = attribute, .rule = PlacementOperator::spread, .weight = weight});
      weight = std::max(weight / 2, 1U);
    });
    const std::uint32_t most = in.whole("MaxReplicas", 0, rules::instances_max);
    if (most > 0 && !is_global())
      settings_.placement.push_back({.attribute = "agent",
                                     .rule = PlacementOperator::at_most,
                                     .value = std::to_string(most)});
    in.skip({"Platforms"});  // Clients copy them from the image's manifest.
    in.finish();
  }

  void read_restart_policy(ObjectReader& task) {
    ObjectReader in(task, "RestartPolicy");
    const std::string condition = read_choice(in, "Condition", {"any", "on-failure", "none"});
    const bool is_batch = condition == "none" || mode_.ends_with("Job");
    result_.job.kind = is_batch ? JobKind::batch : JobKind::service;
    const Duration default_delay = std::chrono::seconds(5);
    const Duration delay = read_nanoseconds(in, "Delay", default_delay);
    const std::uint32_t restarts = in.whole("MaxAttempts", 0, UINT32_MAX - 1);
    settings_.keep_going = is_batch;
    if (!is_batch) {
      if (condition != "any") settings_.restart_when = RestartCondition::on_failure;
      if (delay != default_delay) in.note("Delay", "is replaced by an exponential backoff");
      // A limit for the whole life would stop a service that fails once a month.
      if (read_nanoseconds(in, "Window") == Duration()) {
        settings_.restart_limit = restarts;
      } else if (restarts > 0) {
        in.note("MaxAttempts", "has no effect together with Window");
      }
    } else if (condition != "none") {
      stage_.attempts_max =
          restarts == 0 ? rules::attempts_limit : std::min(restarts + 1, rules::attempts_limit);
      settings_.retry_delay = settings_.retry_delay_max = delay;
    }
    warn_if_set(in, {"Window"});
    in.finish();
  }

  void read_mode(ObjectReader& service) {
    ObjectReader modes(service, "Mode");
    ObjectReader in(modes, mode_);
    if (is_global()) {
      stage_.instances = static_cast<std::uint32_t>(std::ranges::count_if(
          context_.agents,
          [&](const AgentInfo& agent) { return is_eligible_node(agent, settings_.placement); }));
    } else if (mode_ == "Replicated") {
      stage_.instances = in.whole("Replicas", 1, rules::instances_max);
    } else {
      stage_.instances = in.whole("TotalCompletions", 1, rules::instances_max);
      settings_.running_max = in.whole("MaxConcurrent", 1, rules::instances_max);
    }
    in.finish();
  }

  void read_endpoint(ObjectReader& service, ObjectReader& task) {
    ObjectReader in(service, "EndpointSpec");
    const bool has_vip = read_choice(in, "Mode", {"vip", "dnsrr"}) == "vip";
    in.each("Ports", [&](const Json& item, const std::string& place) { read_port(item, place); });
    in.finish();
    std::vector<NetworkAttachment> networks;
    task.each("Networks", [&](const Json& item, const std::string& place) {
      ObjectReader use(item, place, findings_);
      if (networks.size() == context_.networks.size()) return use.fatal("Target", "is no network");
      NetworkAttachment& network = networks.emplace_back(context_.networks[networks.size()]);
      std::vector<std::string> names = use.texts("Aliases");
      names.push_back(result_.job.name);
      (has_vip ? network.aliases : network.headless_aliases) = names;
      for (const std::string& name : names) network.headless_aliases.push_back("tasks." + name);
      use.skip({"Target"});
      warn_if_set(use, {"DriverOpts"});
      use.finish();
    });
    // Without networks, or with published ports, a service is connected to the outside.
    const bool is_internal = std::ranges::all_of(networks, &NetworkAttachment::is_internal);
    if (networks.empty() || (is_internal && !settings_.network.publish.empty()))
      networks.push_back({.name = "service-" + context_.id});
    if (const auto attached = attach_networks(networks, result_.job); !attached)
      task.fatal("Networks", "is invalid: " + attached.error().context);
  }

  void read_port(const Json& item, const std::string& place) {
    ObjectReader in(item, place, findings_);
    settings_.network.publish.push_back(
        {.port = static_cast<std::uint16_t>(in.whole("PublishedPort", 0, UINT16_MAX)),
         .target = static_cast<std::uint16_t>(in.whole("TargetPort", 0, UINT16_MAX)),
         .protocol = read_choice(in, "Protocol", {"tcp", "udp"})});
    if (read_choice(in, "PublishMode", {"ingress", "host"}) == "host") {
      settings_.network.near = true;
      in.note("PublishMode",
              "is host, but the port is open on all nodes, which prefer their own tasks");
    }
    in.skip({"Name"});
    in.finish();
  }

  DeploymentSettings read_update(ObjectReader& service, const char* field) const {
    ObjectReader in(service, field);
    const std::uint32_t all = std::max(stage_.instances, 1U);
    const std::uint32_t parallelism = in.whole("Parallelism", in.is_missing() ? 1 : 0, UINT32_MAX);
    const std::uint32_t percent =
        parallelism == 0 ? 100 : (100 * std::min(parallelism, all) + all - 1) / all;
    const bool starts_first =
        read_choice(in, "Order", {"stop-first", "start-first"}) == "start-first";
    const std::string action = read_choice(in, "FailureAction", {"pause", "continue", "rollback"});
    const double tolerated = std::clamp(in.number("MaxFailureRatio", 0), 0.0, 1.0) * all;
    const Duration watch = std::max(read_nanoseconds(in, "Delay"),
                                    read_nanoseconds(in, "Monitor", std::chrono::seconds(5)));
    in.finish();
    const bool is_first =
        context_.change == ServiceChange::creation;  // Swarm only monitors updates.
    return {.healthy_min = starts_first ? 100 : 100 - percent,
            .extra_max = starts_first ? percent : 0,
            .healthy_for = is_first ? Duration() : watch,
            .deadline = DeploymentSettings().deadline + watch,
            .failures_max = is_first || action == "continue"
                                ? unlimited_failures
                                : static_cast<std::uint32_t>(tolerated) + 1,
            .rollback = action == "rollback"};
  }

  const Json& spec_;
  const ServiceContext& context_;
  const std::string mode_;
  ConvertedService& result_;
  StageSpec& stage_;
  TaskSettings& settings_;
  Findings findings_;
};

}  // namespace

bool is_manager_node(const AgentInfo& agent) {
  return agent.state != AgentPresence::gone && agent.labels.contains(node_role_label) &&
         agent.labels.at(node_role_label) == "manager";
}

Result<ConvertedService> convert_service(const Json& complete_spec, const ServiceContext& context) {
  ConvertedService result;
  auto warnings = SwarmServiceReader(complete_spec, context, result).read();
  if (!warnings) return std::move(warnings).error();
  result.warnings = *std::move(warnings);
  return result;
}

void spread_over_agents(const std::vector<AgentInfo>& agents, JobSpec& job) {
  const StageSpec model = std::exchange(job.stages, {}).front();
  const bool uses_host_network = !std::exchange(job.host_network_stages, {}).empty();
  for (const AgentInfo& agent : agents) {
    if (!is_eligible_node(agent, model.settings.placement)) continue;
    StageSpec& stage = job.stages.emplace_back(model);
    stage.name = "node-" + std::to_string(job.stages.size());
    stage.instances = 1;
    stage.settings.placement = {{.attribute = "agent", .value = agent.id.value()}};
    // This rule gives each agent its own volumes.
    if (!stage.settings.volumes.empty())
      stage.settings.placement.push_back(
          {.attribute = "agent", .rule = PlacementOperator::at_most, .value = "1"});
    stage.settings.network.aliases.clear();
    if (uses_host_network) job.host_network_stages.push_back(stage.name);
  }
}

}  // namespace cluster::docker
