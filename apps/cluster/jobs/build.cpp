// `cluster build`: builds an image, and stores it in the cluster.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct BuildArguments {
  ConnectOptions client;
  ImageBuild build{.context = "."};
  std::vector<std::string> arguments;  // "NAME=VALUE"
  bool json = false;
};

int cmd_build(BuildArguments options) {
  for (const std::string& argument : options.arguments) {
    const std::size_t equals = argument.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return fail(
          Error{Errc::invalid_argument, "--build-arg is NAME=VALUE, not \"" + argument + "\""});
    }
    options.build.arguments[argument.substr(0, equals)] = argument.substr(equals + 1);
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto show = [](const std::string& line) { std::fprintf(stderr, "%s\n", line.c_str()); };
  const auto built = (*client)->image_api().build(options.build, {.on_output = show}).get();
  if (!built) return fail(built.error());
  std::printf("%s\n", (options.json ? record_to_json(*built, 2) : built->image).c_str());
  return 0;
}

}  // namespace

void add_build(CliCommand program) {
  const auto options = std::make_shared<BuildArguments>();
  const CliCommand command =
      program.add("build", "Build an image with buildah and store it in the cluster",
                  [options] { return cmd_build(*options); });
  ImageBuild& build = options->build;
  command.option("name", build.name, "The image's name").not_empty().required();
  command
      .option("source", build.context,
              "The build context: a directory or the URL of a Git repository; default: the working "
              "directory")
      .not_empty();
  command.option("--file", build.dockerfile, "The Dockerfile, relative to the build context");
  command.option("--target", build.target, "The stage to build; default: the last");
  command.option("--build-arg", options->arguments, "NAME=VALUE for an ARG; may be repeated");
  command.option("--platform", build.platform,
                 "The agents' platform, such as linux/arm64; default: that of this machine");
  command.flag("--no-cache", build.no_cache, "Run all steps again");
  command.flag("--pull", build.pull, "Pull the base images again");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Prints the name by which jobs use the image. No registry is needed.\n\n"
      "Examples:\n"
      "  cluster build web ./web\n"
      "  cluster run --image \"$(cluster build tests)\" -- make check");
}

}  // namespace cluster::app
