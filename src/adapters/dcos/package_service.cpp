#include "adapters/dcos/package_service.hpp"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "adapters/dcos/built_in.hpp"
#include "adapters/dcos/catalog.hpp"
#include "adapters/dcos/router.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/team_scope.hpp"
#include "base/text/base64.hpp"
#include "base/text/hex.hpp"
#include "base/text/parse.hpp"
#include "client/start.hpp"

namespace cluster::dcos {
namespace {

constexpr Duration uninstall_wait_max = std::chrono::minutes(2);
constexpr std::size_t spec_reads_max = 256;  // So many requests are open at a time.

struct Installation {
  std::string service;
  std::string package;
  std::string version;
};

// The labels of a Marathon app are variables of its tasks.
std::string package_label(const JobSpec& job, const std::string& label) {
  const auto& environment = job.stages.front().command.environment;
  auto found = environment.find("MARATHON_APP_LABEL_" + label);
  if (found == environment.end()) found = environment.find(label);
  return found == environment.end() ? std::string() : found->second;
}

// The comparison ignores case, and '*' in the query stands for any text.
bool matches_query(const Package& package, std::string query) {
  std::string text = package.name() + '\n' + text_in(package.definition, "description") + '\n' +
                     printed(field_in(package.definition, "tags"));
  for (std::string* one : {&text, &query}) {
    for (char& c : *one) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  std::size_t at = 0;
  for (const std::string_view part : split(query, "*")) {
    at = text.find(part, at);
    if (at == std::string::npos) return false;
    at += part.size();
  }
  return true;
}

class PackageRequest {
 public:
  PackageRequest(hosting::Exchange& exchange, const hosting::Scope& scope)
      : exchange_(exchange), scope_(scope) {}

  Result<http::HttpResponse> serve() {
    std::string action = exchange_.request().path.substr(std::string_view("/package/").size());
    std::ranges::replace(action, '/', '.');
    const auto response = [](int status, const std::string& type, char version, const Json& body) {
      return http::HttpResponse{
          status,
          "application/vnd.dcos.package." + type + "+json;charset=utf-8;version=v" + version,
          printed(body)};
    };
    version_ = action == "describe" ? '3' : action == "install" ? '2' : '1';
    if (version_ > '1' && exchange_.request().header("accept").ends_with(
                              std::string("version=v") + static_cast<char>(version_ - 1)))
      --version_;
    const auto result = run(action);
    if (result) return response(200, action + "-response", version_, *result);
    const Error& error = result.error();
    if (error.code == Errc::permission) return error;
    const Json body{
        {"type", error_type_}, {"message", error.context}, {"data", {{"errors", Json::array()}}}};
    return response(hosting::http_status_of(error), "error", '1', body);
  }

 private:
  Result<Json> run(const std::string& action) {
    static const std::map<std::string, Result<Json> (PackageRequest::*)()> actions{
        {"describe", &PackageRequest::describe},
        {"install", &PackageRequest::install},
        {"list", &PackageRequest::list},
        {"list-versions", &PackageRequest::list_versions},
        {"render", &PackageRequest::render},
        {"repository.list", &PackageRequest::list_repositories},
        {"search", &PackageRequest::search},
        {"uninstall", &PackageRequest::uninstall}};
    // Only callers who may list services see the catalog.
    auto services = scope_.client.service_api().list().get();
    if (!services) return services.error();
    services_ = *std::move(services);
    const auto found = actions.find(action);
    if (found == actions.end())
      return refuse(
          "UnsupportedOperation",
          action +
              " is not supported; `cluster apis enable --packages DIRECTORY dcos` adds packages");
    if (auto valid = read_body(); !valid) return valid.error();
    if (action == "install" || action == "uninstall" || action == "list" || action == "render") {
      if (auto known = read_team(); !known) return known.error();
    }
    auto catalog = read_catalog(exchange_.setting().packages);
    if (!catalog && action != "list" && action != "uninstall") return catalog.error();
    catalog_ = catalog ? *std::move(catalog) : built_in_packages();
    return (this->*found->second)();
  }

  Result<http::HttpResponse> ask_marathon(http::HttpRequest request) {
    request.headers.emplace_back("cluster-project", exchange_.request().header("cluster-project"));
    return ask_leader(exchange_, request, scope_.stop);
  }

  // Packages belong to the same project and role as the caller's apps.
  Result<void> read_team() {
    const auto response = ask_marathon({.method = "GET", .target = "/v2/info"});
    if (!response) return response.error();
    const auto page = parse_json(response->body);
    const Json info = page ? *page : Json();
    if (response->status == 401 || response->status == 403)
      return Error{Errc::permission, text_in(info, "message")};
    if (response->status != 200) return refuse("MarathonBadResponse", text_in(info, "message"));
    for (const auto& [name, value] : response->headers) {
      if (name == "marathon-project") project_ = value;
    }
    role_ = text_in(field_in(info, "marathon_config"), "mesos_role");
    return {};
  }

  std::string app_id_of(const std::string& service) const {
    return marathon::id_in_project(project_, service).value_or('/' + service);
  }

  Result<void> read_body() {
    const http::HttpRequest& request = exchange_.request();
    auto body = parse_json(request.body.empty() ? "{}" : request.body);
    if (request.method != "POST" || !body || !body->is_object())
      return refuse("JsonParsingError", "send a JSON object with POST");
    body_ = *std::move(body);
    for (const std::string field :
         {"packageName", "packageVersion", "appId", "query", "managerId"}) {
      if (const Json& value = field_in(body_, field); !value.is_null() && !value.is_string())
        return refuse("JsonDecodingError", field + " must be a string");
    }
    if (!text_in(body_, "managerId").empty())
      return refuse("UnsupportedOperation", "managerId is not supported");
    name_ = text_in(body_, "packageName");
    app_id_ = text_in(body_, "appId");
    if (!app_id_.empty()) app_id_ = marathon::absolute_id(app_id_);
    return {};
  }

  Result<Json> describe() {
    auto package = requested_package();
    if (!package) return package.error();
    std::string encoded;
    append_base64(package->app_template, encoded);
    if (!encoded.empty()) package->definition["marathon"] = {{"v2AppMustacheTemplate", encoded}};
    return version_ == '2' ? package->definition : Json{{"package", package->definition}};
  }

  Result<Json> search() {
    Json found = Json::array();
    std::string previous;
    for (const Package& package : catalog_) {
      if (std::exchange(previous, package.name()) == package.name() ||
          !matches_query(package, text_in(body_, "query")))
        continue;
      Json row{{"currentVersion", package.version()}, {"versions", versions_of(package.name())}};
      for (const char* field : {"name", "description", "framework", "tags", "selected"})
        row[field] = package.definition[field];
      found.push_back(std::move(row));
    }
    return Json{{"packages", found}};
  }

  Result<Json> list_versions() {
    if (const auto package = requested_package(); !package) return package.error();
    return Json{{"results", versions_of(name_)}};
  }

  Result<Json> list_repositories() {
    Json all = Json::array({{{"name", "built-in"}, {"uri", "libcluster:examples"}}});
    if (const std::string& directory = exchange_.setting().packages; !directory.empty())
      all.push_back({{"name", "local"}, {"uri", "file://" + directory}});
    return Json{{"repositories", all}};
  }

  // The app of a built-in package only summarizes its job.
  Result<Json> render() {
    auto package = requested_package();
    if (!package) return package.error();
    package_ = *std::move(package);
    auto options =
        complete_options(field_in(package_.definition, "config"), field_in(body_, "options"));
    if (!options) return refuse("JsonSchemaMismatch", options.error().context);
    if (!package_.directory.empty()) {
      auto app = render_app(package_, *options);
      if (!app) return refuse("MarathonTemplateMustBeJsonObject", app.error().context);
      if (!app_id_.empty()) (*app)["id"] = app_id_;
      return Json{{"marathonJson", *app}};
    }
    Json& service = (*options)["service"];
    if (!app_id_.empty()) service["name"] = app_id_;
    if (text_in(service, "project").empty()) {
      if (project_ == marathon::every_project) return marathon::project_needed();
      service["project"] = project_;
      if (text_in(service, "role").empty() && role_ != "*") service["role"] = role_;
    }
    auto job = render_job(package_, *options);
    if (!job) return refuse("JsonSchemaMismatch", job.error().context);
    job_ = *std::move(job);
    const Command& command = job_.stages.front().command;
    Json app{{"id", app_id_of(qualified_name(job_.project, job_.name))},
             {"cmd", command.shell},
             {"env", command.environment}};
    for (const char* field : {"instances", "cpus", "mem", "user"}) app[field] = service[field];
    return Json{{"marathonJson", app}};
  }

  Result<Json> install() {
    auto rendered = render();
    if (!rendered) return rendered;
    const Json& app = (*rendered)["marathonJson"];
    const std::string id = marathon::absolute_id(text_in(app, "id"));
    const auto done = package_.directory.empty() ? deploy_job() : create_app(app);
    if (!done && done.error().code == Errc::conflict) {
      error_type_ = "PackageAlreadyInstalled";
      return Error{Errc::conflict, "A service with the id " + id +
                                       " is already installed; choose another name in the options"};
    }
    if (!done) return done.error();
    Json result{{"packageName", name_}, {"packageVersion", package_.version()}, {"appId", id}};
    if (package_.definition.contains("postInstallNotes"))
      result["postInstallNotes"] = package_.definition["postInstallNotes"];
    return result;
  }

  Result<void> deploy_job() {
    // The password of a running service must stay as it is.
    if (std::ranges::count(services_, qualified_name(job_.project, job_.name), &ServiceInfo::name) >
        0)
      return Error{Errc::conflict, "the service exists"};
    for (const auto& secret : job_.stages.front().settings.secrets) {
      if (auto stored = store_password(qualified_name(job_.project, secret.name)); !stored)
        return stored;
    }
    const auto deployed = scope_.client.service_api().deploy(job_, {.expected_revision = 0}).get();
    return deployed ? Result<void>() : deployed.error();
  }

  Result<void> store_password(const std::string& secret) {
    std::string password = text_in(field_in(field_in(body_, "options"), name_), "password");
    ChangeOptions change;
    if (password.empty()) {
      if (scope_.client.secret_api().get(secret).get()) return {};
      runtime::Host& host = ClientAccess::host_of(scope_.client);
      password = hex_of(host.random_seed()) + hex_of(host.random_seed());
      change.expected_revision = 0;
    }
    const auto stored =
        scope_.client.secret_api().set(secret, Bytes(std::move(password)), change).get();
    return stored ? Result<void>() : stored.error();
  }

  Result<void> create_app(const Json& app) {
    const auto response = ask_marathon({.method = "POST",
                                        .target = "/v2/apps",
                                        .headers = {{"content-type", "application/json"}},
                                        .body = printed(app)});
    if (!response) return response.error();
    if (response->status < 300) return {};
    if (response->status == 409) return Error{Errc::conflict, response->body};
    if (response->status == 401 || response->status == 403)
      return Error{Errc::permission, response->body};
    return refuse("MarathonBadResponse", "The package's app was rejected: " + response->body);
  }

  Result<Json> list() {
    const auto installed = installations();
    if (!installed) return installed.error();
    Json all = Json::array();
    for (const Installation& one : *installed) {
      all.push_back({{"appId", app_id_of(one.service)},
                     {"packageInformation", {{"packageDefinition", definition_of(one)}}}});
    }
    return Json{{"packages", all}};
  }

  Result<Json> uninstall() {
    const auto installed = installations();
    if (!installed) return installed.error();
    if (name_.empty() || installed->empty())
      return refuse("PackageNotInstalled", "Package [" + name_ + "] is not installed");
    if (installed->size() > 1 && field_in(body_, "all") != true)
      return refuse("AmbiguousAppId", "Multiple apps named [" + name_ + "] are installed");
    Json results = Json::array();
    std::vector<Op<DeploymentProgress>> removals;
    for (const Installation& one : *installed) {
      const auto removal = scope_.client.service_api().remove(one.service).get();
      if (!removal) return removal.error();
      removals.push_back(
          scope_.client.with({.timeout = uninstall_wait_max}).service_api().wait(*removal));
      results.push_back({{"packageName", one.package},
                         {"packageVersion", one.version},
                         {"appId", app_id_of(one.service)},
                         {"postUninstallNotes", definition_of(one)["postUninstallNotes"]}});
    }
    // The wait frees the names for the next installation. A slow removal continues without it.
    for (auto& removal : removals) static_cast<void>(removal.get());
    return Json{{"results", results}};
  }

  // Returns those that fit the request's package and app, sorted by package.
  Result<std::vector<Installation>> installations() {
    std::erase_if(services_, [&](const ServiceInfo& one) {
      return one.is_stopping ||
             (!app_id_.empty() && app_id_of(one.name) != app_id_ && '/' + one.name != app_id_);
    });
    std::vector<Installation> all;
    std::vector<Op<JobSpec>> specs;
    for (std::size_t i = 0; i < services_.size(); ++i) {
      while (specs.size() < std::min(services_.size(), i + spec_reads_max))
        specs.push_back(scope_.client.service_api().spec(services_[specs.size()].name));
      const auto job = specs[i].get();
      if (!job && (job.error().code == Errc::not_found || job.error().code == Errc::permission))
        continue;
      if (!job) return job.error();
      // From the default project, the option `project` installs built-in packages in any other.
      const bool is_app = job->stages.front().command.environment.contains("MARATHON_APP_ID");
      if (app_id_.empty() && project_ != marathon::every_project &&
          !is_in_project(project_, services_[i].name) && (is_app || !project_.empty()))
        continue;
      const std::string package = package_label(*job, "DCOS_PACKAGE_NAME");
      if (!package.empty() && (name_.empty() || package == name_))
        all.push_back({services_[i].name, package, package_label(*job, "DCOS_PACKAGE_VERSION")});
    }
    std::ranges::stable_sort(all, {}, &Installation::package);
    return all;
  }

  const Package* find(const std::string& name, const std::string& version) const {
    const auto found = std::ranges::find_if(catalog_, [&](const Package& one) {
      return one.name() == name && (version.empty() || one.version() == version);
    });
    return found == catalog_.end() ? nullptr : &*found;
  }

  Result<Package> requested_package() {
    const std::string version = text_in(body_, "packageVersion");
    if (const Package* package = find(name_, version)) return load_package(*package);
    if (find(name_, "") == nullptr)
      return refuse("PackageNotFound", "Package [" + name_ + "] not found");
    return refuse("VersionNotFound",
                  "Version [" + version + "] of package [" + name_ + "] not found");
  }

  Json definition_of(const Installation& one) const {
    if (const Package* package = find(one.package, one.version)) return package->definition;
    return {{"name", one.package}, {"version", one.version}, {"description", ""}};
  }

  Json versions_of(const std::string& name) const {
    Json versions = Json::object();
    for (const Package& one : catalog_) {
      if (one.name() == name)
        versions.emplace(one.version(), printed(one.definition["releaseVersion"]));
    }
    return versions;
  }

  Error refuse(const char* type, std::string message) {
    error_type_ = type;
    return {Errc::invalid_argument, std::move(message)};
  }

  hosting::Exchange& exchange_;
  const hosting::Scope& scope_;
  char version_ = '1';  // The version of the response's media type.
  const char* error_type_ = "ServiceUnavailable";
  Json body_;
  std::string name_;
  std::string app_id_;
  std::string project_;  // As in `TeamScope`.
  std::string role_;
  std::vector<ServiceInfo> services_;
  std::vector<Package> catalog_;
  // `render` sets these two.
  Package package_;
  JobSpec job_;
};

}  // namespace

Result<http::HttpResponse> serve_packages(hosting::Exchange& exchange,
                                          const hosting::Scope& scope) {
  return PackageRequest(exchange, scope).serve();
}

}  // namespace cluster::dcos
