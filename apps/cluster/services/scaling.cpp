// `cluster scaling`: shows how a service scales itself, and tests rules on recorded history.
#include <cstdio>
#include <memory>

#include "base/metrics/prometheus.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "input_file.hpp"
#include "job_files/job_file.hpp"
#include "listing.hpp"
#include "model/service_fields.hpp"
#include "scaling_history.hpp"
#include "services/scaling_core.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ScalingOptions {
  ConnectOptions client;
  std::string name;
  bool json = false;
};

// Tests the rules of a job file on recorded metrics.
struct TestScalingOptions {
  std::string file;
  ParameterValues parameters;
  std::string history;
  bool json = false;
};

// Returns the rules that apply to a service now.
const ScalingSettings& scaling_of(const ServiceRecord& service) {
  static const ScalingSettings none;
  const bool is_active = service.deployment && !has_ended(service.deployment->state);
  const ServiceVersion* version =
      find_version(service, is_active ? service.deployment->to : service.current);
  return version == nullptr ? none : version->settings.scaling;
}

Listing decisions_of(const std::vector<ScalingDecision>& decisions) {
  Listing list({{"at", "TIME"}, {"from", "FROM"}, {"to", "TO"}, {"why", "WHY"}});
  for (const ScalingDecision& one : decisions) {
    list.add({iso_text(one.at), Cell::number(one.from), Cell::number(one.to), one.why});
  }
  return list;
}

// The leader's metrics have the latest value of each rule.
Listing rules_of(const std::string& service, const ScalingSettings& scaling,
                 const Metrics& metrics) {
  Listing list({{"rule", "RULE"},
                {"metric", ""},
                {"target", "TARGET"},
                {"value", "VALUE"},
                {"instances", "WANTS"}});
  const std::string page = to_prometheus(metrics);
  for (const ScalingRule& rule : scaling.rules) {
    const std::string name = services::name_of(rule);
    const auto latest = [&](const char* metric) {
      const auto value =
          sum_of_metric(page, {.name = metric, .labels = {{"service", service}, {"rule", name}}});
      return value ? Cell::real(*value, Scalar::from_double(*value).to_string()) : Cell::none();
    };
    const bool is_schedule = rule.metric == ScalingMetric::schedule;
    list.add(
        {name, std::string(word_of(rule.metric)),
         rule.target > 0 ? Cell::real(rule.target, Scalar::from_double(rule.target).to_string())
                         : Cell::none(),
         latest("cluster_service_scaling_value"),
         is_schedule ? Cell::number(rule.instances) : latest("cluster_service_scaling_instances")});
  }
  return list;
}

std::string array_of(const Listing& list) {
  std::string text = list.json();
  while (text.ends_with('\n')) text.pop_back();
  return text;
}

int cmd_scaling(const ScalingOptions& options) {
  // `cluster scaling test` needs no name, so the parser does not check it.
  if (options.name.empty()) {
    complain("service is required (see `cluster scaling --help`)");
    return 2;
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto answer = (*client)->ask<wire::ServiceRows>(wire::GetServices{.name = options.name});
  if (!answer) return fail(answer.error());
  if (answer->rows.empty()) return fail(Error{Errc::not_found, "no service " + options.name});
  const ServiceRecord& service = answer->rows.front().record;
  const ScalingSettings& scaling = scaling_of(service);
  // Whoever may not read the metrics still sees the decisions.
  auto metrics = (*client)->ask<wire::MetricsAnswer>(wire::GetMetrics{});
  const Listing rules = rules_of(service.name, scaling, metrics ? metrics->metrics : Metrics());
  const Listing decisions = decisions_of(service.decisions);
  if (options.json) {
    std::printf(
        "{\"service\": \"%s\", \"instances\": %u, \"min\": %u, \"max\": %u,\n"
        "\"rules\": %s,\n\"decisions\": %s}\n",
        service.name.c_str(), service.instances, scaling.instances_min, scaling.instances_max,
        array_of(rules).c_str(), array_of(decisions).c_str());
    return 0;
  }
  if (scaling.rules.empty()) {
    std::printf("%s has %s, and no rules that change this\n", service.name.c_str(),
                count_of(service.instances, "instance").c_str());
  } else {
    std::printf("%s has %s; its rules may set %u to %u\n\n", service.name.c_str(),
                count_of(service.instances, "instance").c_str(), scaling.instances_min,
                scaling.instances_max);
    rules.print(false);
  }
  if (decisions.size() == 0) return 0;
  std::printf("\n");
  decisions.print(false);
  return 0;
}

int cmd_test_scaling(const TestScalingOptions& options) {
  auto file = read_job_file(options.file, JobUse::submit, options.parameters);
  if (!file) return fail(file.error());
  const ScalingSettings& scaling = file->service.scaling;
  if (scaling.rules.empty()) {
    return fail(Error{Errc::invalid_argument,
                      file_name_of(options.file) + " has no [[scaling.rules]] to test"});
  }
  auto text = read_text(options.history);
  if (!text) return fail(text.error());
  const auto history = parse_scaling_history(*text, scaling);
  if (!history) {
    return fail(Error{history.error().code,
                      file_name_of(options.history) + ": " + history.error().context});
  }
  const services::ReplayReport report = services::replay(
      scaling, history->front().instances.value_or(file->job.stages.front().instances), *history);
  decisions_of(report.decisions).print(options.json);
  if (options.json) return 0;
  std::printf("\n%u to %u instances, %s on average\n", report.least, report.most,
              Scalar::from_double(report.average).to_string().c_str());
  for (std::size_t i = 0; i < scaling.rules.size(); ++i) {
    if (report.overloaded[i] == Duration::zero()) continue;
    std::printf("%s was above its target for %s\n", services::name_of(scaling.rules[i]).c_str(),
                age_text(report.overloaded[i]).c_str());
  }
  return 0;
}

}  // namespace

void add_scaling(CliCommand program) {
  const auto options = std::make_shared<ScalingOptions>();
  const CliCommand command = program.add(
      "scaling", "Show how a service scales itself, or test its rules on recorded metrics",
      [options] { return cmd_scaling(*options); });
  command.option("service", options->name, "Its name").not_empty();
  command.flag("--json", options->json, "An object instead of tables");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster scaling web\n"
      "  cluster scaling test web.toml --history metrics.csv\n\n"
      "The tables show the rules with their latest values, and the latest decisions with their\n"
      "reasons. docs/services.md describes the rules.");

  const auto test = std::make_shared<TestScalingOptions>();
  const CliCommand tester =
      command.add("test", "Say what the rules of a job file would have done with recorded metrics",
                  [test] { return cmd_test_scaling(*test); });
  tester.option("file", test->file, "The job file of the service; -: standard input").required();
  add_parameters(tester, test->parameters);
  tester.option("--history", test->history, "The recorded metrics: CSV or JSON lines").required();
  tester.flag("--json", test->json, "An array of objects instead of a table");
  tester.footer(
      "The first line of a CSV file names its columns: `time`, the rules, and perhaps "
      "`instances`:\n"
      "  time,instances,requests\n"
      "  2026-03-02T08:00:00Z,3,240\n\n"
      "With `instances`, a value of a rule about the instances is their average, as `cluster "
      "scaling`\n"
      "and the masters' metrics show it; otherwise it is their sum. JSON lines have the same "
      "names.");
}

}  // namespace cluster::app
