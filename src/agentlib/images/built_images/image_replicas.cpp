#include "agentlib/images/built_images/image_replicas.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "api/admin/awaited_response.hpp"

namespace cluster::agentlib {
namespace {

// Masters that were restored from a backup may not know the jobs that use an image.
constexpr std::chrono::days unused_image_age_max{7};
// A transfer, or a task that unpacks the image, may still need what is younger.
constexpr std::chrono::hours stored_image_age_min{1};

Result<wire::ImageLocations> locate_images(const AskMasters& ask, const wire::LocateImages& request,
                                           const std::stop_token& cancel) {
  if (!ask) return Error{Errc::not_found, "this agent has no masters"};
  AwaitedResponse response;
  ask(request, response.receiver());
  auto found = response.wait<wire::ImageLocations>(cancel);
  if (found && found->rows.size() != request.images.size())
    return Error{Errc::failed, "the leader has located other images"};
  return found;
}

AskImagePeer asker_of_peer(const AskAgent& ask, const wire::ImagePeer& peer,
                           const std::stop_token& cancel) {
  return [&](const wire::AdminBody& request) {
    AwaitedResponse response;
    ask(admin::AgentTarget{peer.id, peer.endpoint}, request, response.receiver());
    return response.wait_for_any(cancel);
  };
}

// Returns true if enough other agents store the image. Agents in `silent` are not asked again.
bool replicate_image(const ImageReplicas& own, const BuiltImageName& image,
                     std::span<const wire::ImagePeer> agents, std::set<AgentId>& silent,
                     const std::stop_token& cancel) {
  std::size_t copies = 0;
  bool is_replica = false;
  for (const wire::ImagePeer& peer : agents) {
    if (copies == image_replicas || cancel.stop_requested()) break;
    if (silent.contains(peer.id)) continue;
    if (peer.id == own.self) {
      is_replica = true;
      ++copies;
      continue;
    }
    const auto sent =
        push_image(own.store->directory(), image, asker_of_peer(own.ask_agent, peer, cancel));
    if (sent) {
      ++copies;
      continue;
    }
    const Errc code = sent.error().code;
    own.logger.warning("cannot replicate an image", "image", to_string(image), "to", peer.id, "why",
                       sent.error().context);
    if (code == Errc::corrupt) own.store->verify(image);
    if (code == Errc::corrupt || code == Errc::not_found) break;  // This copy is damaged.
    silent.insert(peer.id);
  }
  return copies == image_replicas && !is_replica;
}

}  // namespace

Result<std::string> ImageReplicas::fetch(const BuiltImageName& image,
                                         const std::stop_token& cancel) const {
  if (auto layout = store->keep(image)) return layout;
  const auto located = locate_images(ask_masters, {.images = {to_string(image)}}, cancel);
  if (!located) return located.error();
  Error error{
      Errc::not_found,
      "no connected agent stores it; build it again with `cluster deploy` or `cluster build`"};
  for (const wire::ImagePeer& peer : located->rows.front().agents) {
    if (peer.id == self) continue;
    auto layout = pull_image(asker_of_peer(ask_agent, peer, cancel), image, *store);
    if (layout || cancel.stop_requested() || layout.error().code == Errc::disk_full) return layout;
    if (layout.error().code == Errc::not_found) continue;
    error = {Errc::unreachable, "agent " + peer.id.value() + ": " + layout.error().context};
  }
  return error;
}

Result<void> ImageReplicas::locate(const std::vector<BlobStore::Stored>& all,
                                   const std::stop_token& cancel, const OnRow& on_row) const {
  for (std::size_t first = 0; first < all.size(); first += wire::located_images_max) {
    const auto some = std::span(all).subspan(
        first, std::min<std::size_t>(all.size() - first, wire::located_images_max));
    wire::LocateImages request;
    for (const BlobStore::Stored& one : some) request.images.push_back(to_string(one.image));
    const auto located = locate_images(ask_masters, request, cancel);
    if (!located) return located.error();
    for (std::size_t i = 0; i < some.size(); ++i) on_row(first + i, located->rows[i]);
  }
  return {};
}

void ImageReplicas::repair(BlobStore::Clock::time_point now, bool is_disk_low,
                           const std::stop_token& cancel) const {
  const std::vector<BlobStore::Stored> all = store->list();
  const auto unused_since = is_disk_low ? now - stored_image_age_min : now - unused_image_age_max;
  std::vector<std::pair<BuiltImageName, std::vector<wire::ImagePeer>>> used;
  const auto located = locate(all, cancel, [&](std::size_t i, const wire::ImageLocation& row) {
    if (row.is_used) {
      used.emplace_back(all[i].image, row.agents);
    } else {
      store->remove(all[i].image, unused_since);
    }
  });
  if (!located) return;
  std::set<AgentId> silent;
  for (const auto& [image, agents] : used) {
    if (replicate_image(*this, image, agents, silent, cancel)) {
      store->remove(image, now - stored_image_age_min);
    } else if (!store->keep(image)) {
      store->verify(image);
    }
  }
  store->collect(now - stored_image_age_min);
}

}  // namespace cluster::agentlib
