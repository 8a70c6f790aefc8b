// Checks the user's permissions in both clusters, and shows what moves and what stays.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "api/model/built_images.hpp"
#include "api/rules/migration_permissions.hpp"
#include "api/wire/access_messages.hpp"
#include "client/migration/api_records.hpp"
#include "client/migration/certificates.hpp"
#include "client/migration/coordinator.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {

Result<void> MigrationCoordinator::check_permissions(const wire::ProjectContents& contents) {
  if (is_permitted_) return {};
  const auto workloads = operators::decode_workloads(order_.project, contents);
  if (!workloads) return workloads.error();
  std::vector<std::string> missing;
  for (const Side* side : {&source_, &target_}) {
    for (const auto& [right, object, cause, advice] :
         side == &source_ ? operators::permissions_to_migrate(workloads->project)
                          : operators::permissions_to_install(*workloads)) {
      const std::string name = fmt::format("`{}` in {}", to_string(right), name_of(*side));
      if (object.user.empty() && std::ranges::count(missing, name) > 0) continue;
      const auto answer = admin::expect<wire::AccessAnswer>(
          side->site->ask(wire::CheckAccess{right, object}, false));
      if (!answer) return answer.error();
      if (!answer->is_enforced) break;
      if (answer->refusal.empty()) continue;
      say(name_of(*side) + ": " + answer->refusal, true);
      if (std::ranges::count(missing, name) == 0) missing.push_back(name);
    }
  }
  is_permitted_ = missing.empty();
  if (is_permitted_) return {};
  return Error{Errc::permission, fmt::format("missing permissions: {}", fmt::join(missing, ", "))};
}

Result<void> MigrationCoordinator::show_plan(const wire::ProjectContents& contents,
                                             const wire::ProjectReport& planned) {
  say(fmt::format("project {} moves from cluster {} to cluster {}", order_.project, source_.cluster,
                  target_.cluster));
  const auto workloads = operators::decode_workloads(order_.project, contents);
  if (!workloads) return workloads.error();
  for (const operators::Workload& one : workloads->all) {
    say(one.schedule
            ? fmt::format("schedule {}: {}", one.job.name, one.schedule->settings.times)
            : fmt::format("service {}: {}", one.job.name, count_of(one.instances, "instance")));
    for (const std::string& image : operators::images_of_job(one.job)) {
      if (parse_built_image(image)) say("image " + image);
    }
    if (one.settings.expose)
      say("DNS records stay behind; point the names of " + one.job.name +
              " to the target's ingress",
          true);
  }
  for (const wire::MigratedSecret& secret : contents.secrets) say("secret " + secret.name);
  if (auto shown = send_certificates(contents, true); !shown) return shown;
  if (!planned.growth.empty()) say("the target's pools add machines during the step `copy`");
  for (const MigrationEvent& line : source_.site->describe_volumes(planned.contents.volumes))
    say(line.text, line.is_warning);
  const auto records = describe_api_records(*source_.site, *workloads);
  if (!records) return records.error();
  for (const MigrationEvent& line : *records) say(line.text, line.is_warning);
  say("these stay behind: earlier versions, ended jobs, logs, events, the list of backups, grants, "
      "tokens, quotas, reservations and the keys of `cluster kv`");
  if (!workloads->project.allow_from.empty()) {
    say(fmt::format("the target's projects with these names may connect: {}",
                    fmt::join(workloads->project.allow_from, ", ")),
        true);
  }
  return {};
}

Result<void> MigrationCoordinator::send_certificates(const wire::ProjectContents& contents,
                                                     bool is_plan) {
  if (has_sent_certificates_) return {};
  const auto workloads = operators::decode_workloads(order_.project, contents);
  if (!workloads) return workloads.error();
  const auto lines = copy_certificates(*source_.site, *target_.site, *workloads, is_plan);
  if (!lines) return lines.error();
  for (const MigrationEvent& line : *lines) say(line.text, line.is_warning);
  has_sent_certificates_ = !is_plan;
  return {};
}

}  // namespace cluster::calls
