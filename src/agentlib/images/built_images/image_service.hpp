// Serves an agent's requests for built images, and repairs their replicas, on threads of its own.
// Node thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <thread>

#include "agentlib/modules/images_module.hpp"
#include "api/wire/admin_body.hpp"
#include "base/files/workers.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class ImageService final : public ImageRequests {
 public:
  ImageService(runtime::Host&, std::shared_ptr<const ImageReplicas>);

  void serve(const wire::AdminBody&, std::function<void(Result<wire::AdminBody>)> respond) override;

 private:
  runtime::Host& host_;
  const std::shared_ptr<const ImageReplicas> replicas_;
  std::size_t open_ = 0;
  Workers workers_;
  std::jthread repairer_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
