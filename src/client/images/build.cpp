#include "client/images/build.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "api/images/image_layout.hpp"
#include "api/images/image_transfer.hpp"
#include "api/lists/resource_lists.hpp"
#include "api/model/built_images.hpp"
#include "api/rules/stored_data.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "base/reasons/statement.hpp"
#include "client/images/buildah.hpp"
#include "client/jobs/waiting.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/steps/on_thread.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

// Waits a while for agents, because they reconnect after a failover.
Result<std::vector<wire::ImagePeer>> find_image_peers(const Call& call,
                                                      const BuiltImageName& image) {
  constexpr Duration pause = std::chrono::milliseconds(500);
  const wire::LocateImages request{.images = {to_string(image)}};
  for (Duration waited{}; waited < call.timeout(); waited += pause) {
    auto located = call.ask<wire::ImageLocations>(request).get();
    if (!located) return std::move(located).error();
    if (!located->rows.empty() && !located->rows.front().agents.empty())
      return std::move(located->rows.front().agents);
    if (auto slept = call.sleep(pause).get(); !slept) return std::move(slept).error();
  }
  return Error{Errc::unsupported,
               "no connected agent can store images; `cluster agents --features` says why they "
               "lack image.built"};
}

// One replica is enough to succeed, because agents create the missing ones.
Result<void> store_image(const Call& call, const std::string& layout, const BuiltImageName& image,
                         BuiltImage& built) {
  const auto peers = find_image_peers(call, image);
  if (!peers) return peers.error();
  Error error;
  for (const wire::ImagePeer& peer : *peers) {
    const auto sent = agentlib::push_image(layout, image, [&](const wire::AdminBody& request) {
      return call.ask_agent<wire::AdminBody>({peer.id, peer.endpoint}, request).get();
    });
    if (!sent) {
      error =
          reasons::reworded(sent.error(), "agent " + peer.id.value() + ": " + sent.error().context);
      continue;
    }
    built.sent_bytes += *sent;
    built.agents.push_back(peer.id.value());
    if (built.agents.size() == image_replicas) break;
  }
  if (built.agents.empty()) return error;
  return {};
}

// Each replica counts, but not the layers that its agent already has.
Result<std::uint64_t> bytes_to_store(const Call& call, const std::string& layout,
                                     const BuiltImageName& image) {
  auto peers = find_image_peers(call, image);
  const auto blobs = peers ? agentlib::blobs_of_image(layout, image.digest) : peers.error();
  if (!blobs) return blobs.error();
  peers->resize(std::min<std::size_t>(peers->size(), image_replicas));
  std::uint64_t bytes = 0;
  for (const wire::ImagePeer& peer : *peers) {
    Result<wire::LogChunk> stored = wire::LogChunk();
    for (const std::string& digest : *blobs) {
      const wire::PutImageBlob probe{.digest = digest};
      if (stored) stored = call.ask_agent<wire::LogChunk>({peer.id, peer.endpoint}, probe).get();
      const auto size = transfers::size_of_blob(layout, digest);
      if (!size) return size.error();
      if (!stored || !stored->ended) bytes += *size;
    }
  }
  return bytes;
}

// If the caller cannot read the limit, the leader still refuses images once it is exceeded.
Result<void> check_image_quota(const Call& call, const std::string& project,
                               const std::string& layout, const BuiltImageName& image) {
  if (project.empty() || project == default_project) return {};
  const auto owner = get_project(call, project).get();
  const auto rows = owner ? call.ask<wire::RoleRows>(wire::GetRoles()).get() : owner.error();
  if (!rows) return {};
  std::vector<RoleInfo> roles;
  for (const wire::RoleRow& row : rows->rows) roles.push_back(operators::info_of(row));
  const auto budgets = registry::disk_budgets(roles, owner->role);
  if (budgets.empty()) return {};
  const auto bytes = bytes_to_store(call, layout, image);
  if (!bytes) return bytes.error();
  for (const registry::DiskBudget& budget : budgets) {
    if (auto fits = budget.check_room(*bytes); !fits && *bytes > 0) return fits;
  }
  return {};
}

Result<void> set_image_hold(const Call& call, const std::string& project, const std::string& image,
                            const bool& is_held) {
  const wire::HoldImage hold{project.empty() ? std::string(default_project) : project, image,
                             is_held};
  return call.change<void>(hold, ChangeOptions()).get();
}

Result<BuiltImage> store_held_image(const Call& call, const std::string& project,
                                    const std::string& layout, const BuiltImageName& image) {
  BuiltImage built{.image = to_string(image)};
  if (!parse_built_image(built.image)) {
    return Error{
        Errc::invalid_argument,
        "an image needs a name of 1 to 180 letters, digits, '.', '_' and '-', and a sha256 digest"};
  }
  const auto size = transfers::size_of_image(layout, image.digest);
  if (!size) return size.error();
  built.bytes = *size;
  auto done = check_image_quota(call, project, layout, image);
  if (done) done = store_image(call, layout, image, built);
  if (done) done = set_image_hold(call, project, built.image, true);
  if (!done) return done.error();
  return built;
}

}  // namespace

Result<void> copy_built_image(const Call& from, const Call& to, const BuiltImageName& image) {
  const auto holders = find_image_peers(from, image);
  if (!holders) return holders.error();
  const auto takers = find_image_peers(to, image);
  if (!takers) return takers.error();
  const auto ask = [](const Call& call, const wire::ImagePeer& peer) {
    return [&](const wire::AdminBody& request) {
      return call.ask_agent<wire::AdminBody>({peer.id, peer.endpoint}, request).get();
    };
  };
  Error error;
  for (const wire::ImagePeer& holder : *holders) {
    const auto sent = agentlib::relay_image(ask(from, holder), image, ask(to, takers->front()));
    if (sent) return {};
    if (error.context.empty()) error = sent.error();
  }
  return error;
}

Result<BuiltImage> build_image(const Call& call, const ImageBuild& build,
                               const ImageBuildOptions& options) {
  auto base = build_base_image(call, build, options);
  if (!base) return std::move(base).error();
  return std::move(base->built);
}

Result<BaseImage> build_base_image(const Call& call, const ImageBuild& build,
                                   const ImageBuildOptions& options) {
  const auto failure = [&](const std::string& action, const Error& error) {
    return call.ended().value_or(reasons::reworded(
        error, "cannot " + action + " the image " + build.name + ": " + error.context));
  };
  BuiltImageName image{.name = std::string(unqualified_name(build.name)),
                       .digest = "sha256:" + std::string(64, '0')};
  if (!parse_built_image(to_string(image))) {
    return Error{Errc::invalid_argument,
                 "the name of an image has 1 to 180 letters, digits, '.', '_' and '-', unlike \"" +
                     build.name + "\""};
  }
  // A missing permission should not show only after a long build.
  if (options.store) {
    if (const auto peers = find_image_peers(call, image); !peers)
      return failure("store", peers.error());
  }
  const auto layout =
      transfers::run_buildah(build, options, [&] { return call.ended().has_value(); });
  if (!layout) return failure("build", layout.error());
  image.digest = (*layout)->digest;
  BuiltImage built{.image = to_string(image), .bytes = (*layout)->bytes};
  if (!options.store) return BaseImage{built, (*layout)->local_id};
  auto stored = check_image_quota(call, call.project(), (*layout)->directory, image);
  if (stored) stored = store_image(call, (*layout)->directory, image, built);
  if (!stored) return failure("store", stored.error());
  return BaseImage{built, (*layout)->local_id};
}

}  // namespace cluster::calls

namespace cluster {

Op<BuiltImage> Client::ImageApi::store(std::string name, std::string layout,
                                       std::string digest) const {
  return calls::start_on_thread(client_, calls::store_held_image, client_.project_,
                                std::move(layout),
                                BuiltImageName{std::move(name), std::move(digest)});
}

Op<void> Client::ImageApi::release(std::string image) const {
  return calls::start_on_thread(client_, calls::set_image_hold, client_.project_, std::move(image),
                                false);
}

Op<BuiltImage> Client::ImageApi::build(ImageBuild build, ImageBuildOptions options) const {
  return calls::start_on_thread(client_, calls::build_image, std::move(build), std::move(options));
}

}  // namespace cluster
