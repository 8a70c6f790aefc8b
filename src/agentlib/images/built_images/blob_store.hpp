// The built images that an agent stores (api/model/built_images.hpp), in one directory:
//
//   blobs/sha256/DIGITS     manifests, configurations and compressed layers, all verified
//   partial/DIGITS          blobs that are arriving
//   images/NAME@DIGITS/     an OCI layout over these blobs; its modification time is its last use
//     senders/HASH          an empty file for each team that has sent the image
//
// Threads: all methods block, and may be called from any thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "api/images/image_transfer.hpp"
#include "api/model/built_images.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/image_messages.hpp"
#include "base/bytes/sha256.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

class BlobStore {
 public:
  using Clock = std::chrono::system_clock;

  explicit BlobStore(std::string directory);
  const std::string& directory() const { return directory_; }

  // Answers the requests of `wire::ImageRequests`.
  Result<wire::AdminBody> serve(const wire::AdminBody&);

  // Records the image, or a use of it. Returns its layout, or `not_found` if a blob is missing.
  Result<std::string> keep(const BuiltImageName&);

  struct Stored {
    BuiltImageName image;
    Clock::time_point used_at;
  };
  std::vector<Stored> list() const;
  void remove(const BuiltImageName&, Clock::time_point unless_used_since);
  // Removes the blobs that no image has.
  void collect(Clock::time_point unless_used_since);
  // Removes the image's blobs that have a wrong checksum, so that other replicas replace them.
  void verify(const BuiltImageName&);

  struct Sent {
    BuiltImageName image;
    Clock::time_point used_at;
    Clock::time_point sent_at;
  };
  Result<void> add_sender(const BuiltImageName&, const std::string& team);
  std::vector<Sent> sent_by(const std::string& team) const;  // The newest comes first.
  // The image goes with its last sender. Nothing happens if it was used after `sent_by`.
  void remove_sender(const Sent&, const std::string& team);
  // Removes these blobs, unless an image has them or they were used after the given time.
  using BlobUses = std::map<std::string, Clock::time_point>;
  void discard(const BlobUses&);
  // Returns the bytes of a blob that have arrived.
  std::uint64_t size_of(const std::string& digest) const;

 private:
  struct Arriving {
    std::uint64_t size = 0;
    Sha256 checksum{};
  };

  Result<wire::LogChunk> put(const wire::PutImageBlob&);
  Result<void> append(const wire::PutImageBlob&, Arriving&) const;
  void collect_if(const std::function<bool(const std::string& digest, Clock::time_point used_at)>&);
  std::string layout_of(const BuiltImageName&) const;

  const std::string directory_;
  std::mutex mutex_;  // Guards `arriving_` and all changes of files.
  std::map<std::string, Arriving> arriving_;
};

// Returns the image's layout in the store.
Result<std::string> pull_image(const AskImagePeer& from, const BuiltImageName&, BlobStore& to);

}  // namespace cluster::agentlib
