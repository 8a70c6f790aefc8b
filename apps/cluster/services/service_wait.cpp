#include "service_wait.hpp"

#include <cstdio>

#include "jobs/progress.hpp"
#include "last_lines.hpp"
#include "text.hpp"

namespace cluster::app {

int wait_for(const Client& client, const Deployment& deployment, Duration limit) {
  const WaitLimit limited(client, limit);
  auto steps = limited.client().service_api().watch(deployment);
  for (std::string said;;) {
    const auto step = steps.next().get();
    if (!step) return limited.fail(step.error());
    if (!*step) return 0;
    const DeploymentProgress& progress = **step;
    if (progress.text != said) std::fprintf(stderr, "%s\n", for_terminal(progress.text).c_str());
    said = progress.text;
    for (const std::string& reason : progress.reasons)
      std::fprintf(stderr, "  %s\n", terminal_line(reason).c_str());
    if (progress.outcome != DeploymentOutcome::failed) continue;
    print_failures(limited.client(), deployment.service, stderr);
    return 1;
  }
}

}  // namespace cluster::app
