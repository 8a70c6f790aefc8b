// Serves an agent's requests for built images, and repairs their replicas, on threads of its own.
// Node thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "agentlib/images/built_images/image_uploads.hpp"
#include "agentlib/modules/images_module.hpp"
#include "api/wire/admin_body.hpp"
#include "base/files/workers.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class ImageService final : public ImageRequests {
 public:
  ImageService(runtime::Host&, std::shared_ptr<const ImageReplicas>);

  void serve(const wire::AdminBody&, std::function<void(Result<wire::AdminBody>)> respond) override;
  void serve_upload(const wire::AdminBody&, const ImageAllowance&,
                    std::function<void(Result<wire::AdminBody>)> respond) override;

 private:
  void start(std::function<Result<wire::AdminBody>()> work,
             std::function<void(Result<wire::AdminBody>)> respond);

  runtime::Host& host_;
  const std::shared_ptr<const ImageReplicas> replicas_;
  ImageUploads uploads_{replicas_};
  std::size_t open_ = 0;
  std::multiset<std::string> uploaders_;  // Has the team of each open upload.
  Workers workers_;
  std::jthread repairer_;  // Its end also cancels the waits of `workers_`.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
