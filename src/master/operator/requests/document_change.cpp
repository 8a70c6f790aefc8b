#include "master/operator/requests/document_change.hpp"

#include <utility>

#include "master/state/revisions.hpp"
#include "master/state/share_usage.hpp"

namespace cluster::operators {
namespace {

constexpr int changes_tried_max = 10;

ClusterCommand command_to_store(const DocumentChange& change, const DocumentRecord* known,
                                ChangedDocument made, WallTime at) {
  if (!made.value && known == nullptr) return NoChange();
  if (!made.value) return RemoveDocument{.name = change.document, .replaces = known->revision};
  return SetDocument{.name = change.document,
                     .value = *std::move(made.value),
                     .replaces = known == nullptr ? 0 : known->revision,
                     .jobs = std::move(made.jobs),
                     .at = at};
}

Result<registry::ShareHolds> hold_shares_for(const DocumentChange& change,
                                             const ChangedDocument& made, bool is_new) {
  auto holds = registry::hold_growth(change.state, made.growth, *change.shares);
  if (!holds || !is_new || !made.value) return holds;
  const AccessObject object =
      registry::owner_of_document({.name = change.document, .value = *made.value});
  const auto held =
      change.shares->take(change.state, {.limit = registry::SharedLimit::documents,
                                         .owner = registry::share_owner(change.state, object)});
  if (!held) return held.error();
  holds->push_back(*held);
  return holds;
}

// Commands are applied in order, so the result of the last one covers all.
void respond_after(std::vector<ClusterCommand> commands, const Reply& reply,
                   const wire::AdminBody& response, master::Effects& effects) {
  if (commands.empty()) return reply(response);
  for (std::size_t i = 0; i + 1 < commands.size(); ++i) effects.propose(std::move(commands[i]));
  effects.propose(
      std::move(commands.back()),
      [reply, response](master::Timestamp, const Result<void>& result, master::Effects&) {
        if (result || result.error().outcome != Outcome::maybe) return reply(response);
        reply(wire::Failure{result.error()});
      });
}

}  // namespace

void try_change(const std::shared_ptr<DocumentChange>& change, master::Timestamp at,
                master::Effects& effects) {
  const DocumentRecord* known = change->state.documents().get(change->document);
  auto made = change->make(known);
  if (!made) return change->reply(wire::Failure{std::move(made).error()});
  const auto holds = hold_shares_for(*change, *made, known == nullptr);
  if (!holds) return change->reply(wire::Failure{holds.error()});
  const bool is_same = known == nullptr ? !made->value : made->value == known->value;
  const wire::AdminBody response = made->response;
  if (change->is_dry_run) return change->reply(response);
  const auto consequences = made->consequences;
  if (is_same && made->jobs.empty() && !consequences) {
    if (change->tries == 0) return change->reply(response);  // `Requests::on` adds the receipt.
    return change->guard.respond_unchanged(
        audited(change->who, change->what, at.wall, NoChange(), change->from), response,
        change->reply, effects);
  }
  ++*change->pending;
  effects.propose(
      change->guard.attach(
          audited(change->who, change->what, at.wall,
                  command_to_store(*change, known, *std::move(made), at.wall), change->from),
          response),
      [change, response, consequences, held = *holds](
          master::Timestamp now, const Result<void>& result, master::Effects& more) {
        --*change->pending;
        for (const registry::ShareHold& one : held) one->release();
        if (result && consequences)
          return respond_after(consequences(), change->reply, response, more);
        if (result) return change->reply(response);
        const std::string& why = result.error().context;
        if (registry::is_conflict(why)) return change->reply(failure(Errc::conflict, why));
        const bool is_final =
            result.error().outcome == Outcome::maybe || ++change->tries == changes_tried_max;
        if (is_final) return change->reply(wire::Failure{result.error()});
        try_change(change, now, more);
      });
}

}  // namespace cluster::operators
