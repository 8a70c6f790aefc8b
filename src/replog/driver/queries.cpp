// Implements `Driver::query`: a read barrier, and then a turn of the state.
#include <cstddef>
#include <utility>

#include "replog/driver.hpp"

namespace cluster::replog {

void Driver::query(Bytes request, Promise<Bytes> promise, const CallOptions& options) {
  Promise<QueryAnswer> answered;
  answered.op().then([promise = std::move(promise)](Result<QueryAnswer> answer) mutable {
    if (answer) return promise.complete(answer->result());
    Error why = std::move(answer).error();
    why.outcome = Outcome::not_applied;
    promise.complete(std::move(why));
  });
  answer_query(std::move(request), std::move(answered), options);
}

void Driver::answer_query(Bytes request, Promise<QueryAnswer> promise, const CallOptions& options) {
  if (auto refused = proposals_.refusal("query")) return promise.complete(*std::move(refused));
  if (const std::size_t limit = options_.entry_size_max; request.size() > limit) {
    return promise.complete(QueryAnswer{.error = query_too_large(request.size(), limit)});
  }
  const std::size_t bytes = request.size() + open_query_overhead;
  if (query_bytes_ != 0 && query_bytes_ + bytes > options_.queue_bytes_max) {
    return promise.complete(QueryAnswer{.error = too_many_queries()});
  }
  query_bytes_ += bytes;
  Promise<QueryAnswer> answered;
  answered.op().then(lifeline_.guard(
      [this, bytes, promise = std::move(promise)](Result<QueryAnswer> answer) mutable {
        query_bytes_ -= bytes;
        promise.complete(std::move(answer));
      }));
  Promise<Position> barrier;
  barrier.op().then(
      lifeline_.guard([this, terms = runner_.terms_of(options), request = std::move(request),
                       answered = std::move(answered)](Result<Position> passed) mutable {
        if (!passed) return answered.complete(std::move(passed).error());
        snapshots_.applier()->query(std::move(request), std::move(answered), terms);
      }));
  read_barrier(std::move(barrier), options);
}

}  // namespace cluster::replog
