// Files of Docker Compose: each service becomes a job file.
#include <algorithm>
#include <utility>

#include "adapters/import/compose/compose_parts.hpp"
#include "base/text/json_text.hpp"

namespace cluster::importing {
namespace compose {
namespace {

constexpr int extends_max = 8;

// ["A=1"] and {A: 1} are the same.
Json as_object(const Json& value) {
  if (!value.is_array()) return value;
  Json object = Json::object();
  for (const Json& item : value) {
    if (!item.is_string()) return value;
    const std::string text = item.get<std::string>();
    const std::size_t equals = text.find('=');
    object[text.substr(0, equals)] = equals == text.npos ? Json() : Json(text.substr(equals + 1));
  }
  return object;
}

// The fields of a service after it has extended another one.
Json merged(Json base, const Json& own, const std::string& field = {}) {
  if (field == "environment") {
    base = as_object(base);
    if (own.is_array()) return merged(std::move(base), as_object(own));
  }
  const bool is_replaced = field == "command" || field == "entrypoint" || field == "test";
  if (is_replaced || base.type() != own.type() || !own.is_structured()) return own;
  if (own.is_array()) {
    for (const Json& item : own) {
      if (std::ranges::find(base, item) == base.end()) base.push_back(item);
    }
    return base;
  }
  for (auto item = own.begin(); item != own.end(); ++item) {
    const auto inherited = base.find(item.key());
    base[item.key()] = inherited == base.end() ? *item : merged(*inherited, *item, item.key());
  }
  return base;
}

class FileReader {
 public:
  FileReader(Source& source, const ImportRequest& request, std::vector<ImportedJob>& jobs)
      : source_(source), jobs_(jobs), project_{.source = source, .read_file = {}} {
    if (request.read_file) {
      project_.read_file = [&request, file = source.file](const std::string& path) {
        return request.read_file(file, path);
      };
      if (const auto text = project_.read_file(".env")) {
        project_.variables = read_variable_lines(*text);
      }
    }
    for (const Texts* more : {&request.environment, &request.variables}) {
      for (const auto& [name, value] : *more) project_.variables[name] = value;
    }
  }

  void read() {
    Json file = source_.document->value;
    std::set<std::string> told;
    insert_variables(file, "", project_.variables, told, source_.findings);
    FieldReader<file_fields> in(file, "", source_.findings);
    read_shared(in);
    const Json* services = in.take("services");
    if (services == nullptr || !services->is_object()) return in.refuse("services", "is an object");
    const std::size_t first = jobs_.size();
    std::map<std::string, Json> complete;
    for (auto one = services->begin(); one != services->end(); ++one) {
      const std::string place = pointer("/services", one.key());
      complete[one.key()] = extended(*one, *services, place, 0);
      collect(complete[one.key()]);
    }
    for (const auto& [name, service] : complete) {
      const std::string place = pointer("/services", name);
      if (!service.is_object()) {
        source_.findings.push_back({place, "is an object"});
        continue;
      }
      jobs_.push_back(read_service(service, name, place, project_));
      source_.mark(jobs_.back(), place);
    }
    std::size_t index = first;
    for (const auto& [name, service] : complete) {
      if (service.is_object()) connect(service, pointer("/services", name), first, index++);
    }
    for (const auto& [job, place] : named_) {
      const NetworkSettings& network = find(first, job)->job.stages.front().settings.network;
      if (network.mode != NetworkMode::host || !network.ports.empty()) continue;
      source_.findings.push_back(
          {place, "names the host " + job + ", but no port of it: add those " +
                      "that clients use to its job file, as in ports = [5432]"});
    }
  }

 private:
  void read_shared(FieldReader<file_fields>& in) {
    const auto each = [&](FieldReader<file_fields>::Name field, auto f) {
      const Json* all = in.take(field);
      if (all == nullptr || !all->is_object()) return;
      for (auto one = all->begin(); one != all->end(); ++one) {
        f(one.key(), *one, pointer(in.place_of(field.view()), one.key()));
      }
    };
    each("volumes", [&](const std::string& name, const Json& value, const std::string& at) {
      FieldReader<named_volume_fields> volume(value, at, source_.findings);
      project_.volumes[name] = volume.text("name", name);
    });
    const auto read_value = [&](const std::string& name, const Json& value, const std::string& at) {
      FieldReader<value_fields> one(value, at, source_.findings);
      const std::string path = one.text("file");
      const std::string variable = one.text("environment");
      const std::string content = one.text("content");
      if (!content.empty()) project_.contents[name] = content;
      one.take("external");
      one.take("name");
      project_.values[name] = !path.empty()       ? " --file " + path
                              : !variable.empty() ? ", with the value of $" + variable
                                                  : "";
    };
    each("secrets", read_value);
    each("configs", read_value);
  }

  // Adds what the service inherits by "extends".
  Json extended(const Json& service, const Json& services, const std::string& place, int depth) {
    if (!service.is_object() || !service.contains("extends")) return service;
    Json reference = service["extends"];
    if (reference.is_string()) reference = {{"service", reference}};
    FieldReader<extends_fields> in(reference, pointer(place, "extends"), source_.findings);
    const std::string name = in.text("service");
    const std::string file = in.text("file");
    Json others = services;
    if (!file.empty()) {
      const auto text =
          project_.read_file ? project_.read_file(file) : Result<std::string>(Errc::not_found, "");
      const auto documents = text ? read_yaml(*text) : Result<std::vector<Document>>(text.error());
      const bool is_read = documents && !documents->empty() && documents->front().value.is_object();
      others = is_read ? documents->front().value.value("services", Json()) : Json();
      std::set<std::string> told;
      insert_variables(others, place, project_.variables, told, source_.findings);
    }
    if (!others.is_object() || !others.contains(name) || depth > extends_max) {
      in.refuse("service",
                "names " + name + ", which was not found" + (file.empty() ? "" : " in " + file));
      return service;
    }
    Json base = extended(others[name], others, place, depth + 1);
    if (base.is_object()) base.erase("extends");
    return merged(std::move(base), service);
  }

  // Notes what services say about each other.
  void collect(const Json& service) {
    if (!service.is_object()) return;
    const Json volumes = service.value("volumes", Json::array());
    for (const Json& volume : volumes) {
      const std::string text = volume.is_string()   ? volume.get<std::string>()
                               : volume.is_object() ? printed(volume.value("source", Json("")))
                                                    : "";
      std::string name = text.substr(0, text.find(':'));
      std::erase(name, '"');
      ++project_.users[name];
    }
    const Json others = service.value("depends_on", Json());
    if (!others.is_object()) return;
    for (auto one = others.begin(); one != others.end(); ++one) {
      const bool must_end =
          one->is_object() && one->value("condition", Json()) == "service_completed_successfully";
      if (must_end) project_.batches.insert(one.key());
    }
  }

  ImportedJob* find(std::size_t first, const std::string& service) {
    const auto found =
        std::find_if(jobs_.begin() + static_cast<std::ptrdiff_t>(first), jobs_.end(),
                     [&](const ImportedJob& one) { return one.job.name == job_name(service); });
    return found == jobs_.end() ? nullptr : &*found;
  }

  // Adds dependencies, and the ports at which other services expect one.
  void connect(const Json& service, const std::string& place, std::size_t first,
               std::size_t index) {
    const Json names = service.value("depends_on", Json());
    const auto depend = [&](const std::string& name, const std::string& at) {
      const ImportedJob* other = find(first, name);
      ImportedJob& own = jobs_[index];
      if (other == nullptr)
        return source_.findings.push_back({at, "names no service of this file"});
      own.starts_after.push_back(other->job.name);
      if (own.job.kind == JobKind::service && other->job.kind == JobKind::service) {
        return own.settings.depends_on.push_back(other->job.name);
      }
      source_.findings.push_back(
          {at, "cannot be waited for: start " + own.job.name + " after " + other->job.name +
                   (other->job.kind == JobKind::batch ? " has ended: cluster submit --wait"
                                                      : " is ready")});
    };
    if (names.is_array()) {
      for (std::size_t i = 0; i < names.size(); ++i) {
        if (names[i].is_string())
          depend(names[i].get<std::string>(), pointer(place + "/depends_on", i));
      }
    } else if (names.is_object()) {
      for (auto one = names.begin(); one != names.end(); ++one) {
        const std::string at = pointer(place + "/depends_on", one.key());
        FieldReader<dependency_fields>(*one, at, source_.findings).take("condition");
        depend(one.key(), at);
      }
    }
    tell_hosts(service, place, first);
  }

  void tell_hosts(const Json& service, const std::string& place, std::size_t first) {
    if (hosts_.empty()) {
      for (std::size_t i = first; i < jobs_.size(); ++i) {
        hosts_.add(jobs_[i].job.name, jobs_[i].job.name);
      }
    }
    hosts_.begin_next();
    const auto add_port = [&](const std::string& job, std::uint16_t port) {
      ImportedJob* other = find(first, job);
      if (other == nullptr) return;
      named_.emplace(job, place);
      if (port == 0) return;
      NetworkSettings& network = other->job.stages.front().settings.network;
      const bool is_known =
          network.mode == NetworkMode::none ||
          std::ranges::find(network.ports, port, &PortMapping::port) != network.ports.end();
      // In the network of a file every port can be reached; here it has to be named.
      if (is_known) return;
      if (network.ports.empty()) network.mode = NetworkMode::bridge;
      if (network.mode == NetworkMode::bridge) network.ports.push_back({.port = port});
    };
    for (const char* field : {"environment", "command", "entrypoint"}) {
      if (!service.contains(field)) continue;
      const Json value =
          field == std::string_view("environment") ? as_object(service[field]) : service[field];
      hosts_.tell(value, pointer(place, field), "", add_port, source_.findings);
    }
  }

  Source& source_;
  std::vector<ImportedJob>& jobs_;
  Project project_;
  KnownHosts hosts_;
  std::map<std::string, std::string> named_;  // Jobs whose names others use, and where.
};

}  // namespace
}  // namespace compose

void import_compose(Source& source, const ImportRequest& request, std::vector<ImportedJob>& jobs) {
  compose::FileReader(source, request, jobs).read();
}

}  // namespace cluster::importing
