#include "master/operator/queries/image_query.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "api/model/built_images.hpp"
#include "api/model/caller.hpp"
#include "api/model/schedule.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/task_needs.hpp"
#include "base/text/base64.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/request.hpp"
#include "master/state/projects.hpp"

namespace cluster::operators {
namespace {

// The agents after the replicas may have been replicas before others joined.
constexpr std::size_t image_peers_max = 32;

bool is_image_hold(const View& view, std::string_view name, const DocumentRecord& document) {
  name = name.substr(0, name.rfind('/')).substr(held_image_documents.size());
  const auto project = registry::find_project(view.state, name);
  return name == default_project || (project && document.value.view() == "id " + project->id);
}

// Returns none if a schedule cannot be read, and so may use any image.
std::optional<std::set<std::string>> used_image_digests(const View& view) {
  std::set<std::string> digests;
  const auto add_image = [&](const std::string& image) {
    if (const auto built = parse_built_image(image)) digests.insert(built->digest);
  };
  const auto add_job = [&](const JobSpec& job) {
    for (const StageSpec& stage : job.stages) {
      add_image(stage.settings.image);
      for (const TaskContainer& container : stage.settings.containers) add_image(container.image);
    }
  };
  for (const auto& [id, job] : view.state.jobs) add_job(job.spec);
  for (const DocumentRecord* hold : documents_under(view.state, held_image_documents)) {
    const std::string& name = hold->name;
    if (is_image_hold(view, name, *hold)) digests.insert(name.substr(name.rfind('/') + 1));
  }
  for (const DocumentRecord* row : documents::schedules.rows(view.state)) {
    const auto schedule = documents::schedules.read(row);
    const auto encoded = schedule ? from_base64(schedule->job) : std::nullopt;
    if (!encoded) return std::nullopt;
    const auto job = wire::decode_job_spec(ByteView(*encoded));
    if (!job) return std::nullopt;
    add_job(*job);
  }
  return digests;
}

// Agents that are out of service come last, so they pass their replicas on.
std::vector<wire::ImagePeer> ranked_image_peers(const View& view, const std::string& name) {
  const std::vector<std::string> needed{need_of_built_images};
  std::map<std::tuple<bool, std::string>, const AgentRecord*> ranks;
  for (const auto& [id, agent] : view.state.agents) {
    const auto features = view.live.features.find(id);
    if (features == view.live.features.end() || !unmet_need(needed, features->second.get()).empty())
      continue;
    ranks[{agent.service != AgentRecord::Service::active, sha256_hex(name + "@" + id.value())}] =
        &agent;
  }
  std::vector<wire::ImagePeer> peers;
  for (const auto& [rank, agent] : ranks) {
    if (peers.size() == image_peers_max) break;
    peers.push_back({.id = agent->id, .endpoint = agent->endpoint});
  }
  return peers;
}

}  // namespace

wire::AdminBody image_locations(const View& view, const wire::LocateImages& request,
                                const registry::CallerRights& rights) {
  if (request.images.size() > wire::located_images_max) {
    return failure(Errc::too_large, "a request locates at most " +
                                        std::to_string(wire::located_images_max) + " images");
  }
  // Only agents need to know which images are unused, and it would reveal what other teams run.
  const bool sees_use = is_agent(rights.caller()) || rights.allows(Right::view, {});
  const auto used = sees_use ? used_image_digests(view) : std::nullopt;
  std::map<std::string, std::vector<wire::ImagePeer>> peers;  // By name.
  wire::ImageLocations response;
  for (const std::string& image : request.images) {
    const auto built = parse_built_image(image);
    if (!built)
      return failure(Errc::invalid_argument, "a built image is cluster://NAME@sha256:DIGITS");
    if (!peers.contains(built->name)) peers[built->name] = ranked_image_peers(view, built->name);
    response.rows.push_back(
        {.is_used = !used || used->contains(built->digest), .agents = peers[built->name]});
  }
  return response;
}

}  // namespace cluster::operators
