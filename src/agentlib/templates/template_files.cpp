#include "agentlib/templates/template_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/process/references.hpp"
#include "agentlib/templates/service_files.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/task/task_template.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t made_size_max = 1 << 20;
constexpr std::uint32_t members_max = 1000;  // As many as an ordered service has.
constexpr std::chrono::seconds list_wait_max{10};
constexpr std::chrono::milliseconds list_pause{50};

TemplateValues values_of(const wire::InstanceRow& row, bool is_on_task_network) {
  // Such a task does not reach the machine's loopback interface, but shares the instance's router.
  const bool is_direct =
      is_on_task_network && !row.local_address.empty() && row.address.starts_with("127.");
  TemplateValues values{
      {"name", row.index ? std::string(unqualified_name(row.own_name())) : row.task},
      {"index", row.index ? std::to_string(*row.index) : ""},
      {"address", is_direct ? row.local_address : row.address},
      {"hostname", row.hostname},
      {"ready", row.is_ready ? "true" : ""}};
  for (const wire::InstancePort& port : row.ports) {
    const std::string number =
        std::to_string(is_direct && port.own_port != 0 ? port.own_port : port.port);
    values.emplace("port", number);  // That of the first stays.
    if (!port.name.empty()) values["ports." + port.name] = number;
  }
  return values;
}

// Returns all instances of the task's own service by their numbers, whether they run or not.
Result<std::vector<TemplateValues>> find_members(const TemplateValues& variables) {
  const auto variable = [&](const char* name) {
    const auto found = variables.find(name);
    return found == variables.end() ? std::string() : found->second;
  };
  std::uint32_t count = 0;
  if (!parse_number(variable("env.CLUSTER_INSTANCES"), count) || count > members_max) {
    return Error{Errc::invalid_argument,
                 "members are the instances of a service, at most " + std::to_string(members_max)};
  }
  const std::string service = variable("env.CLUSTER_SERVICE");
  std::vector<TemplateValues> members;
  for (std::uint32_t i = 0; i < count; ++i) {
    const wire::InstanceRow row{.service = service, .index = i};
    members.push_back(
        {{"name", service.empty() ? "" : row.own_name()}, {"index", std::to_string(i)}});
  }
  return members;
}

Result<std::vector<TemplateValues>> find_list(const std::string& name,
                                              const TemplateValues& variables,
                                              const std::string& services,
                                              const std::string& project) {
  if (name == list_of_members) return find_members(variables);
  if (services.empty()) return missing_module_error(FeatureId::network);
  const std::string_view ready = service_of_ready_list(name);
  const auto instances = read_instances(
      services, qualified_name(project, ready.empty() ? service_of_running_list(name) : ready));
  if (!instances) {
    return Error{Errc::unreachable,
                 "the agent has no list of instances from the masters; it gets one unless it runs "
                 "with --service-addresses none"};
  }
  std::vector<TemplateValues> list;
  for (const wire::InstanceRow& row : *instances) {
    if (ready.empty() || row.is_ready)
      list.push_back(values_of(row, variables.contains("env.CLUSTER_ADDRESS")));
  }
  return list;
}

// Reads a template that a download has put into the sandbox, for example.
Result<std::string> read_source(const std::string& sandbox, const std::string& path) {
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  root->stop_creating();
  auto place = root->find(path);
  if (!place) return std::move(place).error();
  const OwnedFile file(::openat(place->directory, place->name.c_str(),
                                O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat info {};
  if (!file || ::fstat(file.get(), &info) != 0) {
    return Error{Errc::not_found, "there is no such file in the task's sandbox"};
  }
  if (!S_ISREG(info.st_mode) || info.st_size > static_cast<off_t>(template_size_max)) {
    return Error{Errc::invalid_argument,
                 "it is no file of at most " + std::to_string(template_size_max >> 10) + " KiB"};
  }
  std::string text(template_size_max, '\0');
  std::size_t size = 0;
  while (size < text.size()) {
    const ssize_t got = ::read(file.get(), text.data() + size, text.size() - size);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return system_error("read it", errno);
    if (got == 0) break;
    size += static_cast<std::size_t>(got);
  }
  text.resize(size);
  // The template is kept as JSON for later changes, which would replace other bytes.
  if (!is_utf8(text)) return Error{Errc::invalid_argument, "it is not written in UTF-8"};
  return text;
}

std::string service_of(const LaunchOrder& order) {
  constexpr std::string_view begin = "CLUSTER_SERVICE=";
  for (const std::string& variable : order.environment) {
    if (variable.starts_with(begin)) return variable.substr(begin.size());
  }
  return {};
}

Error in_template(const ConfigTemplate& one, Error error) {
  error.context = "the template of " + one.path + (one.source.empty() ? "" : " in " + one.source) +
                  ": " + error.context;
  return error;
}

Result<void> write_template_file(const std::string& directory, const std::string& name,
                                 const std::string& text) {
  const int failed = write_file(directory, name, text, {});
  return failed == 0 ? Result<void>() : system_error("write " + directory + "/" + name, failed);
}

}  // namespace

std::string templates_directory(const std::string& run) { return run + "/templates"; }

std::vector<MountPlan> template_mounts(const std::string& run, const TaskSettings& settings) {
  std::vector<MountPlan> mounts;
  for (const ConfigTemplate& one : settings.templates) {
    mounts.push_back({.target = one.path,
                      .source = templates_directory(run) + "/" + std::to_string(mounts.size())});
  }
  return mounts;
}

Result<std::string> fill_template(const std::string& text, const LaunchOrder& order,
                                  const std::string& services, const std::string& project) {
  const auto parsed = parse_task_template(text);
  if (!parsed) return parsed.error();
  TemplateData data;
  for (const std::string& variable : order.environment) {
    const std::size_t equals = variable.find('=');
    if (equals == variable.npos) continue;
    data.values["env." + variable.substr(0, equals)] = variable.substr(equals + 1);
  }
  for (const TemplatePart& part : parsed->parts()) {
    const bool is_list = part.text == list_of_members ||
                         !service_of_ready_list(part.text).empty() ||
                         !service_of_running_list(part.text).empty();
    if (part.kind == TemplatePart::Kind::text || !is_list || data.lists.contains(part.text)) {
      continue;
    }
    auto list = find_list(part.text, data.values, services, project);
    if (!list) return std::move(list).error();
    for (TemplateValues& values : *list) {
      values["position"] = std::to_string(&values - list->data());
      values["first"] = &values == &list->front() ? "true" : "";
      values["last"] = &values == &list->back() ? "true" : "";
    }
    data.lists[part.text] = *std::move(list);
  }
  return parsed->render(data, made_size_max);
}

Result<void> make_template_files(const std::string& run, const TemplateRequest& request,
                                 const std::stop_token& cancel) {
  const std::string directory = templates_directory(run);
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return system_error("create " + directory, error.value());
  TaskSettings settings;
  settings.project = request.spec.settings.project;
  settings.templates = request.spec.settings.templates;
  for (ConfigTemplate& one : settings.templates) {
    if (one.source.empty()) continue;
    auto text = read_source(request.order.sandbox, one.source);
    if (!text) return in_template(one, std::move(text).error());
    one.text = *std::move(text);
    std::string problem = problem_of_own_restarts(one, service_of(request.order));
    if (!problem.empty()) return in_template(one, {Errc::invalid_argument, std::move(problem)});
  }
  LaunchOrder order = request.order;
  fill_in_references(order);
  if (auto done = write_template_file(directory, order_file, encode(order)); !done) return done;
  if (auto done = write_template_file(directory, "settings", to_json(settings)); !done) return done;
  const auto give_up_at = std::chrono::steady_clock::now() + list_wait_max;
  // Instances that change after the files were made for the last time are noticed by the updater,
  // because it finds the files above.
  for (bool is_current = false; !is_current;) {
    is_current = true;
    for (std::size_t i = 0; i < settings.templates.size(); ++i) {
      auto text =
          fill_template(settings.templates[i].text, order, request.services, settings.project);
      while (!text && text.error().code == Errc::unreachable && !cancel.stop_requested() &&
             std::chrono::steady_clock::now() < give_up_at) {
        std::this_thread::sleep_for(list_pause);
        text = fill_template(settings.templates[i].text, order, request.services, settings.project);
      }
      if (!text) return in_template(settings.templates[i], std::move(text).error());
      const std::string name = std::to_string(i);
      if (read_file(directory + "/" + name) == *text) continue;
      is_current = false;
      if (auto done = write_template_file(directory, name, *text); !done) return done;
    }
  }
  return {};
}

std::string why_restarted(const std::string& run) {
  return read_file(templates_directory(run) + "/restart").value_or(std::string());
}

}  // namespace cluster::agentlib
