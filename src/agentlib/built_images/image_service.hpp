// Serves an agent's requests for built images, and repairs their replicas, on threads of its own.
// Node thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <thread>

#include "api/wire/admin_body.hpp"
#include "base/files/workers.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

struct ImageReplicas;

class ImageService {
 public:
  ImageService(runtime::Host&, std::shared_ptr<const ImageReplicas>);

  static bool serves(const wire::AdminBody&);
  void serve(const wire::AdminBody&, std::function<void(Result<wire::AdminBody>)> respond);

 private:
  runtime::Host& host_;
  const std::shared_ptr<const ImageReplicas> replicas_;
  std::size_t open_ = 0;
  Workers workers_;
  std::jthread repairer_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
