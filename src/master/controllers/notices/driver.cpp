#include "master/controllers/notices/driver.hpp"

#include <utility>

namespace cluster::notices {

NoticeManager::NoticeManager(master::ControllerContext& context)
    : context_(context), core_(context.state, context.keys, context.host.now(), context.logger) {}

void NoticeManager::on_applied(const std::vector<ClusterEvent>& events) {
  core_.on(context_.host.now(), events);
}

void NoticeManager::reconcile(const std::string& key, const master::ControllerTurn& turn) {
  NoticeEffects effects;
  core_.reconcile(key, turn.at, effects);
  if (effects.command) {
    context_.propose(*std::move(effects.command), [this](const Result<void>& result) {
      core_.on_result(context_.host.now(), result);
    });
  }
  for (const FailureNotice& notice : effects.calls) {
    context_.surroundings.http(
        {.url = notice.url, .json_body = notice.body, .is_remote_only = notice.is_confined},
        context_.guard([this, id = notice.id](const Result<services::HttpAnswer>& answer) {
          core_.on_answer(context_.now(), id, answer);
        }));
  }
}

}  // namespace cluster::notices
