// How tasks of Nomad find services: by their names, and through templates that list instances.
#include <algorithm>
#include <utility>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/task/task_template.hpp"

namespace cluster::importing::nomad {
namespace {

// Notes with this prefix have the port of each service that the job registers.
constexpr std::string_view service_note = "nomad.service.";
// Variables have "$(nomad.address NAME)" and "$(nomad.port NAME)" until all files have been read.
constexpr std::string_view service_reference = "$(nomad.";

struct RegisteredService {
  JobSpec* job = nullptr;
  std::string port;  // Its label; empty: the first one.
};
using RegisteredServices = std::map<std::string, RegisteredService>;

void rename_lists(std::string& text, const RegisteredServices& services) {
  std::vector<std::string> ports{""};  // Each open section adds its port.
  for (std::size_t at = text.find("{{"); at != text.npos; at = text.find("{{", at + 2)) {
    const std::string tag = text.substr(at + 2, text.find("}}", at) - at - 2);
    if (tag == "port" && !ports.back().empty())
      text.replace(at + 2, tag.size(), "ports." + ports.back());
    if (tag.empty()) continue;
    const std::string name(service_of_ready_list(std::string_view(tag).substr(1)));
    if (name.empty()) continue;
    const auto known = services.find(name);
    if (tag.front() == '#') ports.push_back(known == services.end() ? "" : known->second.port);
    if (tag.front() == '^') ports.push_back(ports.back());
    if (tag.front() == '/' && ports.size() > 1) ports.pop_back();
    if (known != services.end())
      text.replace(at + 3, tag.size() - 1, "services." + known->second.job->name);
  }
}

// Returns the port at the service's DNS name, or 0. A port of the host network gets one here.
std::uint16_t port_for_clients(const RegisteredService& service) {
  constexpr int first_dynamic_port = 20000;
  std::vector<PortMapping>& ports = service.job->stages.front().settings.network.ports;
  const auto port = service.port.empty() && ports.size() == 1
                        ? ports.begin()
                        : std::ranges::find(ports, service.port, &PortMapping::name);
  if (port == ports.end()) return 0;
  if (port->port != 0) return port->port;
  port->service_port = static_cast<std::uint16_t>(first_dynamic_port + (port - ports.begin()));
  return port->service_port;
}

class ReferenceResolver {
 public:
  ReferenceResolver(const RegisteredServices& services, ImportedJob& job)
      : services_(services), job_(job) {}

  // Returns the names of the services that are not known.
  std::set<std::string> resolve(StageSpec& stage) {
    resolve(stage.command.argv, stage.command.environment);
    for (TaskContainer& one : stage.settings.containers) resolve(one.command, one.environment);
    NetworkSettings& network = stage.settings.network;
    if (uses_names_ && network.mode == NetworkMode::host && stage.settings.image.empty())
      network.names = true;
    return std::move(missing_);
  }

 private:
  void resolve(std::vector<std::string>& arguments, Texts& environment) {
    for (std::string& one : arguments) resolve(one);
    for (auto& [name, value] : environment) resolve(value);
  }

  void resolve(std::string& text) {
    for (std::size_t at = text.find(service_reference); at != text.npos;
         at = text.find(service_reference, at + 1)) {
      const std::size_t space = text.find(' ', at);
      const std::size_t end = text.find(')', space);
      if (end == text.npos) return;
      const bool is_port = text[at + service_reference.size()] == 'p';
      text.replace(at, end + 1 - at,
                   endpoint_part(text.substr(space + 1, end - space - 1), is_port));
    }
  }

  std::string endpoint_part(const std::string& name, bool is_port) {
    uses_names_ = true;
    const auto known = services_.find(name);
    const std::uint16_t port = known == services_.end() ? 0 : port_for_clients(known->second);
    if (is_port && port == 0) missing_.insert(name);
    if (known == services_.end()) return is_port ? "0" : name;
    const std::string& service = known->second.job->name;
    if (job_.job.kind == JobKind::batch && std::ranges::count(job_.starts_after, service) == 0)
      job_.starts_after.push_back(service);
    if (is_port) return std::to_string(port);
    return service.find('.') == service.npos ? service : service + ".cluster";
  }

  const RegisteredServices& services_;
  ImportedJob& job_;
  std::set<std::string> missing_;
  bool uses_names_ = false;
};

}  // namespace

std::string with_service_references(const std::string& text, const Group& group,
                                    const std::string& task) {
  const auto translated = translate_template(text, group, task);
  if (!translated) return text;
  const TextTemplate parsed = parse_task_template(*translated).value();
  TemplateData data;
  for (const TemplatePart& part : parsed.parts()) {
    if (part.kind == TemplatePart::Kind::text) continue;
    if (part.text.starts_with("env.")) {
      if (part.kind == TemplatePart::Kind::section)
        return text;  // Agents do not set this variable.
      data.values[part.text] = "$(" + part.text.substr(4) + ")";
    }
    const std::string name(service_of_ready_list(part.text));
    if (name.empty()) continue;
    data.lists[part.text] = {
        TemplateValues{{"address", std::string(service_reference) + "address " + name + ")"},
                       {"port", std::string(service_reference) + "port " + name + ")"},
                       {"position", "0"},
                       {"first", "true"}}};
  }
  const auto rendered = parsed.render(data, template_size_max);
  return rendered ? *rendered : text;
}

void name_services(const Group& group, ImportedJob& job) {
  if (!group.is_service) return;
  NetworkSettings& network = group.stage.settings.network;
  for (const auto& [name, label] : group.services) {
    const bool is_label = std::ranges::count(group.ports, label, &Port::label) > 0;
    job.settings.notes[std::string(service_note) + name] = is_label ? variable_name(label) : "";
    if (network.mode != NetworkMode::cluster) continue;
    network.aliases.push_back({.name = name});
    network.aliases.push_back({.name = name + ".service.consul"});
  }
}

void resolve_template_services(Imported& imported) {
  RegisteredServices services;
  for (ImportedJob& one : imported.jobs) {
    for (const auto& [note, port] : one.settings.notes) {
      if (note.starts_with(service_note))
        services[note.substr(service_note.size())] = {.job = &one.job, .port = port};
    }
  }
  for (ImportedJob& one : imported.jobs) {
    for (StageSpec& stage : one.job.stages) {
      if (!stage.command.environment.contains("NOMAD_JOB_NAME")) continue;
      for (const std::string& name : ReferenceResolver(services, one).resolve(stage)) {
        imported.remarks.push_back(
            {.file = one.file,
             .line = one.line,
             .place = "template",
             .what = "needs the port of the service " + name +
                     "; import the job that registers it together with this one",
             .is_fatal = true});
      }
      for (ConfigTemplate& file : stage.settings.templates) {
        rename_lists(file.text, services);
        // Instances that restart each other would never settle.
        if (!problem_of_own_restarts(file, one.job.name).empty()) file.on_change = "nothing";
      }
    }
  }
}

}  // namespace cluster::importing::nomad
