#include "api_variables.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <memory>

#include "api_proxy.hpp"
#include "cluster/mesos_proxy.hpp"
#include "cluster/text.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr Duration shell_key_lifetime = std::chrono::hours(12);

struct ApiEnvironmentCommand : ListOptions {
  std::string name;  // Empty: all that are enabled.
  bool wraps_docker = false;
  bool is_direct = false;
  std::uint16_t proxy_port = 0;
};

std::string path_for_any_directory(const std::string& path) {
  std::error_code ignored;
  return path.empty() ? path : std::filesystem::absolute(path, ignored).string();
}

std::string certificate_folder(const FoundCluster& cluster, const SecurityOptions& named) {
  return path_for_any_directory(
      named.directory.empty() && named.chain.empty() ? cluster.certificates : named.directory);
}

// Returns the API's variables, with the user's certificate, token and project.
std::map<std::string, std::string> api_variables(const OptionalApiInfo& api,
                                                 const FoundCluster& cluster,
                                                 const SecurityOptions& named) {
  auto variables = api.environment;
  if (api.urls.empty()) return variables;
  const bool is_docker = api.name == "docker";
  if (is_docker && !cluster.project.empty())
    variables["DOCKER_HOST"] += "/projects/" + cluster.project;
  if (is_docker && !cluster.token.empty())
    variables["DOCKER_CUSTOM_HEADERS"] = "Authorization=Bearer " + cluster.token;
  if (!api.urls.front().starts_with("https:")) return variables;
  const std::string folder = certificate_folder(cluster, named);
  const std::string authorities =
      folder.empty() ? path_for_any_directory(named.authorities) : folder + "/ca.pem";
  if (is_docker && !folder.empty()) variables["DOCKER_CERT_PATH"] = folder;
  if (!is_docker && !authorities.empty())
    variables[api.name == "ecs" ? "AWS_CA_BUNDLE" : "DCOS_SSL_VERIFY"] = authorities;
  return variables;
}

Result<void> add_aws_keys(const Client& client, std::map<std::string, std::string>& variables) {
  const auto key =
      client.access_api()
          .create_token({.lifetime = shell_key_lifetime, .description = "apis env ecs"})
          .get();
  if (!key) return key.error();
  if (key->aws_access_key_id.empty()) {
    static_cast<void>(client.access_api().remove_token(key->id).get());
    return Error{Errc::unsupported, "keys for ECS need masters with --secrets-key FILE"};
  }
  variables["AWS_ACCESS_KEY_ID"] = key->aws_access_key_id;
  variables["AWS_SECRET_ACCESS_KEY"] = key->token;
  return {};
}

// Docker only reads the certificate files, so something else must renew them.
void print_docker_wrapper(const FoundCluster& cluster) {
  std::error_code ignored;
  fmt::print(
      "docker() {{ [ \"${{DOCKER_CERT_PATH-}}\" != {} ] || {} context refresh {} >/dev/null || :; "
      "command docker \"$@\"; }}\n",
      shell_word(cluster.certificates),
      shell_word(std::filesystem::read_symlink("/proc/self/exe", ignored).string()),
      shell_word(cluster.context));
}

// With a token, the framework must not get a certificate, which may have more permissions.
CertificateFiles framework_certificates(const FoundCluster& cluster, const SecurityOptions& named) {
  const std::string folder = certificate_folder(cluster, named);
  const auto file = [&](const std::string& given, const char* name) {
    return given.empty() && !folder.empty() ? folder + name : path_for_any_directory(given);
  };
  const bool has_token = !cluster.token.empty();
  return {.chain = has_token ? "" : file(named.chain, "/cert.pem"),
          .key = has_token ? "" : file(named.key, "/key.pem"),
          .authorities = file(named.authorities, "/ca.pem")};
}

int print_mesos_environment(const CliClient& client, const ApiEnvironmentCommand& options) {
  if (options.wraps_docker)
    return fail({Errc::invalid_argument, "--wrap-docker is not for mesos; leave it out"});
  if (options.is_direct && !client.found().project.empty())
    return fail(
        {Errc::invalid_argument,
         "only the proxy selects a project; leave out --direct, or --project and CLUSTER_PROJECT"});
  MesosEnvironmentOptions access{
      .certificates = framework_certificates(client.found(), options.client.security)};
  if (!options.is_direct) {
    const auto proxy = find_or_start_proxy(client, options.client, options.proxy_port);
    if (!proxy) return fail(proxy.error());
    access.proxy = *proxy;
  }
  const auto variables = mesos_environment(client, access);
  if (!variables) return fail(variables.error());
  if (options.json) {
    print_json(Json(*variables));
    return 0;
  }
  print_api_variables(*variables);
  if (access.proxy) std::puts("# A proxy acts as you until: cluster apis proxy --stop");
  if (!access.proxy && !client.found().token.empty())
    std::puts("# Give the token to the framework as the secret of its credential.");
  return 0;
}

int cmd_api_environment(const ApiEnvironmentCommand& options) {
  if (options.name != "mesos" && (options.is_direct || options.proxy_port != 0))
    return fail({Errc::invalid_argument, "--direct and --port are for `cluster apis env mesos`"});
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (options.name == "mesos") return print_mesos_environment(**client, options);
  const FoundCluster& cluster = (*client)->found();
  const auto apis = (*client)->master_api().list_apis().get();
  if (!apis) return fail(apis.error());
  std::map<std::string, std::string> variables;
  for (const OptionalApiInfo& api : *apis) {
    if (!options.name.empty() && api.name != options.name) continue;
    for (const std::string& problem : api.problems) complain(api.name + ": " + problem);
    variables.merge(api_variables(api, cluster, options.client.security));
  }
  if (variables.empty()) {
    return fail({Errc::not_found,
                 fmt::format("no master serves {}; an operator can run `cluster apis enable {}`",
                             options.name.empty() ? "an optional API" : "this API",
                             options.name.empty() ? "docker" : options.name)});
  }
  if (!options.client.project.empty() && !variables.contains("DOCKER_HOST"))
    return fail(
        {Errc::invalid_argument, "only Docker's variables select a project; leave out --project"});
  if (options.wraps_docker && (cluster.context.empty() || !variables.contains("DOCKER_CERT_PATH")))
    return fail({Errc::invalid_argument,
                 "--wrap-docker needs a context from `cluster login`, and Docker's API with TLS"});
  // The keys would replace those of the user's AWS account, so they are made only on request.
  if (options.name == "ecs") {
    if (const auto added = add_aws_keys(**client, variables); !added) return fail(added.error());
  }
  if (options.json) {
    print_json(Json(variables));
    return 0;
  }
  print_api_variables(variables);
  if (options.wraps_docker) print_docker_wrapper(cluster);
  return 0;
}

}  // namespace

void print_api_variables(const std::map<std::string, std::string>& variables) {
  for (const auto& [name, value] : variables) fmt::print("export {}={}\n", name, shell_word(value));
  if (variables.contains("DCOS_URL")) std::puts("# Continue with: dcos cluster setup $DCOS_URL");
  if (variables.contains("AWS_ENDPOINT_URL_ECS") && !variables.contains("AWS_ACCESS_KEY_ID"))
    std::puts("# Create keys with: cluster apis env ecs, or cluster tokens make NAME --aws");
  if (variables.contains("DOCKER_TLS_VERIFY") && !variables.contains("DOCKER_CERT_PATH"))
    std::puts("# Set DOCKER_CERT_PATH to a directory with your ca.pem, cert.pem and key.pem.");
}

void add_api_environment(CliCommand apis) {
  const auto options = std::make_shared<ApiEnvironmentCommand>();
  const CliCommand command = apis.add("env", "Print the variables with which clients act as you",
                                      [options] { return cmd_api_environment(*options); });
  command
      .option("name", options->name,
              "Only this API; ecs also creates keys for 12 hours, and mesos starts a proxy for "
              "Mesos, Marathon and Chronos")
      .one_of({"dcos", "docker", "ecs", "mesos"});
  const CliOption direct = command.flag(
      "--direct", options->is_direct, "For mesos: start no proxy, because the client can use TLS");
  command
      .number("--port", options->proxy_port, "For mesos: the proxy's port; default: a free one", 1,
              65535)
      .excludes(direct);
  const CliOption json = command.json(options->json);
  command
      .flag("--wrap-docker", options->wraps_docker,
            "Also define a shell function `docker` that renews your certificate and CA first")
      .excludes(json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  eval \"$(cluster apis env --wrap-docker)\"\n  cluster apis env docker "
      "--project shop\n  eval \"$(cluster apis env mesos)\"");
}

}  // namespace cluster::app
