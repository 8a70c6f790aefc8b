// Keeps the built images that a team has sent to this agent, and that nothing uses, within the
// team's allowance. Its oldest ones make room for a new one.
//
// Threads: `serve` blocks, and may be called from any thread but those of the runtime.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/images/built_images/image_replicas.hpp"
#include "api/model/image_allowance.hpp"

namespace cluster::agentlib {

class ImageUploads {
 public:
  explicit ImageUploads(std::shared_ptr<const ImageReplicas> replicas)
      : replicas_(std::move(replicas)), store_(*replicas_->store) {}

  // Answers a client's `PutImageBlob` or `KeepImage`.
  Result<wire::AdminBody> serve(const wire::AdminBody&, const ImageAllowance&,
                                const std::stop_token& cancel);

 private:
  struct Transfers {
    std::mutex turn{};  // One request of the team holds it, also while it asks the leader.
    BlobStore::BlobUses blobs{};  // The team has sent or found these for its unfinished images.
    std::uint64_t room = 0;       // So many more bytes may arrive before the next count.
  };

  Transfers& transfers_of(const std::string& team);
  Result<wire::AdminBody> keep(const wire::AdminBody&, const std::string& team);
  // Returns the free bytes, which are at least `needed`.
  Result<std::uint64_t> make_room(const ImageAllowance&, std::uint64_t needed,
                                  const std::stop_token& cancel);
  Result<std::set<std::string>> blobs_in_use(const std::stop_token& cancel,
                                             std::set<std::string>& manifests) const;
  Result<void> remove_unless_used(const std::vector<BlobStore::Sent>&, const std::string& team,
                                  const std::stop_token& cancel);
  void discard(BlobStore::BlobUses);  // The caller holds `mutex_`.

  const std::shared_ptr<const ImageReplicas> replicas_;
  BlobStore& store_;
  // Guards the map, and changes of `blobs` and of senders. It is locked after `turn`, and never
  // while the leader is asked.
  std::mutex mutex_;
  std::map<std::string, Transfers> transfers_;  // The keys are teams.
};

}  // namespace cluster::agentlib
