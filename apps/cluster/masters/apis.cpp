// `cluster apis`: lists, enables and disables the APIs of Docker, ECS and DC/OS.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <filesystem>
#include <memory>
#include <string>

#include "api_proxy.hpp"
#include "api_variables.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/text.hpp"
#include "listing.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct ApiArguments {
  ConnectOptions client;
  std::string name;
  OptionalApiOptions settings;
  bool json = false;
};

void report_api_problems(const OptionalApiInfo& api) {
  for (const std::string& problem : api.problems) complain(api.name + ": " + problem);
}

int list_apis(const CliClient& client, const ApiArguments& options) {
  const auto apis = client.master_api().list_apis().get();
  if (!apis) return fail(apis.error());
  if (options.json) {
    std::puts(record_to_json(*apis, 2).c_str());
    return 0;
  }
  Listing list({{"name", "NAME"}, {"state", "STATE"}, {"urls", "ADDRESSES"}});
  for (const OptionalApiInfo& api : *apis) {
    list.add({api.name, api.is_enabled ? "enabled" : "disabled",
              api.urls.empty() ? Cell::none() : Cell(fmt::to_string(fmt::join(api.urls, ",")))});
    report_api_problems(api);
  }
  print(list, false);
  if (apis->empty()) complain("the masters serve no HTTP, or their build has no optional APIs");
  return 0;
}

// A shell can evaluate the output.
int print_api(const Result<OptionalApiInfo>& api, bool json) {
  if (!api) return fail(api.error());
  report_api_problems(*api);
  if (json) {
    std::puts(record_to_json(*api, 2).c_str());
    return 0;
  }
  print_api_variables(api->environment);
  if (api->urls.empty()) fmt::print("disabled the API {}\n", api->name);
  return 0;
}

int enable_api(const CliClient& client, const ApiArguments& options) {
  const int code =
      print_api(client.master_api().enable_api(options.name, options.settings).get(), options.json);
  if (code == 0 && !options.json && !client.found().context.empty())
    std::puts("# Every user gets all variables, with their certificate, from: cluster apis env");
  return code;
}

int disable_api(const CliClient& client, const ApiArguments& options) {
  return print_api(client.master_api().disable_api(options.name).get(), options.json);
}

}  // namespace

void add_apis(CliCommand program) {
  const auto options = std::make_shared<ApiArguments>();
  const auto run = [options](decltype(&list_apis) command) {
    return [options, command] {
      const auto client = CliClient::open(options->client);
      return client ? command(**client, *options) : fail(client.error());
    };
  };
  const auto describe = [options](CliCommand command) {
    command.json(options->json);
    add_client(command, options->client);
  };
  const CliCommand apis = program.add_kind(
      "apis", "List the APIs for clients of Docker, ECS and DC/OS", run(list_apis), describe);
  add_show(apis, {.noun = "API", .keys = {"name"}}, [](const Client& client, const std::string&) {
    return json_of_list(client.master_api().list_apis().get());
  });
  const CliCommand enable = apis.add(
      "enable", "Serve an API, and print the variables that its clients need", run(enable_api));
  const CliCommand disable =
      apis.add("disable", "Stop serving an API; its workloads continue", run(disable_api));
  add_api_environment(apis);
  add_api_proxy(apis);
  enable.number("--port", options->settings.port,
                "Its port; default: the usual one, or a free one above it", 1, 65535);
  const auto set_packages = [options](const std::string& path) {
    std::error_code ignored;
    options->settings.packages = std::filesystem::absolute(path, ignored).string();
  };
  enable.each("--packages", set_packages,
              "For dcos: a directory with Universe packages on the masters; '': none");
  for (const CliCommand& command : {enable, disable}) {
    command.option("name", options->name, "The API").one_of({"dcos", "docker", "ecs"}).required();
    describe(command);
  }
  apis.footer("Examples:\n  cluster apis\n  cluster apis enable docker");
  enable.footer(
      "Examples:\n  cluster apis enable docker\n  cluster apis enable --packages /srv/universe "
      "dcos\n\n"
      "Every master serves the API on the host of its --http, with the same TLS and permissions.");
  disable.footer("Example:\n  cluster apis disable docker");
}

}  // namespace cluster::app
