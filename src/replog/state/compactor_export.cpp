// Takes the snapshots of backups. They take turns with the others, so a state has one job at a
// time.
#include <memory>
#include <utility>

#include "replog/state/compactor.hpp"

namespace cluster::replog {

void Compactor::request_export(StateExport wanted, Promise<Position> promise,
                               const runtime::CallTerms& terms) {
  exports_.add(std::make_shared<const StateExport>(std::move(wanted)), std::move(promise), terms);
}

void Compactor::begin_export(const StatePlace& place) {
  if (is_writing_ || exports_.empty()) return;
  // The call stays in the list, so that it can time out while the job hangs.
  const SharedExport wanted = exports_.oldest();
  if (place.end < wanted->end_min) return;
  is_writing_ = true;
  const auto finish = [this, wanted, end = place.end](const Result<void>& written) {
    is_writing_ = false;
    auto promise = exports_.take([&](const SharedExport& one) { return one == wanted; });
    if (promise) promise->complete(written ? Result<Position>(end) : written.error());
  };
  const auto write = [this, wanted, place, finish](const Result<void>& begun) {
    if (!begun) return finish(begun);
    threads_.run_in_background(
        [wanted, place](StateCalls& state) { return state.export_snapshot(*wanted, place); },
        finish);
  };
  threads_.call([place](StateCalls& state) { return state.sync(place); },
                [this, write](const Result<void>& synced) {
                  if (!synced) return runner_.fail(synced.error());
                  threads_.call([](StateCalls& state) { return state.begin_snapshot(); }, write);
                });
}

}  // namespace cluster::replog
