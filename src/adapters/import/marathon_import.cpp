// Apps, pods and groups of Marathon, as people write them or as its API returns them.
#include <set>
#include <string_view>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/fields.hpp"
#include "adapters/marathon/path_id.hpp"
#include "base/text/json_text.hpp"

namespace cluster::importing {
namespace {

using marathon::absolute_id;

constexpr std::string_view hosts_of_dcos = ".l4lb.thisdcos.directory";

class MarathonImport {
 public:
  MarathonImport(Source& source, std::vector<ImportedJob>& jobs)
      : source_(source), jobs_(jobs), findings_(source.findings) {}

  void read(const Json& value, const std::string& group, const std::string& place) {
    if (value.is_array()) {
      for (std::size_t i = 0; i < value.size(); ++i) read(value[i], group, pointer(place, i));
      return;
    }
    if (!value.is_object()) return findings_.push_back({place, "is no app and no group"});
    const Json id = value.value("id", Json());
    const std::string own = absolute_id(id.is_string() ? id.get<std::string>() : "", group);
    if (value.contains("app")) return read(value["app"], group, pointer(place, "app"));
    const bool is_group =
        value.contains("apps") || value.contains("groups") || value.contains("pods");
    if (!is_group) return add(value, own, place);
    FieldReader<marathon::group_fields> in(value, place, findings_);
    in.take("id");
    const std::size_t first = jobs_.size();
    for (const char* list : {"apps", "pods", "groups"}) {
      const Json* items = in.ObjectReader::take(list);
      if (items != nullptr) read(*items, own, pointer(place, list));
    }
    for (const std::string& other : in.texts("dependencies")) {
      const std::string service = marathon::service_of(absolute_id(other, own));
      for (std::size_t i = first; i < jobs_.size(); ++i) {
        if (jobs_[i].job.name != service) jobs_[i].settings.depends_on.push_back(service);
      }
    }
  }

 private:
  void add(Json definition, const std::string& id, const std::string& place) {
    definition["id"] = id;
    const bool is_pod = definition.contains("containers");
    auto service = is_pod ? marathon::convert_pod(definition) : marathon::convert_app(definition);
    for (Finding& finding : service.findings) {
      finding.place = place + finding.place;
      findings_.push_back(std::move(finding));
    }
    StageSpec& stage = service.job.stages.front();
    if (definition.contains("labels") && !definition["labels"].empty()) {
      findings_.push_back(
          {pointer(place, "labels"),
           std::string("became variables of the tasks, MARATHON_APP_LABEL_...; ") +
               (service.settings.expose
                    ? "`cluster ingress` publishes the service (docs/applications/ingress.md)"
                    : "load balancers find services otherwise "
                      "(docs/applications/discovery.md)")});
    }
    for (const char* field : {"env", "environment"}) {
      if (!definition.contains(field)) continue;
      if (printed(definition[field]).find(hosts_of_dcos) == std::string::npos) continue;
      findings_.push_back({pointer(place, field),
                           "names virtual addresses of DC/OS; write the names of services, as in "
                           "db:5432 (docs/applications/discovery.md)"});
    }
    std::set<std::string> secrets;
    for (const SecretUse& secret : stage.settings.secrets) secrets.insert(secret.name);
    for (const std::string& secret : secrets) {
      findings_.push_back(
          {pointer(place, "secrets"), "must be stored first: cluster secrets set " + secret});
    }
    if (stage.instances == 0) {
      stage.instances = 1;
      suspend(stage, pointer(place, is_pod ? "scaling" : "instances"), findings_);
    }
    remove_usual_variables(stage, printed(definition));
    service.settings.notes.clear();
    ImportedJob job{.job = std::move(service.job), .settings = std::move(service.settings)};
    source_.mark(job, place);
    jobs_.push_back(std::move(job));
  }

  // Marathon tells each task what its definition says. Few programs read that, so it is kept only
  // if the definition mentions it.
  static void remove_usual_variables(StageSpec& stage, const std::string& definition) {
    std::erase_if(stage.command.environment, [&](const auto& variable) {
      const std::string& name = variable.first;
      const bool is_usual = name.starts_with("MARATHON_APP_RESOURCE_") ||
                            name == "MARATHON_APP_VERSION" || name == "MARATHON_APP_DOCKER_IMAGE" ||
                            (name == "MARATHON_APP_LABELS" && variable.second.empty());
      return is_usual && definition.find(name) == definition.npos;
    });
  }

  Source& source_;
  std::vector<ImportedJob>& jobs_;
  Findings& findings_;
};

}  // namespace

void import_marathon(Source& source, std::vector<ImportedJob>& jobs) {
  const std::size_t first = jobs.size();
  MarathonImport(source, jobs).read(source.document->value, "/", "");
  std::set<std::string> services;
  for (std::size_t i = first; i < jobs.size(); ++i) services.insert(jobs[i].job.name);
  for (std::size_t i = first; i < jobs.size(); ++i) {
    marathon::resolve_groups(jobs[i].job.name, services, jobs[i].settings.depends_on);
  }
}

}  // namespace cluster::importing
