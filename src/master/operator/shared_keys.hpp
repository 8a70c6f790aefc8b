// Keeps a master from encrypting with a key that another master lacks. Such values would depend on
// one disk, and be unreadable under the next leader. Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "base/bytes/secret_box.hpp"
#include "cluster/log.hpp"
#include "master/operator/peer_watch.hpp"
#include "master/state/cluster_state.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

class SharedKeys {
 public:
  // While this exists, `box` uses a new key only once all masters have it. `box` may be null.
  SharedKeys(runtime::Host&, Log&, const ClusterState&, const PeerWatch&, SecretBox* box,
             NodeId self, Duration ping_interval);
  SharedKeys(const SharedKeys&) = delete;
  SharedKeys& operator=(const SharedKeys&) = delete;
  ~SharedKeys();

  // Fails if the request would encrypt with a key that a master lacks.
  Result<void> check(const wire::AdminBody& request) const;
  // Calls back when the other masters have had the time to report their keys again.
  void after_reports(std::function<void()> then);

 private:
  enum class Silence : std::uint8_t { is_lack, is_ignored };
  std::vector<std::uint64_t> masters_without(const std::string& key, Silence) const;
  bool is_usable(const std::string& key) const;
  bool is_in_use(const std::string& key) const;

  runtime::Host& host_;
  Log& log_;
  const ClusterState& state_;
  const PeerWatch& peers_;
  SecretBox* const box_;
  const NodeId self_;
  const Duration ping_interval_;
  std::vector<std::function<void()>> waiting_;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::operators
