// `cluster scaling`: shows how a service scales itself, and tests rules on recorded history.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "input_file.hpp"
#include "jobs/job_file.hpp"
#include "listing.hpp"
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
  JobFileOptions parameters{.any_service_name = true};
  std::string history;
  bool json = false;
};

Listing decisions_of(const std::vector<ScalingDecision>& decisions) {
  Listing list({{"at", "TIME"}, {"from", "FROM"}, {"to", "TO"}, {"why", "WHY"}});
  for (const ScalingDecision& one : decisions) {
    list.add({utc_text(one.at), Cell::number(one.from), Cell::number(one.to), one.why});
  }
  return list;
}

Listing rules_of(const ScalingInfo& scaling) {
  Listing list({{"rule", "RULE"},
                {"metric", ""},
                {"target", "TARGET"},
                {"value", "VALUE"},
                {"instances", "WANTS"}});
  const auto real = [](double value) {
    return Cell::real(value, Scalar::from_double(value).to_string());
  };
  for (const ScalingRuleInfo& rule : scaling.rules) {
    list.add({rule.name, std::string(word_of(rule.metric)),
              rule.target > 0 ? real(rule.target) : Cell::none(),
              rule.value ? real(*rule.value) : Cell::none(),
              rule.instances ? Cell::number(*rule.instances) : Cell::none()});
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
    return fail({Errc::invalid_argument, "service is required (see `cluster scaling --help`)"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.name);
  if (!name) return fail(name.error());
  const auto answer = (*client)->service_api().scaling(*name).get();
  if (!answer) return fail(answer.error());
  const ScalingInfo& scaling = *answer;
  const Listing rules = rules_of(scaling);
  const Listing decisions = decisions_of(scaling.decisions);
  if (options.json) {
    std::printf(
        "{\"service\": \"%s\", \"instances\": %u, \"min\": %u, \"max\": %u,\n"
        "\"rules\": %s,\n\"decisions\": %s}\n",
        scaling.service.c_str(), scaling.instances, scaling.instances_min, scaling.instances_max,
        array_of(rules).c_str(), array_of(decisions).c_str());
    return 0;
  }
  if (scaling.rules.empty()) {
    std::printf("%s has %s, and no rules that change this\n", scaling.service.c_str(),
                count_of(scaling.instances, "instance").c_str());
  } else {
    std::printf("%s has %s; its rules may set %u to %u\n\n", scaling.service.c_str(),
                count_of(scaling.instances, "instance").c_str(), scaling.instances_min,
                scaling.instances_max);
    print(rules, false);
  }
  if (decisions.size() == 0) return 0;
  std::printf("\n");
  print(decisions, false);
  return 0;
}

int cmd_test_scaling(const TestScalingOptions& options) {
  auto file = read_job_file(options.file, options.parameters);
  if (!file) return fail(file.error());
  const ScalingSettings& scaling = file->service_settings.scaling;
  if (scaling.rules.empty()) {
    return fail(Error{Errc::invalid_argument,
                      file_name_of(options.file) + " has no [[scaling.rules]] to test"});
  }
  auto text = read_text(options.history);
  if (!text) return fail(text.error());
  const auto report = replay_scaling(*file, *text);
  if (!report)
    return fail(
        Error{report.error().code, file_name_of(options.history) + ": " + report.error().context});
  print(decisions_of(report->decisions), options.json);
  if (options.json) return 0;
  std::printf("\n%u to %u instances, %s on average\n", report->instances_min, report->instances_max,
              Scalar::from_double(report->instances_average).to_string().c_str());
  for (const ScalingOverload& overload : report->overloads) {
    std::printf("%s was above its target for %s\n", overload.rule.c_str(),
                age_text(overload.time).c_str());
  }
  return 0;
}

}  // namespace

void add_scaling(CliCommand program) {
  const auto options = std::make_shared<ScalingOptions>();
  const CliCommand command =
      program.add("scaling", "Show a service's autoscaling, or test its rules on recorded metrics",
                  [options] { return cmd_scaling(*options); });
  command.option("service", options->name, "Its name").not_empty();
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster scaling web\n"
      "  cluster scaling test web.toml --history metrics.csv\n\n"
      "The tables show the rules with their latest values, and the latest decisions with their\n"
      "reasons. docs/applications/services.md describes the rules.");

  const auto test = std::make_shared<TestScalingOptions>();
  const CliCommand tester =
      command.add("test", "Replay recorded metrics against a job file's scaling rules",
                  [test] { return cmd_test_scaling(*test); });
  tester.option("file", test->file, "The job file of the service; -: standard input").required();
  add_parameters(tester, test->parameters);
  tester.option("--history", test->history, "The recorded metrics: CSV or JSON lines").required();
  tester.json(test->json);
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
