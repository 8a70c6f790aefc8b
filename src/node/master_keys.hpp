// Serves users' keys on the masters' log: starts their registry, tells it who leads, and answers
// clients that are not members. Runs on the node thread, where the log delivers.
#pragma once

#include <memory>

#include "cluster/log.hpp"
#include "master/replica/driver.hpp"
#include "registry/key_entries.hpp"
#include "registry/service/key_service.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

class MasterKeys {
 public:
  // Log and registry must outlive this object.
  MasterKeys(runtime::Host& host, Log& log, registry::RegistryDriver& registry)
      : keys_(registry.keys().shared_from_this()), log_(log), service_(host, log, keys_) {
    keys_->start_on(log_);
    log.watch_leadership([weak = std::weak_ptr(keys_)](const Leadership& leadership) {
      if (auto keys = weak.lock()) keys->on_leadership(leadership);
    });
    log.watch_health([weak = std::weak_ptr(keys_)](const Health& health) {
      if (auto keys = weak.lock()) keys->on_health(health);
    });
  }
  MasterKeys(const MasterKeys&) = delete;
  MasterKeys& operator=(const MasterKeys&) = delete;
  ~MasterKeys() { keys_->stop(); }  // Completes open calls with `closed`.

  registry::KeyService& service() { return service_; }

 private:
  const std::shared_ptr<registry::KeyService::Core> keys_;
  registry::MarkedLog log_;
  registry::KeyService service_;
};

}  // namespace cluster::node
