// Jobs of Apache Aurora, as `aurora job inspect --write-json` prints them.
#include <algorithm>
#include <cmath>
#include <utility>

#include "adapters/container/option_findings.hpp"
#include "adapters/container/option_syntax.hpp"
#include "adapters/ecs/definition/placement.hpp"
#include "adapters/import/aurora/aurora_fields.hpp"
#include "adapters/import/aurora/thermos.hpp"
#include "adapters/import/formats.hpp"
#include "agentlib/container/plan.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/rules.hpp"
#include "cluster/text.hpp"

namespace cluster::importing {
namespace aurora {
namespace {

constexpr std::size_t processes_max = 500;
constexpr std::uint32_t seconds_max = 86'400;

// Converts "limit:2", "a,b" or "!a,b".
PlacementRule rule_of(const std::string& attribute, std::string_view value) {
  PlacementRule rule{.attribute = attribute == "host" ? "hostname" : attribute};
  if (value.starts_with("limit:")) {
    rule.rule = PlacementOperator::at_most;
    rule.value = without_spaces(value.substr(value.find(':') + 1));
  } else if (value.find_first_of("!,") == value.npos) {
    rule.value = value;
  } else {
    const bool is_negated = value.starts_with('!');
    rule.rule = is_negated ? PlacementOperator::unlike : PlacementOperator::like;
    rule.value = ecs::literal_pattern(value.substr(is_negated ? 1 : 0));
    std::ranges::replace(rule.value, ',', '|');
  }
  return rule;
}

class AuroraJobReader {
 public:
  AuroraJobReader(const Json& value, const std::string& place, Findings& findings)
      : in_(value, place, findings) {}

  ImportedJob read() {
    read_announcer();
    const std::string task_name = read_task();
    settings_.role = in_.text("role");
    if (settings_.role.empty()) in_.fatal("role", "is missing");
    job_.job.name = job_name(settings_.role + "-" + in_.text("environment", "devel") + "-" +
                             in_.text("name", task_name));
    ObjectReader executor(in_, "executor_config");
    if (executor.text("name", "AuroraExecutor") != "AuroraExecutor")
      executor.fatal("name", "is not supported: only the processes of Thermos are converted");
    read_kind();
    read_scheduling();
    read_health();
    read_lifecycle();
    read_updates();
    ObjectReader container(in_, "container");
    read_container(container);
    set_command(task_, stage_);
    for (const std::string& port : ports_) settings_.network.ports.push_back({.name = port});
    job_.job.stages.push_back(stage_);
    return std::move(job_);
  }

 private:
  bool is_service() const { return job_.job.kind == JobKind::service; }

  // Follows the announcer's aliases to a fixed number or the name of an allocated port.
  std::string resolved_port(std::string name) const {
    for (std::size_t i = 0; i < aliases_.size() && aliases_.contains(name); ++i)
      name = aliases_.at(name);
    return lower_case(variable_name(name));
  }

  bool has_port(const std::string& name) const {
    return aliases_.contains(name) || std::ranges::count(ports_, resolved_port(name)) > 0;
  }

  // Allocates the port, and returns the text that stands for its number in a command.
  std::string use_port(const std::string& name) {
    std::string port = resolved_port(name);
    if (parse_whole_number(port, 1, UINT16_MAX)) return port;
    if (std::ranges::count(ports_, port) == 0) ports_.push_back(port);
    return "$(PORT_" + upper_case(port) + ")";
  }

  // Replaces the references that Aurora binds at a task's launch.
  std::string expanded(ObjectReader& in, std::string_view field, const std::string& hostname) {
    constexpr std::string_view port = "thermos.ports[";
    const Texts known{{"mesos.instance", "$(CLUSTER_INDEX)"},
                      {"mesos.hostname", hostname},
                      {"thermos.task_id", "$(CLUSTER_TASK)"},
                      {"thermos.user", in_.text("role")}};
    const std::string text = in.text(field);
    std::string out;
    for (std::size_t at = 0;;) {
      const std::size_t end = text.find("}}", text.find("{{", at));
      if (end == text.npos) return out + text.substr(at);
      const std::size_t begin = text.rfind("{{", end);
      const std::string name = text.substr(begin + 2, end - begin - 2);
      out += text.substr(at, begin - at);
      at = end + 2;
      uses_instance_ = uses_instance_ || name == "mesos.instance";
      if (name.starts_with(port) && name.ends_with(']')) {
        out += use_port(name.substr(port.size(), name.size() - port.size() - 1));
      } else if (known.contains(name)) {
        out += known.at(name);
      } else if (name.starts_with('&')) {
        out += "{{" + name.substr(1) + "}}";
      } else {
        out += "{{" + name + "}}";
        in.fatal(field, "has {{" + name + "}}, which is not bound");
      }
    }
  }

  void read_announcer() {
    FieldReader<announce_fields> in(in_, "announce");
    if (in.is_missing()) return;
    const std::string primary = in.text("primary_port", "http");
    aliases_ = in.has("portmap") ? in.map("portmap") : Texts{{"aurora", primary}};
    use_port(primary);
    in_.refuse("announce", "writes nothing to ZooKeeper; clients find the service by DNS");
  }

  // Returns the task's name.
  std::string read_task() {
    FieldReader<task_fields> in(in_, "task");
    std::map<std::string, std::size_t> indexes;
    in.each("processes", [&](const Json& item, const std::string& at) {
      if (indexes.size() > processes_max) return;
      FieldReader<process_fields> process(item, at, in.findings());
      if (!process.has("cmdline")) process.fatal("cmdline", "is missing");
      if (!indexes.emplace(process.text("name"), indexes.size()).second)
        return process.fatal("name", "is that of another process");
      task_.processes.push_back({.name = process.text("name"),
                                 .line = expanded(process, "cmdline", hostname_reference),
                                 .failures_max = process.whole("max_failures", 1, INT32_MAX),
                                 .pause_seconds = process.whole("min_duration", 5, INT32_MAX),
                                 .is_daemon = process.truth("daemon", false),
                                 .is_ephemeral = process.truth("ephemeral", false),
                                 .is_final = process.truth("final", false)});
    });
    if (indexes.empty() || indexes.size() > processes_max)
      in.fatal("processes", "has 1 to 500 processes");
    in.each("constraints", [&](const Json& item, const std::string& at) {
      ObjectReader constraint(item, at, in.findings());
      const std::vector<std::string> order = constraint.texts("order");
      for (std::size_t i = 0; i < order.size(); ++i) {
        if (!indexes.contains(order[i]))
          return constraint.fatal("order",
                                  "has " + order[i] + ", which is not among the processes");
        if (i > 0) task_.processes[indexes.at(order[i])].after.insert(indexes.at(order[i - 1]));
      }
    });
    if (std::string problem = problem_of_order(task_); !problem.empty())
      in.fatal("constraints", std::move(problem));
    task_.failures_max = in.whole("max_failures", 1, INT32_MAX);
    task_.running_max = in.whole("max_concurrency", 0, INT32_MAX);
    task_.finalization_seconds = in.whole("finalization_wait", 30, seconds_max);
    settings_.user = in.text("user");
    read_resources(ObjectReader(in, "resources"));
    return in.text("name", indexes.empty() ? "" : task_.processes.front().name);
  }

  void read_resources(ObjectReader in) {
    constexpr double mebibyte = 1 << 20;
    const auto set = [&](const char* name, double amount, double least) {
      stage_.resources.set(name, Scalar::from_double(std::max(amount, least)));
    };
    set("cpus", in.number("cpu", 0.1), 0.001);
    set("mem", std::ceil(in.number("ram", 0) / mebibyte), 1);
    set("disk", std::ceil(in.number("disk", 0) / mebibyte), 0);
    set("gpus", in.whole("gpu", 0, 1000), 0);
    if (!in.has("ram")) in.fatal("ram", "is missing");
    in.finish();
  }

  void read_kind() {
    stage_.instances = in_.whole("instances", 1, rules::instances_max);
    const double failures = in_.number("max_task_failures", 1);
    const std::string cron = in_.text("cron_schedule");
    const std::string policy = in_.text("cron_collision_policy", "KILL_EXISTING");
    Texts notes;
    if (in_.has("contact")) notes["contact"] = in_.text("contact");
    in_.each("metadata", [&](const Json& item, const std::string& at) {
      ObjectReader pair(item, at, in_.findings());
      notes[pair.text("key")] = pair.text("value");
    });
    if (in_.truth("service", false)) {
      job_.job.kind = JobKind::service;
      job_.settings.notes = std::move(notes);
      if (!cron.empty()) in_.fatal("cron_schedule", "is only for jobs that are no service");
      return;
    }
    const double most = rules::attempts_limit;
    stage_.attempts_max =
        static_cast<std::uint32_t>(failures < 0 ? most : std::clamp(failures, 1.0, most));
    settings_.keep_going = stage_.instances > 1;
    if (cron.empty()) return;
    // Aurora treats the deprecated RUN_OVERLAP as CANCEL_NEW.
    if (!has_word("KILL_EXISTING CANCEL_NEW RUN_OVERLAP", policy))
      in_.fatal("cron_collision_policy", "is KILL_EXISTING or CANCEL_NEW");
    job_.schedule = {.times = cron,
                     .missed = MissedRuns::skip,
                     .overlap = policy == "KILL_EXISTING" ? RunOverlap::replace : RunOverlap::skip};
  }

  void read_scheduling() {
    static const std::map<std::string, TaskClass> tiers{{"", TaskClass::standard},
                                                        {"preferred", TaskClass::production},
                                                        {"preemptible", TaskClass::batch},
                                                        {"revocable", TaskClass::best_effort}};
    const std::string tier = in_.text("tier", in_.truth("production", false) ? "preferred" : "");
    if (tiers.contains(tier)) {
      settings_.task_class = tiers.at(tier);
    } else {
      in_.refuse("tier", "is preferred, preemptible or revocable");
    }
    settings_.priority = in_.whole("priority", 0, 1'000'000);
    for (const auto& [attribute, value] : in_.map("constraints")) {
      settings_.placement.push_back(rule_of(attribute, value));
      const std::string at = pointer(in_.place_of("constraints"), attribute);
      tell_attribute(settings_.placement.back().attribute, at, in_.findings());
      if (attribute == "dedicated")
        in_.findings().push_back(
            {at, "keeps no other jobs away; reserve these agents for the role"});
    }
    ObjectReader partition(in_, "partition_policy");
    settings_.unreachable_max = partition.seconds("delay_secs", 0);
    if (!partition.truth("reschedule", true))
      settings_.unreachable_max = std::chrono::hours(24 * 365);
    partition.finish();
  }

  void read_health() {
    ObjectReader in(in_, "health_check_config");
    ObjectReader checker(in, "health_checker");
    ObjectReader own_shell(checker, "shell");
    ObjectReader own_http(checker, "http");
    // Early versions have the fields of both checkers in the configuration itself.
    ObjectReader& shell = own_shell.is_missing() ? in : own_shell;
    ObjectReader& http = own_http.is_missing() ? in : own_http;
    HealthCheck check{.grace = in.seconds("initial_interval_secs", 15),
                      .interval = in.seconds("interval_secs", 10),
                      .timeout = in.seconds("timeout_secs", 1),
                      .failures_max = in.whole("max_consecutive_failures", 0, 100'000) + 1};
    if (shell.has("shell_command")) {
      check.command = {"bash", "-c", expanded(shell, "shell_command", "${HOSTNAME}")};
    } else if (!has_port("health")) {
      return;
    } else {
      check.kind = CheckKind::http;
      check.path = http.text("endpoint", "/health");
      if (const auto fixed = parse_whole_number(use_port("health"), 1, UINT16_MAX)) {
        check.port = static_cast<std::uint16_t>(*fixed);
      } else {
        check.port_index = static_cast<std::uint16_t>(
            std::ranges::find(ports_, resolved_port("health")) - ports_.begin());
      }
      if (!http.text("expected_response", "ok").empty() ||
          http.number("expected_response_code", 0) != 0)
        http.refuse("expected_response",
                    "is not compared: every status from 200 to 399 is healthy");
    }
    success_time_ =
        check.interval * (std::max(in.whole("min_consecutive_successes", 1, 1000), 1u) - 1);
    in.skip({"type", "endpoint", "expected_response", "expected_response_code"});
    in.finish();
    settings_.checks.push_back(std::move(check));
  }

  void read_lifecycle() {
    ObjectReader lifecycle(in_, "lifecycle");
    ObjectReader in(lifecycle, "http");
    const std::string port = in.text("port", "health");
    if ((!lifecycle.is_missing() && in.is_missing()) || !has_port(port)) return;
    task_.shutdown = {{use_port(port), in.text("graceful_shutdown_endpoint", "/quitquitquit"),
                       in.whole("graceful_shutdown_wait_secs", 5, seconds_max)},
                      {use_port(port), in.text("shutdown_endpoint", "/abortabortabort"),
                       in.whole("shutdown_wait_secs", 5, seconds_max)}};
    in.finish();
  }

  void read_updates() {
    in_.take("update_config");
    if (!is_service()) return;
    FieldReader<update_fields> in(in_, "update_config");
    DeploymentSettings& deployment = job_.settings.deployment;
    const std::uint32_t instances = std::max(stage_.instances, 1u);
    const std::uint32_t at_once = std::min(read_batches(in), instances);
    // Aurora stops an instance before it starts the replacement.
    deployment.healthy_min = (instances - at_once) * 100 / instances;
    deployment.extra_max = 0;
    deployment.healthy_for = in.seconds("watch_secs", 45) + success_time_;
    deployment.deadline = std::max(deployment.deadline, *deployment.healthy_for * 2);
    deployment.failures_max = (in.whole("max_per_shard_failures", 0, 10'000) + 1) *
                              (in.whole("max_total_failures", 0, 10'000) + 1);
    deployment.rollback = in.truth("rollback_on_failure", true);
    if (!uses_instance_) return;
    // Only ordered services keep the numbers of their instances.
    settings_.ordered = job_.settings.parallel_start = true;
    job_.settings.volume_lost =
        to_text(std::max<Duration>(settings_.unreachable_max, std::chrono::seconds(1)));
    if (at_once > 1)
      in.refuse("batch_size", "became 1, because the instances use {{mesos.instance}}");
  }

  // Returns the size of the largest batch.
  std::uint32_t read_batches(FieldReader<update_fields>& in) {
    constexpr std::uint32_t most = rules::instances_max;
    ObjectReader strategy(in, "update_strategy");
    const std::uint32_t usual =
        std::max(strategy.whole("batch_size", in.whole("batch_size", 1, most), most), 1u);
    std::vector<std::uint32_t> sizes;
    for (const std::string& text : strategy.texts("batch_sizes")) {
      const auto size = parse_whole_number(text, 1, most);
      if (!size) strategy.fatal("batch_sizes", size.error().context);
      sizes.push_back(size ? static_cast<std::uint32_t>(*size) : 1);
    }
    const bool waits = in.truth("wait_for_batch_completion", false) ||
                       strategy.has("autopause_after_batch") || !sizes.empty();
    if (sizes.empty()) sizes = {usual};
    std::vector<std::string>& batches = job_.settings.deployment.batches;
    for (std::uint32_t done = sizes.front();
         waits && done < stage_.instances && batches.size() < 100;) {
      batches.push_back(std::to_string(done));
      done += sizes[std::min(batches.size(), sizes.size() - 1)];
    }
    if (strategy.truth("autopause_after_batch", false) && !batches.empty()) {
      job_.settings.deployment.is_manual = true;
      if (batches.size() > 1)
        strategy.refuse("autopause_after_batch", "pauses only after the first batch");
    }
    strategy.finish();
    return std::ranges::max(sizes);
  }

  void read_container(ObjectReader& in) {
    for (const char* kind : {"docker", "mesos"}) {
      ObjectReader inner(in, kind);
      if (!inner.is_missing()) read_container(inner);
    }
    if (const Json* value = in.take("image")) {
      std::string name = value->is_object() ? "" : in.text("image");
      if (value->is_object()) {
        ObjectReader image(in, "image");
        name = image.text("name") + ":" + image.text("tag", "latest");
        if (image.has("image_id")) image.fatal("image_id", "is not supported: use a Docker image");
      }
      settings_.image = image_name(name, in.place_of("image"), in.findings());
      settings_.image_entrypoint = false;
      settings_.directory = agentlib::sandbox_in_image;
    }
    in.each("volumes", [&](const Json& item, const std::string& at) {
      ObjectReader volume(item, at, in.findings());
      const std::string path = volume.text("container_path");
      const std::string mode = volume.text("mode", "RW");
      if (mode != "RW" && mode != "RO") volume.fatal("mode", "is RW or RO");
      settings_.volumes.push_back(
          {.source = volume.text("host_path"),
           .target = path.starts_with('/') ? path : settings_.directory + "/" + path,
           .read_only = mode == "RO"});
    });
    if (in.take("parameters") != nullptr) read_parameters(in);
    in.finish();
  }

  void read_parameters(ObjectReader& in) {
    container::ContainerOptions options{.model = container::ProcessModel::native};
    in.each("parameters", [&](const Json& item, const std::string& at) {
      read_parameter(ObjectReader(item, at, in.findings()), options);
    });
    container::report_losses(apply_options(options, settings_, stage_.command.environment),
                             container::LossAudience::importer, in.place_of("parameters"),
                             in.findings());
  }

  void read_parameter(ObjectReader in, container::ContainerOptions& options) {
    const std::string name = in.text("name");
    const std::string value = in.text("value");
    const std::size_t mark = value.find(':');
    const std::string rest = value.substr(mark + 1);
    if (name == "volume" && value.starts_with('/') && mark != value.npos) {
      const auto flags = split<std::string>(rest.substr(rest.find(':') + 1), ",");
      settings_.volumes.push_back({.source = value.substr(0, mark),
                                   .target = rest.substr(0, rest.find(':')),
                                   .read_only = std::ranges::count(flags, "ro") > 0});
    } else if (const auto loss = read_run_parameter(name, value, options, settings_,
                                                    stage_.command.environment)) {
      container::report_losses({{.severity = loss->severity, .what = loss->what}},
                               container::LossAudience::importer, in.place_of("name"),
                               in.findings());
    }
  }

  FieldReader<job_fields> in_;
  ImportedJob job_;
  StageSpec stage_{.name = "main"};
  TaskSettings& settings_ = stage_.settings;
  ThermosTask task_;
  Texts aliases_;
  std::vector<std::string> ports_;
  Duration success_time_{};  // The required successes of the health check take this long.
  bool uses_instance_ = false;
};

}  // namespace
}  // namespace aurora

void import_aurora(Source& source, std::vector<ImportedJob>& jobs) {
  const Json& document = source.document->value;
  const std::string outer = document.contains("jobs") ? "/jobs" : "";
  const Json& all = outer.empty() ? document : document["jobs"];
  for (std::size_t i = 0; i < (all.is_array() ? all.size() : 1); ++i) {
    const std::string place = all.is_array() ? pointer(outer, i) : outer;
    jobs.push_back(
        aurora::AuroraJobReader(all.is_array() ? all[i] : all, place, source.findings).read());
    source.mark(jobs.back(), place);
  }
}

}  // namespace cluster::importing
