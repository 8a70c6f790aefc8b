// An agent's part in storing built images: it fetches those that its tasks need, sends those that
// it has to the agents that should store them, and removes those that nobody needs here.
//
// Threads: all methods block, and may be called from any thread but those of the runtime.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "agentlib/images/built_images/blob_store.hpp"
#include "api/images/image_transfer.hpp"
#include "api/outputs/stage_copies.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

struct ImageReplicas {
  // Returns the OCI layout of the image on this machine.
  Result<std::string> fetch(const BuiltImageName&, const std::stop_token& cancel) const;
  // Passes on the leader's row for each image before it asks for the next page. An image may come
  // into use at any time, so remove one only in `on_row`, and wait for no other machine there.
  using OnRow = std::function<void(std::size_t index, const wire::ImageLocation&)>;
  Result<void> locate(const std::vector<BlobStore::Stored>&, const std::stop_token& cancel,
                      const OnRow& on_row) const;
  // Call it regularly. It removes no image while the masters do not answer.
  void repair(BlobStore::Clock::time_point now, bool is_disk_low,
              const std::stop_token& cancel) const;

  AgentId self;
  std::shared_ptr<BlobStore> store;
  AskMasters ask_masters;  // None: there are no masters.
  AskAgent ask_agent;
  Logger logger{};
};

}  // namespace cluster::agentlib
