#include "bindings/c/work.hpp"

#include <tuple>

#include "bindings/c/handles.hpp"

using namespace cluster;
using namespace cluster::c;

// The pieces that this copy owns, by the numbers with which the host answers.
class cluster::c::Pieces {
 public:
  std::uint64_t id_of(const Piece& piece) {
    std::lock_guard lock(mutex_);
    auto [at, is_new] = ids_.try_emplace(key_of(piece), next_);
    if (is_new) pieces_.emplace(next_++, piece);
    return at->second;
  }
  std::optional<Piece> find(std::uint64_t id, bool is_over) {
    std::lock_guard lock(mutex_);
    const auto at = pieces_.find(id);
    if (at == pieces_.end()) return std::nullopt;
    Piece piece = at->second;
    if (!is_over) return piece;
    ids_.erase(key_of(piece));
    pieces_.erase(at);
    return piece;
  }

 private:
  using Key = std::tuple<std::string, std::uint32_t, std::uint64_t>;
  static Key key_of(const Piece& piece) {
    return {piece.kind(), piece.number(), piece.token().value()};
  }

  std::mutex mutex_;
  std::map<Key, std::uint64_t> ids_;
  std::map<std::uint64_t, Piece> pieces_;
  std::uint64_t next_ = 1;
};

namespace {

Pending piece_event(std::uint64_t tag, std::int32_t kind, std::uint64_t id, const Piece& piece,
                    StopReason reason = {}) {
  struct Kept {
    Piece piece;
    cluster_piece row;
  };
  auto kept = std::make_shared<Kept>(Kept{piece, {}});
  kept->row = {id,
               piece.token().value(),
               piece.number(),
               static_cast<std::int32_t>(reason),
               kept->piece.kind().c_str(),
               kept->piece.former().c_str()};
  Pending pending = event_of(tag, kind, id);
  set_item(pending, kept, kept->row);
  return pending;
}

cluster_piece_owner row_of(const PieceOwner& owner) {
  return {owner.piece,          static_cast<std::int32_t>(owner.state),
          owner.is_self,        0,
          owner.token.value(),  owner.member.c_str(),
          owner.address.c_str()};
}

Pending owners_event(std::uint64_t tag, const std::vector<PieceOwner>& owners,
                     std::uint32_t count) {
  struct Kept {
    std::vector<PieceOwner> owners;
    std::vector<cluster_piece_owner> rows;
  };
  auto kept = std::make_shared<Kept>();
  kept->owners = owners;
  for (const PieceOwner& owner : kept->owners) kept->rows.push_back(row_of(owner));
  Pending pending = event_of(tag, CLUSTER_EVENT_OWNERS, count);
  set_items(pending, kept, kept->rows);
  return pending;
}

void set(Duration& to, std::int64_t ms) {
  if (ms != 0) to = std::chrono::milliseconds(std::max<std::int64_t>(ms, 0));
}

struct Declared {
  WorkSpec spec;
  bool asks_health = false;
};

Result<Declared> spec_of(const cluster_work_spec* given) {
  auto known = taken(given, cluster_work_spec CLUSTER_WORK_SPEC_INIT, "cluster_work_spec");
  if (!known) return std::move(known).error();
  auto each = taken_resources(known->each, "cluster_work_spec.each");
  if (!each) return std::move(each).error();
  Declared declared{.spec = {.count = known->count,
                             .per_member_max = known->per_member_max,
                             .spread_over = text(known->spread_over),
                             .each = *std::move(each),
                             .is_sticky = known->is_sticky != 0,
                             .may_overlap = known->may_overlap != 0,
                             .members_min = std::max(known->members_min, 1u),
                             .moves_max = known->moves_max},
                    .asks_health = known->asks_health != 0};
  set(declared.spec.retry_min, known->retry_min_ms);
  set(declared.spec.retry_max, known->retry_max_ms);
  set(declared.spec.start_timeout, known->start_timeout_ms);
  set(declared.spec.health_interval, known->health_interval_ms);
  set(declared.spec.health_timeout, known->health_timeout_ms);
  return declared;
}

std::int32_t give_owner(const WorkKind& kind, const PieceOwner& found, cluster_piece_owner* owner,
                        char* to, std::size_t capacity) {
  if (owner == nullptr || to == nullptr) {
    return refuse(Errc::invalid_argument, "`owner` or `text` is NULL");
  }
  if (found.state == PieceOwner::State::waiting && kind.count() == 0) {
    return refuse(Errc::not_found, "this copy knows of no pieces of \"" + kind.name() +
                                       "\" yet: ask again, or let cluster_work_watch tell");
  }
  const std::size_t size = found.member.size() + found.address.size() + 2;
  if (size > capacity) {
    return refuse(Errc::too_large, "the owner's texts take " + std::to_string(size) +
                                       " bytes, and there is room for " + std::to_string(capacity));
  }
  *owner = row_of(found);
  owner->member = to;
  owner->address = to + found.member.size() + 1;
  std::memcpy(to, found.member.c_str(), found.member.size() + 1);
  std::memcpy(to + found.member.size() + 1, found.address.c_str(), found.address.size() + 1);
  return CLUSTER_OK;
}

}  // namespace

std::int32_t cluster::c::open_work(const std::shared_ptr<Queue>& queue,
                                   const cluster_work_options* given, cluster_work** out,
                                   const std::function<Result<Work>(WorkOptions)>& open) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  auto known = taken(given, cluster_work_options CLUSTER_WORK_OPTIONS_INIT, "cluster_work_options");
  if (!known) return refuse(known.error());
  auto attributes =
      taken_pairs(known->attributes, known->attribute_count, "cluster_work_options.attributes");
  if (!attributes) return refuse(attributes.error());
  auto capacity = taken_resources(known->capacity, "cluster_work_options.capacity");
  if (!capacity) return refuse(capacity.error());
  WorkOptions options{.space = std::string(view(known->space)),
                      .member = text(known->member),
                      .address = text(known->address),
                      .attributes = *std::move(attributes),
                      .capacity = *std::move(capacity),
                      .version = known->version};
  set(options.ttl, known->ttl_ms);
  auto work = open(std::move(options));
  if (!work) return refuse(work.error());
  *out = new cluster_work{.queue = queue,
                          .pieces = std::make_shared<Pieces>(),
                          .calls = make_work_calls(queue),
                          .own = *std::move(work)};
  (*out)->work = &*(*out)->own;
  return CLUSTER_OK;
}

int32_t cluster_work_open(cluster_registry* registry, const cluster_work_options* given,
                          cluster_work** out) {
  if (auto code = refusal_of(registry)) return code;
  return open_work(registry->queue, given, out, [registry](WorkOptions options) {
    return Work::open(*registry->registry, std::move(options));
  });
}

void cluster_work_close(cluster_work* work) {
  if (!is_usable(work)) return;
  end_incoming_calls(*work->calls);
  if (work->functions != nullptr) close_functions(work->functions);
  delete work;
}

int32_t cluster_work_provide(cluster_work* work, const char* kind, const cluster_work_spec* given,
                             uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  auto declared = spec_of(given);
  if (!declared) return refuse(declared.error());
  auto show = [queue = work->queue, pieces = work->pieces, tag](
                  std::int32_t event, const Piece& piece, StopReason reason = {}) {
    queue->push(piece_event(tag, event, pieces->id_of(piece), piece, reason));
  };
  WorkHandlers handlers{
      .start = [show](const Piece& piece) { show(CLUSTER_EVENT_PIECE_START, piece); },
      .stop = [show](const Piece& piece,
                     StopReason why) { show(CLUSTER_EVENT_PIECE_STOP, piece, why); }};
  if (declared->asks_health) {
    handlers.health = [show](const Piece& piece) { show(CLUSTER_EVENT_PIECE_HEALTH, piece); };
  }
  auto provided = work->work->provide(text(kind), declared->spec, std::move(handlers));
  return provided ? CLUSTER_OK : refuse(provided.error());
}

int32_t cluster_work_declare(cluster_work* work, const char* kind, const cluster_work_spec* given,
                             const cluster_call* given_call, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  auto call = taken_call(given_call);
  if (!call) return refuse(call.error());
  auto declared = spec_of(given);
  if (!declared) return refuse(declared.error());
  return answer_number(work->queue, tag,
                       work->work->kind(text(kind)).declare(declared->spec, call->call));
}

int32_t cluster_work_answer(cluster_work* work, uint64_t id, int32_t answer, const char* why) {
  if (auto code = refusal_of(work)) return code;
  if (answer < CLUSTER_PIECE_READY || answer > CLUSTER_PIECE_FAILED) {
    return refuse(Errc::invalid_argument, "there is no answer " + std::to_string(answer) +
                                              "; take CLUSTER_PIECE_READY, _HEALTHY, _STOPPED or "
                                              "_FAILED");
  }
  auto piece = work->pieces->find(id, answer >= CLUSTER_PIECE_STOPPED);
  if (!piece) return CLUSTER_OK;
  if (answer == CLUSTER_PIECE_READY) piece->ready();
  if (answer == CLUSTER_PIECE_HEALTHY) piece->healthy();
  if (answer == CLUSTER_PIECE_STOPPED) piece->stopped();
  if (answer == CLUSTER_PIECE_FAILED) piece->failed(text(why));
  return CLUSTER_OK;
}

uint32_t cluster_piece_of(cluster_slice key, uint32_t count) { return piece_of(view(key), count); }

int32_t cluster_work_owner(cluster_work* work, const char* name, cluster_slice key,
                           cluster_piece_owner* owner, char* to, size_t capacity) {
  if (auto code = refusal_of(work)) return code;
  const WorkKind kind = work->work->kind(text(name));
  return give_owner(kind, kind.owner(view(key)), owner, to, capacity);
}

int32_t cluster_work_owner_of(cluster_work* work, const char* name, uint32_t piece,
                              cluster_piece_owner* owner, char* to, size_t capacity) {
  if (auto code = refusal_of(work)) return code;
  const WorkKind kind = work->work->kind(text(name));
  return give_owner(kind, kind.owner_of(piece), owner, to, capacity);
}

int32_t cluster_work_watch(cluster_work* work, const char* kind, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  WorkKind watched = work->work->kind(text(kind));
  watched.watch([queue = work->queue, tag, watched](const std::vector<PieceOwner>& owners) {
    queue->push(owners_event(tag, owners, watched.count()));
  });
  return CLUSTER_OK;
}

int32_t cluster_work_copies(cluster_work* work, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  struct Kept {
    std::vector<WorkMember> members;
    std::vector<cluster_work_copy> rows;
    std::vector<std::uint32_t> versions;
  };
  auto kept = std::make_shared<Kept>();
  kept->members = work->work->members();
  for (const WorkMember& member : kept->members) {
    kept->rows.push_back({member.name.c_str(), member.address.c_str(), member.is_self,
                          member.is_leaving, member.is_coordinator, 0});
    kept->versions.push_back(member.version);
  }
  Pending pending = event_of(tag, CLUSTER_EVENT_COPIES);
  pending.event.handle = kept->versions.data();
  set_items(pending, kept, kept->rows);
  work->queue->push(std::move(pending));
  return CLUSTER_OK;
}

int32_t cluster_work_read_status(cluster_work* work, const char* kind, cluster_work_status* out) {
  if (auto code = refusal_of(work)) return code;
  if (out == nullptr || out->size < sizeof out->size) {
    return refuse(Errc::invalid_argument, "`status` is NULL, or its size is not set");
  }
  const WorkStatus now = work->work->kind(text(kind)).status();
  cluster_work_status status{};
  status.size = out->size;
  status.is_known = now.is_known;
  status.count = now.spec.count;
  status.waiting = now.waiting;
  status.starting = now.starting;
  status.ready = now.ready;
  status.stopping = now.stopping;
  const auto most = std::max_element(
      now.waits.begin(), now.waits.end(),
      [](const WorkStatus::Wait& a, const WorkStatus::Wait& b) { return a.pieces < b.pieces; });
  if (most != now.waits.end()) most->why.copy(status.why, sizeof status.why - 1);
  std::memcpy(out, &status, std::min(out->size, sizeof status));
  return CLUSTER_OK;
}

int32_t cluster_work_leave(cluster_work* work, const cluster_call* given, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  auto call = taken_call(given);
  if (!call) return refuse(call.error());
  return answer_done(work->queue, tag, work->work->leave(call->call));
}
