#include "master/controllers/services/scaling_sources.hpp"

#include <algorithm>
#include <unordered_map>

#include "api/wire/admin_body.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/metrics/prometheus.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::services {
namespace {

constexpr std::size_t asked_max = 200;  // The average of so many instances is good enough.
constexpr Duration source_patience = std::chrono::seconds(5);
constexpr Duration counters_kept = std::chrono::hours(2);
constexpr double bytes_per_mebibyte = 1 << 20;

bool is_usage(const ScalingRule& rule) {
  return rule.metric == ScalingMetric::cpu || rule.metric == ScalingMetric::memory;
}

}  // namespace

std::optional<double> GrowthRates::add(const std::string& counter, double value, Time at) {
  const auto found = counters_.find(counter);
  if (found == counters_.end()) {
    counters_.emplace(counter, Known{.value = value, .at = at});
    return std::nullopt;
  }
  Known& known = found->second;
  const double seconds = std::chrono::duration<double>(at - known.at).count();
  if (seconds <= 0) return std::nullopt;
  const double growth = value >= known.value ? value - known.value : value;
  known = {.value = value, .at = at};
  return growth / seconds;
}

void GrowthRates::forget_before(Time oldest) {
  std::erase_if(counters_, [&](const auto& entry) { return entry.second.at < oldest; });
}

// A measurement of one service. It ends when the last response, or the last timeout, has arrived.
struct ScalingSources::Round {
  std::vector<ScalingRule> rules;
  std::vector<MeasuredInstance> instances;
  double ready_per_asked = 1;  // All ready instances, divided by those that are asked.
  std::shared_ptr<GrowthRates> rates;
  std::vector<ScalingSample> samples;
  Done done;
  std::size_t open = 1;
  bool is_confined = false;

  void add(std::size_t rule, double value) {
    samples[rule].value += value;
    samples[rule].instances += 1;
  }
  // Names a counter so that a changed rule begins with a new one.
  std::string name_of_counter(std::size_t rule, const std::string& part) const {
    return std::to_string(rule) + "/" + rules[rule].query + "/" + rules[rule].url + "/" + part;
  }
  // Adds the value of a part of a rule, such as an instance, or the value's growth.
  void add(std::size_t rule, const std::string& part, double value, Time at) {
    if (!rules[rule].is_rate) return add(rule, value);
    const auto rate = rates->add(name_of_counter(rule, part), value, at);
    if (rate) add(rule, *rate);
  }
  void fail(std::size_t rule, const std::string& why) {
    if (samples[rule].problem.empty()) samples[rule].problem = why;
  }
  void close() {
    if (--open > 0) return;
    for (std::size_t i = 0; i < rules.size(); ++i) {
      ScalingSample& sample = samples[i];
      if (sample.instances > 0) sample.problem.clear();  // The core allows for missing instances.
      if (!needs_instances(rules[i])) continue;
      sample.value *= ready_per_asked;
      sample.instances = static_cast<std::uint32_t>(sample.instances * ready_per_asked + 0.5);
    }
    done(std::move(samples));
  }
};

ScalingSources::ScalingSources(runtime::Host& host, HttpClient http, std::string token,
                               master::Surroundings::AskAgent ask_agent)
    : host_(host),
      http_(std::move(http)),
      token_(std::move(token)),
      ask_agent_(std::move(ask_agent)) {}

void ScalingSources::measure(const ScalingSettings& settings,
                             std::vector<MeasuredInstance> instances,
                             std::shared_ptr<GrowthRates> rates, Done done, bool is_confined) {
  rates->forget_before(host_.now() - counters_kept);
  auto round = std::make_shared<Round>();
  round->rules = settings.rules;
  round->is_confined = is_confined;
  round->samples.resize(settings.rules.size());
  round->rates = std::move(rates);
  round->done = std::move(done);
  if (instances.size() > asked_max) {
    round->ready_per_asked = static_cast<double>(instances.size()) / asked_max;
    instances.resize(asked_max);
  }
  round->instances = std::move(instances);
  if (std::ranges::any_of(round->rules, is_usage)) ask_agents(round);
  for (std::size_t i = 0; i < round->rules.size(); ++i) {
    const ScalingRule& rule = round->rules[i];
    if (rule.metric == ScalingMetric::prometheus) {
      ++round->open;
      get(query_address(rule.url, rule.query), is_confined,
          [this, round, i](const Result<std::string>& body) {
            const auto value = body ? read_query_response(*body) : Result<double>(body.error());
            if (value) round->add(i, "", *value, host_.now());
            if (!value) round->fail(i, value.error().context);
            round->close();
          });
    } else if (rule.metric == ScalingMetric::service && rule.url.empty()) {
      ask_instances(round, i);
    } else if (rule.metric == ScalingMetric::service) {
      ask_page(round, i, rule.url, "");
    }
  }
  round->close();
}

void ScalingSources::ask_agents(const std::shared_ptr<Round>& round) {
  std::map<admin::AgentTarget, std::unordered_map<TaskId, const MeasuredInstance*>> agents;
  for (const MeasuredInstance& one : round->instances) {
    agents[{one.agent_id, one.agent}][one.task] = &one;
  }
  for (auto& [agent, instances] : agents) {
    ++round->open;
    const auto use = [round, instances = std::move(instances)](Result<wire::AdminBody> body) {
      const auto usage = admin::expect<wire::UsageRows>(std::move(body));
      for (std::size_t i = 0; i < round->rules.size(); ++i) {
        if (!is_usage(round->rules[i])) continue;
        if (!usage) {
          round->fail(i, "agents do not say what the instances use");
          continue;
        }
        for (const TaskUsage& task : usage->rows) {
          const auto found = instances.find(task.task);
          if (found == instances.end()) continue;
          const Resources& resources = found->second->resources;
          if (round->rules[i].metric == ScalingMetric::memory) {
            const double asked = resources.mem().to_double() * bytes_per_mebibyte;
            if (asked > 0) round->add(i, static_cast<double>(task.memory_bytes) / asked);
            continue;
          }
          const double asked = resources.cpus().to_double();
          const double used =
              std::chrono::duration<double>(task.cpu_user + task.cpu_system).count();
          const auto rate = round->rates->add(round->name_of_counter(i, task.task.value()), used,
                                              Time(task.at.time_since_epoch()));
          if (rate && asked > 0) round->add(i, *rate / asked);
        }
      }
      round->close();
    };
    ask_agent_(
        {.body = wire::GetUsage{}, .timeout = source_patience, .agent = agent, .token = token_},
        lifeline_.guard(use));
  }
}

void ScalingSources::ask_instances(const std::shared_ptr<Round>& round, std::size_t rule) {
  const ScalingRule& settings = round->rules[rule];
  for (const MeasuredInstance& instance : round->instances) {
    const std::uint16_t port = port_of(instance, settings.port);
    if (port == 0) {
      round->fail(rule, settings.port.empty() ? "the instances have no port"
                                              : "the instances have no port " + settings.port);
      continue;
    }
    const std::string address = to_string(
        Endpoint{instance.address.empty() ? instance.agent.host : instance.address, port});
    const char* slash = settings.path.starts_with('/') ? "" : "/";
    ask_page(round, rule, "http://" + address + slash + settings.path, instance.task.value());
  }
}

void ScalingSources::ask_page(const std::shared_ptr<Round>& round, std::size_t rule,
                              const std::string& url, std::string part) {
  ++round->open;
  const bool is_remote_only = round->is_confined && !round->rules[rule].url.empty();
  get(url, is_remote_only,
      [this, round, rule, part = std::move(part)](const Result<std::string>& page) {
        const auto selector = parse_selector(round->rules[rule].query);
        const auto value = !page       ? Result<double>(page.error())
                           : !selector ? Result<double>(selector.error())
                                       : sum_of_metric(*page, *selector);
        if (value) round->add(rule, part, *value, host_.now());
        if (!value) round->fail(rule, value.error().context);
        round->close();
      });
}

void ScalingSources::get(std::string url, bool is_remote_only,
                         std::function<void(const Result<std::string>& body)> done) {
  http_({.url = std::move(url),
         .json_body = {},
         .timeout = source_patience,
         .is_remote_only = is_remote_only},
        lifeline_.guard([done = std::move(done)](const Result<HttpAnswer>& answer) {
          if (!answer) return done(answer.error());
          if (answer->status / 100 == 2) return done(answer->body);
          // Prometheus explains a refused query in the body.
          if (answer->status == 400 && answer->body.starts_with('{')) return done(answer->body);
          done(Error{Errc::failed, "the response has status " + std::to_string(answer->status)});
        }));
}

std::uint16_t port_of(const MeasuredInstance& instance, const std::string& name) {
  std::size_t wanted = 0;
  if (!name.empty()) {
    const auto found = std::ranges::find(instance.port_names, name);
    if (found == instance.port_names.end()) return 0;
    wanted = static_cast<std::size_t>(found - instance.port_names.begin());
  }
  if (wanted < instance.own_ports.size() && instance.own_ports[wanted] != 0) {
    return instance.own_ports[wanted];
  }
  const std::vector<std::uint64_t> ports = first_ports(instance.resources, wanted + 1);
  return ports.size() > wanted ? static_cast<std::uint16_t>(ports[wanted]) : std::uint16_t{0};
}

}  // namespace cluster::services
