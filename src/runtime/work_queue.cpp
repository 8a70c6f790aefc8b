#include "runtime/work_queue.hpp"

#include <memory>
#include <utility>

#include "runtime/host.hpp"

namespace cluster {
namespace {

class SharedQueue final : public runtime::WorkQueue {
 public:
  SharedQueue(RuntimeHost& host, runtime::WorkKind kind) : host_(host), kind_(kind) {}

  void post(Callback work) override {
    if (kind_ == runtime::WorkKind::apply) return host_.delivery()->execute(std::move(work));
    host_.post_background(std::move(work));
  }
  void finish() override {
    if (kind_ == runtime::WorkKind::background) host_.finish_background();
  }

 private:
  RuntimeHost& host_;
  runtime::WorkKind kind_;
};

}  // namespace

std::shared_ptr<runtime::WorkQueue> RuntimeHost::make_queue(runtime::WorkKind kind) {
  return std::make_shared<SharedQueue>(*this, kind);
}

}  // namespace cluster
