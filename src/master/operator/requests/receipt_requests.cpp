// The request with which a call of several steps records its objects or its result.
#include "api/wire/receipt_messages.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

// Any right that such a call may need is enough.
RequestNeeds needs_for(const Context& context, const wire::KeepNote&) {
  const auto rights = registry::AccessControl(context.state).rights_of(context.request.caller);
  Right needed = Right::run;
  for (const Right right : {Right::kill, Right::exec, Right::agents, Right::permissions}) {
    if (rights.allows_some(right)) needed = right;
  }
  return needs_some("use an idempotency key", needed);
}

void keep_note(const Call& call, const wire::KeepNote&) {
  if (!call.guard.terms) return call.reply(wire::Done{});  // Without a key, nobody could read it.
  call.propose("", NoChange(), refusal_is_failure);
}

}  // namespace

RequestKind handle_with(Handler<wire::KeepNote> handler) {
  return handler.needs<needs_for>().performs<keep_note>();
}
RequestKind handle_with(Handler<wire::GetReceipt> handler) {
  return handler.by(AnsweredBy::service);
}

}  // namespace cluster::operators
