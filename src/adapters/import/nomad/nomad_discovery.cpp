// How tasks of Nomad find services: by their names, and through templates that list instances.
#include <algorithm>
#include <sstream>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_template.hpp"

namespace cluster::importing::nomad {
namespace {

// Notes with this prefix have the port of each service that the job registers.
constexpr std::string_view service_note = "nomad.service.";
constexpr const char* template_spaces = " \t\r\n";

std::string without_quotes(const std::string& word) {
  const bool is_quoted = word.size() > 2 && word.front() == '"' && word.back() == '"';
  return is_quoted ? word.substr(1, word.size() - 2) : "";
}

class TemplateTranslator {
 public:
  TemplateTranslator(const Group& group, const std::string& task) : group_(group), task_(task) {}

  std::optional<std::string> run(std::string_view text) {
    for (std::size_t open = text.find("{{"); open != text.npos; open = text.find("{{")) {
      const std::size_t close = text.find("}}", open);
      if (close == text.npos) return std::nullopt;
      std::string_view before = text.substr(0, open);
      std::string_view action = text.substr(open + 2, close - open - 2);
      text.remove_prefix(close + 2);
      if (action.starts_with("- ")) {
        action.remove_prefix(1);
        before = before.substr(0, before.find_last_not_of(template_spaces) + 1);
      }
      if (action.ends_with(" -")) {
        action.remove_suffix(1);
        text.remove_prefix(std::min(text.find_first_not_of(template_spaces), text.size()));
      }
      out_ += before;
      std::istringstream stream{std::string(action)};
      std::vector<std::string> words;
      for (std::string word; stream >> word;) words.push_back(word);
      if (words.empty() || !translate(words)) return std::nullopt;
    }
    out_ += text;
    if (!is_dynamic_ || !parse_task_template(out_)) return std::nullopt;
    return out_;
  }

 private:
  bool translate(const std::vector<std::string>& words) {
    const std::string& first = words.front();
    if (first.starts_with("/*")) return true;
    if (first == "env" && words.size() == 2) return add_variable(without_quotes(words[1]));
    if (first == "range") return open_list(words);
    if (list_.empty() || words.size() > 1) return false;
    if (first == "else") return add_tag("/" + list_) && add_tag("^" + list_);
    if (first == "end") return add_tag("/" + std::exchange(list_, {}));
    const std::string field = first.substr(std::min(first.find('.'), first.size()));
    if (field == ".Address") return add_tag("address");
    if (field == ".Port") return add_tag("port");
    if (field == ".ID") return add_tag("name");
    return field == ".Node" && add_tag("hostname");
  }

  // range [$item :=] service "web"
  bool open_list(const std::vector<std::string>& words) {
    const std::size_t count = words.size();
    if (!list_.empty() || count < 3 || (count > 3 && words[count - 3] != ":=")) return false;
    const std::string name = without_quotes(words.back());
    if ((words[count - 2] != "service" && words[count - 2] != "nomadService") ||
        !rules::is_id(name))
      return false;
    list_ = "services." + name;
    return add_tag("#" + list_);
  }

  bool add_variable(const std::string& name) {
    const std::string reference = "${" + name + "}";
    const std::size_t findings = group_.findings.size();
    std::string value = with_values(reference, "", group_, task_);
    group_.findings.resize(findings);
    if (value == reference) {
      // The task's own `env` may have it. Nomad renders a missing variable as an empty text.
      return !name.empty() && name == variable_name(name) && add_tag("#env." + name) &&
             add_tag(".") && add_tag("/env." + name);
    }
    const std::size_t open = value.find("$(");
    if (const std::size_t close = value.find(')', open); close != std::string::npos) {
      value.replace(close, 1, "}}").replace(open, 2, "{{env.");
      is_dynamic_ = true;
    }
    out_ += value;
    return true;
  }

  bool add_tag(const std::string& tag) {
    out_ += "{{" + tag + "}}";
    is_dynamic_ = true;
    return true;
  }

  const Group& group_;
  const std::string& task_;
  std::string out_;
  std::string list_;  // The open section.
  bool is_dynamic_ = false;
};

struct RegisteredService {
  std::string job;
  std::string port;
};

void rename_lists(std::string& text, const std::map<std::string, RegisteredService>& services) {
  std::string port;  // That of the open section.
  for (std::size_t at = text.find("{{"); at != text.npos; at = text.find("{{", at + 2)) {
    const std::string tag = text.substr(at + 2, text.find("}}", at) - at - 2);
    if (tag == "port" && !port.empty()) text.replace(at + 2, tag.size(), "ports." + port);
    if (tag.empty()) continue;
    const auto known = services.find(std::string(service_of_ready_list(tag.substr(1))));
    if (known == services.end()) continue;
    port = tag.front() == '#' ? known->second.port : "";
    text.replace(at + 3, tag.size() - 1, "services." + known->second.job);
  }
}

}  // namespace

std::optional<std::string> translate_template(const std::string& text, const Group& group,
                                              const std::string& task) {
  return TemplateTranslator(group, task).run(text);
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

void resolve_template_services(std::vector<ImportedJob>& jobs) {
  std::map<std::string, RegisteredService> services;
  for (const ImportedJob& one : jobs) {
    for (const auto& [note, port] : one.settings.notes) {
      if (note.starts_with(service_note))
        services[note.substr(service_note.size())] = {.job = one.job.name, .port = port};
    }
  }
  for (ImportedJob& one : jobs) {
    for (StageSpec& stage : one.job.stages) {
      if (!stage.command.environment.contains("NOMAD_JOB_NAME")) continue;
      for (ConfigTemplate& file : stage.settings.templates) {
        rename_lists(file.text, services);
        // Instances that restart each other would never settle.
        if (!problem_of_own_restarts(file, one.job.name).empty()) file.on_change = "nothing";
      }
    }
  }
}

}  // namespace cluster::importing::nomad
