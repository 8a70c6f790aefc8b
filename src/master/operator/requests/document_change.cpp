#include "master/operator/requests/document_change.hpp"

#include <utility>

#include "master/state/revisions.hpp"

namespace cluster::operators {
namespace {

constexpr int changes_tried_max = 10;

ClusterCommand command_to_store(const DocumentChange& change, const DocumentRecord* known,
                                ChangedDocument made, WallTime at) {
  if (!made.value) return RemoveDocument{.name = change.document, .replaces = known->revision};
  return SetDocument{.name = change.document,
                     .value = *std::move(made.value),
                     .replaces = known == nullptr ? 0 : known->revision,
                     .jobs = std::move(made.jobs),
                     .at = at};
}

}  // namespace

void try_change(const std::shared_ptr<DocumentChange>& change, master::Timestamp at,
                master::Effects& effects) {
  const DocumentRecord* known = change->state.documents().get(change->document);
  auto made = change->make(known);
  if (!made) return change->reply(wire::Failure{std::move(made).error()});
  const bool is_same = known == nullptr ? !made->value : made->value == known->value;
  const wire::AdminBody response = made->response;
  if (change->is_dry_run) return change->reply(response);
  if (is_same && made->jobs.empty()) {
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
      [change, response](master::Timestamp now, const Result<void>& result, master::Effects& more) {
        --*change->pending;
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
