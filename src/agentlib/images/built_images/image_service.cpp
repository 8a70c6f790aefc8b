#include "agentlib/images/built_images/image_service.hpp"

#include <condition_variable>
#include <mutex>
#include <utility>

#include "agentlib/access/slot_shares.hpp"
#include "agentlib/images/built_images/image_replicas.hpp"
#include "agentlib/limits/machine_watch.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t open_image_requests_max = 128;

}  // namespace

ImageService::ImageService(runtime::Host& host, std::shared_ptr<const ImageReplicas> replicas)
    : host_(host), replicas_(std::move(replicas)) {
  repairer_ = start_worker([this](const std::stop_token& stop) {
    constexpr std::chrono::seconds repair_interval{30};
    std::mutex mutex;
    std::condition_variable_any never;
    std::unique_lock lock(mutex);
    while (!never.wait_for(lock, stop, repair_interval, [&] { return stop.stop_requested(); })) {
      const auto space = read_disk_space(replicas_->store->directory());
      replicas_->repair(BlobStore::Clock::now(), space && space->is_low(), stop);
    }
  });
}

void ImageService::serve(const wire::AdminBody& request,
                         std::function<void(Result<wire::AdminBody>)> respond) {
  start([this, request] { return replicas_->store->serve(request); }, std::move(respond));
}

void ImageService::serve_upload(const wire::AdminBody& request, const ImageAllowance& allowance,
                                std::function<void(Result<wire::AdminBody>)> respond) {
  if (const std::string& team = allowance.team; !team.empty()) {
    auto share = check_slot_share("the role " + team, uploaders_.count(team),
                                  open_image_requests_max - open_, "image transfers");
    if (!share) return respond(std::move(share).error());
  }
  auto finish = [this, slot = uploaders_.insert(allowance.team),
                 respond = std::move(respond)](Result<wire::AdminBody> response) {
    uploaders_.erase(slot);
    respond(std::move(response));
  };
  const std::stop_token cancel = repairer_.get_stop_token();
  start([this, request, allowance, cancel] { return uploads_.serve(request, allowance, cancel); },
        std::move(finish));
}

void ImageService::start(std::function<Result<wire::AdminBody>()> work,
                         std::function<void(Result<wire::AdminBody>)> respond) {
  if (open_ >= open_image_requests_max)
    return respond(Error{Errc::overloaded, "the agent is transferring too many images"});
  ++open_;
  auto finish =
      lifeline_.guard([this, respond = std::move(respond)](Result<wire::AdminBody> response) {
        --open_;
        respond(std::move(response));
      });
  workers_.start([this, run = std::move(work), finish] {
    host_.post([pass = finish, response = run()]() mutable { pass(std::move(response)); });
  });
}

}  // namespace cluster::agentlib
