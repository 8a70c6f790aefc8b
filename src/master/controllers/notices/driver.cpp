#include "master/controllers/notices/driver.hpp"

#include <utility>

namespace cluster::notices {

NoticeManager::NoticeManager(runtime::Host& host, const ClusterState& state,
                             master::MasterDriver& master, services::HttpClient http,
                             NoticeTuning tuning)
    : host_(host),
      master_(master),
      http_(std::move(http)),
      core_(state, host.now(), host.logger().with_part("notices"), tuning),
      alarm_(host.make_alarm([this] { settle(); })) {
  set_alarm();
}

void NoticeManager::on_applied(const std::vector<ClusterEvent>& events) {
  core_.on(host_.now(), events);
  set_alarm();
}

void NoticeManager::settle() {
  master_.act(
      lifeline_.guard([this](master::Timestamp at, master::Core* master, master::Effects& effects) {
        if (master == nullptr) return;
        NoticeEffects wishes;
        core_.settle(at, wishes);
        if (wishes.command) {
          effects.propose(*std::move(wishes.command),
                          lifeline_.guard([this](master::Timestamp now, const Result<void>& result,
                                                 master::Effects&) {
                            core_.on_result(now.now, result);
                            set_alarm();
                          }));
        }
        for (const FailureNotice& notice : wishes.calls) call(notice);
        set_alarm();
      }));
}

void NoticeManager::call(const FailureNotice& notice) {
  auto on_answer =
      lifeline_.guard([this, id = notice.id](const Result<services::HttpAnswer>& answer) {
        core_.on_answer({.now = host_.now(), .wall = host_.wall_now()}, id, answer);
        set_alarm();
      });
  if (http_)
    return http_(
        {.url = notice.url, .json_body = notice.body, .is_remote_only = notice.is_confined},
        on_answer);
  on_answer(Error{Errc::unsupported, "this master sends no HTTP requests"});
}

}  // namespace cluster::notices
