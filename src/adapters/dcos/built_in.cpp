#include "adapters/dcos/built_in.hpp"

#include <fmt/format.h>

#include <cctype>
#include <string>
#include <utility>

#include "base/check.hpp"
#include "cluster/project_names.hpp"

namespace cluster::dcos {

// CMakeLists.txt defines these.
extern const char* const cassandra_job_file;
extern const char* const elasticsearch_job_file;
extern const char* const kafka_job_file;
extern const char* const postgres_job_file;

namespace {

Json option_schema(const Json& preset, const std::string& description) {
  return {{"type", preset.is_number_integer() ? "integer" : preset.type_name()},
          {"default", preset},
          {"description", description}};
}

Json range_schema(const Json& preset, const std::string& description, const Json& least, int most) {
  Json schema = option_schema(preset, description);
  schema.update({{"minimum", least}, {"maximum", most}});
  return schema;
}

Json group_schema(const Json& properties) {
  Json names = Json::array();
  for (const auto& [name, property] : properties.items()) names.push_back(name);
  return {{"type", "object"},
          {"additionalProperties", false},
          {"required", names},
          {"properties", properties}};
}

Json config_of(const JobSpec& job, int instances_min) {
  const StageSpec& stage = job.stages.front();
  const Json service{
      {"name", option_schema(job.name, "The name by which other tasks reach it.")},
      {"project", option_schema("", "Its project. Empty: that of your apps.")},
      {"role", option_schema("", "Its role. Empty: that of the project.")},
      {"user",
       option_schema(stage.settings.user, "The user of its tasks. Empty: the agent's default.")},
      {"instances",
       range_schema(stage.instances, "Each instance needs a separate agent.", instances_min, 1000)},
      {"cpus", range_schema(stage.resources.scalar("cpus").to_double(), "CPUs for each instance.",
                            0.01, 10'000)},
      {"mem", range_schema(stage.resources.scalar("mem").to_double(), "MiB for each instance.", 32,
                           100'000'000)}};
  Json own = Json::object();
  constexpr std::string_view prefix = "CLUSTER_PARAM_";
  for (const auto& [variable, value] : stage.command.environment) {
    if (!variable.starts_with(prefix)) continue;
    std::string name = variable.substr(prefix.size());
    for (char& c : name) c = static_cast<char>(std::tolower(c));
    own[name] = option_schema(
        value, name == "home"
                   ? "The directory of the software on the agents."
                   : "A parameter of the job file, which `dcos package describe --app` prints.");
  }
  if (!stage.settings.secrets.empty())
    own["password"] = option_schema(
        "",
        "It is stored as the secret NAME/password. Empty: the stored one, or else a random one.");
  return group_schema({{"service", group_schema(service)}, {job.name, group_schema(own)}});
}

Package built_in(const char* job_file, const char* description, int instances_min) {
  const auto job = JobSpec::parse(job_file);
  CLUSTER_CHECK(job.has_value(), "a built-in job file is valid");
  const TaskSettings& settings = job->stages.front().settings;
  std::string usage = fmt::format(
      "Tasks reach it by the service's name, at port {}. `cluster why NAME` explains instances "
      "that do not start.",
      settings.network.ports.front().service_port);
  for (const auto& secret : settings.secrets)
    usage +=
        fmt::format(" `cluster exec NAME.0 -- printenv {}` prints its password.", secret.variable);
  return {.definition = {{"packagingVersion", "4.0"},
                         {"name", job->name},
                         {"version", "1.0"},
                         {"releaseVersion", 0},
                         {"maintainer", "libcluster"},
                         {"description", description},
                         {"tags", Json::array({"data"})},
                         {"selected", true},
                         {"framework", false},
                         {"preInstallNotes",
                          "The agents need the software in the directory of the option " +
                              job->name + ".home."},
                         {"postInstallNotes", usage},
                         {"postUninstallNotes",
                          "Its volumes and secrets are kept for the next installation; `cluster "
                          "volumes` lists the volumes."},
                         {"config", config_of(*job, instances_min)}},
          .app_template = job_file};
}

// Replaces the service's name where its instances refer to each other and to their secret.
std::string renamed_job_file(std::string text, const std::string& from, const std::string& to) {
  // In the host name NAME-INDEX.NAME, the index may be a variable of the shell or of a template.
  for (auto at = text.find(from + '-'); at != std::string::npos;
       at = text.find(from + '-', at + 1)) {
    const auto dot = text.find('.' + from, at);
    if (dot >= text.find_first_of(" \n", at)) continue;
    text.replace(dot + 1, from.size(), to).replace(at, from.size(), to);
    at = dot - from.size() + 2 * to.size();  // The last character of the new name.
  }
  for (const char* form :
       {"\nname = \"{0}\"", "instances.{0}}}", "services.{0}}}", "{0}/password"}) {
    const std::string before = fmt::format(fmt::runtime(form), from);
    const std::string after = fmt::format(fmt::runtime(form), to);
    for (auto at = text.find(before); at != std::string::npos;
         at = text.find(before, at + after.size()))
      text.replace(at, before.size(), after);
  }
  return text;
}

}  // namespace

const std::vector<Package>& built_in_packages() {
  static const std::vector<Package> all{
      built_in(cassandra_job_file, "Apache Cassandra", 1),
      built_in(elasticsearch_job_file, "Elasticsearch", 1),
      built_in(kafka_job_file, "Apache Kafka with KRaft", 3),
      built_in(postgres_job_file, "PostgreSQL with synchronous standbys", 2)};
  return all;
}

Result<JobSpec> render_job(const Package& built_in, const Json& complete_options) {
  const Json& service = complete_options.at("service");
  std::string name = text_in(service, "name");
  if (name.starts_with('/')) name.erase(0, 1);
  if (!is_project_name(name))
    return Error{Errc::invalid_argument,
                 "options.service.name must have 1 to 63 of a-z, 0-9 and '-'"};
  JobFileOptions file{.file_name = built_in.name()};
  complete_options.at(built_in.name()).get_to(file.parameters);
  file.parameters.erase("password");
  auto job = JobSpec::parse(renamed_job_file(built_in.app_template, built_in.name(), name), file);
  if (!job) return job;
  job->project = text_in(service, "project");
  StageSpec& stage = job->stages.front();
  service.at("instances").get_to(stage.instances);
  for (const char* resource : {"cpus", "mem"})
    stage.resources.set(resource, Scalar::from_double(service.at(resource).get<double>()));
  stage.settings.role = text_in(service, "role");
  stage.settings.user = text_in(service, "user");
  stage.command.environment["DCOS_PACKAGE_NAME"] = built_in.name();
  stage.command.environment["DCOS_PACKAGE_VERSION"] = built_in.version();
  if (const auto valid = job->normalized(); !valid) return valid.error();
  return job;
}

}  // namespace cluster::dcos
