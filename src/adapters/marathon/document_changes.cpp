#include "adapters/marathon/document_changes.hpp"

#include <memory>
#include <utility>

#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "node/gateway/admission.hpp"

namespace cluster::marathon {
namespace {

constexpr int tries_max = 10;

struct PendingChange {
  const ClusterState& state;
  DocumentChange change;
  std::function<void(const Result<void>&)> done;
  int tries = 0;
};

void attempt(const std::shared_ptr<PendingChange>& pending, master::Timestamp at,
             master::Effects& effects) {
  const DocumentChange& change = pending->change;
  const DocumentRecord* known = pending->state.documents().get(change.document);
  const std::string before = known == nullptr ? "" : std::string(known->value.view());
  Result<std::string> text = change.edit(before);
  if (!text) return pending->done(std::move(text).error());
  if (*text == before) return pending->done({});
  effects.propose(
      audited(gateway::audit_name(change.caller), change.what, at.wall,
              SetDocument{.name = change.document,
                          .value = Bytes(*std::move(text)),
                          .replaces = known == nullptr ? 0 : known->revision,
                          .jobs = {},
                          .at = at.wall},
              change.caller.from),
      [pending](master::Timestamp now, const Result<void>& result, master::Effects& more) {
        const bool is_final =
            result || result.error().outcome == Outcome::maybe || ++pending->tries == tries_max;
        if (is_final) return pending->done(result);
        attempt(pending, now, more);
      });
}

}  // namespace

void change_document(const gateway::MasterParts& parts, DocumentChange change,
                     std::function<void(const Result<void>&)> done) {
  auto pending = std::make_shared<PendingChange>(PendingChange{
      .state = parts.registry.state(), .change = std::move(change), .done = std::move(done)});
  parts.master.act([pending](master::Timestamp at, master::Core* core, master::Effects& effects) {
    if (core != nullptr) return attempt(pending, at, effects);
    pending->done(Error{Errc::no_leader, "this master has stopped leading"});
  });
}

}  // namespace cluster::marathon
