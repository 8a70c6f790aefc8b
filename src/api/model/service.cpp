#include "api/model/service.hpp"

#include <algorithm>

#include "api/model/cron.hpp"
#include "api/model/service_volumes.hpp"
#include "base/metrics/prometheus.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/duration_form.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster {
namespace {

constexpr std::size_t batches_max = 100;
constexpr std::size_t rules_max = 20;
constexpr std::size_t notes_size_max = 64u << 10;
constexpr std::string_view waits_for_volumes = "wait";

// "3" or "25%".
bool is_part(std::string_view text) {
  const bool is_percentage = text.ends_with('%');
  if (is_percentage) text.remove_suffix(1);
  const std::uint32_t number = to_number<std::uint32_t>(text).value_or(0);
  return number >= 1 && number <= (is_percentage ? 100 : rules::instances_max);
}

bool is_http(std::string_view url) {
  return url.starts_with("http://") || url.starts_with("https://");
}

std::string problem_of_deployment(const DeploymentSettings& deployment) {
  if (deployment.batches.size() > batches_max) return "deployment.batches has over 100 entries";
  for (const std::string& batch : deployment.batches) {
    if (is_part(batch)) continue;
    return "deployment.batches has " + rules::quoted_setting(batch) +
           "; write a number of instances or a percentage: [\"1\", \"25%\"]";
  }
  if (!deployment.approval_url.empty() && !is_http(deployment.approval_url)) {
    return "deployment.approval_url is " + rules::quoted_setting(deployment.approval_url) +
           "; write a URL that begins with http:// or https://";
  }
  if (deployment.healthy_min > 100) return "deployment.healthy_min is a percentage from 0 to 100";
  if (deployment.extra_max > 100) return "deployment.extra_max is a percentage from 0 to 100";
  if (deployment.kind == DeploymentKind::blue_green && !deployment.batches.empty()) {
    return "deployment.batches is set, but blue_green replaces all instances at once";
  }
  const bool has_steps =
      deployment.kind == DeploymentKind::blue_green || !deployment.batches.empty();
  if (has_steps && deployment.in_place)
    return "deployment.in_place replaces one instance at a time; leave out batches and blue_green";
  if (!has_steps && (deployment.is_manual || deployment.pause > Duration::zero() ||
                     !deployment.approval_url.empty())) {
    return "deployment.manual, pause and approval_url apply after each batch but the last; add "
           "deployment.batches, such as [\"1\"]";
  }
  if (deployment.deadline <= Duration::zero()) return "deployment.deadline is more than 0";
  if (deployment.healthy_for && *deployment.healthy_for >= deployment.deadline) {
    return "deployment.healthy_for must be shorter than deployment.deadline, or no instance is "
           "ready in time";
  }
  if (deployment.failures_max == 0) return "deployment.failures_max is 1 or more";
  return {};
}

std::string problem_of_rule(const std::string& place, const ScalingRule& rule) {
  const bool is_external =
      rule.metric == ScalingMetric::service || rule.metric == ScalingMetric::prometheus;
  if (rule.metric == ScalingMetric::schedule) {
    const auto times = parse_cron(rule.cron);
    return times ? "" : place + ".cron: " + times.error().context;
  }
  if (rule.target < 0) return place + ".target is more than 0";
  if ((rule.target > 0) == !rule.steps.empty()) return place + " needs either target or steps";
  if (is_external && rule.query.empty()) return place + ".query is missing; name the metric";
  if (rule.metric == ScalingMetric::prometheus && !is_http(rule.url)) {
    return place + ".url is missing; write the address of Prometheus: \"http://10.0.0.5:9090\"";
  }
  if (rule.metric == ScalingMetric::service) {
    const auto selector = parse_selector(rule.query);
    if (!selector) return place + ".query: " + selector.error().context;
    if (!rule.url.empty() && !is_http(rule.url)) {
      return place + ".url is " + rules::quoted_setting(rule.url) +
             "; write a URL that begins with http:// or https://";
    }
  }
  if (!std::ranges::is_sorted(rule.steps, {}, &ScalingStep::from)) {
    return place + ".steps are in the order of their `from`, the lowest first";
  }
  return {};
}

std::string problem_of_scaling(const ScalingSettings& scaling) {
  if (scaling.instances_max < 1 || scaling.instances_max > rules::instances_max) {
    return "scaling.max is from 1 to " + std::to_string(rules::instances_max);
  }
  if (scaling.instances_min > scaling.instances_max) return "scaling.min is above scaling.max";
  if (scaling.rules.size() > rules_max) return "scaling.rules has over 20 entries";
  if (scaling.interval < std::chrono::seconds(1)) return "scaling.interval is 1s or more";
  const auto works_without_instances = [](const ScalingRule& rule) {
    return rule.metric == ScalingMetric::schedule || rule.metric == ScalingMetric::prometheus ||
           (rule.metric == ScalingMetric::service && !rule.url.empty());
  };
  if (scaling.instances_min == 0 && !scaling.rules.empty() &&
      std::ranges::none_of(scaling.rules, works_without_instances)) {
    return "scaling.min is 0, but no rule could start the service again; add a schedule, a "
           "Prometheus query or a service metric with a url";
  }
  return rules::problem_of_items("scaling.rules", scaling.rules, problem_of_rule);
}

}  // namespace

std::string_view to_string(DeploymentState state) { return word_of(state); }

bool has_ended(DeploymentState state) {
  return state == DeploymentState::succeeded || state == DeploymentState::rolled_back ||
         state == DeploymentState::failed || state == DeploymentState::cancelled;
}

bool is_deploying(const ServiceRecord& service) {
  return service.deployment && !has_ended(service.deployment->state);
}

std::uint32_t hidden_version(const ServiceRecord& service) {
  if (!service.deployment) return 0;
  const ServiceDeployment& deployment = *service.deployment;
  const bool is_over = deployment.state == DeploymentState::succeeded ||
                       deployment.state == DeploymentState::rolled_back ||
                       deployment.state == DeploymentState::cancelled;
  const ServiceVersion* next = find_version(service, deployment.to);
  const bool is_hidden = !is_over && deployment.batch == 0 && deployment.from != 0 &&
                         next != nullptr &&
                         next->settings.deployment.kind == DeploymentKind::blue_green;
  return is_hidden ? deployment.to : 0;
}

std::uint32_t intended_version(const ServiceRecord& service) {
  if (!service.deployment) return service.current;
  if (service.deployment->state == DeploymentState::rolling_back) return service.deployment->from;
  return is_deploying(service) || service.current == 0 ? service.deployment->to : service.current;
}

const ServiceVersion* find_version(const ServiceRecord& service, std::uint32_t number) {
  const auto found = std::ranges::find(service.versions, number, &ServiceVersion::number);
  return found == service.versions.end() ? nullptr : &*found;
}

std::string problem_of(const ServiceSettings& settings) {
  if (auto problem = problem_of_deployment(settings.deployment); !problem.empty()) return problem;
  if (auto problem = problem_of_scaling(settings.scaling); !problem.empty()) return problem;
  for (const std::string& name : settings.depends_on) {
    auto problem = rules::problem_of_scoped_id("depends_on", name);
    if (!problem.empty()) return problem;
  }
  if (auto problem = problem_of_routes(settings); !problem.empty()) return problem;
  if (settings.volume_lost != waits_for_volumes && !parse_duration(settings.volume_lost)) {
    return "volume_lost is " + rules::quoted_setting(settings.volume_lost) +
           "; write \"wait\", or " + std::string(duration_form);
  }
  std::size_t size = 0;
  for (const auto& [name, text] : settings.notes) size += name.size() + text.size();
  return size <= notes_size_max ? "" : "notes has over 64 KiB";
}

std::string problem_of_ordered(const ServiceSettings& settings, const StageSpec& stage) {
  if (!stage.settings.ordered) {
    if (settings.parallel_start) {
      return "parallel_start is set, but only services with ordered = true start one by one";
    }
    if (settings.volume_moves) {
      return "volume_moves is set, but only services with ordered = true move with their volumes";
    }
    if (settings.volume_lost == waits_for_volumes) return {};
    if (std::ranges::none_of(stage.settings.volumes, is_lone))
      return "volume_lost is set, but the instances have no persistent volume to which they write "
             "alone";
    if (stage.settings.colocate.empty()) return {};
    return "volume_lost is set, but the members of a co-location group wait for their agent "
           "together; leave one of the two out";
  }
  if (settings.deployment.kind == DeploymentKind::blue_green) {
    return "deployment.kind is \"blue_green\", but an ordered service replaces its instances one "
           "by "
           "one; leave it out";
  }
  if (!settings.scaling.rules.empty()) {
    return "scaling.rules are set, but only people change the number of instances of an ordered "
           "service; leave them out";
  }
  if (stage.instances > instances_with_homes_max) {
    return "instances is " + std::to_string(stage.instances) + "; an ordered service has at most " +
           std::to_string(instances_with_homes_max);
  }
  for (const VolumeMount& volume : stage.settings.volumes) {
    if (has_one_writer(volume) && settings.volume_lost != waits_for_volumes) {
      return "volume_lost is set, but an instance would take its external volume from a machine "
             "that may still write to it; leave it out, and use `cluster replace-machine`";
    }
    // The name on agents has those of the service and the instance too.
    constexpr std::size_t length_max = 50;
    const bool is_right = volume.source.find('.') == volume.source.npos &&
                          unqualified_name(volume.source).size() <= length_max;
    if (!is_lone(volume) || is_right) continue;
    return "volumes has " + rules::quoted_setting(volume.source) +
           "; a volume of an ordered service has a name of up to 50 letters, digits, '_' and '-'";
  }
  return {};
}

std::optional<Duration> patience_for_volumes(const ServiceSettings& settings) {
  const auto patience = parse_duration(settings.volume_lost);
  return patience ? std::optional(*patience) : std::nullopt;
}

std::string document_of_service(std::string_view service) {
  return documents::services.name_of(service);
}

std::optional<std::string> service_of_document(std::string_view document) {
  return documents::services.key_of(document);
}

}  // namespace cluster
