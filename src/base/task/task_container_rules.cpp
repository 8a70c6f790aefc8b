// The rules for the containers, secrets and templates of tasks.
#include <algorithm>
#include <set>

#include "base/task/secret_name.hpp"
#include "base/task/secret_placeholder.hpp"
#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_template.hpp"

namespace cluster::rules {
namespace {

constexpr std::size_t containers_max = 30;
constexpr std::size_t templates_max = 30;

std::string problem_of_capabilities(const std::string& place,
                                    const std::vector<std::string>& capabilities) {
  for (const std::string& one : capabilities) {
    const bool is_plain =
        !one.empty() && !one.starts_with("CAP_") && consists_of(one, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");
    if (is_plain) continue;
    return place + " has " + quoted_setting(one) +
           "; write capabilities as in \"NET_ADMIN\", without \"CAP_\", or \"ALL\"";
  }
  return {};
}

// `program` is a task or one of its containers.
template <class Program>
std::string problem_of_privileges_of(const std::string& prefix, const Program& program) {
  std::string problem =
      problem_of_capabilities(prefix + "add_capabilities", program.add_capabilities);
  if (problem.empty())
    problem = problem_of_capabilities(prefix + "drop_capabilities", program.drop_capabilities);
  if (!problem.empty() || program.seccomp == "default" || program.seccomp == "none") return problem;
  return prefix + "seccomp is " + quoted_setting(program.seccomp) +
         R"(; write "default" or "none")";
}

std::string problem_of_own_privileges(const std::string& place, const TaskContainer& container,
                                      const TaskSettings& task) {
  if (container.own_privileges) {
    if (container.image.empty() && task.image.empty())
      return place + ".own_privileges is set without an image; name one or leave it out";
    return problem_of_privileges_of(place + ".", container);
  }
  const bool has_some = container.read_only || container.new_privileges ||
                        !container.add_capabilities.empty() ||
                        !container.drop_capabilities.empty() || container.seccomp != "default";
  return has_some ? place + " sets privileges of its own; add own_privileges = true" : "";
}

// `rule` is a task's restart policy or one of its containers.
template <class Rule>
std::string problem_of_final_codes(const std::string& place, const Rule& rule) {
  if (rule.final_codes.empty()) return {};
  if (rule.run_min == Duration()) return place + ".final_codes needs run_min, such as \"1s\"";
  return std::ranges::max(rule.final_codes) > 255
             ? place + ".final_codes has exit codes from 0 to 255"
             : "";
}

std::string problem_of_exit_rule(const std::string& place, const TaskContainer& container) {
  const bool is_init = container.kind == ContainerKind::init;
  if (!is_init && container.time_max != Duration())
    return place + ".time_max is only used with kind \"init\"";
  if ((is_init || container.ignore_exit) && container.run_min != Duration())
    return place + ".run_min is only used with kind \"sidecar\", and without ignore_exit";
  return problem_of_final_codes(place, container);
}

std::string problem_of_container(const std::string& place, const TaskContainer& container,
                                 const TaskSettings& task) {
  if (!is_container_name(container.name)) {
    return place + ".name is " + quoted_setting(container.name) +
           "; write 1 to 63 of a-z, 0-9 and '-', as in \"log-shipper\"";
  }
  if (container.command.empty() && container.image.empty() && task.image.empty()) {
    return place + ".command is missing; write the program and its arguments, or name an image";
  }
  if (!container.image_entrypoint && container.image.empty() && task.image.empty()) {
    return place + ".image_entrypoint is set without an image; name one or leave it out";
  }
  if (!container.command.empty() && container.command.front().empty()) {
    return place + ".command begins with an empty argument; the first one names the program";
  }
  if (container.kind == ContainerKind::init && container.essential) {
    return place +
           ".essential is only used with kind \"sidecar\"; the task always needs an init "
           "container to succeed";
  }
  if (container.essential && container.ignore_exit)
    return place + ".ignore_exit contradicts `essential`; leave out one of the two";
  if (container.kind == ContainerKind::init && !container.checks.empty()) {
    return place +
           ".checks is only used with kind \"sidecar\"; an init container is checked by its "
           "exit code";
  }
  std::string problem = problem_of_image(place + ".image", container.image);
  if (problem.empty()) problem = problem_of_user(place + ".user", container.user);
  if (problem.empty()) problem = problem_of_exit_rule(place, container);
  if (problem.empty()) problem = problem_of_own_privileges(place, container, task);
  if (problem.empty() && !container.directory.empty()) {
    problem = problem_of_absolute_path(place + ".directory", container.directory);
  }
  if (problem.empty()) {
    problem = problem_of_environment(place, Command{.environment = container.environment});
  }
  if (!problem.empty()) return problem;
  return problem_of_items(place + ".checks", container.checks, problem_of_check);
}

std::string problem_of_secret(const std::string& place, const SecretUse& secret) {
  if (auto problem = problem_of_secret_name(place + ".name", secret.name); !problem.empty()) {
    return problem;
  }
  if (secret.variable.empty() && secret.file.empty()) {
    return place + " is not used; set `variable` or `file`";
  }
  const bool is_variable =
      consists_of(secret.variable, std::string(variable_letters) + ".-") &&
      (secret.variable.empty() || secret.variable.front() < '0' || secret.variable.front() > '9');
  if (!is_variable && !is_secret_placeholder(secret.variable)) {
    return place + ".variable is " + quoted_setting(secret.variable) +
           "; write the name of an environment variable: letters, digits, '_', '.' and '-'";
  }
  const bool is_mode = consists_of(secret.mode, "01234567") &&
                       secret.mode.size() == (secret.mode.starts_with('0') ? 4U : 3U);
  if (!secret.mode.empty() && (!is_mode || secret.file.empty())) {
    return place + ".mode is " + quoted_setting(secret.mode) +
           "; write the permissions of its `file`, such as \"0444\"";
  }
  return secret.file.empty() ? "" : problem_of_absolute_path(place + ".file", secret.file);
}

std::string problem_of_template(const std::string& place, const ConfigTemplate& one) {
  if (auto problem = problem_of_absolute_path(place + ".path", one.path); !problem.empty()) {
    return problem;
  }
  if (one.text.empty() == one.source.empty()) {
    return place + (one.text.empty() ? " has no template; write `text`, or the `source` of one"
                                     : " has `text` and `source`; choose one");
  }
  if (one.source.starts_with('/') || has_step_up(one.source)) {
    return place + ".source is " + quoted_setting(one.source) +
           "; write a path below the task's sandbox, such as that of a download";
  }
  const bool is_known =
      one.on_change == "nothing" || one.on_change == "restart" || signal_of_change(one.on_change);
  if (!is_known) {
    return place + ".on_change is " + quoted_setting(one.on_change) +
           R"(; write "nothing", "restart" or a signal: "signal HUP")";
  }
  if (one.text.size() > template_size_max) {
    return place + ".text has " + std::to_string(one.text.size()) + " bytes; the most is " +
           std::to_string(template_size_max);
  }
  const auto parsed = parse_task_template(one.text);
  return parsed ? "" : place + ".text: " + parsed.error().context;
}

}  // namespace

std::string problem_of_privileges(const TaskSettings& settings) {
  return problem_of_privileges_of("", settings);
}

std::string problem_of_containers(const TaskSettings& settings) {
  if (settings.containers.size() > containers_max) {
    return "containers has " + std::to_string(settings.containers.size()) +
           " entries; the most is " + std::to_string(containers_max);
  }
  if (auto problem = problem_of_final_codes("restart", settings.restart); !problem.empty())
    return problem;
  std::set<std::string> names;
  return problem_of_items("containers", settings.containers,
                          [&](const std::string& place, const TaskContainer& container) {
                            std::string problem = problem_of_container(place, container, settings);
                            if (problem.empty() && !names.insert(container.name).second) {
                              problem = place + ".name is " + quoted_setting(container.name) +
                                        " like that of another container";
                            }
                            return problem;
                          });
}

std::string problem_of_secrets(const std::vector<SecretUse>& secrets) {
  ContainerPlaces places;
  return problem_of_items(
      "secrets", secrets, [&](const std::string& place, const SecretUse& secret) {
        std::string problem = problem_of_secret(place, secret);
        for (const std::string& one : {secret.variable, secret.file}) {
          if (!problem.empty() || one.empty() || places.take(one, secret.containers)) continue;
          problem = place + " uses " + quoted_setting(one) + " like another secret";
        }
        return problem;
      });
}

std::string problem_of_templates(const std::vector<ConfigTemplate>& templates) {
  if (templates.size() > templates_max) {
    return "templates has " + std::to_string(templates.size()) + " entries; the most is " +
           std::to_string(templates_max);
  }
  ContainerPlaces paths;
  return problem_of_items(
      "templates", templates, [&](const std::string& place, const ConfigTemplate& one) {
        std::string problem = problem_of_template(place, one);
        if (problem.empty() && !paths.take(one.path, one.containers)) {
          problem = place + ".path is " + quoted_setting(one.path) + " like that of another one";
        }
        return problem;
      });
}

}  // namespace cluster::rules
