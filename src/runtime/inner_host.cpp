#include "runtime/inner_host.hpp"

#include <utility>

namespace cluster::runtime {
namespace {

class NodeThread final : public Executor {
 public:
  explicit NodeThread(Host& host) : host_(host) {}
  void execute(Callback callback) override { host_.post(std::move(callback)); }
  bool is_current() const override { return host_.on_node_thread(); }

 private:
  Host& host_;
};

}  // namespace

InnerHost::InnerHost(Host& outer) : outer_(outer) {
  bool delivers_there = false;
  run_on_node(outer, [&] { delivers_there = outer.delivery()->is_current(); });
  delivery_ = delivers_there ? outer.delivery() : std::make_shared<NodeThread>(outer);
}

void InnerHost::retire(Host& outer, Runtime inner) {
  const bool has_background = static_cast<InnerHost&>(inner.host()).has_background_;
  // A callback that runs now may post another one.
  auto end = [&outer, inner = std::move(inner)]() mutable {
    outer.post([inner = std::move(inner)] {});
  };
  if (!has_background) return outer.post(std::move(end));
  // Background work, such as a slow discovery, may still post to this host.
  outer.post_background([&outer, end = std::move(end)]() mutable { outer.post(std::move(end)); });
}

}  // namespace cluster::runtime
