#include "master/parts/task_tokens.hpp"

#include <utility>

#include "api/model/task_token.hpp"
#include "base/task/task_identity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/sessions.hpp"
#include "master/state/task_callers.hpp"

namespace cluster::master {

Result<void> send_task_token(Timestamp at, const Parts& parts, const TaskRecord& task,
                             Effects& effects) {
  const TaskSettings* settings = registry::identity_settings_of(parts.state, task);
  if (settings == nullptr) return {};
  const SessionId id = parts.agents.session_of(task.agent);
  Session* session = parts.sessions.find(id);
  if (session == nullptr) return {};
  // An agent with a launcher of its own may support no identities.
  if (!unmet_need({"identity"}, parts.agents.features(task.agent)).empty()) return {};
  if (!parts.options.secrets)
    return Error{Errc::unsupported,
                 "identity needs a key to sign tokens; start all masters with --secrets-key"};
  if (!session->peer.is_private)
    return Error{Errc::unsupported, "identity needs TLS (--certs), because agent " +
                                        task.agent.value() + " is on another machine"};
  const Duration lifetime = settings->identity_lifetime == Duration() ? usual_identity_lifetime
                                                                      : settings->identity_lifetime;
  session->tokens_due[task.key.task] = at.now + lifetime / 3;
  auto token = sign_task_token(
      *parts.options.secrets, parts.state.cluster(),
      {.task = task.key.task,
       .launched_at = task.launched_at,
       .expires_at = at.wall + std::chrono::duration_cast<WallTime::duration>(lifetime)});
  if (!token) return std::move(token).error();
  effects.send(id, wire::AgentMessage(wire::TaskToken{task.key.task, *std::move(token)}));
  return {};
}

void renew_task_tokens(Timestamp at, const Parts& parts, SessionId id, Effects& effects) {
  Session* session = parts.sessions.find(id);
  if (session == nullptr || session->tokens_due.empty()) return;
  const auto probe = parts.options.secrets->seal("newest key", "");
  if (!probe) return;
  const bool has_new_key = std::exchange(session->token_key, probe->key) != probe->key;
  for (auto one = session->tokens_due.begin(); one != session->tokens_due.end();) {
    const TaskRecord* task = registry::find_live_task(parts.state, one->first);
    if (task == nullptr || task->agent != session->agent) {
      one = session->tokens_due.erase(one);
      continue;
    }
    if (has_new_key || one->second <= at.now) {
      if (auto sent = send_task_token(at, parts, *task, effects); !sent)
        parts.logger.warning("cannot renew a token", "task", one->first, "why",
                             sent.error().context);
    }
    ++one;
  }
}

}  // namespace cluster::master
