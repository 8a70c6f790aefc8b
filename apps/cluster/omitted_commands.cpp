// Stands in for the commands that a build leaves out, and says how to get them.
#include <string>

#include "cli.hpp"
#include "services/application.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int fail_as_omitted(const std::string& lack) {
  return fail(
      Error{Errc::unsupported,
            "this build " + lack +
                "; for the complete program, run: tools/setup --build && cmake --preset dev "
                "-DCLUSTER_ADAPTERS=ON && cmake --build build/dev --target cluster_program"});
}

[[maybe_unused]] void add_omitted(CliCommand program, const std::string& name,
                                  const std::string& help, const std::string& lack) {
  const CliCommand command =
      program.add(name, help + ": not in this build", [lack] { return fail_as_omitted(lack); });
  command.ignore_arguments();
}

}  // namespace

#ifdef CLUSTER_HAS_ADAPTERS
bool has_adapters() { return true; }
#else
bool has_adapters() { return false; }

int deploy_application(const DeployOptions&) {
  return fail_as_omitted("can only deploy single job files");
}

void add_import(CliCommand program) {
  add_omitted(program, "import", "Convert files of other systems",
              "cannot read files of other systems");
}
#endif

#ifndef CLUSTER_HAS_SIMULATOR
void add_sim(CliCommand program) {
  add_omitted(program, "sim", "Simulate clusters under faults", "has no simulator");
}
#endif

}  // namespace cluster::app
