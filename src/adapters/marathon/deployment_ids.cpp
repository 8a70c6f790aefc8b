#include "adapters/marathon/deployment_ids.hpp"

#include <algorithm>

#include "adapters/marathon/reading.hpp"
#include "api/lists/text.hpp"
#include "base/reasons/sentences.hpp"

namespace cluster::marathon {
namespace {

constexpr std::string_view reason_prefix = " for deployment ";

}  // namespace

std::string deployment_reason(const std::string& id) { return std::string(reason_prefix) + id; }

std::string deployment_in(std::string_view reason) {
  const std::size_t at = reason.rfind(reason_prefix);
  return at == std::string_view::npos ? "" : std::string(reason.substr(at + reason_prefix.size()));
}

std::string deployment_of(const ServiceVersion& version) {
  const auto note = version.settings.notes.find(deployment_note);
  return note == version.settings.notes.end() ? version_of(version) : note->second;
}

LatestChange latest_change(const ServiceRecord& service, const ServiceVersion& shown) {
  const auto& deployment = service.deployment;
  const ServiceVersion* target = deployment ? find_version(service, deployment->to) : nullptr;
  LatestChange change{.id = deployment_of(shown)};
  if (target != nullptr) change.id = std::max(change.id, deployment_of(*target));
  for (auto one = service.decisions.rbegin(); one != service.decisions.rend(); ++one) {
    if (deployment && one->at < deployment->started_at) break;
    std::string id = deployment_in(one->why);
    if (id.empty()) {  // It came from a command, an autoscaler or the deployment itself.
      const bool is_within_deployment =
          deployment && (!has_ended(deployment->state) || one->at <= deployment->ended_at);
      if (is_within_deployment || one->from == one->to ||
          reasons::is_scaling_by_deployment(one->why))
        continue;
      id = operators::iso_text(one->at) + "-" + service.name;
    }
    if (id > change.id) change = {.id = id, .scaling = &*one};
    break;
  }
  return change;
}

std::string time_of_deployment(const std::string& id) {
  const std::size_t end = id.find('Z');
  return end == std::string::npos ? id : id.substr(0, end + 1);
}

}  // namespace cluster::marathon
